package io.stave.server.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.prometheus.metrics.model.registry.Collector;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.stave.server.metrics.RecentRequests.SlowRequest;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Records the latency and outcome of every request, and logs slow ones. */
public final class RequestMetrics {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final int MAX_LOGS_PER_SECOND = 10;
    private static final int MAX_DISPLAY_LENGTH = 100;
    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    /** Custom histograms, because a registry timer would add a tenth to the cost of a short request. */
    private final Map<Labels, LatencyHistogram> totals = new ConcurrentHashMap<>();

    private final long slowNanos;
    private final Counter hits;
    private final Counter misses;
    private final RecentRequests recent = new RecentRequests(this::counts);

    // Guarded by this.
    private long second;
    private int logged;

    /**
     * Creates the metrics.
     *
     * @param registry where they are registered
     * @param slow the threshold for logging a request
     */
    public RequestMetrics(MeterRegistry registry, Duration slow) {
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

    /** {@return the statistics of the last few seconds} */
    public RecentRequests recent() {
        return recent;
    }

    private HistogramSnapshot snapshot() {
        HistogramSnapshot.Builder all = HistogramSnapshot.builder()
                .name("stave_server_requests_seconds")
                .help("Request latency, from the last byte received to the response");
        totals.forEach((labels, total) -> all.dataPoint(total.snapshot(labels)));
        return all.build();
    }

    private static Counter reads(MeterRegistry registry, String result) {
        return Counter.builder("stave.server.reads")
                .description("Key reads, by hit or miss")
                .tag("result", result)
                .register(registry);
    }

    /** The meters of one request type. Handlers cache it, since the lookup is slow. */
    public final class Kind {
        private final String protocol;
        private final String command;
        private final LatencyHistogram succeeded;
        private final LatencyHistogram failed;

        /** The first request waits for class loading and is never logged as slow. */
        private boolean isFirst = true;

        private Kind(String protocol, String command) {
            this.protocol = protocol;
            this.command = command;
            this.succeeded = totals("ok");
            this.failed = totals("error");
        }

        private LatencyHistogram totals(String outcome) {
            Labels labels = Labels.of("command", command, "outcome", outcome, "protocol", protocol);
            return totals.computeIfAbsent(labels, unknown -> new LatencyHistogram());
        }

        /**
         * Records a completed request.
         *
         * @param began the {@link System#nanoTime()} at which its last byte arrived
         * @param ok false for a server error; true for success and for client errors
         * @param what describes a slow request in the log, where it is truncated and escaped
         */
        public void ended(long began, boolean ok, Supplier<String> what) {
            ended(began, 1, ok, what);
        }

        /** Records several requests that arrived and completed together. */
        public void ended(long began, int times, boolean ok, Supplier<String> what) {
            long nanos = System.nanoTime() - began;
            (ok ? succeeded : failed).add(nanos, times);
            if (isFirst) {
                isFirst = false;
            } else if (nanos >= slowNanos && mayLog()) {
                SlowRequest slow =
                        new SlowRequest(Instant.now(), protocol, command, nanos / 1_000_000, sanitize(what.get()));
                recent.add(slow);
                LOG.log(
                        Level.WARNING,
                        String.format(
                                "slow request: %s %s took %d ms: %s", protocol, command, slow.millis(), slow.what()));
            }
        }
    }

    /**
     * {@return the meters of a request type}
     *
     * @param protocol {@code http}, {@code grpc} or {@code redis}
     * @param command a name from a small fixed set, never user input
     */
    public Kind kind(String protocol, String command) {
        return new Kind(protocol, command);
    }

    /** Counts a read as a hit or a miss. */
    public void read(boolean found) {
        (found ? hits : misses).increment();
    }

    private synchronized boolean mayLog() {
        long now = System.nanoTime();
        if (now - second >= SECOND) {
            second = now;
            logged = 0;
        }
        return ++logged <= MAX_LOGS_PER_SECOND;
    }

    /**
     * Truncates user input and escapes its invisible characters, which could control a terminal or reorder the line.
     */
    static String sanitize(String text) {
        StringBuilder shown = new StringBuilder();
        int end = text.offsetByCodePoints(0, Math.min(MAX_DISPLAY_LENGTH, text.codePointCount(0, text.length())));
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
