package io.stave.compare;

import io.stave.compare.work.ProcessStats;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/**
 * The change feed workloads, shared by Stave and etcd. Each workload has its own key prefix. Watchers use a separate
 * client, so that writers do not wait for the thread that reads events.
 */
final class FeedWorkloads implements AutoCloseable {

    /** Operations per transaction. */
    static final int BATCH = 1_000;

    /** Stave's limit. */
    private static final int CALLS_PER_CONNECTION = 100;

    private static final int WRITERS = 64;
    private static final int BATCH_WRITERS = 4;

    /** Large enough that a key is rarely overwritten before its event is sent, which would let Stave skip the event. */
    private static final int KEYS = 100_000;

    /** Unread changes: the cursor before them, and the last version of each key. */
    record Backlog(String prefix, String cursor, long[] versions) {}

    private final Grpc writer = new Grpc(4, CALLS_PER_CONNECTION);
    private final Feed feed;
    private final Process server;
    private final Instant deadline;
    private int prefixes;

    FeedWorkloads(Feed feed, Process server, Instant deadline) {
        this.feed = feed;
        this.server = server;
        this.deadline = deadline;
    }

    void awaitServer() throws Exception {
        while (true) {
            try {
                long unused = await(feed.put(writer, Watcher.key("ready/", 0)));
                return;
            } catch (ExecutionException e) {
                if (!server.isAlive() || Instant.now().isAfter(deadline)) {
                    throw new IllegalStateException(feed + " failed to start", e);
                }
                TimeUnit.MILLISECONDS.sleep(100);
            }
        }
    }

    /**
     * Returns the resident KiB per idle watcher and the server's total resident MiB. The watchers request no values,
     * because their single event only proves that they were connected.
     */
    double[] hold(int count) throws Exception {
        String prefix = newPrefix();
        try (Grpc client = new Grpc(count / CALLS_PER_CONNECTION + 2, CALLS_PER_CONNECTION)) {
            // The first watcher loads code, which is not the cost of a watcher.
            List<Watcher> watchers = new ArrayList<>(watch(client, prefix, 1, 1, false));
            long before = settledBytes();
            // Add them in batches, or the result would measure the buffers for a burst.
            for (int held = 0; held < count; held += CALLS_PER_CONNECTION) {
                watchers.addAll(watch(client, prefix, 1, Math.min(CALLS_PER_CONNECTION, count - held), false));
            }
            long after = settledBytes();
            long[] written = {await(feed.put(writer, Watcher.key(prefix, 0)))};
            for (Watcher watcher : watchers) {
                long unused = awaitAll(watcher, written);
                long unusedEvents = watcher.verify(written);
            }
            return new double[] {(after - before) / 1024.0 / count, after / 1024.0 / 1024};
        }
    }

    private long settledBytes() throws Exception {
        TimeUnit.SECONDS.sleep(1);
        return ProcessStats.residentBytes(server.pid());
    }

    /**
     * Returns events delivered and puts, both in thousands per second. Timing ends when the last watcher has caught up,
     * so a server gains nothing by letting watchers lag.
     */
    double[] deliver(int count, double seconds) throws Exception {
        String prefix = newPrefix();
        try (Grpc client = new Grpc(count, 1)) {
            List<Watcher> watchers = watch(client, prefix, KEYS, count, true);
            AtomicLongArray versions = new AtomicLongArray(KEYS);
            long began = System.nanoTime();
            int puts = write(
                    WRITERS,
                    put -> System.nanoTime() - began < seconds * 1e9,
                    put -> feed.put(writer, Watcher.key(prefix, put % KEYS))
                            .map(version -> versions.accumulateAndGet(put % KEYS, version, Math::max)));
            long[] written = toArray(versions);
            long nanos = 0;
            long events = 0;
            for (Watcher watcher : watchers) {
                nanos = Math.max(nanos, awaitAll(watcher, written) - began);
                events += watcher.verify(written);
            }
            return new double[] {events * 1e6 / nanos, puts * 1e6 / nanos};
        }
    }

    /**
     * Puts one key at a time. Returns the median and 99th percentile latency in microseconds from acknowledgement to
     * event (negative if the event comes first), then the same from sending the put. The first pair alone would favor a
     * server that acknowledges late.
     */
    double[] latency(double seconds) throws Exception {
        record Acknowledged(long version, long nanos) {}
        String prefix = newPrefix();
        try (Grpc client = new Grpc(1, 1)) {
            Watcher watcher = watch(client, prefix, KEYS, 1, true).get(0);
            long[] written = new long[KEYS];
            List<Long> fromAcknowledged = new ArrayList<>();
            List<Long> fromSent = new ArrayList<>();
            long began = System.nanoTime();
            for (int key = 0; key < KEYS && System.nanoTime() - began < seconds * 1e9; key++) {
                long sent = System.nanoTime();
                Acknowledged put = await(feed.put(writer, Watcher.key(prefix, key))
                        .map(version -> new Acknowledged(version, System.nanoTime())));
                long arrived = await(watcher.arrival(put.version));
                written[key] = put.version;
                fromAcknowledged.add(arrived - put.nanos);
                fromSent.add(arrived - sent);
            }
            long unused = watcher.verify(written);
            return new double[] {
                micros(fromAcknowledged, 50), micros(fromAcknowledged, 99), micros(fromSent, 50), micros(fromSent, 99)
            };
        }
    }

    private static double micros(List<Long> nanos, int percentile) {
        return nanos.stream().sorted().toList().get(nanos.size() * percentile / 100) / 1e3;
    }

    /** Overwrites the keys repeatedly, in transactions, with no watcher connected. */
    Backlog fallBehind(int changes, int keys) throws Exception {
        String prefix = newPrefix();
        String cursor;
        try (Grpc client = new Grpc(1, 1)) {
            cursor = await(new Watcher(feed, client, prefix, 0, "", false).begun());
        }
        int size = Math.min(BATCH, keys); // etcd rejects a transaction with a duplicate key
        AtomicLongArray versions = new AtomicLongArray(keys);
        int unused = write(BATCH_WRITERS, batch -> batch * size < changes, batch -> {
            int[] numbers = IntStream.range(batch * size, Math.min(changes, (batch + 1) * size))
                    .map(change -> change % keys)
                    .toArray();
            return feed.putAll(
                            writer,
                            Arrays.stream(numbers)
                                    .mapToObj(number -> Watcher.key(prefix, number))
                                    .toList())
                    .andThen(answer -> {
                        for (int i = 0; answer.succeeded() && i < numbers.length; i++) {
                            versions.accumulateAndGet(numbers[i], answer.result()[i], Math::max);
                        }
                    });
        });
        return new Backlog(prefix, cursor, toArray(versions));
    }

    /**
     * Returns the milliseconds that a reader needs to catch up from the old cursor, and the number of events received.
     */
    double[] catchUp(Backlog backlog) throws Exception {
        try (Grpc client = new Grpc(1, 1)) {
            long began = System.nanoTime();
            Watcher watcher = new Watcher(feed, client, backlog.prefix, backlog.versions.length, backlog.cursor, true);
            long arrived = awaitAll(watcher, backlog.versions);
            return new double[] {(arrived - began) / 1e6, watcher.verify(backlog.versions)};
        }
    }

    private String newPrefix() {
        return "work" + prefixes++ + "/";
    }

    private List<Watcher> watch(Grpc client, String prefix, int keys, int count, boolean values) throws Exception {
        List<Watcher> watchers = IntStream.range(0, count)
                .mapToObj(unused -> new Watcher(feed, client, prefix, keys, "", values))
                .toList();
        var unused = await(Future.all(watchers.stream().map(Watcher::begun).toList()));
        return watchers;
    }

    /** Sends numbered writes from closed-loop writers while {@code wanted} holds, and returns their count. */
    private int write(int writers, IntPredicate wanted, IntFunction<Future<?>> send) throws Exception {
        AtomicInteger numbers = new AtomicInteger();
        List<Future<Void>> ends = new ArrayList<>();
        for (int i = 0; i < writers; i++) {
            ends.add(Future.future(end -> writeNext(numbers, wanted, send, end)));
        }
        var unused = await(Future.all(ends));
        return numbers.get() - writers; // each writer has drawn one number that was not wanted
    }

    private static void writeNext(
            AtomicInteger numbers, IntPredicate wanted, IntFunction<Future<?>> send, Promise<Void> end) {
        int number = numbers.getAndIncrement();
        if (wanted.test(number)) {
            var unused = send.apply(number).onComplete(answer -> writeNext(numbers, wanted, send, end), end::fail);
        } else {
            end.complete();
        }
    }

    private static long[] toArray(AtomicLongArray versions) {
        return IntStream.range(0, versions.length()).mapToLong(versions::get).toArray();
    }

    /** Returns the {@link System#nanoTime} at which the watcher received the last write. */
    private long awaitAll(Watcher watcher, long[] written) throws Exception {
        return await(watcher.arrival(Arrays.stream(written).max().orElseThrow()));
    }

    private <T> T await(Future<T> future) throws InterruptedException, ExecutionException {
        try {
            long millis = Duration.between(Instant.now(), deadline).toMillis();
            return future.toCompletionStage().toCompletableFuture().get(millis, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new IllegalStateException("timed out waiting for " + feed, e);
        }
    }

    @Override
    public void close() {
        writer.close();
    }
}
