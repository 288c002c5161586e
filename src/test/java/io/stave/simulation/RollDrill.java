package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.WriteOptions;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;

/** Writers do not wait for new segments, but do for a sealer that is far behind. */
final class RollDrill {

    private static final int KEYS = 300;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private RollDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            RollDrill drill = new RollDrill(run, dice, side);

            run.ledger.make(
                    Check.LOG_SEGMENTS,
                    run.inTurn(dice, drill::prepareAhead, drill::extendWhileWaiting, drill::awaitSealer));
            side.check();
        }
    }

    private void delay(String thread, Duration time) {
        side.process().beforeSegmentSync = () -> {
            if (runsOn(thread)) {
                run.scheduler.sleep(time.toNanos());
            }
        };
    }

    private long millisOf(Runnable call) {
        long start = run.millis();
        call.run();
        return run.millis() - start;
    }

    /** The next segment is created from half of the active one on, or at once if checkpoints end segments early. */
    private void prepareAhead() {
        boolean checkpoints = run.either(dice);
        side.open();
        side.put(0, 10);
        side.seal();
        if (!checkpoints) {
            side.reopen();
        }
        side.put(0, 10);
        side.process().refusesToCreate = name -> {
            assertTrue(!name.endsWith(".seg") || runsOn("stave-roll"), "a writer creates " + name);
            return false;
        };
        for (int i = 1; i <= 30; i++) {
            side.put(i, 300);
            run.idle(Duration.ofMillis(200));
            if (i == 2) {
                assertEquals(checkpoints ? 3 : 2, Disks.list(side.files, ".seg").size());
            }
            if (checkpoints && i % 3 == 0) {
                side.checkpoint();
            }
        }
    }

    /** While the next segment is being created, a full one grows to twice its length. */
    private void extendWhileWaiting() {
        side.options = side.options.segmentLength(256 << 20).blobThreshold(1 << 20);
        side.open();
        byte[] value = new byte[400_000];
        side.put(0, value, WriteOptions.defaults());
        delay("stave-roll", Duration.ofSeconds(10));
        int puts = 1;
        while (millisOf(() -> side.put(0, value, WriteOptions.defaults())) < 5_000) {
            assertTrue(++puts < 30, "a segment grows without limit");
        }
        assertEquals((8 << 20) / value.length, puts);
        delay("", Duration.ZERO);
    }

    /** The keys that wait for their hints are limited to 32 MiB, which bounds a close and a recovery. */
    private void awaitSealer() {
        side.options = side.options.segmentLength(4 << 20);
        Stave store = side.open();
        side.put(0, 10);
        AtomicBoolean stalled = new AtomicBoolean();
        side.process().refusesToCreate = name -> {
            if (name.endsWith(".hint.tmp") && !stalled.getAndSet(true)) {
                run.scheduler.sleep(Duration.ofMinutes(1).toNanos());
            }
            return false;
        };
        byte[] key = new byte[60_000];
        int puts = 0;
        while (millisOf(() -> store.put(key, new byte[0])) < 10_000) {
            assertTrue(++puts * key.length < 37 << 20, "the log outruns the sealer");
        }
        assertTrue(puts * key.length > 30 << 20, "a writer waits early");
    }
}
