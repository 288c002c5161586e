package io.stave.crash.cluster;

import io.stave.crash.support.Namespace;
import io.stave.crashtest.runner.Scratch;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a cluster whose real volumes fill up. Requires root. */
@Tag("long")
@Tag("proof")
class FullClusterCrashIT {

    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    /** A leader rejects puts before the disk is so full that the nodes would have to stop. */
    @Test
    void clusterRejectsPutsBeforeDiskIsFullAndResumesAfterDeletes() throws Exception {
        Scratch scratch = Scratch.create("full-cluster");
        Namespace.run(
                FullCluster.class,
                TIMEOUT,
                List.of("mount", "umount"),
                scratch.path().toString());
        scratch.delete();
    }
}
