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

/** What the last seconds have brought: requests and how long they took, keys asked for most, slow requests. */
public final class Recent {

    /** A request that took long. */
    public record SlowRequest(Instant time, String protocol, String command, long millis, String what) {}

    /** How many requests there had been at a point in time, by their labels and how long they took. */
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

    /** Requests with the same command: how long they took, and how many of them failed. */
    private record Group(long[] counts, long failed) {

        Group plus(Group other) {
            long[] sum = new long[counts.length];
            Arrays.setAll(sum, i -> counts[i] + other.counts[i]);
            return new Group(sum, failed + other.failed);
        }
    }

    /** Writes a key as everywhere in the answers of the server. */
    public interface KeyWriter {
        void write(JsonGenerator json, byte[] key) throws IOException;
    }

    /** Long enough to see what somebody types, and short enough to see what has just changed. */
    private static final int SPAN_SECONDS = 10;

    private static final int HISTORY_SECONDS = 120;
    private static final int SLOW_REQUESTS = 20;
    private static final int HOT_KEYS = 10;
    private static final double SECOND = TimeUnit.SECONDS.toNanos(1);

    private final Supplier<Map<Labels, long[]>> source;
    private final HotKeys hotKeys = new HotKeys();

    // Guarded by this, the oldest first.
    private final Deque<Counts> last = new ArrayDeque<>();
    private final Deque<Double> history = new ArrayDeque<>();
    private final Deque<SlowRequest> slow = new ArrayDeque<>();

    /**
     * Creates it.
     *
     * @param source tells how many requests there have been since the start, by how long they took
     */
    public Recent(Supplier<Map<Labels, long[]>> source) {
        this.source = source;
    }

    /** {@return where to tell which keys are asked for} */
    public HotKeys hotKeys() {
        return hotKeys;
    }

    /** Adds a slow request. */
    public synchronized void add(SlowRequest request) {
        addTo(slow, request, SLOW_REQUESTS);
    }

    /** Looks at what there is; to be called about once a second. */
    public synchronized void second() {
        Counts now = new Counts(System.nanoTime(), source.get());
        if (!last.isEmpty()) {
            Counts before = last.getLast();
            addTo(history, (now.sum() - before.sum()) * SECOND / (now.nanos - before.nanos), HISTORY_SECONDS);
        }
        addTo(last, now, SPAN_SECONDS + 1);
        hotKeys.second();
    }

    private static <T> void addTo(Deque<T> queue, T element, int limit) {
        queue.add(element);
        if (queue.size() > limit) {
            T unused = queue.remove();
        }
    }

    /**
     * Writes it as fields of an object that has begun.
     *
     * @param clients whether the reader may know who the clients are, whom slow requests name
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
            json.writeNumberField("median_ms", rounded(Latencies.millis(group.counts, 0.5)));
            json.writeNumberField("p99_ms", rounded(Latencies.millis(group.counts, 0.99)));
            json.writeEndObject();
        }
    }

    /** Probes, Prometheus and the console itself ask too, all the time. */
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

    private static double rounded(double figure) {
        return Math.round(figure * 1_000) / 1_000.0;
    }
}
