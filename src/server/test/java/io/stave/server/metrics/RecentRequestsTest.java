package io.stave.server.metrics;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.core.JsonGenerator;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.cli.common.Json;
import java.io.IOException;
import java.io.StringWriter;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class RecentRequestsTest {

    private final RequestMetrics requests = new RequestMetrics(new SimpleMeterRegistry(), Duration.ofSeconds(1));

    private String json(boolean clients) throws IOException {
        StringWriter text = new StringWriter();
        try (JsonGenerator json = Json.FACTORY.createGenerator(text)) {
            json.writeStartObject();
            requests.recent().write(json, (to, key) -> {}, clients);
            json.writeEndObject();
        }
        return text.toString();
    }

    private static double metric(String json, String name) {
        Matcher matcher = Pattern.compile('"' + name + "\":([0-9.E]+)").matcher(json);
        assertTrue(matcher.find(), json);
        return Double.parseDouble(matcher.group(1));
    }

    private static long ago(long millis) {
        return System.nanoTime() - TimeUnit.MILLISECONDS.toNanos(millis);
    }

    @Test
    void latencyPercentilesCoverOnlyRecentRequests() throws IOException {
        RequestMetrics.Kind get = requests.kind("redis", "get");
        get.ended(ago(9_000), 1_000, true, () -> "long ago");
        requests.recent().tick();
        get.ended(ago(310), 90, true, () -> "");
        get.ended(ago(3_100), 10, false, () -> "slow");
        requests.kind("http", "other").ended(ago(0), true, () -> "/livez");
        requests.recent().tick();

        String json = json(true);
        double median = metric(json, "median_ms");
        assertTrue(median > 300 && median <= 1_000, json);
        double high = metric(json, "p99_ms");
        assertTrue(high > 3_000 && high <= 10_000, json);
        assertEquals(0.1, metric(json, "failed_per_second") / metric(json, "per_second"), 0.01, json);
        assertFalse(json.contains("other"), json);
    }

    @Test
    void slowRequestsAreShownOnlyToAuthorizedCallers() throws IOException {
        RequestMetrics.Kind put = requests.kind("redis", "set");
        long before = System.nanoTime() - TimeUnit.SECONDS.toNanos(5);
        put.ended(before, true, () -> "the first one loads classes");
        put.ended(before, true, () -> "127.0.0.1:4711");
        assertTrue(json(true).contains("\"what\":\"127.0.0.1:4711\""), json(true));
        assertFalse(json(false).contains("4711"), json(false));
    }
}
