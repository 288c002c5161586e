package io.stave.engine.damage;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.MergeReport;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.ModelValue;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests corruption that occurs while a store is open: every read path reports it for the affected key (I4, I9). */
class OpenStoreDamageTest {

    private final StoreImage image = StoreImages.SMALL_CLOSED.get();
    private final SimulatedDirectory disk = image.copy();

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    private void flip(String file, int bit) throws IOException {
        byte[] bytes = disk.content(file);
        bytes[bit / 8] ^= (byte) (1 << bit % 8);
        disk.damage(file, bytes);
    }

    private ObservedState observed(StaveReader store) {
        return ObservedState.of(store, image.keys());
    }

    /** Flips and restores each bit of each sealed segment. */
    private int flipEveryBit(StaveReader store) throws IOException {
        int found = 0;
        for (String file : image.files(".seg")) {
            for (int bit = 0; bit < disk.content(file).length * 8; bit++) {
                flip(file, bit);
                ObservedState observed = observed(store);
                assertTrue(observed.isOf(image.contents()) && observed.damaged().size() <= 1, observed::toString);
                for (Map.Entry<Integer, StaveException> damaged :
                        observed.damaged().entrySet()) {
                    CorruptionException e = assertInstanceOf(CorruptionException.class, damaged.getValue());
                    assertEquals(file, e.file());
                    assertTrue(e.offset() <= bit / 8, e::toString);
                    byte[] key = StoreImageBuilder.key(damaged.getKey());
                    assertThrows(CorruptionException.class, () -> store.get(key));
                    assertThrows(CorruptionException.class, () -> store.read(key, (value, version) -> version));
                    found++;
                }
                flip(file, bit);
            }
        }
        assertEquals(image.contents(), observed(store).held());
        return found;
    }

    private int bitsOfLiveRecords() {
        return image.contents().entrySet().stream()
                .mapToInt(e -> 8
                        * (20
                                + (e.getValue().expiry() == 0 ? 0 : 8)
                                + StoreImageBuilder.key(e.getKey()).length
                                + e.getValue().value().length))
                .sum();
    }

    @Test
    void bitFlipUnderOpenStoreAffectsOnlyItsKey() throws IOException {
        try (Stave store = Engine.open(disk, StoreImageBuilder.OPTIONS, INLINE)) {
            assertEquals(bitsOfLiveRecords(), flipEveryBit(store));
        }
    }

    @Test
    void bitFlipUnderReadOnlyStoreAffectsOnlyItsKey() throws IOException {
        try (ReadOnlyStave store = ReadOnlyEngine.open(disk, StoreImageBuilder.OPTIONS, INLINE)) {
            assertEquals(bitsOfLiveRecords(), flipEveryBit(store));
        }
    }

    /** Keys 20, 21 and 22 share one segment, half of which is garbage. */
    private Stave threeAndDead() {
        Stave store = Engine.open(disk, StoreImageBuilder.OPTIONS, INLINE);
        for (int round = 0; round < 2; round++) {
            for (int key = 20; key < 23; key++) {
                store.put(StoreImageBuilder.key(key), new byte[500 + key]);
            }
        }
        return store;
    }

    private static Map<Integer, ModelValue> without(Map<Integer, ModelValue> all, int key) {
        Map<Integer, ModelValue> rest = new TreeMap<>(all);
        assertNotNull(rest.remove(key));
        return rest;
    }

    @Test
    void mergeAndScanSkipOnlyTheCorruptRecord() throws IOException {
        threeAndDead().close();
        SimulatedDirectory left = disk.afterCrash(CrashState.everything());
        Set<Integer> keys = Set.of(0, 1, 2, 3, 4, 5, 20, 21, 22);
        String file = SegmentNames.segment(3);
        try (Stave store = Engine.open(left, StoreImageBuilder.OPTIONS, INLINE)) {
            Map<Integer, ModelValue> all = ObservedState.of(store, keys).held();
            byte[] sound = left.content(file);
            byte[] damaged = sound.clone();
            damaged[damaged.length - 20] ^= 1; // in the value of key 22
            left.damage(file, damaged);
            assertEquals(without(all, 22), ObservedState.walk(store, keys));
            MergeReport report = store.merge();
            assertEquals(List.of(3L), report.damagedSegments(), report::toString);
            ObservedState observed = ObservedState.of(store, keys);
            assertEquals(Set.of(22), observed.damaged().keySet());
            assertEquals(without(all, 22), observed.held());
            assertEquals(without(all, 22), ObservedState.walk(store, keys));
            assertArrayEquals(damaged, left.content(file));
            left.damage(file, sound);
            assertEquals(all, ObservedState.of(store, keys).held());
            assertEquals(all, ObservedState.walk(store, keys));
        }
    }

    /**
     * The hint is built from metadata collected at write time, so the damage stays limited to one unreadable record.
     */
    @Test
    void corruptionInActiveSegmentAffectsOneRecord() throws IOException {
        String file = SegmentNames.segment(3);
        int bit = 8 * (SegmentHeader.LENGTH + 100);
        Set<Integer> keys = Set.of(20, 21, 22);
        try (Stave store = threeAndDead()) {
            flip(file, bit + 8 * 2000);
            ObservedState observed = ObservedState.of(store, keys);
            assertEquals(1, observed.damaged().size(), observed::toString);
        }
        SimulatedDirectory left = disk.afterCrash(CrashState.everything());
        try (Stave store = Engine.open(left.afterCrash(CrashState.everything()), StoreImageBuilder.OPTIONS, INLINE)) {
            ObservedState observed = ObservedState.of(store, keys);
            assertEquals(1, observed.damaged().size(), observed::toString);
            assertEquals(2, observed.held().size(), observed::toString);
            assertEquals(List.of(3L), store.merge().damagedSegments());
        }
        byte[] bytes = left.content(file);
        bytes[(bit + 8 * 2000) / 8] ^= 1;
        SimulatedDirectory mended = left.afterCrash(CrashState.everything());
        mended.damage(file, bytes);
        try (Stave store = Engine.open(mended, StoreImageBuilder.OPTIONS, INLINE)) {
            assertEquals(3, ObservedState.of(store, keys).held().size());
        }
    }
}
