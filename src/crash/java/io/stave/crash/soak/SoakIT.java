package io.stave.crash.soak;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** The short version of {@link SoakCampaign}. It reports CPU time but does not check it. */
@Tag("long")
@EnabledOnOs(OS.LINUX)
class SoakIT {

    @Test
    void resourcesDoNotGrowWithAge() throws Exception {
        Soak.run(Trend.MIN_SAMPLES, 1, false);
    }
}
