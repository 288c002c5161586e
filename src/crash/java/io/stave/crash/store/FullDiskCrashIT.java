package io.stave.crash.store;

import io.stave.TestDepth;
import io.stave.crash.support.Namespace;
import io.stave.crashtest.runner.Scratch;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests a real volume that the store or another program fills completely: no acknowledged write is lost, reads
 * continue, the store opens, deletes work, a merge frees space, and writes resume (I8). Requires root, and
 * {@code e2fsprogs} for ext4.
 */
@Tag("long")
@Tag("proof")
class FullDiskCrashIT {

    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());

    static List<Arguments> volumes() {
        return TestDepth.some(
                List.of(
                        Arguments.of("tmpfs", "4194304", "16384", "manual", "4000"),
                        Arguments.of("tmpfs", "4194304", "16384", "automatic", "4000"),
                        Arguments.of("tmpfs", "2097152", "268435456", "automatic", "100"),
                        Arguments.of("ext4", "16777216", "268435456", "manual", "20000"),
                        Arguments.of("ext4", "16777216", "268435456", "automatic", "20000")),
                5);
    }

    @ParameterizedTest
    @MethodSource("volumes")
    void fullVolumeCanBeEmptiedAndFilledAgain(
            String fileSystem, String bytes, String segmentLength, String policy, String longestValue)
            throws Exception {
        Scratch scratch = Scratch.create("full-" + fileSystem);
        List<String> tools =
                fileSystem.equals("tmpfs") ? List.of("mount", "umount") : List.of("mount", "umount", "mkfs.ext4");
        Namespace.run(
                FullDisk.class,
                TIMEOUT,
                tools,
                fileSystem,
                bytes,
                segmentLength,
                policy,
                longestValue,
                String.valueOf(seed),
                scratch.path().toString());
        scratch.delete();
    }

    @ParameterizedTest
    @ValueSource(strings = {"lost", "flipped", "refused"})
    void adviceOfARepairLeadsToAWritableStore(String damage) throws Exception {
        Scratch scratch = Scratch.create("full-repair");
        Namespace.run(
                FullDiskRepair.class,
                TIMEOUT,
                List.of("mount", "umount"),
                damage,
                scratch.path().toString());
        scratch.delete();
    }
}
