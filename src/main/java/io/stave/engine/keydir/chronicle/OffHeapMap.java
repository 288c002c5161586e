package io.stave.engine.keydir.chronicle;

import java.util.Objects;
import java.util.function.Consumer;
import net.openhft.chronicle.hash.serialization.SizeMarshaller;
import net.openhft.chronicle.map.ChronicleMapBuilder;
import net.openhft.chronicle.map.ExternalMapQueryContext;
import net.openhft.chronicle.map.VanillaChronicleMap;

/**
 * One Chronicle Map in anonymous off-heap memory. It is never file-backed, because writing to a mapping on a full disk
 * crashes the JVM (I9).
 */
final class OffHeapMap {

    private final VanillaChronicleMap<MapKey, MapValue, ?> map;

    /** The capacity that it was created with. */
    final MapCapacity capacity;

    /** The memory footprint in bytes. */
    final long bytes;

    OffHeapMap(MapCapacity plan) {
        this.capacity = plan;
        this.map = make(plan);
        this.bytes = map.sizeInBytesWithoutTiers();
    }

    /** Disables Chronicle's shutdown hook, which would free the memory while other threads are still reading. */
    @SuppressWarnings("unchecked")
    private static VanillaChronicleMap<MapKey, MapValue, ?> make(MapCapacity plan) {
        MapKeyMarshaller keys = new MapKeyMarshaller();
        MapValueMarshaller places = new MapValueMarshaller();
        return (VanillaChronicleMap<MapKey, MapValue, ?>) ChronicleMapBuilder.of(MapKey.class, MapValue.class)
                .name("stave")
                .keyMarshallers(keys, keys)
                .valueMarshallers(places, places)
                .valueSizeMarshaller(SizeMarshaller.constant(MapValue.LENGTH))
                .averageKeySize(plan.averageKey())
                .entries(plan.entries())
                .maxBloatFactor(1)
                .putReturnsNull(true)
                .removeReturnsNull(true)
                .skipCloseOnExitHook(true)
                .create();
    }

    /** Looks up the probe's key, and stores its value in the probe if found. */
    boolean get(Probe probe) {
        return map.getUsing(probe.key, probe.value) != null;
    }

    /**
     * Stores the probe's value under its key.
     *
     * @throws IllegalStateException if the map is full
     * @throws IllegalArgumentException if the key is too long for the map
     */
    void put(Probe probe) {
        map.put(probe.key, probe.value);
    }

    void remove(MapKey key) {
        map.remove(key);
    }

    /**
     * Copies all entries into an empty map. Concurrent reads are allowed.
     *
     * @return the total length of the copied keys
     * @throws IllegalStateException if the target is full
     * @throws IllegalArgumentException if a key is too long for the target
     */
    long copyTo(OffHeapMap empty, boolean keepTombstones) {
        MapValue place = new MapValue();
        long[] keyBytes = {0};
        map.forEachEntry(entry -> {
            if (!keepTombstones && entry.value().getUsing(place).isTombstone()) {
                return;
            }
            try (ExternalMapQueryContext<MapKey, MapValue, ?> context = empty.map.queryContext(entry.key())) {
                context.updateLock().lock();
                context.insert(Objects.requireNonNull(context.absentEntry()), entry.value());
            }
            keyBytes[0] += entry.key().size();
        });
        return keyBytes[0];
    }

    /** Visits all values, reusing one instance. Concurrent reads are allowed. */
    void forEach(Consumer<MapValue> visitor) {
        MapValue place = new MapValue();
        map.forEachEntry(entry -> visitor.accept(entry.value().getUsing(place)));
    }

    void close() {
        map.close();
    }
}
