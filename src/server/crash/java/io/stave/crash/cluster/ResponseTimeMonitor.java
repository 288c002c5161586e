package io.stave.crash.cluster;

import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a node responds within the documented time. Periods in which it did not even respond to a probe are
 * excluded, since its process was paused or starved of CPU.
 */
final class ResponseTimeMonitor implements AutoCloseable {

    private static final int PROBE_MILLIS = 250;
    private static final int SILENT_MILLIS = 600;
    private static final long KEPT_NANOS = TimeUnit.MINUTES.toNanos(3);

    /** Nodes and clients share a busy machine. */
    private static final long TOLERANCE_NANOS = TimeUnit.SECONDS.toNanos(3);

    private static final long MAX_REJECTION_SECONDS = 10;
    private static final long MAX_RESPONSE_SECONDS = 20;
    private static final long MAX_CONSISTENCY_ALL_SECONDS = 40;

    private record Silence(long from, long to) {}

    private final InetSocketAddress address;
    private final int node;
    private final List<Silence> silences = new ArrayList<>();
    private final Thread thread;
    private long last = System.nanoTime();
    private volatile boolean closed;

    ResponseTimeMonitor(int node, InetSocketAddress address) {
        this.node = node;
        this.address = address;
        this.thread = new Thread(this::run, "watch-" + node);
        this.thread.setDaemon(true);
    }

    void start() {
        thread.start();
    }

    private void run() {
        while (!closed) {
            try (ServerConnection connection = new ServerConnection(address, true, 0)) {
                while (!closed
                        && connection
                                .call(new Request("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"))
                                .isDone()) {
                    probeSucceeded(System.nanoTime());
                    TimeUnit.MILLISECONDS.sleep(PROBE_MILLIS);
                }
            } catch (IOException | AssertionError e) {
                // The probe is repeated.
            } catch (InterruptedException e) {
                return;
            }
            try {
                TimeUnit.MILLISECONDS.sleep(PROBE_MILLIS);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    /** Records that the node has responded to a probe. */
    synchronized void probeSucceeded(long now) {
        if (now - last > TimeUnit.MILLISECONDS.toNanos(SILENT_MILLIS)) {
            silences.add(new Silence(last, now));
            silences.removeIf(silence -> now - silence.to > KEPT_NANOS);
        }
        last = now;
    }

    /** How long the node did not respond to probes within an interval. */
    private synchronized long silence(long from, long to) {
        long sum = Math.max(0, to - Math.max(from, last));
        for (Silence silence : silences) {
            sum += Math.max(0, Math.min(to, silence.to) - Math.max(from, silence.from));
        }
        return sum;
    }

    /**
     * Checks a response time.
     *
     * @param response null if there was no response by {@code end}
     */
    void check(Request request, @Nullable Response response, long start, long end) {
        long limit = request.before().contains("X-Consistency-Level: all")
                ? MAX_CONSISTENCY_ALL_SECONDS
                : response != null && response.isRefused() ? MAX_REJECTION_SECONDS : MAX_RESPONSE_SECONDS;
        long late = end - start - silence(start, end) - TimeUnit.SECONDS.toNanos(limit);
        if (late > TOLERANCE_NANOS) {
            throw new AssertionError("node " + node + " returned " + (response == null ? "nothing" : response)
                    + " after " + (end - start) / 1_000_000 + " ms; the limit is " + limit + " s");
        }
    }

    @Override
    public void close() {
        closed = true;
        thread.interrupt();
    }
}
