package io.stave.server.metrics;

import io.stave.server.service.Key;
import io.stave.server.service.Namespace;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Finds the keys that requests are about most. Of many requests one is remembered, for all around it; the last few
 * thousand of those say which keys are hot.
 */
public final class HotKeys {

    /** A key and how often it is asked for. */
    public record HotKey(Namespace namespace, Key key, double perSecond) {}

    private record Sample(Namespace namespace, Key key, int stands, long nanos) {}

    private static final int SAMPLES = 4_096;

    /** So many samples within a second are enough; if there are more, each has to stand for more requests. */
    private static final int ENOUGH = 400;

    private static final int MOST_STANDS = 128;

    /** Longer keys are left out, for the samples have to fit into a small heap. */
    private static final int LONGEST_KEY = 500;

    /** What has a smaller share of all requests does not stand out. */
    private static final double LEAST_SHARE = 0.005;

    private static final double SECOND = TimeUnit.SECONDS.toNanos(1);

    /** For how many requests the next samples stand. */
    private volatile int stands = 1;

    // Guarded by this.
    private final @Nullable Sample[] samples = new @Nullable Sample[SAMPLES];

    /** The place of the oldest, which the next one takes. */
    private int next;

    private int taken;

    /** Hears of the requests of one event loop, which alone calls it. */
    public final class Listener {
        private int current = 1;
        private int left = 1;

        /** Takes note of a request about a key. */
        public void asked(Namespace namespace, Key key) {
            if (--left == 0) {
                add(new Sample(namespace, key, current, System.nanoTime()));
                current = stands;
                // At random, for requests often come in a fixed order.
                left = current == 1 ? 1 : ThreadLocalRandom.current().nextInt(1, 2 * current);
            }
        }
    }

    /** Creates what an event loop needs to tell of its requests. */
    public Listener listener() {
        return new Listener();
    }

    private synchronized void add(Sample sample) {
        if (sample.key.length() <= LONGEST_KEY) {
            samples[next] = sample;
            next = (next + 1) % SAMPLES;
        }
        if (++taken == ENOUGH) {
            taken = 0;
            stands = Math.min(MOST_STANDS, 2 * stands);
        }
    }

    /** To be called once a second. */
    synchronized void second() {
        if (taken < ENOUGH / 2) {
            stands = Math.max(1, stands / 2);
        }
        taken = 0;
    }

    /**
     * {@return the hottest keys of the last seconds, the hottest first}
     *
     * @param seconds how many of them
     * @param limit how many keys at most
     */
    List<HotKey> hottest(int seconds, int limit) {
        long now = System.nanoTime();
        Map<Key, HotKey> found = new HashMap<>();
        double all = 0;
        synchronized (this) {
            long span = TimeUnit.SECONDS.toNanos(seconds);
            Sample oldest = samples[next];
            if (oldest != null) {
                span = Math.max(1, Math.min(span, now - oldest.nanos));
            }
            for (Sample sample : samples) {
                if (sample != null && now - sample.nanos <= span) {
                    double perSecond = sample.stands * SECOND / span;
                    all += perSecond;
                    found.merge(sample.key, new HotKey(sample.namespace, sample.key, perSecond), HotKeys::sum);
                }
            }
        }
        double least = all * LEAST_SHARE;
        return found.values().stream()
                .filter(key -> key.perSecond >= least)
                .sorted(Comparator.comparingDouble(HotKey::perSecond).reversed())
                .limit(limit)
                .toList();
    }

    private static HotKey sum(HotKey one, HotKey other) {
        return new HotKey(one.namespace, one.key, one.perSecond + other.perSecond);
    }
}
