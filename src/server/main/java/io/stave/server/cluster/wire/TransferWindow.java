package io.stave.server.cluster.wire;

import java.util.concurrent.TimeUnit;

/**
 * A delay-based congestion window for snapshot chunks. It keeps enough requests in flight to fill the link and no more,
 * because queued chunks delay the log entries that share it. A round trip longer than on an idle link indicates
 * queueing.
 */
final class TransferWindow {

    private static final int MIN_SIZE = 2;

    private static final long MAX_QUEUE_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    /** The idle round-trip time is measured again this often, since the route may have changed. */
    private static final long PROBE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** The minimum number of samples per adjustment. A few slow responses often have causes other than the link. */
    private static final int MIN_SAMPLES = 16;

    private final int max;
    private int size = 2 * MIN_SIZE;
    private boolean isTooLarge;

    /** The round-trip time on an idle link, and when it was measured. */
    private long baseRttNanos = Long.MAX_VALUE;

    private long measured;

    /** The window size before it was shrunk for that measurement; 0 if none is in progress. */
    private int sizeBeforeProbe;

    // Since the last adjustment.
    private int samples;
    private long minRttNanos = Long.MAX_VALUE;

    /**
     * Creates a window.
     *
     * @param max the maximum number of chunks that fit in memory
     * @param now a value of {@link System#nanoTime}
     */
    TransferWindow(int max, long now) {
        this.max = Math.max(MIN_SIZE, max);
        this.measured = now;
    }

    int size() {
        return size;
    }

    /** Records the round trip of one chunk. */
    void onResponse(long asked, long now) {
        minRttNanos = Math.min(minRttNanos, now - asked);
        if (++samples < Math.max(MIN_SAMPLES, size + sizeBeforeProbe)) {
            return;
        }
        if (sizeBeforeProbe > 0) {
            // The earliest samples were still requested with the larger window.
            baseRttNanos = minRttNanos;
            measured = now;
            size = sizeBeforeProbe;
            sizeBeforeProbe = 0;
        } else if (now - measured > PROBE_INTERVAL_NANOS) {
            sizeBeforeProbe = size;
            size = MIN_SIZE;
        } else {
            baseRttNanos = Math.min(baseRttNanos, minRttNanos);
            resize();
        }
        samples = 0;
        minRttNanos = Long.MAX_VALUE;
    }

    private void resize() {
        if (minRttNanos - baseRttNanos > MAX_QUEUE_DELAY_NANOS) {
            isTooLarge = true;
            size = Math.max(MIN_SIZE, size - size / 8 - 1);
        } else {
            size = Math.min(max, isTooLarge ? size + size / 8 + 1 : 2 * size);
        }
    }
}
