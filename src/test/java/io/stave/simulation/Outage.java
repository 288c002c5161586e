package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.engine.io.Fault;
import io.stave.engine.io.Fault.Call;
import java.time.Duration;
import java.util.List;

/**
 * A bad day: for a while no file can be created, as in a process that has run out of descriptors. Health must name the
 * work that this holds up, and the store must resume all of it without a restart.
 */
final class Outage {

    /** The longest pause between two attempts of background work, and time for that work. */
    private static final Duration RETRY = Duration.ofSeconds(70);

    private final Simulation run;
    private final Dice dice;

    Outage(Simulation run, Dice dice) {
        this.run = run;
        this.dice = dice;
    }

    void run() {
        run.promises.endFaultsAndViews(dice);
        if (run.host.faults.disturbance() != null) {
            run.host.restartWithoutFaults(dice);
        }
        String hindrance = run.promises.hindrance();
        if (hindrance != null) {
            run.ledger.skip(Check.OUTAGE, hindrance);
            return;
        }
        Operation.LOAD.run(run, dice);
        int call = dice.upTo(12);
        run.log("no file can be created from call " + call + " on");
        run.host.disk().failFrom(call, Fault.EIO.on(Call.CREATE));
        for (int i = dice.upTo(4); i > 0; i--) {
            run.tolerating(() -> dice.among(Operation.LEAVE_WORK).run(run, dice));
        }
        run.idle(Duration.ofSeconds(3));
        if (!run.host.needsRestart()) {
            run.ledger.make(Check.OUTAGE, this::assertReported);
        }
        run.host.heal();
        run.tolerating(this::resume);
    }

    private void assertReported() {
        Stats stats = run.store().stats();
        String health = run.store().health().describe();
        assertTrue(
                unsealed(stats) <= 1 || health.contains("cannot be sealed"), () -> "seals fail unreported: " + health);
        assertTrue(
                withoutHint(stats).isEmpty() || health.contains("hints cannot be written"),
                () -> "hints fail unreported: " + health);
    }

    private void resume() {
        run.idle(RETRY);
        Effect.Put put = run.workload.put(dice); // writes count as failing until one succeeds
        Writes.make(run, dice, writes -> writes.putOne(put));
        run.idle(Duration.ofSeconds(10));
        run.promises.awaitDrops();
        run.ledger.makeUnless(run.host.needsRestart() ? "a stopped store" : null, Check.OUTAGE, () -> {
            Stats stats = run.store().stats();
            run.promises.checkWorkIsDone(stats);
            assertEquals(List.of(), problemsOfTheOutage());
            assertTrue(unsealed(stats) <= 1, "full segments stay unsealed");
            assertEquals(List.of(), withoutHint(stats), "segments without a hint");
        });
    }

    private List<String> problemsOfTheOutage() {
        return run.store().health().problems().stream()
                .filter(problem -> problem.contains("Input/output error"))
                .toList();
    }

    private static long unsealed(Stats stats) {
        return stats.segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.ACTIVE && segment.maxVersion() > 0)
                .count();
    }

    private List<String> withoutHint(Stats stats) {
        List<String> hints = Disks.list(run.host.copy(), ".hint");
        return stats.segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.SEALED)
                .map(SegmentStats::fileName)
                .filter(name -> !hints.contains(name.replace(".seg", ".hint")))
                .toList();
    }
}
