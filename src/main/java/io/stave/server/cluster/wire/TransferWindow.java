package io.stave.server.cluster.wire;

import java.util.concurrent.TimeUnit;

/**
 * How many pieces of data are asked for before the first of them has come: so many that the line is never idle, and no
 * more, for whatever waits on the line holds up the log that shares it. A piece that takes longer than it would on an
 * idle line has waited.
 */
final class TransferWindow {

    private static final int LEAST = 2;

    /** So long a piece may wait. */
    private static final long MOST_WAITING_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    /** How long it takes on an idle line is measured again after this time, for the way may be another one by then. */
    private static final long MEASURED_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** So many answers tell at least whether pieces wait: what holds up a few of them is often not the line. */
    private static final int LEAST_ANSWERS = 16;

    private final int most;
    private int size = 2 * LEAST;
    private boolean isTooLarge;

    /** How long a piece takes on an idle line, and when that was measured. */
    private long idleNanos = Long.MAX_VALUE;

    private long measured;

    /** What the window was before it was made small to measure that; 0 if it was not. */
    private int before;

    // Since the window was changed.
    private int answers;
    private long leastNanos = Long.MAX_VALUE;

    /**
     * Creates it.
     *
     * @param most how many pieces there is memory for
     * @param now by {@link System#nanoTime}
     */
    TransferWindow(int most, long now) {
        this.most = Math.max(LEAST, most);
        this.measured = now;
    }

    int size() {
        return size;
    }

    /** A piece has come. */
    void answered(long asked, long now) {
        leastNanos = Math.min(leastNanos, now - asked);
        if (++answers < Math.max(LEAST_ANSWERS, size + before)) {
            return;
        }
        if (before > 0) {
            // What came first was still asked for with the larger window.
            idleNanos = leastNanos;
            measured = now;
            size = before;
            before = 0;
        } else if (now - measured > MEASURED_NANOS) {
            before = size;
            size = LEAST;
        } else {
            idleNanos = Math.min(idleNanos, leastNanos);
            resize();
        }
        answers = 0;
        leastNanos = Long.MAX_VALUE;
    }

    private void resize() {
        if (leastNanos - idleNanos > MOST_WAITING_NANOS) {
            isTooLarge = true;
            size = Math.max(LEAST, size - size / 8 - 1);
        } else {
            size = Math.min(most, isTooLarge ? size + size / 8 + 1 : 2 * size);
        }
    }
}
