package io.stave.server.cluster.handoff;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.HandOff;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class HandOffClockTest {

    /** The time up to which the node had seen all writes. */
    private static final long KNOWN = 90_000;

    private long millis;
    private long log = 100_000;
    private final HandOffClock times = new HandOffClock(() -> TimeUnit.MILLISECONDS.toNanos(millis), () -> log);

    private void pass(long passed) {
        millis += passed;
        log += passed;
    }

    private HandOff judged(long taken, long there) {
        HandOff write = new HandOff(new Delete(NamespacedKey.of(Namespace.DEFAULT, new byte[1])), taken, KNOWN, 7);
        return times.toShardTime(Item.of("node", write), there).write();
    }

    private boolean isUnsure(long taken) {
        return !judged(taken, log).sure();
    }

    @Test
    void handOffTimeIsConvertedToItsShardsLogTime() {
        assertEquals(log - 5, judged(log - 5, log).taken());
        assertEquals(96_995, judged(log - 5, 97_000).taken());
        assertEquals(KNOWN, judged(log - 5, 97_000).since());
    }

    /** The peers have long been without a leader, so all their data is older. */
    @Test
    void handOffIsNeverOlderThanTheLastKnownEntry() {
        assertEquals(KNOWN, judged(log, KNOWN - 60_000).taken());
    }

    /** There was no leader, while this node's clock kept running. */
    @Test
    void handOffDuringALogPauseLosesToWritesSinceIsolation() {
        pass(60_000);
        long taken = times.now();
        assertFalse(isUnsure(taken));
        pass(1_000);
        log -= 1_200; // these times must not go backwards with it
        assertEquals(taken, times.now());
        assertTrue(isUnsure(taken));
        pass(1_000);
        assertFalse(isUnsure(times.now()));
    }

    /** The store gives each write of a key a distinct time. */
    @Test
    void allHandOffsWithTheSameTimeBecomeUncertain() {
        long taken = times.now();
        times.onAccepted(taken + 1);
        log -= 1_200;
        long unused = times.now();
        assertTrue(isUnsure(taken + 1));
        times.onAccepted(taken + 2); // The write was slow.
        assertTrue(isUnsure(taken + 2));
    }

    /** Leaders pause briefly for slow writes, and each pause is too short to detect on its own. */
    @Test
    void gradualDriftIsDetected() {
        long taken = times.now();
        for (int i = 0; i < 6; i++) {
            assertFalse(isUnsure(taken));
            pass(1_000);
            log -= 100;
            long unused = times.now();
        }
        assertTrue(isUnsure(taken));
    }
}
