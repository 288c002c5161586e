package io.stave.server.replica;

import io.stave.CorruptionException;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.spi.ExpiryCursor;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Detects when a replica's keys expire, for keyspace notifications, since the store reports no such events. It scans
 * the keys once, without their values, and then follows every write. If there are too many keys, it stops tracking
 * those that expire last and rescans when there is room.
 *
 * <p>One thread scans and reports expired keys; the apply thread reports writes.
 */
final class ExpiryTracker {

    /** The memory cost of an entry, excluding its key. */
    static final int OVERHEAD = 250;

    /** The limits of one scan step, after which expired keys are reported. */
    static final int SCAN_BATCH_KEYS = 5_000;

    private static final int SCAN_BATCH_BYTES = 16 << 20;

    /** Kept small, because writes are blocked meanwhile. */
    private static final int NOTIFY_BATCH_KEYS = 1_000;

    /** Sorts after all user keys. */
    private static final byte[] END = {NamespacedKey.DUE};

    private record Expiry(NamespacedKey key, long time) {}

    private final Consumer<NamespacedKey> listener;

    // Guarded by this.
    private final Map<NamespacedKey, Expiry> known = new HashMap<>();
    private final TreeSet<Expiry> next =
            new TreeSet<>(Comparator.comparingLong(Expiry::time).thenComparing(Expiry::key));
    private long bytes;
    private long maxBytes;

    /** Expiries at or after this time are not tracked. */
    private long horizon = Long.MAX_VALUE;

    /** The keys written during the current scan step, for which the scan may return stale values. */
    private @Nullable Set<NamespacedKey> written;

    /** The same for the namespaces that were emptied. */
    private final Set<Namespace> emptied = new HashSet<>();

    /** Where the scan continues, or null if it is complete. Confined to the scanning thread. */
    private byte @Nullable [] from = {};

    /**
     * Creates a tracker.
     *
     * @param listener receives each expired key
     */
    ExpiryTracker(long limitBytes, Consumer<NamespacedKey> listener) {
        this.maxBytes = limitBytes;
        this.listener = listener;
    }

    /** Records committed writes. */
    synchronized void written(List<Write> writes) {
        for (Write write : writes) {
            if (!write.key.isInternal()) {
                Expiry before = known.get(write.key);
                if (before != null && before.time <= write.time) { // expired, but not reported yet
                    listener.accept(write.key);
                }
                note(write.key, write.value == null ? Value.NEVER : write.value.expiry());
                if (written != null) {
                    written.add(write.key);
                }
            }
        }
    }

    /** Forgets the keys of a namespace that has none left. */
    synchronized void emptied(Namespace namespace) {
        List.copyOf(next).stream()
                .filter(expiry -> expiry.key.startsWith(namespace.prefix()))
                .forEach(this::remove);
        emptied.add(namespace);
    }

    /**
     * Runs one scan step if needed, and returns whether more remains.
     *
     * @param memory the new memory limit in bytes
     */
    boolean scan(Stave store, long memory) {
        byte[] start = beginScan(memory);
        if (start == null) {
            return false;
        }
        List<Expiry> found = new ArrayList<>();
        try {
            from = read(store, start, found);
        } finally {
            endScan(found);
        }
        return from != null;
    }

    private synchronized byte @Nullable [] beginScan(long memory) {
        maxBytes = memory;
        if (from == null && horizon != Long.MAX_VALUE && bytes <= maxBytes / 2) {
            from = new byte[0];
            horizon = Long.MAX_VALUE;
        }
        written = from == null ? null : new HashSet<>();
        emptied.clear();
        return from;
    }

    /** Returns the key at which to continue, or null at the end. */
    private static byte @Nullable [] read(Stave store, byte[] start, List<Expiry> found) {
        long count = 0;
        long length = 0;
        try (Snapshot snapshot = store.snapshot();
                Range.Cursor<byte[]> keys = snapshot.range(start, END).keys()) {
            while (true) {
                try {
                    if (!keys.hasNext()) {
                        return null;
                    }
                    byte[] stored = keys.next();
                    if (count++ == SCAN_BATCH_KEYS || length > SCAN_BATCH_BYTES) {
                        return stored;
                    }
                    length += stored.length;
                    NamespacedKey key = NamespacedKey.ofStored(stored);
                    long expiry = ((ExpiryCursor) keys).expiry();
                    if (expiry != Value.NEVER && !key.isInternal()) {
                        found.add(new Expiry(key, expiry));
                    }
                } catch (CorruptionException e) {
                    var unused = keys.skipDamage();
                }
            }
        }
    }

    private synchronized void endScan(List<Expiry> found) {
        for (Expiry expiry : found) {
            if ((written == null || !written.contains(expiry.key)) && !emptied.contains(expiry.key.namespace())) {
                note(expiry.key, expiry.time);
            }
        }
        written = null;
    }

    private void note(NamespacedKey key, long time) {
        Expiry before = known.get(key);
        if (before != null) {
            remove(before);
        }
        if (time == Value.NEVER || time >= horizon) {
            return;
        }
        Expiry expiry = new Expiry(key, time);
        known.put(key, expiry);
        next.add(expiry);
        bytes += OVERHEAD + key.length();
        while (bytes > maxBytes) {
            horizon = next.last().time;
            remove(next.last());
        }
    }

    private void remove(Expiry expiry) {
        known.remove(expiry.key);
        next.remove(expiry);
        bytes -= OVERHEAD + expiry.key.length();
    }

    /** {@return the time of the next expiry, or {@link Long#MAX_VALUE} if there is none} */
    synchronized long next() {
        return next.isEmpty() ? Long.MAX_VALUE : next.first().time;
    }

    /** Reports a batch of keys expired by {@code now}, each once, and returns whether there are more. */
    synchronized boolean notifyExpired(long now) {
        for (int i = 0; i < NOTIFY_BATCH_KEYS && next() <= now; i++) {
            Expiry first = next.first();
            remove(first);
            listener.accept(first.key);
        }
        return next() <= now;
    }
}
