package io.stave.server.replica;

import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.spi.ExpiryCursor;
import io.stave.server.runtime.DaemonThreads;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Counts the keys of a replica's namespaces without a scan per request. A small namespace is counted directly, and the
 * default namespace by subtraction if it holds nearly all keys. For any other, an exact count starts a
 * {@link KeyTally}, which costs the writer a lookup per key while it is in use. Estimates cost the writer nothing: they
 * come from background scans.
 */
final class KeyCounts {

    /** The maximum number of keys in a range that is scanned for every count, and for every estimate. */
    static final int COUNT_SCAN_KEYS = 10_000;

    static final int ESTIMATE_SCAN_KEYS = 1_000;

    /** How long the request that starts a namespace's first scan waits for it. */
    private static final int FIRST_SCAN_TIMEOUT_MILLIS = 250;

    /** An estimate is kept this many times as long as its scan took. */
    private static final int REFRESH_FACTOR = 50;

    /** One thread for all replicas, which exits when idle. */
    private static final Executor BACKGROUND = new ThreadPoolExecutor(
            0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), DaemonThreads.named("stave-count"));

    /** The keys to count. */
    record Scope(Stave store, Slots slots, Namespace namespace) {
        long scan(long limit) {
            return KeyScans.count(store.prefix(namespace.prefix()), slots, limit);
        }
    }

    private static final class Estimate {
        private final AtomicBoolean refreshing = new AtomicBoolean();
        private volatile long keys;
        private volatile long dueNanos = System.nanoTime();

        Estimate(long keys) {
            this.keys = keys;
        }
    }

    private final Object commitLock;
    private final Object scanLock = new Object();
    private final Map<Scope, KeyTally> tallies = new ConcurrentHashMap<>();
    private final Map<Scope, Estimate> estimates = new ConcurrentHashMap<>();

    KeyCounts(Object commitLock) {
        this.commitLock = commitLock;
    }

    /** Forgets the counts of a store that was replaced. */
    void clear() {
        tallies.clear();
        estimates.clear();
    }

    /**
     * Returns a count that reflects all committed writes.
     *
     * @param clean whether the store holds no keys of other slots
     */
    long count(Scope scope, boolean clean) {
        long keys = exactCount(scope, clean);
        if (keys > ESTIMATE_SCAN_KEYS) {
            estimates.computeIfAbsent(scope, unused -> new Estimate(keys)).keys = keys;
        }
        return keys;
    }

    private long exactCount(Scope scope, boolean clean) {
        long keys = tallied(scope);
        if (keys > COUNT_SCAN_KEYS) {
            return keys;
        }
        boolean subtracts = clean
                && scope.namespace.equals(Namespace.DEFAULT)
                && scope.store.stats().keys() > COUNT_SCAN_KEYS;
        keys = subtracts ? KeyScans.countBySubtraction(scope.store, scope.namespace, COUNT_SCAN_KEYS) : -1;
        keys = keys < 0 ? scope.scan(COUNT_SCAN_KEYS) : keys;
        if (keys >= 0) {
            return keys;
        }
        synchronized (scanLock) {
            keys = tallied(scope);
            return keys < 0 ? startTally(scope) : keys;
        }
    }

    private long tallied(Scope scope) {
        KeyTally tally = tallies.get(scope);
        if (tally == null) {
            return -1;
        }
        try (Snapshot now = scope.store.snapshot()) {
            synchronized (commitLock) { // not in the middle of a batch
                return tallies.get(scope) == tally ? tally.at(now.time().toEpochMilli()) : -1;
            }
        }
    }

    private long startTally(Scope scope) {
        long began = System.nanoTime();
        Snapshot snapshot;
        KeyTally tally;
        synchronized (commitLock) {
            snapshot = scope.store.snapshot();
            tally = new KeyTally(snapshot.time().toEpochMilli());
            tallies.put(scope, tally);
        }
        long count = 0;
        try (snapshot;
                Range.Cursor<byte[]> keys =
                        snapshot.prefix(scope.namespace.prefix()).keys()) {
            while (keys.hasNext()) {
                if (scope.slots.has(NamespacedKey.ofStored(keys.next()))) {
                    tally.add(((ExpiryCursor) keys).expiry(), 1);
                    count++;
                }
            }
        } catch (RuntimeException | OutOfMemoryError e) {
            tallies.remove(scope);
            return scope.scan(Long.MAX_VALUE); // Writes can overflow a snapshot. Any other failure recurs here.
        }
        tally.scanned(System.nanoTime() - began);
        return count;
    }

    /**
     * Looks up the keys that a batch is about to replace. Call under the commit lock.
     *
     * @return the action to run once the batch is stored
     */
    Runnable prepare(Stave store, ApplyBatch batch) {
        if (tallies.isEmpty()) {
            return () -> {};
        }
        List<Runnable> updates = new ArrayList<>();
        tallies.entrySet().removeIf(tally -> {
            long began = System.nanoTime();
            try {
                for (Write write : batch.writes()) {
                    if (write.key.startsWith(tally.getKey().namespace.prefix()) && batch.newest(write) == write) {
                        prepare(store, write, tally.getValue(), updates);
                    }
                }
            } catch (StaveException e) {
                return true; // A damaged record must not prevent its replacement.
            }
            return !tally.getValue().charge(System.nanoTime() - began);
        });
        return () -> updates.forEach(Runnable::run);
    }

    private static void prepare(Stave store, Write write, KeyTally tally, List<Runnable> updates) {
        if (tally.needsExpiries()) {
            Entry old = store.getEntry(write.key.stored());
            if (old != null) {
                Instant expiry = old.expiry();
                updates.add(() -> tally.add(expiry == null ? Value.NEVER : expiry.toEpochMilli(), -1));
            }
        } else if (store.contains(write.key.stored())) {
            updates.add(() -> tally.add(Value.NEVER, -1));
        }
        Value value = write.value;
        if (value != null) {
            updates.add(() -> tally.add(value.expiry(), 1));
        }
    }

    /**
     * Returns a possibly outdated count, in bounded time. Until the first scan ends, it is the number of keys seen so
     * far: a guess from the store's total would tell a tenant about other namespaces.
     */
    long estimate(Scope scope, boolean clean) {
        long keys = scope.scan(ESTIMATE_SCAN_KEYS);
        if (keys < 0 && clean && scope.namespace.equals(Namespace.DEFAULT)) {
            keys = KeyScans.countBySubtraction(scope.store, scope.namespace, ESTIMATE_SCAN_KEYS);
        }
        if (keys >= 0) {
            estimates.remove(scope);
            return keys;
        }
        boolean first = !estimates.containsKey(scope);
        Estimate estimate = estimates.computeIfAbsent(scope, unused -> new Estimate(clean ? ESTIMATE_SCAN_KEYS : 0));
        if (System.nanoTime() - estimate.dueNanos >= 0 && estimate.refreshing.compareAndSet(false, true)) {
            CompletableFuture<?> scan = CompletableFuture.runAsync(() -> refresh(scope, estimate), BACKGROUND);
            if (first) { // on a copy, because a queued task is skipped if its future is complete
                scan.copy()
                        .completeOnTimeout(null, FIRST_SCAN_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                        .join();
            }
        }
        return estimate.keys;
    }

    private static void refresh(Scope scope, Estimate estimate) {
        long began = System.nanoTime();
        try (Range.Cursor<byte[]> keys =
                scope.store.prefix(scope.namespace.prefix()).keys()) {
            long seen = 0;
            while (keys.hasNext()) {
                if (scope.slots.has(NamespacedKey.ofStored(keys.next())) && ++seen > estimate.keys) {
                    estimate.keys = seen;
                }
            }
            estimate.keys = seen;
        } catch (StaveException | IllegalStateException e) {
            // The store was closed, or has reported the damage itself.
        } finally {
            estimate.dueNanos = began + REFRESH_FACTOR * (System.nanoTime() - began);
            estimate.refreshing.set(false);
        }
    }
}
