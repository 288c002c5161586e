package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Random;
import org.junit.jupiter.api.Test;

/** Runs fresh seeds for {@code stave.test.seconds}, or for a minute. {@code stave.test.seed} sets the first. */
class StoreSimulationCampaign {

    /** Enough to reach the rarest milestone many times. */
    private static final long SECONDS_TO_REACH_EVERYTHING = 600;

    @Test
    void noSeedFails() {
        long limit = Long.getLong("stave.test.seconds", 0);
        long seconds = limit > 0 ? limit : 60;
        long first = Long.getLong("stave.crash.seed", new Random().nextLong() >>> 16);
        System.out.println("Simulating from seed " + first + " for " + seconds + " s");
        Campaign campaign = new Campaign();
        for (long seed = first; campaign.seconds() < seconds; seed++) {
            long minute = campaign.seconds() / 60;
            campaign.run(seed);
            if (campaign.seconds() / 60 > minute) {
                System.out.println(campaign);
            }
        }
        System.out.print(campaign.ledger);
        System.out.println(campaign);
        if (!campaign.missing().isEmpty()) {
            System.out.println("Not reached or rarely checked, which is normal below " + SECONDS_TO_REACH_EVERYTHING
                    + " s: " + campaign.missing());
        }
        assertTrue(
                seconds < SECONDS_TO_REACH_EVERYTHING || campaign.missing().isEmpty(),
                "some states were not reached, or some checks were rarely made");
    }
}
