package io.stave.crash.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.TestDepth;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests a read-only process while a writer process writes, merges, and is closed, killed and reopened.
 * {@code -Dstave.crash.readerSeconds=600} runs a campaign. {@code -Dstave.crash.seed=…} repeats its random choices, but
 * not its thread scheduling.
 */
@Tag("long")
@Tag("proof")
class ReadOnlyCrashIT {

    /** More keys than the workload ever uses. */
    private static final int KEYS = 4_000;

    private static final int MIN_RUN_MILLIS = 300;

    private final int seconds = Integer.getInteger("stave.crash.readerSeconds", TestDepth.of(2, 20, 600));
    private final int longestLifeMillis = Math.max(1_500, 1_000 * seconds / 5);
    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());
    private final SplittableRandom random = new SplittableRandom(seed);

    private int kills;
    private int closes;

    @Test
    void readerFollowsAWriterThroughMergesAndCrashes() throws Exception {
        Scratch scratch = Scratch.create("reader");
        Settings settings = Settings.of(scratch.resolve("store"), scratch.directory("journals-0"), seed);
        Stave.open(settings.store(), settings.options()).close();
        try (Jvm reader = Jvm.start(
                Follower.class,
                List.of(),
                List.of(settings.store().toString(), "" + seed, "" + settings.writers(), "" + KEYS))) {
            reader.await(Run.READY, Run.VIOLATION);
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
            for (int epoch = 1; System.nanoTime() < deadline; epoch++) {
                settings = settings.epoch(epoch, scratch.directory("journals-" + epoch));
                runWriter(settings, reader);
                Scratch.deleteAll(settings.journals());
            }
            RecoveryReport recovered;
            String holds;
            try (Stave store = Stave.open(settings.store(), settings.options())) {
                recovered = store.recoveryReport();
                holds = Follower.fingerprint(store, settings.writers(), KEYS);
            }
            reader.send("stop");
            reader.await(Run.CLOSED, Run.VIOLATION);
            assertHealthy(reader);
            assertEquals(List.of(Follower.HOLDS + ' ' + holds), reader.lines(Follower.HOLDS), recovered::describe);
            System.out.println("Reader with a live writer, " + seconds + " s: " + kills + " kills, " + closes
                    + " closes; " + reader.lines(Follower.FOLLOWED) + "; " + holds + ". Seed " + seed);
        } catch (AssertionError | RuntimeException e) {
            throw scratch.failed("Seed " + seed, e);
        }
        scratch.delete();
    }

    /** Runs one writer process from recovery to exit. */
    private void runWriter(Settings settings, Jvm reader) throws Exception {
        try (Jvm writer = Jvm.start(Workload.class, List.of(), settings.toArguments())) {
            writer.await(Run.READY);
            long end = System.nanoTime()
                    + TimeUnit.MILLISECONDS.toNanos(random.nextInt(MIN_RUN_MILLIS, longestLifeMillis));
            while (System.nanoTime() < end) {
                TimeUnit.MILLISECONDS.sleep(50);
                assertHealthy(reader);
            }
            if (random.nextBoolean()) {
                assertEquals(
                        Jvm.KILLED,
                        writer.kill(),
                        () -> "the process exited before it was killed:\n" + writer.output());
                kills++;
            } else {
                writer.send("stop");
                writer.await(Run.CLOSED);
                closes++;
            }
            for (String word : List.of(Run.VIOLATION, Run.ERROR, Run.STOPPED)) {
                assertTrue(
                        writer.lines(word).isEmpty(),
                        () -> "The writer reported errors while a reader ran:\n" + writer.output());
            }
        }
    }

    private static void assertHealthy(Jvm reader) {
        assertTrue(reader.lines(Run.VIOLATION).isEmpty(), () -> "The reader:\n" + reader.output());
    }
}
