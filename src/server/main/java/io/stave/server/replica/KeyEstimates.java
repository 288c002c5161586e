package io.stave.server.replica;

import io.stave.Range;
import io.stave.StaveException;
import io.stave.server.jvm.DaemonThreads;
import io.stave.server.replica.KeyCounts.Scope;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Approximate key counts that take bounded time and cost the writer nothing. Thread-safe.
 *
 * <p>A request starts a <i>probe</i>, which counts a small namespace and schedules a background scan of a large one.
 * Even a probe may have to skip millions of dead keys, so it runs on another thread, and after a timeout the request
 * gets the last known count. Until the first scan ends, that is the number of keys seen so far: a guess from the
 * store's total would tell a tenant about other namespaces.
 */
final class KeyEstimates {

    /** The maximum number of keys that a probe takes from a range. */
    static final int PROBE_KEYS = 1_000;

    private static final int PROBE_TIMEOUT_MILLIS = 1_000;

    /** How long a probe waits for the first scan of a namespace. */
    private static final int FIRST_SCAN_TIMEOUT_MILLIS = 250;

    /** An estimate is kept this many times as long as its scan took. */
    private static final int REFRESH_FACTOR = 50;

    // Shared by all replicas. Idle threads exit.
    private static final Executor PROBES = new ThreadPoolExecutor(
            0, Integer.MAX_VALUE, 1, TimeUnit.SECONDS, new SynchronousQueue<>(), DaemonThreads.named("stave-estimate"));
    private static final Executor SCANS = new ThreadPoolExecutor(
            0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), DaemonThreads.named("stave-count"));

    private static final class Estimate {
        private final AtomicBoolean scanning = new AtomicBoolean();
        private volatile long keys;
        private volatile long dueNanos = System.nanoTime();

        /** The last probe that timed out. No other starts until it ends, which bounds the threads. */
        private volatile CompletableFuture<?> overdue = CompletableFuture.completedFuture(null);
    }

    private final Map<Scope, Estimate> estimates = new ConcurrentHashMap<>();

    void clear() {
        estimates.clear();
    }

    void emptied(Namespace namespace) {
        estimates.keySet().removeIf(scope -> scope.namespace().equals(namespace));
    }

    /** Records an exact count. Empty namespaces take no memory, since clients can name any number of them. */
    void counted(Scope scope, long keys) {
        estimates.computeIfAbsent(scope, unused -> new Estimate()).keys = keys;
        if (keys == 0) {
            estimates.remove(scope);
        }
    }

    /** {@code clean} says that the store holds no keys of other slots. */
    long get(Scope scope, boolean clean) {
        Estimate estimate = estimates.computeIfAbsent(scope, unused -> new Estimate());
        if (!estimate.overdue.isDone()) {
            return estimate.keys;
        }
        CompletableFuture<Long> probe = CompletableFuture.supplyAsync(() -> probe(scope, clean, estimate), PROBES);
        if (await(probe, PROBE_TIMEOUT_MILLIS)) {
            return probe.join();
        }
        estimate.overdue = probe;
        return estimate.keys;
    }

    /** Returns whether a task has ended in time, and throws its failure. */
    private static boolean await(CompletableFuture<?> task, int millis) {
        try {
            return task.thenApply(unused -> true)
                    .completeOnTimeout(false, millis, TimeUnit.MILLISECONDS)
                    .join();
        } catch (CompletionException e) {
            throw ServiceException.refusal(ServiceException.cause(e));
        }
    }

    private long probe(Scope scope, boolean clean, Estimate estimate) {
        synchronized (estimate) { // The store remembers the dead keys that the first probe has skipped.
            long keys = quickCount(scope, clean);
            if (keys >= 0) {
                counted(scope, keys);
                estimate.dueNanos = System.nanoTime();
                return keys;
            }
            if (System.nanoTime() - estimate.dueNanos >= 0 && estimate.scanning.compareAndSet(false, true)) {
                boolean first = estimate.keys <= PROBE_KEYS;
                CompletableFuture<?> scan = CompletableFuture.runAsync(() -> scan(scope, estimate), SCANS);
                if (first) {
                    boolean unused = await(scan, FIRST_SCAN_TIMEOUT_MILLIS);
                }
            }
            return Math.max(estimate.keys, clean ? PROBE_KEYS : 0);
        }
    }

    /** Returns -1 if the namespace needs a full scan. */
    private static long quickCount(Scope scope, boolean clean) {
        long keys = clean && scope.namespace().equals(Namespace.DEFAULT)
                ? KeyScans.countBySubtraction(scope.store(), scope.namespace(), PROBE_KEYS)
                : -1;
        long scanned = keys > KeyCounts.COUNT_SCAN_KEYS ? -1 : scope.scan(PROBE_KEYS);
        return scanned < 0 ? keys : scanned;
    }

    private static void scan(Scope scope, Estimate estimate) {
        long began = System.nanoTime();
        try (Range.Cursor<byte[]> keys =
                scope.store().prefix(scope.namespace().prefix()).keys()) {
            long seen = 0;
            while (keys.hasNext()) {
                if (scope.slots().has(NamespacedKey.ofStored(keys.next())) && ++seen > estimate.keys) {
                    estimate.keys = seen;
                }
            }
            estimate.keys = seen;
        } catch (StaveException | IllegalStateException e) {
            // The store was closed, or has reported the damage itself.
        } finally {
            estimate.dueNanos = began + REFRESH_FACTOR * (System.nanoTime() - began);
            estimate.scanning.set(false);
        }
    }
}
