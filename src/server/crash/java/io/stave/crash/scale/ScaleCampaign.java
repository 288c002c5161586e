package io.stave.crash.scale;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that a client's longest wait does not grow with the data. Run on demand and not by the build: {@code mvn -f
 * src verify -Donly=server -Dcampaign=ScaleCampaign}.
 *
 * <p>{@code -Dstave.scale.keys=} lists the key counts, smallest first, {@code -Dstave.scale.bytes=} sets the value
 * size, and {@code -Dstave.crash.release=} names a server jar to run instead of this build.
 */
class ScaleCampaign {

    /** Elections alone make waits differ by this much. */
    private static final Duration TOLERANCE = Duration.ofSeconds(3);

    @Test
    void serverWaitsDoNotGrowWithTheData() throws Exception {
        compareSizes(false);
    }

    @Test
    void clusterWaitsDoNotGrowWithTheData() throws Exception {
        compareSizes(true);
    }

    private static void compareSizes(boolean cluster) throws Exception {
        Map<String, Duration> baseline = new HashMap<>();
        List<String> grown = new ArrayList<>();
        int[] sizes = Stream.of(System.getProperty("stave.scale.keys", "1000000,10000000")
                        .split(","))
                .mapToInt(Integer::parseInt)
                .toArray();
        for (int keys : sizes) {
            run(cluster, keys).forEach((event, wait) -> {
                Duration first = baseline.computeIfAbsent(event, unused -> wait);
                if (wait.compareTo(first.plus(TOLERANCE)) > 0) {
                    grown.add(event + ": from " + first.toMillis() + " to " + wait.toMillis() + " ms with " + keys
                            + " keys");
                }
            });
        }
        assertEquals(List.of(), grown, "waits that grew with the data");
    }

    private static Map<String, Duration> run(boolean cluster, int keys) throws IOException {
        Scratch scratch = Scratch.create("scale");
        Map<String, Duration> waits;
        try (ScaleScenario scenario = new ScaleScenario(scratch.path(), keys)) {
            waits = cluster ? scenario.runCluster() : scenario.runServer();
        } catch (Exception | AssertionError e) {
            throw scratch.failed(keys + " keys", e);
        }
        scratch.delete();
        return waits;
    }
}
