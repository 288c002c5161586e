package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class TransferThrottleTest {

    private static final long MILLI = 1_000_000;

    private final AtomicLong time = new AtomicLong();
    private final TransferThrottle pace = new TransferThrottle(time::get);

    private long inNextSecond() {
        time.addAndGet(1_000 * MILLI);
        long bytes = 0;
        for (long more = 1; more > 0; bytes += more) {
            more = pace.throttledByThroughput(TransferThrottle.CHUNK_BYTES);
        }
        return bytes;
    }

    @Test
    void onlyDelayedClientsThrottleTheTransfer() {
        long fast = inNextSecond();
        assertEquals(0, pace.throttledByThroughput(1), "that was all for this second");
        pace.recordWriteLatency(10 * MILLI);
        assertTrue(inNextSecond() > fast);
        for (int second = 0; second < 20; second++) {
            pace.recordWriteLatency(10 * MILLI);
            pace.recordWriteLatency(200 * MILLI);
            long unused = inNextSecond();
        }
        pace.recordWriteLatency(200 * MILLI);
        assertEquals(1 << 20, inNextSecond(), "it goes on all the same");
        assertTrue(inNextSecond() > 1 << 20);
    }

    /** Each write waits for a distant node, so throttling would not help. */
    @Test
    void consistentlySlowWritesDoNotThrottleTheTransfer() {
        pace.recordWriteLatency(MILLI);
        for (int second = 0; second < 40; second++) {
            pace.recordWriteLatency(150 * MILLI);
            long unused = inNextSecond();
        }
        assertTrue(inNextSecond() > 1 << 28);
    }

    @Test
    void throttlingStartsFromTheActualRateNotTheLimit() {
        for (int second = 0; second < 10; second++) {
            pace.recordWriteLatency(MILLI);
            long unused = inNextSecond();
        }
        pace.recordWriteLatency(MILLI);
        time.addAndGet(1_000 * MILLI);
        for (int i = 0; i < 80; i++) {
            assertTrue(pace.throttledByThroughput(TransferThrottle.CHUNK_BYTES) > 0);
        }
        pace.recordWriteLatency(200 * MILLI);
        assertEquals(60 * TransferThrottle.CHUNK_BYTES, inNextSecond());
    }

    @Test
    void allowanceIsSpreadOverTheSecond() {
        long unused = inNextSecond();
        time.addAndGet(100 * MILLI);
        long bytes = 0;
        while (pace.throttledByThroughput(TransferThrottle.CHUNK_BYTES) > 0) {
            bytes += TransferThrottle.CHUNK_BYTES;
        }
        assertTrue(bytes > 0 && bytes < inNextSecond() / 5);
    }
}
