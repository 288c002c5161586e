package io.stave.server.metrics;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

class RequestMetricsTest {

    /** Otherwise a first-time user would see a warning for every command. */
    @Test
    void slowRequestsAreLoggedExceptTheFirstOfEachKind() {
        List<String> logged = new ArrayList<>();
        Handler handler = new Handler() {
            @Override
            public void publish(LogRecord event) {
                logged.add(event.getMessage());
            }

            @Override
            public void flush() {}

            @Override
            public void close() {}
        };
        Logger log = Logger.getLogger("io.stave");
        Level before = log.getLevel();
        log.setLevel(Level.WARNING); // other tests may have silenced it
        log.addHandler(handler);
        try {
            RequestMetrics.Kind put =
                    new RequestMetrics(new SimpleMeterRegistry(), Duration.ofMillis(100)).kind("http", "put");
            long began = System.nanoTime() - TimeUnit.SECONDS.toNanos(5);
            put.ended(began, true, () -> "first");
            put.ended(began, true, () -> "second");
        } finally {
            log.removeHandler(handler);
            log.setLevel(before);
        }
        assertEquals(1, logged.size(), logged.toString());
        assertTrue(logged.get(0).endsWith("second"), logged.toString());
    }

    /** Terminals interpret control characters and bidirectional overrides. */
    @Test
    void userInputIsEscapedInTheLog() {
        assertEquals("/kv/a ä 😀", RequestMetrics.sanitize("/kv/a ä 😀"));
        assertEquals("\\u0000\\u001b[31m\\u009b\\u000a\\u007f", RequestMetrics.sanitize("\0\u001b[31m\u009b\n\u007f"));
        assertEquals(
                "\\u202e\\u2066\\u200f\\u2028\\u2029\\ufeff",
                RequestMetrics.sanitize("\u202e\u2066\u200f\u2028\u2029\ufeff"));
        assertEquals("\\ud83d", RequestMetrics.sanitize("\ud83d"));
        assertEquals("😀".repeat(100) + "…", RequestMetrics.sanitize("😀".repeat(101)));
    }

    @Test
    void requestsAreCountedInLatencyBuckets() {
        PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
        RequestMetrics requests = new RequestMetrics(registry, Duration.ofHours(1));
        long now = System.nanoTime();
        requests.kind("redis", "get").ended(now - TimeUnit.SECONDS.toNanos(5), 3, true, () -> "");
        requests.kind("redis", "get").ended(now - TimeUnit.SECONDS.toNanos(60), true, () -> "");
        String metrics = registry.scrape();
        String get = "{command=\"get\",outcome=\"ok\",protocol=\"redis\"";
        assertTrue(metrics.contains("stave_server_requests_seconds_bucket" + get + ",le=\"1.0\"} 0\n"), metrics);
        assertTrue(metrics.contains("stave_server_requests_seconds_bucket" + get + ",le=\"10.0\"} 3\n"), metrics);
        assertTrue(metrics.contains("stave_server_requests_seconds_count" + get + "} 4\n"), metrics);
    }
}
