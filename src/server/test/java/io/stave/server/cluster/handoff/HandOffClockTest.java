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

    private void advance(long passed) {
        millis += passed;
        log += passed;
    }

    private static Item item(long timestamp, long version) {
        Delete delete = new Delete(NamespacedKey.of(Namespace.DEFAULT, new byte[1]));
        return Item.of("node", new HandOff(delete, timestamp, KNOWN, version));
    }

    private HandOff toShardTime(long timestamp, long shardTime) {
        return times.toShardTime(item(timestamp, 7), shardTime).write();
    }

    private boolean isUncertain(long timestamp) {
        return !toShardTime(timestamp, log).sure();
    }

    @Test
    void hintedHandOffTimestampIsConvertedToTheShardsLogTime() {
        assertEquals(log - 5, toShardTime(log - 5, log).taken());
        assertEquals(96_995, toShardTime(log - 5, 97_000).taken());
        assertEquals(KNOWN, toShardTime(log - 5, 97_000).since());
    }

    /** The peers have long been without a leader, so all their data is older. */
    @Test
    void hintedHandOffTimestampIsNeverBeforeTheLastKnownEntry() {
        assertEquals(KNOWN, toShardTime(log, KNOWN - 60_000).taken());
    }

    /** There was no leader, while this node's clock kept running. */
    @Test
    void hintedHandOffTimestampIsUncertainIfLogTimeWasPaused() {
        advance(60_000);
        long timestamp = times.now();
        assertFalse(isUncertain(timestamp));
        advance(1_000);
        log -= 1_200; // hand-off timestamps must not go backwards with it
        assertEquals(timestamp, times.now());
        assertTrue(isUncertain(timestamp));
        advance(1_000);
        assertFalse(isUncertain(times.now()));
    }

    @Test
    void pauseThatIsReportedJustBeforeTheDeliveryMakesTheTimestampUncertain() {
        long timestamp = times.now();
        advance(1_000);
        log -= 1_200;
        assertTrue(isUncertain(timestamp));
    }

    @Test
    void certainTimestampAwaitsAReportMadeAfterIt() {
        advance(5_000);
        Item item = item(times.now(), 7);
        advance(3_000);
        assertTrue(times.awaitsReport(item, Long.MIN_VALUE));
        assertTrue(times.awaitsReport(item, 4_999));
        assertFalse(times.awaitsReport(item, 5_000));
    }

    /** It may be far ahead, and the leader does not compare it. */
    @Test
    void uncertainTimestampAwaitsNoReport() {
        times.onAccepted(log + 12_000);
        assertFalse(times.awaitsReport(item(log + 12_000, 7), millis));
    }

    @Test
    void handOffWithoutAVersionAwaitsNoReport() {
        assertFalse(times.awaitsReport(item(times.now(), HandOff.NO_VERSION), Long.MIN_VALUE));
    }

    /** The store gives each write of a key a distinct time. */
    @Test
    void logTimePauseMakesAllTimestampsFromThatInstantUncertain() {
        long timestamp = times.now();
        times.onAccepted(timestamp + 1);
        log -= 1_200;
        long unused = times.now();
        assertTrue(isUncertain(timestamp + 1));
        times.onAccepted(timestamp + 2); // The write was slow.
        assertTrue(isUncertain(timestamp + 2));
    }

    /** The peer kept counting while there was no leader, whereas this node has restarted. */
    @Test
    void copyFromAPeerWhoseClockIsAheadMakesItsTimestampAndTheInheritedOnesUncertain() {
        long copied = log + 12_000;
        times.onAccepted(copied);
        assertTrue(isUncertain(copied));
        advance(100);
        long inherited = times.now() + 1;
        times.onAccepted(inherited);
        advance(20_000);
        assertTrue(isUncertain(inherited));
        assertFalse(isUncertain(times.now()));
    }

    @Test
    void copyFromAPeerWhoseClockAgreesStaysCertain() {
        times.onAccepted(log + 200);
        assertFalse(isUncertain(log + 200));
    }

    /** Leaders pause briefly for slow writes, and each pause is too short to detect on its own. */
    @Test
    void gradualLogTimeDriftMakesAHintedHandOffTimestampUncertain() {
        long timestamp = times.now();
        for (int i = 0; i < 6; i++) {
            assertFalse(isUncertain(timestamp));
            advance(1_000);
            log -= 100;
            long unused = times.now();
        }
        assertTrue(isUncertain(timestamp));
    }
}
