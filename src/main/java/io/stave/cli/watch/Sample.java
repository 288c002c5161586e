package io.stave.cli.watch;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A snapshot of the writer's statistics, with rates relative to the previous snapshot. */
final class Sample {

    private static final double NANOS_PER_SECOND = 1e9;

    private final Map<String, Object> metrics;
    private final @Nullable Sample before;

    Sample(Map<String, Object> values, @Nullable Sample before) {
        this.metrics = values;
        this.before = before;
    }

    Map<String, Object> metrics() {
        return metrics;
    }

    /** Returns a metric, or 0 if it is absent. */
    long count(String name) {
        return metrics.get(name) instanceof Number number ? number.longValue() : 0;
    }

    double number(String name) {
        return metrics.get(name) instanceof Number number ? number.doubleValue() : 0;
    }

    boolean is(String name) {
        return Boolean.TRUE.equals(metrics.get(name));
    }

    /** Returns the timestamp recorded in the statistics. */
    String time() {
        return String.valueOf(metrics.get("time"));
    }

    /** Returns the age of the statistics. A killed writer leaves stale ones behind. */
    Duration age(Instant now) {
        try {
            return Duration.between(Instant.parse(time()), now);
        } catch (java.time.DateTimeException e) {
            return Duration.ZERO;
        }
    }

    /** Returns the rate per second since the previous sample, or 0 if there is none or the store has been reopened. */
    long rate(String name) {
        if (before == null) {
            return 0;
        }
        double seconds = (count("uptimeNanos") - before.count("uptimeNanos")) / NANOS_PER_SECOND;
        return seconds <= 0 ? 0 : Math.max(0, Math.round((count(name) - before.count(name)) / seconds));
    }
}
