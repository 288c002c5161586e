package io.stave.server.metrics;

import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Finds the most frequently requested keys by sampling. Each sample is weighted by the number of requests that it
 * represents, and the last few thousand samples are kept.
 */
public final class HotKeys {

    /** A key and its request rate. */
    public record HotKey(Namespace namespace, NamespacedKey key, double perSecond) {}

    private record Sample(Namespace namespace, NamespacedKey key, int stands, long nanos) {}

    private static final int SAMPLES = 4_096;

    /** Above this many samples per second, the sampling interval is doubled. */
    private static final int TARGET_SAMPLES_PER_SECOND = 400;

    private static final int MAX_SAMPLING_INTERVAL = 128;

    /** Longer keys are ignored, so that the samples fit into a small heap. */
    private static final int MAX_KEY_LENGTH = 500;

    /** Keys with a smaller share of all requests are not reported. */
    private static final double MIN_SHARE = 0.005;

    private static final double SECOND = TimeUnit.SECONDS.toNanos(1);

    /** The number of requests that each new sample stands for. */
    private volatile int samplingInterval = 1;

    // Guarded by this.
    private final @Nullable Sample[] samples = new @Nullable Sample[SAMPLES];

    /** The index of the oldest sample, which is overwritten next. */
    private int next;

    private int taken;

    /** Samples the requests of one event loop, which is its only caller. */
    public final class Sampler {
        private int current = 1;
        private int left = 1;

        /** Records a request for a key. */
        public void onRequest(Namespace namespace, NamespacedKey key) {
            if (--left == 0) {
                add(new Sample(namespace, key, current, System.nanoTime()));
                current = samplingInterval;
                // Randomized, because requests often arrive in a fixed pattern.
                left = current == 1 ? 1 : ThreadLocalRandom.current().nextInt(1, 2 * current);
            }
        }
    }

    /** Creates the sampler for an event loop. */
    public Sampler listener() {
        return new Sampler();
    }

    private synchronized void add(Sample sample) {
        if (sample.key.length() <= MAX_KEY_LENGTH) {
            samples[next] = sample;
            next = (next + 1) % SAMPLES;
        }
        if (++taken == TARGET_SAMPLES_PER_SECOND) {
            taken = 0;
            samplingInterval = Math.min(MAX_SAMPLING_INTERVAL, 2 * samplingInterval);
        }
    }

    /** Call once per second. */
    synchronized void tick() {
        if (taken < TARGET_SAMPLES_PER_SECOND / 2) {
            samplingInterval = Math.max(1, samplingInterval / 2);
        }
        taken = 0;
    }

    /**
     * {@return the hottest keys, hottest first}
     *
     * @param seconds the length of the window
     * @param limit the maximum number of keys
     */
    List<HotKey> hottest(int seconds, int limit) {
        long now = System.nanoTime();
        Map<NamespacedKey, HotKey> found = new HashMap<>();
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
        double min = all * MIN_SHARE;
        return found.values().stream()
                .filter(key -> key.perSecond >= min)
                .sorted(Comparator.comparingDouble(HotKey::perSecond).reversed())
                .limit(limit)
                .toList();
    }

    private static HotKey sum(HotKey one, HotKey other) {
        return new HotKey(one.namespace, one.key, one.perSecond + other.perSecond);
    }
}
