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
 * Tests a failed fsync on real file systems whose device is out of space: the store stops writing, reads continue, and
 * acknowledged writes are present after remounting (I1, I8). Requires root, {@code xfsprogs} and {@code e2fsprogs}.
 * {@code -Dstave.crash.failures=1000} runs a campaign.
 */
@Tag("long")
@Tag("proof")
class DeviceFailureCrashIT {

    private static final Duration TIMEOUT_PER_FAILURE = Duration.ofMinutes(10);

    private final int failures = Integer.getInteger("stave.crash.failures", TestDepth.of(1, 5, 200));
    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());

    static List<String> fileSystems() {
        return TestDepth.some(List.of("xfs", "ext4"), 2);
    }

    @ParameterizedTest
    @MethodSource("fileSystems")
    void everyAcknowledgedWriteSurvivesAFailedFsync(String fileSystem) throws Exception {
        Scratch scratch = Scratch.create("device-" + fileSystem);
        Namespace.run(
                DeviceFailure.class,
                TIMEOUT_PER_FAILURE.multipliedBy(failures + 1L),
                List.of("mount", "umount", "losetup", "mkfs." + fileSystem),
                fileSystem,
                String.valueOf(failures),
                String.valueOf(seed),
                scratch.path().toString());
        scratch.delete();
    }
}
