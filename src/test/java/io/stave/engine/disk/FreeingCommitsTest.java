package io.stave.engine.disk;

import static io.stave.engine.disk.SmallDisk.AUTOMATIC;
import static io.stave.engine.disk.SmallDisk.MANUAL;
import static io.stave.engine.disk.SmallDisk.VALUE;
import static io.stave.engine.disk.SmallDisk.batch;
import static io.stave.engine.disk.SmallDisk.fill;
import static io.stave.engine.disk.SmallDisk.key;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests that commits with puts can empty a full disk, and that merges make room for them unasked (I8). */
@ExtendWith(QuietLog.class)
class FreeingCommitsTest {

    private static final byte[] COUNTER = key(-1);
    private static final int MOVED = 1 << 20;

    private final SimulatedDirectory disk = SmallDisk.of(2 << 20);

    /** Leaves no room for the smallest put, and returns the number of long values. */
    private static int fillCompletely(Stave store) {
        int values = fill(store, 0, 1);
        assertThrows(StoreFullException.class, () -> {
            for (int i = 2; ; i++) {
                store.put(key(-i), new byte[0]);
            }
        });
        return values;
    }

    @Test
    void competingWorkersDrainAQueue() throws Exception {
        try (Stave store = Engine.open(disk, AUTOMATIC, false)) {
            int jobs = fillCompletely(store);
            Background<Integer> other = Background.run(() -> drain(store, jobs));
            assertEquals(jobs, drain(store, jobs) + other.join());
        }
    }

    /** Leases all jobs before it completes any, so that only merges make room. */
    private static int drain(Stave store, int jobs) {
        List<Integer> leased = new ArrayList<>();
        for (int i = 0; i < jobs; i++) {
            int job = i;
            boolean won = store.transaction(tx -> {
                byte[] payload = tx.get(key(job));
                if (payload != null) {
                    tx.delete(key(job));
                    tx.put(key(MOVED + job), payload);
                }
                return payload != null;
            });
            if (won) {
                leased.add(job);
            }
        }
        leased.forEach(job -> store.apply(new Batch().delete(key(MOVED + job)).put(COUNTER, key(job))));
        return leased.size();
    }

    @Test
    void garbageInTheActiveSegmentIsReclaimed() {
        try (Stave store = Engine.open(disk, AUTOMATIC, false)) {
            fillCompletely(store);
            for (int i = 0; i < 20; i++) {
                store.apply(new Batch().delete(key(i * MOVED)).put(key((i + 1) * MOVED), VALUE));
            }
        }
    }

    @Test
    void refusedPutStartsAMergeOfTheActiveSegment() {
        try (Stave store = Engine.open(disk, AUTOMATIC, false)) {
            store.put(key(0), new byte[50_000]);
            store.delete(key(0));
            int length = (int) store.health().disk().spareBytes() + 20_000;
            assertThrows(StoreFullException.class, () -> store.put(key(1), new byte[length]));
            Background.await(() -> store.health().disk().spareBytes() > length);
        }
    }

    @Test
    void onlyCommitsThatDoNotGrowTheLiveDataAreAdmitted() {
        try (Stave store = Engine.open(disk, MANUAL, true)) {
            fillCompletely(store);
            List<Batch> growing = List.of(
                    batch(0, 1),
                    batch(MOVED, 1).delete(key(2 * MOVED)),
                    batch(MOVED, 2).delete(key(0)).delete(key(0)),
                    new Batch().delete(key(0)).put(key(MOVED), new byte[VALUE.length + 1]));
            growing.forEach(batch -> assertThrows(StoreFullException.class, () -> store.apply(batch)));

            assertTrue(store.put(key(0), new byte[100]) > 0);
            assertTrue(store.applyAsync(new Batch().delete(key(1)).put(COUNTER, key(1)))
                    .join()
                    .applied());
            assertTrue(store.apply(new Batch().dropRange(key(2), key(9)).put(COUNTER, key(9)))
                    .applied());
        }
    }

    @Test
    void deletesKeepRoomWhileNoMergeRuns() {
        try (Stave store = Engine.open(disk, MANUAL, true)) {
            int values = fillCompletely(store);
            assertThrows(StoreFullException.class, () -> {
                for (int i = 0; i < values; i++) {
                    store.put(key(i), new byte[1000]);
                }
            });
            for (int i = 0; i < values; i++) {
                assertTrue(store.delete(key(i)) > 0);
            }
        }
    }
}
