package io.stave.crash.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.RecoveryReport;
import io.stave.TestDepth;
import io.stave.crash.check.History;
import io.stave.crash.check.Verifier;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Repeatedly sends SIGKILL at random times to a process using the same growing store: while it opens, and while eight
 * threads write, others read and take snapshots, and one merges. {@code -Dstave.crash.kills=10000} runs a campaign.
 * {@code -Dstave.crash.seed=…} repeats its random choices, but not its thread scheduling.
 */
@Tag("proof")
class KillCrashIT {

    /** One kill in this many is aimed at the store's open. */
    private static final int OPENING_IN = 5;

    /** With this many kills, at least one hits an open regardless of machine load. */
    private static final int MANY = 50;

    /** One run in this many stores longer values as blobs. Not a factor of the other sampling intervals. */
    private static final int LARGE_VALUES_IN = 3;

    private static final int MIN_RUN_MILLIS = 50;
    private static final int MAX_RUN_MILLIS = 600;

    private final int kills = Integer.getInteger("stave.crash.kills", TestDepth.of(3, 60, 2_000));
    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());
    private final SplittableRandom random = new SplittableRandom(seed);

    private int killedInOpening;
    private long cuts;
    private long orphans;
    private long openMillis = 100;

    @Test
    void everyAcknowledgedWriteSurvivesSigkill() throws Exception {
        kill(kills, Durability.SYNC);
        assertTrue(kills < MANY || killedInOpening > 0, "no kill occurred during an open");
    }

    /** {@link Durability#OS} gives the same guarantee as long as only the process dies. */
    @Tag("long")
    @Test
    void writesWithOsDurabilitySurviveSigkill() throws Exception {
        kill(Math.max(1, kills / 8), Durability.OS);
    }

    private void kill(int times, Durability durability) throws Exception {
        Scratch scratch = Scratch.create("kill-" + durability);
        Settings settings = Settings.of(scratch.resolve("store"), scratch.directory("journals-0"), seed)
                .durability(durability);
        History history = new History();
        try {
            for (int cycle = 1; cycle <= times; cycle++) {
                settings = settings.epoch(cycle, scratch.directory("journals-" + cycle))
                        .largeValues(cycle % LARGE_VALUES_IN == 0)
                        .compressed(cycle / 3 % 2 == 1);
                runAndKill(settings, cycle % OPENING_IN == 0);
                history.absorb(settings.journals(), History.NO_CUT);
                RecoveryReport found = cycle % 2 == 0
                        ? Verifier.verify(settings.store(), settings.options(), history)
                        : Verifier.verifyCopy(settings.store(), scratch.resolve("copy"), settings.options(), history);
                Scratch.deleteAll(settings.journals());
                cuts += found.cuts().size();
                orphans += found.strayFilesDeleted().size();
            }
        } catch (AssertionError | RuntimeException e) {
            throw scratch.failed("Seed " + seed + ", epoch " + settings.epoch(), e);
        }
        System.out.println("SIGKILL, " + durability + ": " + times + " kills, " + killedInOpening
                + " of them while opening; " + history + "; " + cuts + " tails cut, " + orphans
                + " stray files; nothing lost. Seed " + seed);
        assertTrue(history.acknowledged() > times, "too few writes were acknowledged");
        scratch.delete();
    }

    private void runAndKill(Settings settings, boolean whileOpening) throws Exception {
        try (Jvm child = Jvm.start(Workload.class, List.of(), settings.toArguments())) {
            child.await(Run.OPENING);
            long opening = System.nanoTime();
            if (whileOpening) {
                // Kill immediately until one kill has hit an open, since this open may be faster than the last.
                Thread.sleep(killedInOpening == 0 ? 0 : random.nextLong(openMillis + 1));
            } else {
                child.await(Run.READY);
                openMillis = (System.nanoTime() - opening) / 1_000_000;
                child.await(Run.killableAfter(settings));
                Thread.sleep(random.nextInt(MIN_RUN_MILLIS, MAX_RUN_MILLIS));
            }
            assertEquals(Jvm.KILLED, child.kill(), () -> "the process exited before it was killed:\n" + child.output());
            killedInOpening += child.printed(Run.READY) ? 0 : 1;
            for (String word : List.of(Run.VIOLATION, Run.ERROR, Run.STOPPED)) {
                assertTrue(child.lines(word).isEmpty(), () -> "Errors on a healthy disk:\n" + child.output());
            }
        }
    }
}
