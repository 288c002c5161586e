package io.stave.server.replica;

import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.spi.ExpiryCursor;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Counts the keys of a replica's namespaces without a scan per request. A small namespace is counted directly, and the
 * default namespace by subtraction if it holds nearly all keys. For any other, an exact count starts a
 * {@link KeyTally}, which costs the writer a lookup per key while it is in use.
 */
final class KeyCounts {

    /** The maximum number of keys in a range that is scanned for every count. */
    static final int COUNT_SCAN_KEYS = 10_000;

    /** The keys to count. */
    record Scope(Stave store, Slots slots, Namespace namespace) {
        long scan(long limit) {
            return KeyScans.count(store.prefix(namespace.prefix()), slots, limit);
        }
    }

    private final Object commitLock;
    private final Object scanLock = new Object();
    private final Map<Scope, KeyTally> tallies = new ConcurrentHashMap<>();
    private final KeyEstimates estimates = new KeyEstimates();

    KeyCounts(Object commitLock) {
        this.commitLock = commitLock;
    }

    /** Forgets the counts of a store that was replaced. */
    void clear() {
        tallies.clear();
        estimates.clear();
    }

    /** Forgets the counts of a namespace that has no keys left. Call under the commit lock. */
    void emptied(Namespace namespace) {
        tallies.keySet().removeIf(scope -> scope.namespace.equals(namespace));
        estimates.emptied(namespace);
    }

    /**
     * Returns a count that reflects all committed writes.
     *
     * @param clean whether the store holds no keys of other slots
     */
    long count(Scope scope, boolean clean) {
        long keys = exactCount(scope, clean);
        estimates.counted(scope, keys);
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
    @SuppressWarnings("ReferenceEquality") // identity is meant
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

    /** Returns a possibly outdated count, in bounded time. */
    long estimate(Scope scope, boolean clean) {
        return estimates.get(scope, clean);
    }
}
