package io.stave.crash.store;

import io.stave.TestDepth;
import io.stave.crash.support.Namespace;
import io.stave.crashtest.runner.Scratch;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that commands run against a live writer neither fail spuriously nor write.
 * {@code -Dstave.crash.commandSeconds=600} runs a campaign. {@code -Dstave.crash.seed=…} repeats its random choices,
 * but not its timing. Requires root and {@code util-linux}, and is skipped otherwise.
 */
@Tag("long")
@Tag("proof")
class CommandsCrashIT {

    private final int seconds = Integer.getInteger("stave.crash.commandSeconds", TestDepth.of(3, 20, 600));
    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());

    @Test
    void readCommandsSucceedAndWriteNothingWhileAWriterRuns() throws Exception {
        Scratch scratch = Scratch.create("commands");
        try {
            Namespace.run(
                    Commands.class,
                    Duration.ofSeconds(1_800 + 2L * seconds),
                    List.of("mount"),
                    "" + seconds,
                    "" + seed,
                    "" + TestDepth.of(5, 1, 1),
                    "" + scratch.path());
        } catch (AssertionError e) {
            throw scratch.failed("Seed " + seed, e);
        }
        scratch.delete();
    }
}
