package io.stave.crash.cluster;

import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A load generator that writes all keys once and then issues ten reads per write: first at full speed, then at a fixed
 * fraction of that rate regardless of faults. Reports how many requests succeeded and their latency. Like a normal
 * client, it retries a failed request on another node.
 */
final class SteadyLoad implements AutoCloseable {

    private static final int CONNECTIONS = 48;
    private static final int KEYS = 20_000;
    private static final int LENGTH = 1_000;

    private static final int TRIES = 5;
    private static final int RESPONSE_TIMEOUT_MILLIS = 3_000;
    private static final int FIRST_PAUSE_MILLIS = 50;

    /** The request types and their share of the load. */
    private enum Kind {
        READ("read", "quorum", 10),
        READ_ONE("read", "one", 10),
        WRITE("write", "quorum", 1),
        WRITE_ONE("write", "one", 1);

        final String method;
        final String level;
        final int share;

        Kind(String method, String level, int share) {
            this.method = method;
            this.level = level;
            this.share = share;
        }

        static Kind of(long number) {
            int place = (int) (number % 22);
            for (Kind kind : values()) {
                place -= kind.share;
                if (place < 0) {
                    return kind;
                }
            }
            throw new AssertionError(number);
        }
    }

    /** A latency histogram with 32 buckets per power of two. */
    private static final class Latencies {
        private static final int STEPS = 32;

        private final AtomicLongArray steps = new AtomicLongArray(Long.SIZE * STEPS);

        void add(long micros) {
            steps.incrementAndGet((int) (STEPS * Math.log(Math.max(1, micros)) / Math.log(2)));
        }

        long count() {
            long all = 0;
            for (int i = 0; i < steps.length(); i++) {
                all += steps.get(i);
            }
            return all;
        }

        /** The latency at the given quantile, in milliseconds. */
        double percentile(double part) {
            long left = (long) Math.ceil(part * count());
            int step = 0;
            while (step < steps.length() - 1 && left > steps.get(step)) {
                left -= steps.get(step++);
            }
            return Math.pow(2, (step + 1.0) / STEPS) / 1_000;
        }
    }

    /** The statistics of one request type. */
    private static final class Tally {
        private final Latencies all = new Latencies();
        private final Latencies calm = new Latencies();
        private final AtomicLong failed = new AtomicLong();
        private final AtomicLong longest = new AtomicLong();

        void add(long micros, boolean isCalm) {
            all.add(micros);
            longest.accumulateAndGet(micros, Math::max);
            if (isCalm) {
                calm.add(micros);
            }
        }
    }

    private final List<InetSocketAddress> nodes;
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicLong next = new AtomicLong();
    private volatile Map<Kind, Tally> tallies = newTallies();
    private volatile double perNano = 1; // every request is overdue, so no client waits
    private volatile long start;
    private volatile boolean isHealed;
    private volatile long faultUntil;
    private volatile boolean closed;

    /** Creates a load on these nodes. */
    SteadyLoad(List<InetSocketAddress> nodes) {
        this.nodes = nodes;
    }

    private static Map<Kind, Tally> newTallies() {
        Map<Kind, Tally> tallies = new EnumMap<>(Kind.class);
        for (Kind kind : Kind.values()) {
            tallies.put(kind, new Tally());
        }
        return tallies;
    }

    /** Measures the maximum throughput, then continues at the given fraction of it. */
    double begin(double part, int seconds) throws InterruptedException {
        start = System.nanoTime();
        for (int i = 0; i < CONNECTIONS; i++) {
            SplittableRandom random = new SplittableRandom(i);
            Thread thread = new Thread(() -> run(random), "user-" + i);
            thread.start();
            threads.add(thread);
        }
        while (next.get() < KEYS) {
            TimeUnit.MILLISECONDS.sleep(100);
        }
        double rate = maxThroughput(seconds) * part;
        start = System.nanoTime() - (long) (next.get() / rate * 1e9);
        perNano = rate / 1e9;
        tallies = newTallies();
        faultStarted();
        heal();
        return rate;
    }

    /** Measures closed-loop throughput in requests per second, after an equally long warm-up. */
    double maxThroughput(int seconds) throws InterruptedException {
        start = System.nanoTime();
        perNano = 1;
        TimeUnit.SECONDS.sleep(seconds);
        long before = next.get();
        TimeUnit.SECONDS.sleep(seconds);
        return (next.get() - before) / (double) seconds;
    }

    /** Marks the start of a fault. It ends when the cluster is healed and no request is overdue. */
    void faultStarted() {
        isHealed = false;
        faultUntil = start + Long.MAX_VALUE / 2;
    }

    void heal() {
        isHealed = true;
    }

    /** If the load is running, waits until one minute after {@code since}. */
    void awaitMinute(long since) throws InterruptedException {
        if (!threads.isEmpty()) {
            TimeUnit.NANOSECONDS.sleep(since + TimeUnit.MINUTES.toNanos(1) - System.nanoTime());
        }
    }

    private void run(SplittableRandom random) {
        ServerConnection[] connection = new ServerConnection[1];
        int node = random.nextInt(nodes.size());
        while (!closed) {
            // Read before the schedule, so that a request of the calibration is not counted as a minute late.
            Map<Kind, Tally> current = tallies;
            long number = next.getAndIncrement();
            long due = start + (long) (number / perNano);
            if (isHealed && due - System.nanoTime() > 0) {
                isHealed = false;
                faultUntil = due;
            }
            for (long left = due - System.nanoTime(); left > 0 && !closed; left = due - System.nanoTime()) {
                LockSupport.parkNanos(left);
            }
            Kind kind = number < KEYS ? Kind.WRITE : Kind.of(number);
            Tally tally = current.get(kind);
            boolean isDone = false;
            for (int i = 0; i < TRIES && !isDone && !closed; i++) {
                if (i > 0) {
                    node = (node + 1) % nodes.size();
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos((long) FIRST_PAUSE_MILLIS << i - 1));
                }
                isDone = send(connection, nodes.get(node), kind, number < KEYS ? number : random.nextInt(KEYS));
            }
            if (isDone) {
                tally.add((System.nanoTime() - due) / 1_000, due - faultUntil >= 0);
            } else if (!closed) {
                tally.failed.incrementAndGet();
            }
        }
        close(connection[0]);
    }

    private static boolean send(
            @Nullable ServerConnection[] connection, InetSocketAddress node, Kind kind, long which) {
        try {
            if (connection[0] == null) {
                connection[0] = new ServerConnection(node, true, RESPONSE_TIMEOUT_MILLIS);
            }
            String key = "/kv/steady-" + which + " HTTP/1.1\r\nHost: localhost\r\nX-Consistency-Level: " + kind.level
                    + "\r\n";
            Response response = connection[0].call(
                    kind.method.equals("read")
                            ? new Request("GET " + key + "\r\n")
                            : new Request(
                                    "PUT " + key + "Content-Length: " + LENGTH + "\r\n\r\n", new byte[LENGTH], ""));
            if (response.isDone() || response.status() == 202) {
                return true;
            }
        } catch (IOException | AssertionError e) {
            // Try the next node.
        }
        close(connection[0]);
        connection[0] = null;
        return false;
    }

    private static void close(@Nullable ServerConnection connection) {
        try {
            if (connection != null) {
                connection.close();
            }
        } catch (IOException e) {
            // The connection is discarded anyway.
        }
    }

    /** The results as a table, or an empty string if there is no load. */
    String report() {
        if (threads.isEmpty()) {
            return "";
        }
        StringBuilder table = new StringBuilder("| | requests | answered | p95 | longest | outside failovers "
                + "| p50 | p95 | p99 |\n|---|--:|--:|--:|--:|--:|--:|--:|--:|\n");
        tallies.forEach((kind, tally) -> {
            long succeeded = tally.all.count();
            long all = succeeded + tally.failed.get();
            table.append(String.format(
                    "| %s at `%s` | %,d | %.4f %% | %.1f ms | %.1f s | %.0f %% | %.1f ms | %.1f ms | %.1f ms |%n",
                    kind.method,
                    kind.level,
                    all,
                    100.0 * succeeded / Math.max(1, all),
                    tally.all.percentile(0.95),
                    tally.longest.get() / 1e6,
                    100.0 * tally.calm.count() / Math.max(1, all),
                    tally.calm.percentile(0.5),
                    tally.calm.percentile(0.95),
                    tally.calm.percentile(0.99)));
        });
        return table.toString();
    }

    @Override
    public void close() {
        closed = true;
        for (Thread thread : threads) {
            LockSupport.unpark(thread);
            try {
                thread.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
