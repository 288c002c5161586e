package io.stave.engine.keydir.chronicle;

import java.util.Objects;
import java.util.function.Consumer;
import net.openhft.chronicle.hash.serialization.SizeMarshaller;
import net.openhft.chronicle.map.ChronicleMapBuilder;
import net.openhft.chronicle.map.ExternalMapQueryContext;
import net.openhft.chronicle.map.VanillaChronicleMap;

/**
 * One Chronicle Map in plain off-heap memory. Never in a mapped file, where a store on a full disk kills the JVM (I9).
 */
final class OffHeapMap {

    private final VanillaChronicleMap<MapKey, Place, ?> map;

    /** The size that it was made for. */
    final Plan plan;

    /** Its memory, in bytes. */
    final long bytes;

    OffHeapMap(Plan plan) {
        this.plan = plan;
        this.map = make(plan);
        this.bytes = map.sizeInBytesWithoutTiers();
    }

    /** Without the close hook of the library, which would free the memory while the JVM ends and threads still read. */
    @SuppressWarnings("unchecked")
    private static VanillaChronicleMap<MapKey, Place, ?> make(Plan plan) {
        MapKeyForm keys = new MapKeyForm();
        PlaceForm places = new PlaceForm();
        return (VanillaChronicleMap<MapKey, Place, ?>) ChronicleMapBuilder.of(MapKey.class, Place.class)
                .name("stave")
                .keyMarshallers(keys, keys)
                .valueMarshallers(places, places)
                .valueSizeMarshaller(SizeMarshaller.constant(Place.LENGTH))
                .averageKeySize(plan.averageKey())
                .entries(plan.entries())
                .maxBloatFactor(1)
                .putReturnsNull(true)
                .removeReturnsNull(true)
                .skipCloseOnExitHook(true)
                .create();
    }

    /** Looks up the key of the probe, and fills its place if the key is there. */
    boolean get(Probe probe) {
        return map.getUsing(probe.key, probe.place) != null;
    }

    /**
     * Sets the place of the probe's key.
     *
     * @throws IllegalStateException if the map is full
     * @throws IllegalArgumentException if the key is too long for the map
     */
    void put(Probe probe) {
        map.put(probe.key, probe.place);
    }

    void remove(MapKey key) {
        map.remove(key);
    }

    /**
     * Copies all entries into an empty map. Readers may go on in this one.
     *
     * @return the sum of the lengths of the copied keys
     * @throws IllegalStateException if the other map is full
     * @throws IllegalArgumentException if a key is too long for it
     */
    long copyTo(OffHeapMap empty, boolean keepTombstones) {
        Place place = new Place();
        long[] keyBytes = {0};
        map.forEachEntry(entry -> {
            if (!keepTombstones && entry.value().getUsing(place).isTombstone()) {
                return;
            }
            try (ExternalMapQueryContext<MapKey, Place, ?> context = empty.map.queryContext(entry.key())) {
                context.updateLock().lock();
                context.insert(Objects.requireNonNull(context.absentEntry()), entry.value());
            }
            keyBytes[0] += entry.key().size();
        });
        return keyBytes[0];
    }

    /** Shows all places, each in the same object. Readers may go on meanwhile. */
    void forEach(Consumer<Place> visitor) {
        Place place = new Place();
        map.forEachEntry(entry -> visitor.accept(entry.value().getUsing(place)));
    }

    void close() {
        map.close();
    }
}
