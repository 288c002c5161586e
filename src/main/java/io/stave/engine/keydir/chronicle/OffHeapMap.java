package io.stave.engine.keydir.chronicle;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import net.openhft.chronicle.hash.impl.BigSegmentHeader;
import net.openhft.chronicle.hash.serialization.SizeMarshaller;
import net.openhft.chronicle.map.ChronicleMapBuilder;
import net.openhft.chronicle.map.ExternalMapQueryContext;
import net.openhft.chronicle.map.VanillaChronicleMap;

/**
 * One Chronicle Map off the heap, and the only class that knows the layout of its memory.
 *
 * <p>The map never lies in a mapped file: a store into one on a full disk kills the JVM (I9). The file KEYDIR gets a
 * copy of the memory that the library allocates first for a map, which holds all of it unless it had to allocate more.
 * That memory has no addresses in it, because the library shares it between processes. It does have the locks of
 * readers, so they are reset when it is used again.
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

    /** Whether the library had to allocate more memory, so that not all of the map is in the first piece. */
    boolean hasRunOver() {
        return map.hasExtraTierBulks();
    }

    /** A checksum of the map's layout, which another release of the library may change. */
    int layout() {
        String layout = map.persistedDataVersion()
                + ' '
                + bytes
                + ' '
                + map.actualSegments
                + ' '
                + map.chunkSize
                + ' '
                + map.actualChunksPerSegmentTier
                + ' '
                + map.tierSize
                + ' '
                + map.tierHashLookupCapacity
                + ' '
                + map.tierHashLookupSlotSize
                + ' '
                + map.segmentHeadersOffset
                + ' '
                + map.headerSize;
        CRC32C crc = new CRC32C();
        crc.update(layout.getBytes(StandardCharsets.UTF_8));
        return (int) crc.getValue();
    }

    /** The first piece of memory, valid while the map is open. */
    ByteBuffer memory() {
        ByteBuffer memory = map.tierBytesStore(1).toTemporaryDirectByteBuffer();
        return memory.clear().limit((int) bytes);
    }

    /** To be called after the memory was filled with that of another map, in which there may have been readers. */
    void resetLocks() {
        for (int i = 0; i < map.segments(); i++) {
            BigSegmentHeader.INSTANCE.resetLock(map.segmentHeaderAddress(i));
        }
    }

    void close() {
        map.close();
    }
}
