package io.stave.engine.query.size;

import static io.stave.engine.query.size.SpaceCounter.expires;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.SnapshotOverflowException;
import io.stave.Stats;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.RecentDrops;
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
 * snapshot's point on every change of the keydir adjusts the count. After a drop, a call subtracts its keys or counts
 * the remaining ones, whichever are fewer. A store that never asks pays nothing.
 */
public final class SpaceSizes {

    /** A further space displaces a small one without expiring keys, or else is scanned each time. */
    private static final int MAX_SPACES = 10_000;

    /** A space with up to this many keys is quick to count again. */
    private static final int MAX_SMALL_KEYS = 100;

    /** The prefix of the whole store. That of a key space is its name and a zero byte. */
    private static final ByteBuffer WHOLE_STORE = ByteBuffer.allocate(0);

    /** New drops can keep arriving during a subtraction. After this many, the space is counted again. */
    private static final int MAX_SUBTRACTIONS = 16;

    private final Mutex lock;
    private final ReadPath reads;
    private final ExpiryClock clock;
    private final TableMemory memory;
    private final KeydirOrigin origin;

    /** The {@link KeydirOrigin#generation} that the counters belong to. */
    @GuardedBy("lock")
    private int generation;

    @GuardedBy("lock")
    private final Map<ByteBuffer, SpaceCounter> counters = new HashMap<>();

    @GuardedBy("lock")
    private final RecentDrops recentDrops = new RecentDrops();

    /** Whether a counter may refer to drops. */
    @GuardedBy("lock")
    private boolean knowsDrops;

    @GuardedBy("lock")
    private byte[] keyCopy = {};

    @GuardedBy("lock")
    private boolean closed;

    // Written under the lock, so that statistics need not wait for it.
    private volatile @Nullable ExpiringKeys expiringKeys;
    private volatile int spaces;

    private final Supplier<ExpiringKeys> expiringTable = this::expiringKeys;

    /** {@code lock} is the publication lock. */
    public SpaceSizes(Mutex lock, ReadPath reads, ExpiryClock clock, TableMemory memory, KeydirOrigin origin) {
        this.lock = lock;
        this.reads = reads;
        this.clock = clock;
        this.memory = memory;
        this.origin = origin;
    }

    /** Returns the number of keys between the bounds, or -1 if they are not those of a key space or the whole store. */
    public long size(byte[] from, byte @Nullable [] to, LiveKeys keys, Supplier<Snapshot> snapshots) {
        if (!isSpace(from, to)) {
            return -1;
        }
        StackGuard.ensureRoom();
        try {
            long size = knownSize(ByteBuffer.wrap(from), keys, snapshots);
            return size >= 0 ? size : count(new Bounds(from, to, false), snapshots);
        } catch (SnapshotOverflowException e) {
            return -1;
        }
    }

    /** Returns -1 if the space has to be counted. */
    private long knownSize(ByteBuffer prefix, LiveKeys keys, Supplier<Snapshot> snapshots) {
        for (int i = 0; i < MAX_SUBTRACTIONS; i++) {
            SpaceCounter counter;
            Subtraction pending;
            lock.lock();
            try {
                discardIfRebuilt();
                counter = counters.get(prefix);
                long now = clock.now();
                if (counter == null || !counter.complete || !counter.isValidAt(now)) {
                    return -1;
                }
                pending = counter.pending(reads.drops());
                if (pending == null) {
                    return counter.size(now);
                }
                knowsDrops = true;
            } finally {
                lock.unlock();
            }
            if (!subtract(counter, pending, keys, snapshots)) {
                break;
            }
        }
        return -1;
    }

    @GuardedBy("lock")
    private void discardIfRebuilt() {
        int current = origin.generation();
        if (current != generation) {
            generation = current;
            discardAll();
        }
    }

    /** Gives up, and returns false, if fewer keys remain than were dropped. It reads both in turn to find out. */
    private boolean subtract(SpaceCounter counter, Subtraction pending, LiveKeys keys, Supplier<Snapshot> snapshots) {
        if (!subtractNext(counter, pending, keys)) {
            return true;
        }
        try (Snapshot snapshot = snapshots.get();
                Range.Cursor<byte[]> remaining =
                        snapshot.prefix(counter.keys.from()).keys()) {
            for (long read = 1; remaining.hasNext(); read++) {
                byte[] unused = remaining.next();
                if (read % Subtraction.STEP_KEYS == 0 && !subtractNext(counter, pending, keys)) {
                    return true;
                }
            }
            return false;
        }
    }

    /** Takes one step, and returns whether there are more. */
    private boolean subtractNext(SpaceCounter counter, Subtraction pending, LiveKeys keys) {
        Subtraction.Step step = pending.read(keys, key -> recentDrop(key, pending.firstSequence()));
        Location record = new Location();
        // Visible keys are not dropped. This also loads the slots of a keydir image, which must not be read under the
        // lock.
        step.keys.removeIf(key -> {
            Fingerprint fingerprint = reads.fingerprint(key);
            return reads.findWhileOpen(fingerprint.high, fingerprint.low, key, record);
        });
        lock.lock();
        try {
            if (counter.isSubtracting(pending) && pending.isNext(step)) {
                apply(counter, pending, step);
            }
            return counter.isSubtracting(pending);
        } catch (RuntimeException | OutOfMemoryError e) {
            discardAll(); // part of the step may have been applied
            return false;
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void apply(SpaceCounter counter, Subtraction pending, Subtraction.Step step) {
        Location record = new Location();
        for (KeyBytes key : step.keys) {
            Fingerprint fingerprint = reads.fingerprint(key);
            if (reads.findPublished(fingerprint.high, fingerprint.low, key, record)
                    && pending.hides(key, record, reads.liveSegments())) {
                counter.remove(fingerprint.high, fingerprint.low, key, record);
            }
        }
        pending.advance(step);
        if (step.isLast()) {
            counter.subtracted(pending, reads.drops());
        }
    }

    private @Nullable Drop recentDrop(byte[] key, long before) {
        lock.lock();
        try {
            return recentDrops.covering(key, before);
        } finally {
            lock.unlock();
        }
    }

    /** Counts a snapshot, and keeps the counter if there is room and no other thread is counting the space. */
    private long count(Bounds space, Supplier<Snapshot> snapshots) {
        SpaceCounter counter;
        Snapshot snapshot;
        lock.lock();
        try {
            snapshot = snapshots.get();
            counter = newCounter(space, snapshot.time().toEpochMilli());
            SpaceCounter previous = counters.get(counter.prefix);
            counter.discarded = closed || (previous == null ? !makeRoom() : !previous.complete);
            if (!counter.discarded) {
                if (previous != null) {
                    counter.succeed(previous);
                    previous.discarded = true;
                }
                counters.put(counter.prefix, counter);
                spaces = counters.size();
            }
        } finally {
            lock.unlock();
        }
        try (snapshot) {
            return count(snapshot.prefix(space.from()), counter);
        }
    }

    @GuardedBy("lock")
    private SpaceCounter newCounter(Bounds space, long since) {
        knowsDrops |= !reads.drops().isEmpty();
        return new SpaceCounter(space, since, reads.drops(), reads.liveSegments());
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

    private long count(Range range, SpaceCounter counter) {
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
    private void addScanned(SpaceCounter counter, KeyBytes key, long expiry) {
        Fingerprint fingerprint = reads.fingerprint(key);
        Location record = new Location();
        lock.lock();
        try {
            if (!counter.discarded
                    && reads.findWhileOpen(fingerprint.high, fingerprint.low, key, record)
                    && expires(record)) {
                change(counter, fingerprint.high, fingerprint.low, key, null, true, expiry);
            }
        } finally {
            lock.unlock();
        }
    }

    private void finish(SpaceCounter counter, long permanent, boolean complete) {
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

    // ---- restarts

    /** Returns the counts of the spaces that have keys, and no expiring ones. */
    public List<Summary.Count> known() {
        List<Summary.Count> known = new ArrayList<>();
        lock.lock();
        try {
            discardIfRebuilt();
            for (SpaceCounter counter : counters.values()) {
                byte[] space = counter.keys.from();
                if (counter.complete
                        && !counter.hasHadExpiringKeys()
                        && counter.pending(reads.drops()) == null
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
                SpaceCounter counter = newCounter(Bounds.of(count.space()), count.since());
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
        boolean sameCount = replaced != null && !expires(replaced) && expiry == RecordFormat.NO_EXPIRY && !knowsDrops;
        if (!counters.isEmpty() && !sameCount) {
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

    /** Called under the lock after a group that begins these drops, or ends others. */
    @SuppressWarnings("GuardedBy") // as above
    public void dropsChanged(List<Drop> begun) {
        try {
            if (!counters.isEmpty()) {
                begun.subList(Math.max(0, begun.size() - RecentDrops.MAX_COUNT), begun.size())
                        .forEach(recentDrops::add);
            }
            if (knowsDrops && reads.drops().isEmpty()) {
                counters.values().forEach(SpaceCounter::forgetDrops);
                knowsDrops = false;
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
            SpaceCounter space = length == 0 ? null : counters.get(ByteBuffer.wrap(keyCopy, 0, length));
            change(space, high, low, key, previous, present, expiry);
            change(counters.get(WHOLE_STORE), high, low, key, previous, present, expiry);
        } catch (OutOfMemoryError e) {
            discardAll();
        }
    }

    /** Without memory for an expiry, the counters are discarded, and the write is not affected. */
    @GuardedBy("lock")
    private void change(
            @Nullable SpaceCounter counter,
            long high,
            int low,
            Key key,
            @Nullable Location previous,
            boolean present,
            long expiry) {
        try {
            if (counter != null && previous != null) {
                counter.remove(high, low, key, previous);
            }
            if (counter != null && present) {
                counter.add(high, low, expiry, expiringTable);
            }
        } catch (RuntimeException e) {
            discardAll();
        }
    }

    private ExpiringKeys expiringKeys() {
        ExpiringKeys all = expiringKeys;
        if (all == null) {
            all = new ExpiringKeys(memory);
            expiringKeys = all;
        }
        return all;
    }

    /** The table cannot list the expiries of one space, so all are freed together. That is rare. */
    @GuardedBy("lock")
    private void discard(SpaceCounter counter) {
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
