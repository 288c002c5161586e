package io.stave.crash.store;

import io.stave.Proof;
import io.stave.crash.support.Namespace;
import io.stave.crash.support.Scratch;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The command line beside a live writer: no error that is the tool's own, and no write.
 * {@code -Dstave.crash.commandSeconds=600} makes it a campaign, {@code -Dstave.crash.seed=…} repeats the choices of
 * one, though not what they meet. Needs root and {@code util-linux}, and is skipped without.
 */
@Tag("proof")
class CommandsCrashIT {

    private final int seconds = Integer.getInteger("stave.crash.commandSeconds", Proof.of(3, 20, 600));
    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());

    @Test
    void commandsThatReadFailNeverAndWriteNothingBesideAWriterThatMergesAndDies() throws Exception {
        Scratch scratch = Scratch.create("commands");
        try {
            Namespace.run(
                    Commands.class,
                    Duration.ofSeconds(1_800 + 2L * seconds),
                    List.of("mount"),
                    "" + seconds,
                    "" + seed,
                    "" + Proof.of(5, 1, 1),
                    "" + scratch.path());
        } catch (AssertionError e) {
            throw scratch.failed("Seed " + seed, e);
        }
        scratch.delete();
    }
}
