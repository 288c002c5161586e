package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.disk.MergeController;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests the background merge thread: what wakes it, what stops it, and how it throttles writers. */
@ExtendWith(QuietLog.class)
class BackgroundMergeThreadTest {

    private static final String THREAD = "stave-merge";
    private static final int KEYS = 200;

    /** One put in this many also writes a key that is never overwritten. */
    private static final int PUTS_PER_PERMANENT_KEY = 8;

    private static final Options OPTIONS =
            Options.defaults().segmentLength(16 << 10).durability(Durability.OS);

    private final SimulatedDirectory files = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(files);

    private Stave open(Options options) {
        return Engine.open(directory, options, THREADED);
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(8).putInt(i).putInt(~i).array();
    }

    private static void put(Stave store, int i) {
        store.put(key(i % KEYS), Keys.value(i, 500));
    }

    private static void assertHolds(Stave store, int puts) {
        assertEquals(Math.min(puts, KEYS), store.stats().keys());
        for (int i = Math.max(0, puts - KEYS); i < puts; i++) {
            assertArrayEquals(Keys.value(i, 500), store.get(key(i % KEYS)), "key " + i % KEYS);
        }
    }

    private static boolean merging() {
        return Thread.getAllStackTraces().keySet().stream()
                .anyMatch(thread -> thread.getName().equals(THREAD));
    }

    /** Lets a rule match only operations of the background merge. */
    private static boolean onMergeThread() {
        return Thread.currentThread().getName().equals(THREAD);
    }

    /** No write follows the failed fsync, so only close can report it. */
    @Test
    void failedMergeFsyncIsReportedNoLaterThanClose() {
        Predicate<String> itsOwn = name -> onMergeThread() && GateDirectory.segment(name);
        Gate gate = directory.hold(FileOp.FORCE, itsOwn);
        directory.fail(FileOp.FORCE, itsOwn, new IOException("Input/output error"));
        Stave store = open(OPTIONS);
        putUntil(store, gate);
        directory.open(gate);
        Background.await(() -> !store.health().writable());
        assertThrows(StoreFailedException.class, store::close);
        assertFalse(merging());
        assertEquals(List.of(), files.leaks());
    }

    /** A put has already reported the failed fsync, so the merge hitting it too adds nothing. */
    @Test
    void closeDoesNotRepeatFailureAlreadyThrownByPut() {
        Gate gate = directory.hold(FileOp.CREATE, name -> onMergeThread() && GateDirectory.segment(name));
        Stave store = open(OPTIONS);
        putUntil(store, gate);
        Thread writer = Thread.currentThread();
        directory.fail(FileOp.FORCE, name -> Thread.currentThread() == writer, new IOException("Input/output error"));
        WriteOptions sync = WriteOptions.defaults().durability(Durability.SYNC);
        assertThrows(StoreFailedException.class, () -> store.put(key(0), new byte[1], sync));
        directory.open(gate);
        Background.await(() -> !store.stats().merges().running());
        store.close();
        assertFalse(merging());
        assertEquals(List.of(), files.leaks());
    }

    @Test
    void sealedSegmentsAreMergedAutomatically() {
        Stave store = open(OPTIONS);
        for (int i = 0; i < 3000; i++) {
            put(store, i);
        }
        Background.await(() -> dead(store) < 0.3);
        assertTrue(store.stats().merges().count() > 0);
        assertHolds(store, 3000);
        store.close();
        assertEquals(List.of(), files.leaks());
        try (Stave reopened = Engine.open(files.afterCrash(CrashState.syncedOnly()), OPTIONS, INLINE)) {
            assertHolds(reopened, 3000);
        }
    }

    private static double dead(Stave store) {
        Stats stats = store.stats();
        return (double) stats.space().deadBytes() / stats.space().diskBytes();
    }

    /** Tombstones are short, so much garbage can accumulate before a segment fills. */
    @Test
    void deletesTriggerAMerge() {
        try (Stave store = open(OPTIONS)) {
            for (int i = 0; i < KEYS; i++) {
                put(store, i);
            }
            for (int i = 0; i < KEYS; i++) {
                store.delete(key(i));
            }
            Background.await(() -> store.stats().space().diskBytes() < 3 * (16 << 10));
        }
    }

    @Test
    void existingGarbageIsMergedAfterOpen() throws IOException {
        try (Stave store = open(OPTIONS.mergePolicy(MergePolicy.manual()))) {
            for (int i = 0; i < 1000; i++) {
                put(store, i);
            }
        }
        try (Stave store = Engine.open(files.afterCrash(CrashState.everything()), OPTIONS, THREADED)) {
            Background.await(() -> dead(store) < 0.2);
            assertHolds(store, 1000);
        }
    }

    @Test
    void manualPolicyStartsNoMergeThread() {
        try (Stave store = open(OPTIONS.mergePolicy(MergePolicy.manual()))) {
            for (int i = 0; i < 1000; i++) {
                put(store, i);
            }
            store.merge();
            assertFalse(merging());
        }
    }

    @Test
    void noMergeThreadStartsWithoutGarbage() throws IOException {
        try (Stave store = open(OPTIONS)) {
            put(store, 0);
        }
        try (Stave store = Engine.open(files.afterCrash(CrashState.everything()), OPTIONS, THREADED)) {
            assertHolds(store, 1);
            assertFalse(merging());
        }
    }

    /**
     * Puts until the merge reaches the gate. Every segment keeps some live records, since a late merge would otherwise
     * drop its inputs without writing anything.
     */
    private static int putUntil(Stave store, Gate gate) {
        int i = 0;
        while (gate.arrived() == 0) {
            if (i % PUTS_PER_PERMANENT_KEY == 0) {
                store.put(permanentKey(i), Keys.value(i, 500));
            }
            put(store, i++);
            assertTrue(i < 100_000, "no merge reached that point");
        }
        return i;
    }

    private static byte[] permanentKey(int i) {
        return key(KEYS + i);
    }

    @Test
    void closeAbortsBackgroundMergeAndLeavesDataUnchanged() throws Exception {
        Gate gate = directory.hold(FileOp.CREATE, name -> onMergeThread() && GateDirectory.segment(name));
        Stave store = open(OPTIONS);
        int puts = putUntil(store, gate);
        Background<Boolean> closing = Background.start(store::close).awaitWaitingIn(Merger.class);
        directory.open(gate);
        closing.join();
        assertFalse(merging());
        assertEquals(List.of(), files.leaks());
        try (Stave reopened = Engine.open(files.afterCrash(CrashState.syncedOnly()), OPTIONS, INLINE)) {
            assertTrue(reopened.recoveryReport().clean());
            for (int i = 0; i < puts; i += PUTS_PER_PERMANENT_KEY) {
                assertArrayEquals(Keys.value(i, 500), reopened.get(permanentKey(i)), "living " + i);
                reopened.delete(permanentKey(i));
            }
            assertHolds(reopened, puts);
        }
    }

    @Test
    void closeDoesNotWaitForTheRateLimit() throws Exception {
        Stave store = open(OPTIONS.mergePolicy(MergePolicy.automatic().bytesPerSecond(1)));
        putUntilTheMergeIsThrottled(store);
        Background.start(store::close).join();
        assertFalse(merging());
        assertEquals(List.of(), files.leaks());
    }

    @Test
    void manualMergeDoesNotWaitForTheRateLimit() throws Exception {
        try (Stave store = open(OPTIONS.mergePolicy(MergePolicy.automatic().bytesPerSecond(1)))) {
            int puts = putUntilTheMergeIsThrottled(store);
            Background.start(store::merge).join();
            assertHolds(store, puts);
        }
    }

    /** At one byte per second, the merge would sleep for days in the middle of a round. */
    private static int putUntilTheMergeIsThrottled(Stave store) {
        AtomicInteger puts = new AtomicInteger();
        Background.await(() -> {
            put(store, puts.getAndIncrement());
            return Thread.getAllStackTraces().entrySet().stream()
                    .filter(entry -> entry.getKey().getState() == Thread.State.TIMED_WAITING)
                    .filter(entry -> entry.getKey().getName().equals(THREAD))
                    .flatMap(entry -> Stream.of(entry.getValue()))
                    .anyMatch(frame -> frame.getClassName().equals(MergeController.Round.class.getName())
                            && frame.getMethodName().equals("pause"));
        });
        return puts.get();
    }

    @Test
    void writersAreThrottledUntilMergingCatchesUp() {
        Gate gate = directory.hold(FileOp.CREATE, name -> onMergeThread() && GateDirectory.segment(name));
        try (Stave store = open(OPTIONS)) {
            int i = 0;
            while (!store.stats().backPressure().engaged()) {
                put(store, i++);
                assertTrue(i < 100_000, "writers were never throttled");
            }
            assertTrue(dead(store) > 0.15, () -> store.stats().toString());
            directory.open(gate);
            // The next write groups detect the change.
            int puts = i;
            AtomicBoolean changed = new AtomicBoolean();
            Background.await(() -> {
                store.put(key(1), Keys.value(7, 500));
                changed.set(true);
                return !store.stats().backPressure().engaged() && dead(store) < 0.25;
            });
            assertTrue(changed.get() && puts > KEYS);
            assertTrue(store.stats().backPressure().totalNanos() > 0);
        }
    }

    @Tag("long")
    @Test
    void deletesAreNotThrottled() {
        Gate gate = directory.hold(FileOp.CREATE, name -> onMergeThread() && GateDirectory.segment(name));
        try (Stave store = open(OPTIONS)) {
            for (int i = 0; !store.stats().backPressure().engaged(); i++) {
                put(store, i);
            }
            long before = store.stats().backPressure().totalNanos();
            for (int i = 0; i < KEYS; i++) {
                assertTrue(store.delete(key(i)) > 0);
            }
            assertEquals(before, store.stats().backPressure().totalNanos());
            directory.open(gate);
        }
    }

    /** Throttling cannot help a failing merge, however much garbage there is. */
    @Test
    void failingMergeDoesNotThrottleWriters() {
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.CREATE && GateDirectory.segment(name) && onMergeThread()) {
                throw new IOException("Input/output error");
            }
        });
        try (Stave store = open(OPTIONS)) {
            for (int i = 0; i < 3000; i++) {
                put(store, i);
            }
            Background.await(() -> !store.stats().backPressure().engaged());
            for (int i = 3000; i < 4000; i++) {
                put(store, i);
            }
            assertTrue(store.stats().backPressure().totalNanos() < TimeUnit.SECONDS.toNanos(2));
            assertHolds(store, 4000);
        }
    }
}
