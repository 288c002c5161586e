package io.stave.engine.query.size;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.SnapshotOverflowException;
import io.stave.Stats;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.read.ReadPath;
import io.stave.engine.spi.ExpiryCursor;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The number of keys in each key space whose size has been asked for. The first call counts a snapshot, and from that
 * snapshot's point on every change of the keydir adjusts the count. A store that never asks pays nothing.
 */
public final class SpaceSizes {

    /** A further space displaces a small one without expiring keys, or else is scanned each time. */
    private static final int MAX_SPACES = 10_000;

    /** A space with up to this many keys is quick to count again. */
    private static final int MAX_SMALL_KEYS = 100;

    /** The prefix of the whole store. That of a key space is its name and a zero byte. */
    private static final ByteBuffer WHOLE_STORE = ByteBuffer.allocate(0);

    private final class Counter {
        final ByteBuffer prefix;
        final Bounds keys;

        /**
         * The keys that had expired by this time are unknown, so the counter is wrong if the clock goes back further.
         */
        final long since;

        long permanent;

        ExpiringKeys.@Nullable Space expiring;

        boolean complete;
        boolean discarded;

        Counter(Bounds keys, long since) {
            this.prefix = ByteBuffer.wrap(keys.from());
            this.keys = keys;
            this.since = since;
        }

        void add(long high, int low, long expiry) {
            if (expiry == RecordFormat.NO_EXPIRY) {
                permanent++;
                return;
            }
            if (expiring == null) {
                ExpiringKeys all = expiringKeys == null ? new ExpiringKeys(memory) : expiringKeys;
                expiringKeys = all;
                expiring = all.newSpace(since);
            }
            expiring.add(high, low, expiry);
        }

        void remove(long high, int low, Location record) {
            if (!expires(record)) {
                permanent--;
            } else if (expiring != null) {
                expiring.remove(high, low);
            }
        }

        boolean hasExpiringKeys() {
            return expiring != null && !expiring.isEmpty();
        }

        boolean isValidAt(long now) {
            return now >= since && (expiring == null || expiring.reaches(now));
        }

        long size(long now) {
            return permanent + (expiring == null ? 0 : expiring.live(now));
        }
    }

    private final Mutex lock;
    private final ReadPath reads;
    private final ExpiryClock clock;
    private final TableMemory memory;

    @GuardedBy("lock")
    private final Map<ByteBuffer, Counter> counters = new HashMap<>();

    @GuardedBy("lock")
    private byte[] keyCopy = {};

    @GuardedBy("lock")
    private boolean closed;

    // Written under the lock, so that statistics need not wait for it.
    private volatile @Nullable ExpiringKeys expiringKeys;
    private volatile int spaces;

    /** {@code lock} is the publication lock. */
    public SpaceSizes(Mutex lock, ReadPath reads, ExpiryClock clock, TableMemory memory) {
        this.lock = lock;
        this.reads = reads;
        this.clock = clock;
        this.memory = memory;
    }

    /** Returns the number of keys between the bounds, or -1 if they are not those of a key space or the whole store. */
    public long size(byte[] from, byte @Nullable [] to, Supplier<Snapshot> snapshots) {
        if (!isSpace(from, to)) {
            return -1;
        }
        ByteBuffer prefix = ByteBuffer.wrap(from);
        Counter counter;
        Snapshot snapshot;
        StackGuard.ensureRoom();
        lock.lock();
        try {
            counter = counters.get(prefix);
            long now = clock.now();
            if (counter != null && counter.complete) {
                if (counter.isValidAt(now)) {
                    return counter.size(now);
                }
                discard(counter);
            }
            snapshot = snapshots.get();
            counter = new Counter(new Bounds(from, to, false), snapshot.time().toEpochMilli());
            counter.discarded = closed || counters.containsKey(prefix) || !makeRoom();
            if (!counter.discarded) {
                counters.put(prefix, counter);
                spaces = counters.size();
            }
        } finally {
            lock.unlock();
        }
        try (snapshot) {
            return count(snapshot.prefix(from), counter);
        } catch (SnapshotOverflowException e) {
            return -1;
        }
    }

    @GuardedBy("lock")
    private boolean makeRoom() {
        if (counters.size() == MAX_SPACES) {
            counters.values().stream()
                    .filter(counter -> counter.complete && !counter.hasExpiringKeys())
                    .filter(counter -> counter.permanent <= MAX_SMALL_KEYS)
                    .findAny()
                    .ifPresent(this::discard);
        }
        return counters.size() < MAX_SPACES;
    }

    private static boolean isSpace(byte[] from, byte @Nullable [] to) {
        if (to == null) {
            return from.length == 0;
        }
        int name = from.length - 1;
        return name > 0
                && Bounds.spaceLength(from, from.length) == from.length
                && to.length == from.length
                && to[name] == 1
                && Arrays.mismatch(from, to) == name;
    }

    private long count(Range range, Counter counter) {
        long size = 0;
        long permanent = 0;
        boolean complete = false;
        try (Range.Cursor<byte[]> keys = range.keys()) {
            for (byte[] key : keys) {
                long expiry = ((ExpiryCursor) keys).expiry();
                size++;
                if (expiry == RecordFormat.NO_EXPIRY) {
                    permanent++;
                } else {
                    addScanned(counter, KeyBytes.of(key), expiry);
                }
            }
            complete = true;
            return size;
        } finally {
            finish(counter, permanent, complete);
        }
    }

    /** If a write has replaced the record since the snapshot, the key is either known already or does not expire. */
    private void addScanned(Counter counter, KeyBytes key, long expiry) {
        Fingerprint fingerprint = reads.fingerprint(key);
        Location record = new Location();
        lock.lock();
        try {
            if (!counter.discarded
                    && reads.findWhileOpen(fingerprint.high, fingerprint.low, key, record)
                    && expires(record)) {
                change(counter, fingerprint.high, fingerprint.low, null, true, expiry);
            }
        } finally {
            lock.unlock();
        }
    }

    private void finish(Counter counter, long permanent, boolean complete) {
        lock.lock();
        try {
            counter.permanent += permanent;
            counter.complete = complete;
            if (!complete) {
                discard(counter);
            }
        } finally {
            lock.unlock();
        }
    }

    private static boolean expires(Location record) {
        return (record.flags & Location.EXPIRY) != 0;
    }

    // ---- restarts

    /** Returns the counts of the spaces that have keys, and no expiring ones. */
    public List<Summary.Count> known() {
        List<Summary.Count> known = new ArrayList<>();
        lock.lock();
        try {
            for (Counter counter : counters.values()) {
                byte[] space = counter.keys.from();
                if (counter.complete
                        && counter.expiring == null
                        && counter.permanent > 0
                        && space.length <= Summary.MAX_KEY_LENGTH) {
                    // The next open finds swept keys again if the clock has been set back.
                    long since = Math.max(counter.since, clock.latestDropping());
                    known.add(new Summary.Count(space, counter.permanent, since));
                }
            }
        } finally {
            lock.unlock();
        }
        return known;
    }

    /** Takes over the result of {@link #known}, for the same contents. */
    public void restore(List<Summary.Count> counts) {
        lock.lock();
        try {
            for (Summary.Count count : counts) {
                Counter counter = new Counter(Bounds.of(count.space()), count.since());
                counter.permanent = count.keys();
                counter.complete = true;
                counters.put(counter.prefix, counter);
            }
            spaces = counters.size();
        } finally {
            lock.unlock();
        }
    }

    // ---- writers

    /** Called under the lock after a put. {@code replaced} is the key's previous record, if any. */
    @SuppressWarnings("GuardedBy") // the caller holds the same lock through its own field
    public void put(long high, int low, Key key, @Nullable Location replaced, long expiry) {
        if (!counters.isEmpty() && (replaced == null || expires(replaced) || expiry != RecordFormat.NO_EXPIRY)) {
            changed(high, low, key, replaced, true, expiry);
        }
    }

    /** Called under the lock after a delete or a sweep has removed a key from the keydir. */
    @SuppressWarnings("GuardedBy") // as above
    public void removed(long high, int low, Key key, Location record) {
        if (!counters.isEmpty()) {
            changed(high, low, key, record, false, RecordFormat.NO_EXPIRY);
        }
    }

    /** Called under the lock before a drop is visible. The spaces that it touches are counted again when asked for. */
    @SuppressWarnings("GuardedBy") // as above
    public void dropping(Bounds range) {
        try {
            for (Counter counter : List.copyOf(counters.values())) {
                if (counter.keys.overlaps(range)) {
                    discard(counter);
                }
            }
        } catch (OutOfMemoryError e) {
            discardAll();
        }
    }

    @GuardedBy("lock")
    private void changed(long high, int low, Key key, @Nullable Location previous, boolean present, long expiry) {
        assert lock.isHeldByCurrentThread();
        try {
            keyCopy = keyCopy.length < key.length() ? new byte[key.length()] : keyCopy;
            key.copyTo(keyCopy);
            int length = Bounds.spaceLength(keyCopy, key.length());
            Counter space = length == 0 ? null : counters.get(ByteBuffer.wrap(keyCopy, 0, length));
            change(space, high, low, previous, present, expiry);
            change(counters.get(WHOLE_STORE), high, low, previous, present, expiry);
        } catch (OutOfMemoryError e) {
            discardAll();
        }
    }

    /** Without memory for an expiry, the counters are discarded, and the write is not affected. */
    @GuardedBy("lock")
    private void change(
            @Nullable Counter counter, long high, int low, @Nullable Location previous, boolean present, long expiry) {
        try {
            if (counter != null && previous != null) {
                counter.remove(high, low, previous);
            }
            if (counter != null && present) {
                counter.add(high, low, expiry);
            }
        } catch (RuntimeException e) {
            discardAll();
        }
    }

    /** The table cannot list the expiries of one space, so all are freed together. That is rare. */
    @GuardedBy("lock")
    private void discard(Counter counter) {
        if (!counter.discarded && counter.hasExpiringKeys()) {
            discardAll();
        } else if (!counter.discarded) {
            counter.discarded = true;
            counters.remove(counter.prefix);
            spaces = counters.size();
        }
    }

    @GuardedBy("lock")
    private void discardAll() {
        counters.values().forEach(counter -> counter.discarded = true);
        counters.clear();
        spaces = 0;
        ExpiringKeys all = expiringKeys;
        expiringKeys = null;
        if (all != null) {
            all.close();
        }
    }

    public Stats.Sizes stats() {
        ExpiringKeys all = expiringKeys;
        return new Stats.Sizes(spaces, all == null ? 0 : all.bytes());
    }

    /** Frees all counters, and keeps no new ones. */
    public void close() {
        lock.lock();
        try {
            closed = true;
            discardAll();
        } finally {
            lock.unlock();
        }
    }
}
