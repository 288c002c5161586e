package io.stave.server.redis;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;

/** Totals and per-second rates for all Redis clients, as reported by {@code INFO}. */
public final class RedisTraffic {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    /** A running total and its rate per second. */
    public static final class Counter {
        private final LongAdder sum = new LongAdder();
        private long before;
        private volatile long perSecond;

        void add(long more) {
            sum.add(more);
        }

        public long sum() {
            return sum.sum();
        }

        public long perSecond() {
            return perSecond;
        }

        private void second(long nanos) {
            long now = sum.sum();
            perSecond = (now - before) * SECOND / nanos;
            before = now;
        }
    }

    public final Counter commands = new Counter();
    public final Counter bytesRead = new Counter();
    public final Counter bytesSent = new Counter();
    public final Counter hits = new Counter();
    public final Counter misses = new Counter();

    // Guarded by this.
    private long last = System.nanoTime();

    /** Updates the rates. Every event loop calls this about once per second; extra calls are ignored. */
    synchronized void second(long now) {
        long passed = now - last;
        if (passed >= SECOND * 9 / 10) {
            last = now;
            commands.second(passed);
            bytesRead.second(passed);
            bytesSent.second(passed);
        }
    }
}
