package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.WriteOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A writer that commits the groups of others is not held up for long, and holds up no other writer. */
final class LeaderDrill {

    private static final int KEYS = 8;
    private static final int BLOB_THRESHOLD = 200_000;
    private static final int MAX_EXTRA_GROUPS = 16;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Stave store;

    private LeaderDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        side.options = side.options
                .segmentLength(4 << 20)
                .blobThreshold(BLOB_THRESHOLD)
                .blobChunkLength(64 << 10);
        this.store = side.open();
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            LeaderDrill drill = new LeaderDrill(run, dice, side);
            side.putAll(20);
            run.idle(Duration.ofSeconds(3));
            run.ledger.make(Check.GROUPS, drill::waitForAbsentWriters);
            side.process().beforeSegmentSync = () -> {};
            run.idle(Duration.ofSeconds(3));
            run.ledger.make(
                    Check.GROUPS,
                    run.inTurn(
                            dice,
                            drill::handOverSlowGroups,
                            drill::commitShortGroups,
                            drill::resumeWaiting,
                            drill::updateTogether));
            side.check();
        }
    }

    /** Runs an action before each append that a caller makes, rather than a thread of the store. */
    private void beforeAppend(Runnable action) {
        side.process().refusesToWrite = name -> {
            if (name.endsWith(".seg") && runsOn("client")) {
                action.run();
            }
            return false;
        };
    }

    private void sleep(long millis) {
        run.scheduler.sleep(Duration.ofMillis(millis).toNanos());
    }

    /** A put without an fsync does not wait for a later group that is long or needs one. */
    private void handOverSlowGroups() {
        side.slowDownFsyncs(Duration.ofSeconds(1));
        List<Runnable> slowWrites = List.of(
                () -> side.put(1, new byte[1], SYNC),
                () -> side.put(1, new byte[100_000], WriteOptions.defaults()),
                () -> side.put(1, new byte[BLOB_THRESHOLD + 1], WriteOptions.defaults()),
                () -> side.put(1, 10)); // replaces the blob
        for (Runnable write : slowWrites) {
            Set<Thread> leaders = new HashSet<>();
            beforeAppend(() -> {
                leaders.add(Thread.currentThread());
                sleep(200);
            });
            CompletableFuture<?> later = run.scheduler.start(() -> {
                sleep(10);
                write.run();
            });
            long from = run.millis();
            side.put(0, 10);
            assertTrue(run.millis() - from < 300, "a put waits for later write " + slowWrites.indexOf(write));
            Simulation.join(later);
            assertEquals(2, leaders.size(), "a blocked writer does not commit its own group");
            run.idle(Duration.ofSeconds(5));
        }
    }

    /** A leader saves handoffs while groups are short, but returns although other writers never pause. */
    private void commitShortGroups() {
        Thread first = Thread.currentThread();
        List<CompletableFuture<?>> others = new ArrayList<>();
        beforeAppend(() -> {
            if (Thread.currentThread() == first && others.size() < 2 * MAX_EXTRA_GROUPS) {
                others.add(run.scheduler.start(() -> store.put(new byte[1], new byte[1])));
                sleep(5);
            }
        });
        side.put(0, 10);
        others.forEach(Simulation::join);
        assertEquals(1 + MAX_EXTRA_GROUPS, others.size(), "the groups that one put has committed");
    }

    /**
     * A leader waits up to half an fsync, and at most a millisecond, for the writers of the last group. It rarely does
     * so while they stay away.
     */
    private void waitForAbsentWriters() {
        long addedNanos = 400_000;
        long maxDelay = Math.min(1_000_000, (addedNanos + 3L * run.configuration.fsyncNanos() / 2) / 2);
        long margin = 120_000;
        int rounds = 12;
        side.slowDownFsyncs(Duration.ofNanos(addedNanos));
        long[] appendedAt = {0};
        beforeAppend(() -> appendedAt[0] = run.scheduler.nanos());
        int delayed = 0;
        for (int round = 0; round < rounds; round++) {
            long before = appendedAt[0];
            CompletableFuture<?> ahead = run.scheduler.start(() -> side.put(0, new byte[1], SYNC));
            run.scheduler.await(() -> appendedAt[0] != before);
            CompletableFuture<?> other = run.scheduler.start(() -> side.put(1, new byte[1], SYNC));
            side.put(2, new byte[1], SYNC);
            Stream.of(ahead, other).forEach(Simulation::join);
            long from = run.scheduler.nanos();
            side.put(2, new byte[1], SYNC);
            long delay = appendedAt[0] - from;
            assertTrue(delay < maxDelay + margin, () -> "a put is held back for " + delay + " ns");
            delayed += delay > margin ? 1 : 0;
        }
        assertTrue(delayed <= rounds / 2, delayed + " puts wait in vain");
    }

    /** It waits for them again once they come back in time. */
    private void resumeWaiting() {
        side.slowDownFsyncs(Duration.ofMillis(2));
        putTogether(32);
        long groups = putTogether(40);
        assertTrue(groups <= 55, () -> groups + " groups for 40 puts of each thread");
    }

    /** Returns the number of groups. */
    private long putTogether(int puts) {
        long before = store.peekStats().commits().groups();
        IntStream.range(0, 4)
                .mapToObj(key -> run.scheduler.start(
                        () -> IntStream.range(0, puts).forEach(i -> side.put(key, new byte[1], SYNC))))
                .toList()
                .forEach(Simulation::join);
        return store.peekStats().commits().groups() - before;
    }

    /** Updates of one key take turns, but share an fsync. */
    private void updateTogether() {
        int threads = 4 + dice.below(3);
        byte[] key = {1};
        store.put(key, new byte[0]);
        side.slowDownFsyncs(Duration.ofSeconds(1));
        long from = run.millis();
        UnaryOperator<byte[]> grow = value -> {
            sleep(1);
            return new byte[value.length + 1];
        };
        IntStream.range(0, threads)
                .mapToObj(thread -> run.scheduler.start(() -> store.update(key, grow, SYNC)))
                .toList()
                .forEach(Simulation::join);
        assertTrue(run.millis() - from < 2_500, "each update waits for the fsync of the previous one");
        assertEquals(threads, store.get(key).length);
    }
}
