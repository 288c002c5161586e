package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.WriteOptions;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** Background merges put off a segment whose rest expires within six hours, and sweeps take little of their time. */
final class PostponeDrill {

    private static final int KEYS = 200;
    private static final Duration SETTLE = Duration.ofSeconds(20);
    private static final Duration SOON = Duration.ofHours(5);
    private static final MergePolicy USUAL = MergePolicy.automatic();

    private final Simulation run;
    private final SideStore side;

    private PostponeDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            PostponeDrill drill = new PostponeDrill(run, side);
            side.open();
            run.ledger.make(
                    Check.MERGE_POLICY,
                    run.inTurn(
                            dice,
                            () -> drill.expire(USUAL, SOON, key -> false, true),
                            () -> drill.expire(USUAL, Duration.ofHours(7), key -> false, false),
                            () -> drill.expire(USUAL, SOON, key -> key % 2 == 0, false),
                            () -> drill.expire(USUAL, SOON, key -> key == 15, true),
                            // A limit of the user's applies all the same, once it is reached.
                            () -> drill.expire(USUAL.segmentDeadRatio(0.55), SOON, key -> false, false),
                            () -> drill.expire(USUAL.segmentDeadBytes(2_000), SOON, key -> false, false),
                            drill::sweepActiveSegment));
            side.check();
        }
    }

    /** Ten of a segment's sixteen records are deleted. All but the lasting ones have this lifetime. */
    private void expire(MergePolicy policy, Duration life, IntPredicate lasting, boolean waits) {
        IntStream.range(20, KEYS).forEach(key -> side.put(key, 200));
        side.seal();
        WriteOptions expiring = WriteOptions.defaults().timeToLive(life);
        for (int key = 0; key < 16; key++) {
            side.put(key, side.value(200), lasting.test(key) ? WriteOptions.defaults() : expiring);
        }
        side.seal();
        IntStream.range(0, 10).forEach(side::delete);
        AtomicInteger hintReads = new AtomicInteger();
        side.reopen(policy);
        run.idle(SETTLE);
        assertEquals(waits, side.stats().merges().count() == 0, "the segment waits");

        if (waits) { // other rounds do not read its hint again
            String hint = DamagedFiles.hint(side.newest(15).file());
            side.process().onOpen = name -> hintReads.addAndGet(name.equals(hint) && runsOn("stave-merge") ? 1 : 0);
            side.put(20, 10);
            side.seal();
            assertEquals(0, hintReads.get());
        }

        run.scheduler.shiftClock(life.toMillis());
        IntStream.range(10, 16).filter(lasting.negate()).forEach(key -> side.versions[key] = 0);
        side.reopen();
        run.idle(SETTLE);
        assertEquals(
                LongStream.of(side.versions).filter(version -> version != 0).count(),
                side.stats().keys());
        assertTrue(
                lasting.test(10) || side.stats().space().expiredBytes() == 0,
                side.stats().segments()::toString);
    }

    /** The active segment is swept whenever something has expired, but for at most 1% of the time. */
    private void sweepActiveSegment() {
        for (int key = 0; key < 20; key++) {
            WriteOptions expiring = WriteOptions.defaults().timeToLive(Duration.ofSeconds(1 + key));
            side.store().put(side.keys.key(key), new byte[10], expiring);
        }
        AtomicInteger sweeps = new AtomicInteger();
        side.process().onOpen = name -> {
            if (name.endsWith(".seg") && runsOn("stave-merge")) {
                sweeps.incrementAndGet();
                run.scheduler.sleep(Duration.ofMillis(50).toNanos());
            }
        };
        run.idle(Duration.ofSeconds(28));
        assertEquals(0, side.store().peekStats().keys());
        assertEquals(5, sweeps.get(), 1);
    }
}
