package io.stave.engine.disk;

import static io.stave.engine.disk.SmallDisk.AUTOMATIC;
import static io.stave.engine.disk.SmallDisk.MANUAL;
import static io.stave.engine.disk.SmallDisk.VALUE;
import static io.stave.engine.disk.SmallDisk.batch;
import static io.stave.engine.disk.SmallDisk.fill;
import static io.stave.engine.disk.SmallDisk.key;
import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that writes which are longer than a segment do not block the way out of a full disk (I8). */
@ExtendWith(QuietLog.class)
class LongSegmentsTest {

    private final SimulatedDirectory disk = SmallDisk.of(8 << 20);

    private Stave open() {
        return Engine.open(new SimulatedProcess(disk), MANUAL, INLINE);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void mergeReclaimsPartsOfLargeBatches(boolean othersTakeTheRest) {
        int batched;
        try (Stave store = open()) {
            batched = fill(store, 0, 220);
            assertTrue(batched > 0);
        }
        try (Stave store = open()) {
            int end = fill(store, batched, 1);
            if (othersTakeTheRest) {
                disk.fillDisk();
            }
            for (int i = 0; i < batched; i += 4) {
                store.delete(key(i));
            }
            store.merge();
            assertTrue(fill(store, end, 1) - end >= batched / 4);
        }
    }

    @Test
    void batchNeedsRoomForItsCopy() {
        try (Stave store = open()) {
            assertThrows(StoreFullException.class, () -> store.apply(batch(0, 450)));
            assertTrue(store.apply(batch(0, 330)).applied());
        }
    }

    @Test
    void manualMergeReturnsTheRoomForTheCopy() {
        try (Stave store = open()) {
            store.apply(batch(0, 300));
            int end = fill(store, 300, 1);
            store.merge();
            assertTrue(fill(store, end, 1) > 700);
        }
    }

    @Test
    void backgroundMergeReturnsTheRoomForTheCopy() {
        try (Stave store = Engine.open(disk, AUTOMATIC, THREADED)) {
            store.apply(batch(0, 300));
            assertTrue(store.put(key(300), new byte[3_500_000]) > 0, "the put waits for the split");
        }
    }

    @Test
    void valueWithoutRoomForACopyDoesNotFailTheMerge() {
        try (Stave store = open()) {
            store.put(key(0), new byte[5 << 20]);
            assertTrue(fill(store, 1, 1) > 150);
            store.delete(key(1));
            assertTrue(store.merge().bytesReclaimed() >= VALUE.length);
        }
    }

    @Test
    void longValueCanBeDeletedFromALargeVolumeThatItHasFilled() {
        GateDirectory shared = new GateDirectory(disk);
        shared.total(1L << 40);
        try (Stave store = Engine.open(shared, MANUAL.segmentLength(64 << 10), INLINE)) {
            for (int round = 0; round < 2; round++) {
                store.merge();
                store.put(key(0), new byte[(int) store.health().disk().spareBytes() - 100]);
                assertTrue(store.delete(key(0)) > 0);
            }
        }
    }

    @Test
    void segmentThatNeverHadRoomForItsCopyBlocksNoWrites() {
        disk.capacity(1 << 30);
        try (Stave store = open()) {
            store.apply(batch(0, 500));
        }
        disk.capacity(8 << 20);
        try (Stave store = open()) {
            assertTrue(fill(store, 500, 1) > 700);
            for (int i = 0; i < 450; i++) {
                store.delete(key(i));
            }
            assertTrue(store.merge().bytesReclaimed() > 440L * VALUE.length);
        }
    }
}
