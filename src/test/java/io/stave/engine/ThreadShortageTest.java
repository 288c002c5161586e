package io.stave.engine;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Worker;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestThreads;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests that the store keeps working while the OS refuses to create threads, and starts its threads once it can. */
@ExtendWith(QuietLog.class)
class ThreadShortageTest {

    private static final Options OPTIONS =
            Options.defaults().mergePolicy(MergePolicy.manual()).segmentLength(256 << 10);

    private final SimulatedDirectory files = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(files);

    private final TestThreads threads = new TestThreads();

    private static void put(Stave store, int from, int to) {
        for (int i = from; i < to; i++) {
            store.put(ByteBuffer.allocate(4).putInt(i).array(), new byte[1000]);
        }
    }

    private static long unsealed(Stave store) {
        return store.stats().segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.ACTIVE)
                .count();
    }

    /** Covers growing files and mappings, full segments and a sync interval. */
    @Test
    void writesAreDurableWithoutBackgroundThreads() {
        threads.limit(0);
        try (Stave store = Engine.open(
                directory, OPTIONS.durability(Durability.interval(Duration.ofMillis(1))), threads.settings)) {
            put(store, 0, 1000);
            assertTrue(unsealed(store) > 2, "full segments wait to be sealed");
            try (Stave crashed = Engine.open(files.afterCrash(CrashState.syncedOnly()), OPTIONS, INLINE)) {
                assertEquals(1000, crashed.stats().keys());
            }
            threads.limit(Integer.MAX_VALUE);
            put(store, 1000, 1300);
            Background.await(() -> unsealed(store) == 1);
        }
        assertEquals(0, directory.mappings());
    }

    /** Otherwise readers in other processes would not see them until the segment is full. */
    @Test
    void pendingWritesAreSyncedOnceThreadsAreAvailable() {
        threads.limit(0);
        try (Stave store = Engine.open(directory, OPTIONS.durability(Durability.OS), threads.settings)) {
            put(store, 0, 1);
            threads.limit(Integer.MAX_VALUE);
            int forces = directory.count(FileOp.FORCE, GateDirectory::segment);
            put(store, 1, 2);
            Background.await(() -> directory.count(FileOp.FORCE, GateDirectory::segment) > forces);
        }
    }

    @Test
    void mergeAndCloseNeedNoThreads() {
        threads.limit(0);
        try (Stave store = Engine.open(directory, OPTIONS, threads.settings)) {
            put(store, 0, 600);
            put(store, 0, 600);
            assertFalse(store.merge().isEmpty());
            assertThrows(OutOfMemoryError.class, () -> store.putAsync(new byte[1], new byte[1]));
            assertEquals(600, store.stats().keys());
        }
        assertEquals(List.of(), files.leaks());
    }

    @Test
    void timerAloneCompletesFuturesAndSealsSegments() {
        threads.limit(1);
        try (Worker other =
                threads.settings.worker("stave-test", new BackgroundErrorHandler(), () -> Worker.UNTIL_WOKEN)) {
            other.ensureProgress();
            try (Stave store = Engine.open(directory, OPTIONS, threads.settings)) {
                put(store, 0, 600);
                assertEquals(601, store.putAsync(new byte[1], new byte[1]).join());
                Background.await(() -> unsealed(store) == 1);
            }
        }
    }
}
