package io.stave.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.nio.ByteBuffer;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests that the store keeps working while the OS refuses to create threads, and starts its threads once it can. */
@ExtendWith(QuietLog.class)
class ThreadShortageTest {

    /** A thread that has a value here cannot create threads. */
    private static final ThreadLocal<Boolean> NO_THREADS = new InheritableThreadLocal<>() {
        @Override
        protected Boolean childValue(Boolean parent) {
            throw new OutOfMemoryError("unable to create native thread, says this test");
        }
    };

    private static final Options OPTIONS =
            Options.defaults().mergePolicy(MergePolicy.manual()).segmentLength(256 << 10);

    private final SimulatedDirectory files = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(files);

    /** Agrona creates a thread when its classes are initialized, and never uses it. */
    @BeforeAll
    static void initialize() {
        Engine.open(new SimulatedDirectory(), OPTIONS, false).close();
    }

    @AfterEach
    void allowThreads() {
        NO_THREADS.remove();
    }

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
        NO_THREADS.set(true);
        try (Stave store =
                Engine.open(directory, OPTIONS.durability(Durability.interval(Duration.ofMillis(1))), false)) {
            put(store, 0, 1000);
            assertTrue(unsealed(store) > 2, "full segments wait to be sealed");
            try (Stave crashed = Engine.open(files.afterCrash(CrashState.syncedOnly()), OPTIONS, true)) {
                assertEquals(1000, crashed.stats().keys());
            }
            NO_THREADS.remove();
            put(store, 1000, 1300);
            Background.await(() -> unsealed(store) == 1);
        }
        assertEquals(0, directory.mappings());
    }

    /** Otherwise readers in other processes would not see them until the segment is full. */
    @Test
    void pendingWritesAreSyncedOnceThreadsAreAvailable() {
        NO_THREADS.set(true);
        try (Stave store = Engine.open(directory, OPTIONS.durability(Durability.OS), false)) {
            put(store, 0, 1);
            NO_THREADS.remove();
            int forces = directory.count(FileOp.FORCE, GateDirectory::segment);
            put(store, 1, 2);
            Background.await(() -> directory.count(FileOp.FORCE, GateDirectory::segment) > forces);
        }
    }
}
