package io.stave.server.replica;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Stave;
import io.stave.server.service.Key;
import io.stave.server.service.State.Write;
import io.stave.server.service.Value;
import java.time.Instant;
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
 * Knows which keys of a replica expire next, which the store does not tell: there a key has just gone. It scans the
 * store once, and hears of each write. If the keys are too many it forgets those that expire last, and scans again when
 * there is space.
 *
 * <p>One thread scans and tells what has expired; the one that applies the log says what is written.
 */
final class Expiries {

    /** What an entry takes in memory beside its key. */
    static final int OVERHEAD = 250;

    /** So many keys, or bytes of values, are scanned before it is looked what has expired. */
    static final int SCANNED_TOGETHER = 5_000;

    private static final int BYTES_TOGETHER = 16 << 20;

    /** Writes wait meanwhile. */
    private static final int TOLD_TOGETHER = 1_000;

    /** Behind the keys of clients. */
    private static final byte[] END = {Key.DUE};

    private record Expiry(Key key, long time) {}

    private final Consumer<Key> listener;

    // Guarded by this.
    private final Map<Key, Expiry> known = new HashMap<>();
    private final TreeSet<Expiry> next =
            new TreeSet<>(Comparator.comparingLong(Expiry::time).thenComparing(Expiry::key));
    private long bytes;
    private long mostBytes;

    /** What expires from this time on was forgotten. */
    private long horizon = Long.MAX_VALUE;

    /** The keys that were written while a part of the store is scanned, which may show what they had before. */
    private @Nullable Set<Key> written;

    /** For the thread that scans: the key from which it goes on; null if it has seen all. */
    private byte @Nullable [] from = {};

    /**
     * Creates it.
     *
     * @param listener is told of each key that has expired
     */
    Expiries(long mostBytes, Consumer<Key> listener) {
        this.mostBytes = mostBytes;
        this.listener = listener;
    }

    /** Takes note of writes that are in the store now. */
    synchronized void written(List<Write> writes) {
        for (Write write : writes) {
            if (!write.key.isOfService()) {
                Expiry before = known.get(write.key);
                if (before != null && before.time <= write.time) { // and nobody has looked since
                    listener.accept(write.key);
                }
                note(write.key, write.value == null ? Value.NEVER : write.value.expiry());
                if (written != null) {
                    written.add(write.key);
                }
            }
        }
    }

    /**
     * Scans some more of the store, if need be; returns whether there is more.
     *
     * @param memory how many bytes may be remembered from now on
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
        mostBytes = memory;
        if (from == null && horizon != Long.MAX_VALUE && bytes <= mostBytes / 2) {
            from = new byte[0];
            horizon = Long.MAX_VALUE;
        }
        written = from == null ? null : new HashSet<>();
        return from;
    }

    /** Returns the key from which to go on; null if there is none. */
    private static byte @Nullable [] read(Stave store, byte[] start, List<Expiry> found) {
        long count = 0;
        long length = 0;
        try (Range.Cursor<Entry> entries = store.range(start, END).entries()) {
            while (true) {
                try {
                    if (!entries.hasNext()) {
                        return null;
                    }
                    Entry entry = entries.next();
                    if (count++ == SCANNED_TOGETHER || length > BYTES_TOGETHER) {
                        return entry.key();
                    }
                    length += entry.key().length + entry.value().length;
                    Key key = Key.ofStored(entry.key());
                    Instant expiry = entry.expiry();
                    if (expiry != null && !key.isOfService()) {
                        found.add(new Expiry(key, expiry.toEpochMilli()));
                    }
                } catch (CorruptionException e) {
                    var unused = entries.skipDamage();
                }
            }
        }
    }

    private synchronized void endScan(List<Expiry> found) {
        for (Expiry expiry : found) {
            if (written == null || !written.contains(expiry.key)) {
                note(expiry.key, expiry.time);
            }
        }
        written = null;
    }

    private void note(Key key, long time) {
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
        while (bytes > mostBytes) {
            horizon = next.last().time;
            remove(next.last());
        }
    }

    private void remove(Expiry expiry) {
        known.remove(expiry.key);
        next.remove(expiry);
        bytes -= OVERHEAD + expiry.key.length();
    }

    /** {@return when the next key expires; {@link Long#MAX_VALUE} if none does} */
    synchronized long next() {
        return next.isEmpty() ? Long.MAX_VALUE : next.first().time;
    }

    /** Tells of some keys that have expired up to a time, each once; returns whether there are more. */
    synchronized boolean tell(long now) {
        for (int i = 0; i < TOLD_TOGETHER && next() <= now; i++) {
            Expiry first = next.first();
            remove(first);
            listener.accept(first.key);
        }
        return next() <= now;
    }
}
