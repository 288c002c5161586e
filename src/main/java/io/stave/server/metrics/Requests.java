package io.stave.server.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.prometheus.metrics.model.registry.Collector;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.stave.server.metrics.Recent.SlowRequest;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Counts every request when it ends, and logs the slow ones. */
public final class Requests {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final int LOGGED_A_SECOND = 10;
    private static final int LONGEST_SHOWN = 100;
    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    /** Counted by hand, for a timer of the registry takes a tenth of the time that a short request does. */
    private final Map<Labels, Latencies> totals = new ConcurrentHashMap<>();

    private final long slowNanos;
    private final Counter hits;
    private final Counter misses;
    private final Recent recent = new Recent(this::counts);

    // Guarded by this.
    private long second;
    private int logged;

    /**
     * Creates it.
     *
     * @param registry where the figures go
     * @param slow requests that take longer are logged
     */
    public Requests(MeterRegistry registry, Duration slow) {
        if (registry instanceof PrometheusMeterRegistry prometheus) {
            prometheus.getPrometheusRegistry().register((Collector) this::snapshot);
        }
        this.slowNanos = slow.toNanos();
        this.hits = reads(registry, "hit");
        this.misses = reads(registry, "miss");
    }

    private Map<Labels, long[]> counts() {
        Map<Labels, long[]> counts = new HashMap<>();
        totals.forEach((labels, total) -> counts.put(labels, total.counts()));
        return counts;
    }

    /** {@return what the last seconds have brought} */
    public Recent recent() {
        return recent;
    }

    private HistogramSnapshot snapshot() {
        HistogramSnapshot.Builder all = HistogramSnapshot.builder()
                .name("stave_server_requests_seconds")
                .help("Requests, from their last byte to the answer");
        totals.forEach((labels, total) -> all.dataPoint(total.snapshot(labels)));
        return all.build();
    }

    private static Counter reads(MeterRegistry registry, String result) {
        return Counter.builder("stave.server.reads")
                .description("Keys that were read, and whether there was such a key")
                .tag("result", result)
                .register(registry);
    }

    /** One kind of request. Whoever serves it keeps this, for to find it takes a while. */
    public final class Kind {
        private final String protocol;
        private final String command;
        private final Latencies succeeded;
        private final Latencies failed;

        /** It waits for classes to be loaded, which says nothing about the server. */
        private boolean isFirst = true;

        private Kind(String protocol, String command) {
            this.protocol = protocol;
            this.command = command;
            this.succeeded = totals("ok");
            this.failed = totals("error");
        }

        private Latencies totals(String outcome) {
            Labels labels = Labels.of("command", command, "outcome", outcome, "protocol", protocol);
            return totals.computeIfAbsent(labels, unknown -> new Latencies());
        }

        /**
         * Counts a request that ends now.
         *
         * @param began {@link System#nanoTime()} when its last byte had come
         * @param ok whether it did what was asked, or said rightly that it cannot; false if the server is in trouble
         * @param what names the request in the log, if it was slow; keys are shortened and made harmless there
         */
        public void ended(long began, boolean ok, Supplier<String> what) {
            ended(began, 1, ok, what);
        }

        /** Counts as many requests that came together and end together. */
        public void ended(long began, int times, boolean ok, Supplier<String> what) {
            long nanos = System.nanoTime() - began;
            (ok ? succeeded : failed).add(nanos, times);
            if (isFirst) {
                isFirst = false;
            } else if (nanos >= slowNanos && mayLog()) {
                SlowRequest slow =
                        new SlowRequest(Instant.now(), protocol, command, nanos / 1_000_000, shown(what.get()));
                recent.add(slow);
                LOG.log(
                        Level.WARNING,
                        String.format(
                                "slow request: %s %s took %d ms: %s", protocol, command, slow.millis(), slow.what()));
            }
        }
    }

    /**
     * {@return the meters of one kind of request}
     *
     * @param protocol {@code http}, {@code grpc} or {@code redis}
     * @param command one of few: never anything that users can make up
     */
    public Kind kind(String protocol, String command) {
        return new Kind(protocol, command);
    }

    /** Counts a key that was read. */
    public void read(boolean found) {
        (found ? hits : misses).increment();
    }

    private synchronized boolean mayLog() {
        long now = System.nanoTime();
        if (now - second >= SECOND) {
            second = now;
            logged = 0;
        }
        return ++logged <= LOGGED_A_SECOND;
    }

    /**
     * Shortens a text that users have made up, and writes as an escape what is no visible character: a terminal would
     * obey it, or show the line in another order.
     */
    static String shown(String text) {
        StringBuilder shown = new StringBuilder();
        int end = text.offsetByCodePoints(0, Math.min(LONGEST_SHOWN, text.codePointCount(0, text.length())));
        text.substring(0, end).codePoints().forEach(character -> {
            switch (Character.getType(character)) {
                case Character.CONTROL,
                        Character.FORMAT,
                        Character.LINE_SEPARATOR,
                        Character.PARAGRAPH_SEPARATOR,
                        Character.SURROGATE,
                        Character.PRIVATE_USE,
                        Character.UNASSIGNED -> shown.append(String.format("\\u%04x", character));
                default -> shown.appendCodePoint(character);
            }
        });
        return end < text.length() ? shown.append('…').toString() : shown.toString();
    }
}
