package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class TransferPaceTest {

    private static final long MILLI = 1_000_000;

    private final AtomicLong time = new AtomicLong();
    private final TransferPace pace = new TransferPace(time::get);

    private long inNextSecond() {
        time.addAndGet(1_000 * MILLI);
        long bytes = 0;
        for (long more = 1; more > 0; bytes += more) {
            more = pace.throttledByThroughput(TransferPace.PIECE);
        }
        return bytes;
    }

    @Test
    void clientsThatWaitSlowItDownAndOthersDoNot() {
        long fast = inNextSecond();
        assertEquals(0, pace.throttledByThroughput(1), "that was all for this second");
        pace.answered(10 * MILLI);
        assertTrue(inNextSecond() > fast);
        for (int second = 0; second < 20; second++) {
            pace.answered(10 * MILLI);
            pace.answered(200 * MILLI);
            long unused = inNextSecond();
        }
        pace.answered(200 * MILLI);
        assertEquals(1 << 20, inNextSecond(), "it goes on all the same");
        assertTrue(inNextSecond() > 1 << 20);
    }

    /** Each write waits for a node far away, so that sending less would not help. */
    @Test
    void writesThatAlwaysTakeLongDoNotSlowItDown() {
        pace.answered(MILLI);
        for (int second = 0; second < 40; second++) {
            pace.answered(150 * MILLI);
            long unused = inNextSecond();
        }
        assertTrue(inNextSecond() > 1 << 28);
    }

    @Test
    void slowsDownFromWhatTheLineCarriesAndNotFromWhatItMight() {
        for (int second = 0; second < 10; second++) {
            pace.answered(MILLI);
            long unused = inNextSecond();
        }
        pace.answered(MILLI);
        time.addAndGet(1_000 * MILLI);
        for (int i = 0; i < 80; i++) {
            assertTrue(pace.throttledByThroughput(TransferPace.PIECE) > 0);
        }
        pace.answered(200 * MILLI);
        assertEquals(60 * TransferPace.PIECE, inNextSecond());
    }

    @Test
    void spreadsWhatItAllowsOverTheSecond() {
        long unused = inNextSecond();
        time.addAndGet(100 * MILLI);
        long bytes = 0;
        while (pace.throttledByThroughput(TransferPace.PIECE) > 0) {
            bytes += TransferPace.PIECE;
        }
        assertTrue(bytes > 0 && bytes < inNextSecond() / 5);
    }
}
