package io.stave.crash.soak;

import org.junit.jupiter.api.Test;

/**
 * Runs a long {@link Soak}, on demand and not in the build: {@code mvn verify -Dcampaign=SoakCampaign}. It needs Linux.
 *
 * <p>{@code -Dstave.soak.turnovers=} sets the length of each stage, {@code -Dstave.soak.scale=} multiplies the size of
 * the store, and {@code -Dstave.crash.release=} names a server jar to run instead of this build.
 */
class SoakCampaign {

    @Test
    void resourcesDoNotGrowWithAge() throws Exception {
        Soak.run(Integer.getInteger("stave.soak.turnovers", 300), Integer.getInteger("stave.soak.scale", 2), true);
    }
}
