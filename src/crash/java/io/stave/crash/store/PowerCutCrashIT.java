package io.stave.crash.store;

import io.stave.TestDepth;
import io.stave.crash.support.Namespace;
import io.stave.crashtest.runner.Scratch;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Cuts power to real file systems while the store writes in SYNC mode. Every write that was acknowledged or read must
 * be present after remounting (I1, I2). Requires root, {@code xfsprogs} and {@code e2fsprogs}.
 * {@code -Dstave.crash.cuts=1000} runs a campaign.
 */
@Tag("long")
@Tag("proof")
class PowerCutCrashIT {

    private static final Duration TIMEOUT_PER_CUT = Duration.ofMinutes(10);

    private final int cuts = Integer.getInteger("stave.crash.cuts", TestDepth.of(1, 15, 500));
    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());

    static List<String> fileSystems() {
        return TestDepth.some(List.of("ext4", "xfs"), 2);
    }

    @ParameterizedTest
    @MethodSource("fileSystems")
    void everyAcknowledgedWriteSurvivesPowerLoss(String fileSystem) throws Exception {
        Scratch scratch = Scratch.create("power-" + fileSystem);
        Namespace.run(
                PowerCuts.class,
                TIMEOUT_PER_CUT.multipliedBy(cuts + 1L),
                List.of("mount", "umount", "mkfs." + fileSystem, "xfs_io"),
                fileSystem,
                String.valueOf(cuts),
                String.valueOf(seed),
                scratch.path().toString());
        scratch.delete();
    }
}
