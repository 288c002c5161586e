package io.stave.crash.store;

import io.stave.Proof;
import io.stave.crash.cluster.FullCluster;
import io.stave.crash.support.Namespace;
import io.stave.crash.support.Scratch;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A volume that really fills up, by the store or by others to the last byte: nothing acknowledged is lost, readers
 * live, the store can be opened, deletes go on, a merge frees, and writing works again (I8). Needs root, for ext4
 * {@code e2fsprogs}.
 */
@Tag("proof")
class FullDiskCrashIT {

    private static final Duration PATIENCE = Duration.ofMinutes(10);

    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());

    static List<Arguments> volumes() {
        return Proof.some(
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
                PATIENCE,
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

    /** A leader refuses puts before the disk is so full that the nodes would have to stop. */
    @Tag("long")
    @Test
    void clusterRefusesPutsInTimeAndResumes() throws Exception {
        Scratch scratch = Scratch.create("full-cluster");
        Namespace.run(
                FullCluster.class,
                PATIENCE,
                List.of("mount", "umount"),
                scratch.path().toString());
        scratch.delete();
    }
}
