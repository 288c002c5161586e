package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.support.TestProperties;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Runs fresh seeds for {@code stave.test.seconds}, or for a minute. {@code stave.test.seed} sets the first, and
 * {@code stave.simulation.only} selects the runs that include one {@link Operation}.
 */
class StoreSimulationCampaign {

    /** A campaign of this length must make every check, and reach every milestone and operation. */
    private static final long SECONDS_TO_REACH_EVERYTHING = 600;

    /** Enough to reach the rarest of them many times. On a slow machine, they take longer than that. */
    private static final int RUNS_TO_REACH_EVERYTHING = 15_000;

    @Test
    void noSeedFails() {
        long limit = TestProperties.number("stave.test.seconds", 0);
        if (limit < 0) {
            throw new IllegalArgumentException("stave.test.seconds must not be negative, got " + limit);
        }
        long seconds = limit > 0 ? limit : 60;
        long first = TestProperties.seed(new Random().nextLong() >>> 16);
        Operation only = selected();
        System.out.println("Simulating from seed " + first + " for " + seconds + " s");
        Campaign campaign = new Campaign();
        boolean needsEverything = only == null && seconds >= SECONDS_TO_REACH_EVERYTHING;
        for (long seed = first; campaign.seconds() < seconds || (needsEverything && mayReachMore(campaign)); seed++) {
            long minute = campaign.seconds() / 60;
            if (only == null || Scenario.of(seed).operations().contains(only)) {
                campaign.run(seed);
            }
            if (campaign.seconds() / 60 > minute) {
                System.out.println(campaign);
            }
        }
        if (only == null) {
            System.out.print(campaign.ledger);
        }
        System.out.println("No seed has failed: " + campaign);
        if (needsEverything) {
            assertEquals(List.of(), campaign.missing(), "the checks, milestones and operations that are too rare");
        } else if (only == null && !campaign.missing().isEmpty()) {
            System.out.println(campaign.missing().size() + " checks, milestones and operations were rare or missing."
                    + " Run at least " + SECONDS_TO_REACH_EVERYTHING + " s to cover them");
        }
    }

    private static boolean mayReachMore(Campaign campaign) {
        return campaign.runs() < RUNS_TO_REACH_EVERYTHING && !campaign.missing().isEmpty();
    }

    private static @Nullable Operation selected() {
        String name = System.getProperty("stave.simulation.only");
        return name == null ? null : Operation.named(name);
    }
}
