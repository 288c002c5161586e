package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class TransferThrottleTest {

    private static final long MILLI = 1_000_000;

    private final AtomicLong time = new AtomicLong();
    private final TransferThrottle throttle = new TransferThrottle(time::get);

    private long bytesInNextSecond() {
        time.addAndGet(1_000 * MILLI);
        long bytes = 0;
        for (long more = 1; more > 0; bytes += more) {
            more = throttle.throttledByThroughput(TransferThrottle.CHUNK_BYTES);
        }
        return bytes;
    }

    @Test
    void snapshotTransferIsThrottledOnlyWhenWriteLatencyRises() {
        long fast = bytesInNextSecond();
        assertEquals(0, throttle.throttledByThroughput(1), "this second's budget is used up");
        throttle.recordWriteLatency(10 * MILLI);
        assertTrue(bytesInNextSecond() > fast);
        for (int second = 0; second < 20; second++) {
            throttle.recordWriteLatency(10 * MILLI);
            throttle.recordWriteLatency(200 * MILLI);
            long unused = bytesInNextSecond();
        }
        throttle.recordWriteLatency(200 * MILLI);
        assertEquals(1 << 20, bytesInNextSecond(), "the transfer continues at the minimum rate");
        assertTrue(bytesInNextSecond() > 1 << 20);
    }

    /** Each write waits for a distant node, so throttling would not help. */
    @Test
    void constantlyHighWriteLatencyDoesNotThrottleSnapshotTransfer() {
        throttle.recordWriteLatency(MILLI);
        for (int second = 0; second < 40; second++) {
            throttle.recordWriteLatency(150 * MILLI);
            long unused = bytesInNextSecond();
        }
        assertTrue(bytesInNextSecond() > 1 << 28);
    }

    @Test
    void throttlingStartsFromTheMeasuredRateRatherThanTheLimit() {
        for (int second = 0; second < 10; second++) {
            throttle.recordWriteLatency(MILLI);
            long unused = bytesInNextSecond();
        }
        throttle.recordWriteLatency(MILLI);
        time.addAndGet(1_000 * MILLI);
        for (int i = 0; i < 80; i++) {
            assertTrue(throttle.throttledByThroughput(TransferThrottle.CHUNK_BYTES) > 0);
        }
        throttle.recordWriteLatency(200 * MILLI);
        assertEquals(60 * TransferThrottle.CHUNK_BYTES, bytesInNextSecond());
    }

    @Test
    void transferBudgetIsSpreadEvenlyOverEachSecond() {
        long unused = bytesInNextSecond();
        time.addAndGet(100 * MILLI);
        long bytes = 0;
        while (throttle.throttledByThroughput(TransferThrottle.CHUNK_BYTES) > 0) {
            bytes += TransferThrottle.CHUNK_BYTES;
        }
        assertTrue(bytes > 0 && bytes < bytesInNextSecond() / 5);
    }
}
