package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.TimeUnit;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.LongRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class RemoteClockTest {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    /** Otherwise a request could execute after its sender has abandoned it. */
    @Property
    void peerClockEstimateNeverExceedsTheTrueTime(
            @ForAll @LongRange(min = -1_000_000, max = 1_000_000) long accepted,
            @ForAll @Size(max = 50) List<@LongRange(min = 0, max = 60_000) Long> delays) {
        RemoteClock clock = new RemoteClock(accepted);
        long now = accepted;
        for (long delay : delays) {
            long sent = now - accepted;
            now += delay;
            clock.observe(sent, now);
            assertTrue(clock.at(now) <= now - accepted, "after " + delay);
        }
    }

    @Test
    void peerClockEstimateUsesTheFastestRecentMessage() {
        RemoteClock clock = new RemoteClock(5 * SECOND);
        assertEquals(
                SECOND, clock.at(6 * SECOND), "the peer accepted the connection before it was established locally");
        clock.observe(4 * SECOND, 6 * SECOND);
        assertEquals(4 * SECOND, clock.at(6 * SECOND));
        clock.observe(4 * SECOND, 7 * SECOND);
        assertEquals(5 * SECOND, clock.at(7 * SECOND));
    }

    /** This happens when the machine was suspended. */
    @Test
    void peerClockEstimateAdaptsAfterThePeerWasSuspended() {
        RemoteClock clock = new RemoteClock(0);
        for (long now = SECOND; now < 30 * SECOND; now += SECOND) {
            clock.observe(now, now);
        }
        for (long now = 90 * SECOND; now < 120 * SECOND; now += SECOND) {
            clock.observe(now - 60 * SECOND, now);
        }
        assertEquals(60 * SECOND, clock.at(120 * SECOND));
    }
}
