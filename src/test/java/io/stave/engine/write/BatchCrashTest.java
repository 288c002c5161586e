package io.stave.engine.write;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.TestDepth;
import io.stave.engine.Engine;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.CrashStates;
import io.stave.engine.io.Operation;
import io.stave.engine.io.Replay;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.Survival;
import io.stave.engine.model.History;
import io.stave.engine.model.History.Change;
import io.stave.engine.model.Keys;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.Silence;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a batch is atomic under power loss at any point of its write (I5), including repeated power losses. */
@Tag("proof")
class BatchCrashTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    /** One crash state in this many is tried. */
    private static final int SHARE = TestDepth.of(5, 1, 1);

    private int written;

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    /** An operation on the store, and the disk log index at which it began. */
    private record Step(int from, History before, List<Change> changes) {
        History duringIt() {
            History during = before.copy();
            if (!changes.isEmpty()) {
                during.unacknowledged(changes);
            }
            return during;
        }
    }

    /** Runs operations on a store sequentially and records them. */
    private final class Scenario {
        final SimulatedDirectory directory = new SimulatedDirectory().keepHistory();
        final Stave store;
        final History history = new History();
        final List<Step> steps = new ArrayList<>();
        final boolean durable;

        Scenario(Durability durability) {
            store = Engine.open(directory, OPTIONS.durability(durability), INLINE);
            durable = durability.isSync();
        }

        private void begin(List<Change> changes) {
            steps.add(new Step(directory.operations(), history.copy(), changes));
        }

        void batch(List<Change> changes) {
            begin(changes);
            BatchResult result = store.apply(BatchCrashTest.batch(changes));
            history.applied(changes, result.firstVersion());
            settle();
        }

        void put(int key, int length) {
            byte[] value = nextValue(length);
            begin(List.of(new Change(key, value)));
            history.applied(key, value, store.put(Keys.key(key), value));
            settle();
        }

        void merge() {
            begin(List.of());
            store.merge();
        }

        private void settle() {
            if (durable) {
                history.allDurable();
            }
        }

        /**
         * Crashes at every operation from {@code step} on, trying one crash state in {@code oneIn}, or fewer in a
         * regular build.
         */
        void crashEverywhereFrom(int step, int oneIn) {
            int each = oneIn * SHARE;
            begin(List.of());
            int met = 0;
            Replay replay = directory.replay();
            replay.to(steps.get(step).from);
            for (int i = step; i < steps.size(); i++) {
                int until = i + 1 < steps.size() ? steps.get(i + 1).from : replay.point() + 1;
                for (; replay.point() < until; replay.step()) {
                    for (CrashState state : CrashStates.of(replay.unsynced(), 6, replay.point())) {
                        if (met++ % each == 0) {
                            recover(replay.afterCrash(state), steps.get(i).duringIt(), state + " at " + replay.point());
                        }
                    }
                    if (!replay.hasNext()) {
                        assertTrue(met > 100 * oneIn, met + " crash states");
                        return;
                    }
                }
            }
        }
    }

    private byte[] nextValue(int length) {
        return Keys.value(++written, length);
    }

    private static Batch batch(List<Change> changes) {
        Batch batch = new Batch();
        for (Change change : changes) {
            byte[] value = change.value();
            if (value == null) {
                batch.delete(Keys.key(change.key()));
            } else {
                batch.put(Keys.key(change.key()), value);
            }
        }
        return batch;
    }

    private Change put(int key, int length) {
        return new Change(key, nextValue(length));
    }

    private static Change delete(int key) {
        return new Change(key, null);
    }

    private static void recover(SimulatedDirectory after, History known, String what) {
        try (Stave recovered = Engine.open(after, OPTIONS, INLINE)) {
            known.recovered(Keys.contents(recovered));
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError(what, e);
        }
        // Recover again from the hints and sealed segments that the first recovery produced.
        try (Stave again = Engine.open(after.afterCrash(CrashState.everything()), OPTIONS, INLINE)) {
            assertEquals(known.now(), Keys.contents(again), what);
        }
    }

    /** Covers batches that join a group, exceed a segment, hold only deletes, or repeat keys. */
    private void runWorkload(Scenario scenario) {
        scenario.put(0, 100);
        scenario.put(7, 500);
        scenario.batch(List.of(put(1, 60), put(2, 700), delete(0), put(3, 0)));
        scenario.batch(List.of(delete(9), delete(1)));
        scenario.batch(List.of(put(1, 60), put(1, 61), delete(1), put(1, 1100), put(4, 900), delete(7)));
        scenario.batch(List.of(put(1, 1500), put(2, 1500), put(3, 1500), put(5, 40)));
        scenario.batch(List.of(put(1, 30), delete(2), put(5, 50)));
    }

    @Test
    void batchIsAtomicAtEveryCrashPoint() {
        Scenario scenario = new Scenario(Durability.SYNC);
        runWorkload(scenario);
        scenario.crashEverywhereFrom(0, 1);
        scenario.store.close();
    }

    @Test
    void unsyncedBatchIsAtomicAtEveryCrashPoint() {
        Scenario scenario = new Scenario(Durability.OS);
        runWorkload(scenario);
        scenario.crashEverywhereFrom(2, 1);
        scenario.store.close();
    }

    @Test
    void batchStaysAtomicIfAMergeCrashes() {
        Scenario scenario = new Scenario(Durability.SYNC);
        runWorkload(scenario);
        int merging = scenario.steps.size();
        scenario.merge();
        scenario.batch(List.of(put(1, 10), put(2, 20), delete(4)));
        scenario.merge();
        scenario.crashEverywhereFrom(merging, 7);
        scenario.store.close();
    }

    /** A large batch is its own group, and larger than any shared group. */
    @Test
    void largeBatchTornAtAnySectorIsAtomic() {
        Scenario scenario = new Scenario(Durability.SYNC);
        scenario.put(1, 300);
        scenario.batch(List.of(put(1, 90_000), put(2, 90_000), delete(3), put(3, 90_000), put(1, 11)));
        assertTrue(batch(scenario.steps.get(1).changes).bytes() > WriteRequest.LARGE);
        scenario.crashEverywhereFrom(1, 5);
        scenario.store.close();
    }

    @Test
    void largeBatchTornBetweenRecordsIsDropped() {
        Scenario scenario = new Scenario(Durability.SYNC);
        scenario.put(1, 300);
        List<Change> changes =
                List.of(put(1, 90_000), put(2, 90_000), put(3, 90_000), delete(3), put(1, 11), delete(2));
        scenario.batch(changes);
        assertTrue(batch(changes).bytes() > WriteRequest.LARGE);
        Step step = scenario.steps.get(1);
        Replay replay = scenario.directory.replay();
        replay.to(step.from);
        Operation append = append(replay);
        int end = append.length();
        for (int i = changes.size() - 1; i >= 0; i--) {
            byte[] value = changes.get(i).value();
            end -= RecordFormat.length(Keys.key(changes.get(i).key()).length, value == null ? 0 : value.length, false);
            for (int bytes = Math.max(0, end - 1); bytes <= end + 1; bytes++) {
                CrashState torn = CrashState.torn(append.index(), bytes);
                recover(replay.afterCrash(torn), step.before.copy(), torn.toString());
            }
        }
        assertTrue(end <= RecordFormat.HEADER_LENGTH, "only a sync marker precedes the batch");
        recover(replay.afterCrash(CrashState.everything()), step.duringIt(), "everything");
        scenario.store.close();
    }

    /** Advances the replay until a large batch is written but not synced. */
    private static Operation append(Replay replay) {
        while (true) {
            for (Operation operation : replay.unsynced()) {
                if (operation.kind() == Operation.Kind.WRITE && operation.length() > WriteRequest.LARGE) {
                    return operation;
                }
            }
            replay.step();
        }
    }

    /** Several batches share a group with other writes. The append is torn at any byte, or loses any of its sectors. */
    @Test
    void tornWriteGroupKeepsOrDropsEachBatchWhole() throws InterruptedException {
        SimulatedDirectory files = new SimulatedDirectory();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, THREADED);
        History history = new History();
        byte[] first = nextValue(30);
        history.applied(0, first, store.put(Keys.key(0), first));
        Gate leader = directory.hold(FileOp.FORCE, GateDirectory::segment);
        byte[] second = nextValue(30);
        CompletableFuture<Long> leading = store.putAsync(Keys.key(0), second);
        leader.awaitArrivals(1);
        List<List<Change>> group = List.of(
                List.of(put(1, 40)),
                List.of(put(1, 50), put(2, 60), delete(0), put(3, 10)),
                List.of(delete(1), delete(2)),
                List.of(put(5, 20)),
                List.of(put(5, 30), put(1, 400), put(5, 0), put(6, 700)));
        List<CompletableFuture<BatchResult>> futures = new ArrayList<>();
        group.forEach(changes -> futures.add(store.applyAsync(batch(changes))));
        Gate followers = directory.hold(FileOp.FORCE, GateDirectory::segment);
        directory.open(leader);
        long version = leading.join();
        history.applied(0, second, version);
        history.allDurable();
        followers.awaitArrivals(1);
        for (List<Change> changes : group) {
            history.applied(changes, ++version);
            version += changes.size() - 1;
        }
        tear(files, history);
        directory.open(followers);
        futures.forEach(CompletableFuture::join);
        assertEquals(history.now(), Keys.contents(store));
        store.close();
    }

    private static void tear(SimulatedDirectory files, History history) {
        List<Operation> writes = files.unsynced().stream()
                .filter(op -> op.kind() == Operation.Kind.WRITE && GateDirectory.segment(op.name()))
                .toList();
        assertEquals(1, writes.size(), "one append for the whole group");
        Operation append = writes.get(0);
        TreeSet<Long> versions = new TreeSet<>();
        for (int bytes = append.length(); bytes >= 0; bytes -= SHARE) {
            versions.add(newest(files, history, CrashState.torn(append.index(), bytes)));
        }
        assertEquals(6, versions.size(), () -> "one state per complete batch, and no partial ones: " + versions);
        int sectors = append.length() / Survival.SECTOR + 2;
        for (long kept = 0; kept < 1L << sectors; kept++) {
            BitSet set = BitSet.valueOf(new long[] {kept});
            versions.add(newest(files, history, CrashState.sectors(append.index(), set)));
        }
        assertEquals(6, versions.size());
    }

    private static long newest(SimulatedDirectory files, History history, CrashState state) {
        History known = history.copy();
        try (Stave recovered = Engine.open(files.afterCrash(state), OPTIONS, INLINE)) {
            known.recovered(Keys.contents(recovered));
            return recovered.stats().segments().get(0).maxVersion();
        } catch (AssertionError e) {
            throw new AssertionError(state.toString(), e);
        }
    }
}
