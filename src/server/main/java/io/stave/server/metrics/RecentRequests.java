package io.stave.server.metrics;

import com.fasterxml.jackson.core.JsonGenerator;
import io.prometheus.metrics.model.snapshots.Labels;
import io.stave.server.metrics.HotKeys.HotKey;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Request statistics for the last few seconds: rates, latencies, hot keys and slow requests. */
public final class RecentRequests {

    /** An entry of the slow request log. */
    public record SlowRequest(Instant time, String protocol, String command, long millis, String what) {}

    /** A snapshot of the latency histograms, by labels. */
    private record Counts(long nanos, Map<Labels, long[]> requests) {

        static final Counts NONE = new Counts(0, Map.of());

        long sum() {
            long sum = 0;
            for (Map.Entry<Labels, long[]> entry : requests.entrySet()) {
                sum += isAboutKeys(entry.getKey()) ? total(entry.getValue()) : 0;
            }
            return sum;
        }
    }

    /** The latency histogram and failure count of one command. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Group(long[] counts, long failed) {

        Group plus(Group other) {
            long[] sum = new long[counts.length];
            Arrays.setAll(sum, i -> counts[i] + other.counts[i]);
            return new Group(sum, failed + other.failed);
        }
    }

    /** Writes a key in the server's usual JSON encoding. */
    public interface KeyWriter {
        void write(JsonGenerator json, byte[] key) throws IOException;
    }

    /** Long enough to catch requests typed by hand, and short enough to reflect recent changes. */
    private static final int SPAN_SECONDS = 10;

    private static final int HISTORY_SECONDS = 120;
    private static final int SLOW_REQUESTS = 20;
    private static final int HOT_KEYS = 10;
    private static final double SECOND = TimeUnit.SECONDS.toNanos(1);

    private final Supplier<Map<Labels, long[]>> source;
    private final HotKeys hotKeys = new HotKeys();

    // Guarded by this; oldest first.
    private final Deque<Counts> last = new ArrayDeque<>();
    private final Deque<Double> history = new ArrayDeque<>();
    private final Deque<SlowRequest> slow = new ArrayDeque<>();

    /**
     * Creates the statistics.
     *
     * @param source supplies the cumulative latency histograms
     */
    public RecentRequests(Supplier<Map<Labels, long[]>> source) {
        this.source = source;
    }

    /** {@return the hot key tracker} */
    public HotKeys hotKeys() {
        return hotKeys;
    }

    public synchronized void add(SlowRequest request) {
        addTo(slow, request, SLOW_REQUESTS);
    }

    /** Takes a snapshot. Call about once per second. */
    public synchronized void tick() {
        Counts now = new Counts(System.nanoTime(), source.get());
        if (!last.isEmpty()) {
            Counts before = last.getLast();
            addTo(history, (now.sum() - before.sum()) * SECOND / (now.nanos - before.nanos), HISTORY_SECONDS);
        }
        addTo(last, now, SPAN_SECONDS + 1);
        hotKeys.tick();
    }

    private static <T> void addTo(Deque<T> queue, T element, int limit) {
        queue.add(element);
        if (queue.size() > limit) {
            T unused = queue.remove();
        }
    }

    /**
     * Writes the statistics into an open JSON object.
     *
     * @param clients whether to include slow requests, which identify clients
     */
    public synchronized void write(JsonGenerator json, KeyWriter keys, boolean clients) throws IOException {
        json.writeNumberField("seconds", SPAN_SECONDS);
        json.writeArrayFieldStart("requests");
        writeRequests(json);
        json.writeEndArray();
        json.writeArrayFieldStart("requests_per_second");
        for (double perSecond : history) {
            json.writeNumber(rounded(perSecond));
        }
        json.writeEndArray();
        json.writeArrayFieldStart("hot_keys");
        for (HotKey key : hotKeys.hottest(SPAN_SECONDS, HOT_KEYS)) {
            json.writeStartObject();
            json.writeStringField("namespace", key.namespace().name());
            keys.write(json, key.key().bytes());
            json.writeNumberField("per_second", rounded(key.perSecond()));
            json.writeEndObject();
        }
        json.writeEndArray();
        if (clients) {
            json.writeArrayFieldStart("slow_requests");
            for (SlowRequest request : List.copyOf(slow)) {
                json.writeStartObject();
                json.writeStringField("time", request.time.toString());
                json.writeStringField("protocol", request.protocol);
                json.writeStringField("command", request.command);
                json.writeNumberField("ms", request.millis);
                json.writeStringField("what", request.what);
                json.writeEndObject();
            }
            json.writeEndArray();
        }
    }

    private void writeRequests(JsonGenerator json) throws IOException {
        Counts now = last.isEmpty() ? Counts.NONE : last.getLast();
        Counts before = last.isEmpty() ? Counts.NONE : last.getFirst();
        Map<String, Group> groups = new TreeMap<>();
        now.requests.forEach((labels, counts) -> {
            long[] fresh = minus(counts, before.requests.get(labels));
            if (isAboutKeys(labels) && total(fresh) > 0) {
                String name = labels.get("protocol") + " " + labels.get("command");
                long failed = "error".equals(labels.get("outcome")) ? total(fresh) : 0;
                groups.merge(name, new Group(fresh, failed), Group::plus);
            }
        });
        double seconds = Math.max(1, now.nanos - before.nanos) / SECOND;
        for (Map.Entry<String, Group> entry : groups.entrySet()) {
            String name = entry.getKey();
            Group group = entry.getValue();
            json.writeStartObject();
            json.writeStringField("protocol", name.substring(0, name.indexOf(' ')));
            json.writeStringField("command", name.substring(name.indexOf(' ') + 1));
            json.writeNumberField("per_second", rounded(total(group.counts) / seconds));
            json.writeNumberField("failed_per_second", rounded(group.failed / seconds));
            json.writeNumberField("median_ms", rounded(LatencyHistogram.millis(group.counts, 0.5)));
            json.writeNumberField("p99_ms", rounded(LatencyHistogram.millis(group.counts, 0.99)));
            json.writeEndObject();
        }
    }

    /** Excludes the constant traffic from probes, Prometheus and the console. */
    private static boolean isAboutKeys(Labels labels) {
        return !"other".equals(labels.get("command"));
    }

    private static long total(long[] counts) {
        long total = 0;
        for (long count : counts) {
            total += count;
        }
        return total;
    }

    private static long[] minus(long[] counts, long @Nullable [] before) {
        long[] rest = counts.clone();
        if (before != null) {
            Arrays.setAll(rest, i -> counts[i] - before[i]);
        }
        return rest;
    }

    private static double rounded(double metric) {
        return Math.round(metric * 1_000) / 1_000.0;
    }
}
