package io.stave.engine.query.snapshot;

import io.stave.engine.keydir.FingerprintTable;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The open snapshots of a store, and the one table that lets them see overwritten records.
 *
 * <pre>
 *   snapshots       A       B       C       D
 *   key k        ───r1────────────x─r2────────x─r3──
 *   entries         (k, B) → r1     (k, D) → r2
 * </pre>
 *
 * <p>An entry has the serial of the snapshot that was the newest when its record was replaced. A reader takes the key's
 * first entry from its own serial on, if that record is old enough. So a write adds at most one entry and a read makes
 * one lookup, however many snapshots are open, and closing one moves nothing. Entries that no snapshot sees any more
 * are dropped when their bucket is full, or by {@link #purgeNext}.
 *
 * <p>Changes require the publication lock. Lookups take no lock.
 */
final class UndoLog {

    /** What a table takes in addition to its entries, in bytes. */
    private static final int TABLE_OVERHEAD = 8 << 10;

    /** Most snapshots are brief, so a small table saves time and not memory. */
    private static final long MAX_QUICK_BYTES = 2 << 20;

    /** Fewer entries are not worth a purge. */
    private static final int MIN_PURGED = 512;

    /** An open snapshot, and how its entries differ from those of its neighbors. */
    private static final class Member {
        final OpenSnapshot snapshot;

        // It sees the entries that begin with it or an older one, except those that end with an older one.
        long beginning;
        long ending;

        Member(OpenSnapshot snapshot) {
            this.snapshot = snapshot;
        }
    }

    private final Mutex lock;
    private final TableMemory memory;
    private final long limit;
    private final long maxEntries;

    /** Oldest first. */
    private final List<Member> open = new ArrayList<>();

    private final UndoEntry added = new UndoEntry();
    private final UndoEntry examined = new UndoEntry();

    /** Null until there is an entry, and again when no snapshot is open. */
    private volatile @Nullable FingerprintTable table;

    /** How many entries can be added before a snapshot may exceed its limit. */
    private long untilCheck;

    /** Whether a snapshot has ended since the table was created. */
    private boolean mayHaveGarbage;

    /** An estimate of the entries that have become garbage since the last purge began. */
    private long garbage;

    private boolean purging;
    private long purgePosition;

    /** {@code limit} is the memory that the entries of one snapshot may take, in bytes. */
    UndoLog(Mutex lock, TableMemory memory, long limit) {
        this.lock = lock;
        this.memory = memory;
        this.limit = limit;
        this.maxEntries = (limit - TABLE_OVERHEAD) / FingerprintTable.MAX_ENTRY_BYTES;
    }

    // ---- snapshots

    int openCount() {
        assert lock.isHeldByCurrentThread();
        return open.size();
    }

    /** Returns an open snapshot. The oldest has index 0. */
    OpenSnapshot snapshot(int index) {
        return open.get(index).snapshot;
    }

    void add(OpenSnapshot newest) {
        assert lock.isHeldByCurrentThread();
        open.add(new Member(newest));
    }

    /** Removes a snapshot that has ended. After the last one, returns the table, which the caller must close. */
    @Nullable
    FingerprintTable remove(OpenSnapshot ended) {
        assert lock.isHeldByCurrentThread();
        int index = newestUpTo(ended.serial());
        Member removed = open.remove(index);
        if (open.isEmpty()) {
            FingerprintTable unused = table;
            table = null;
            mayHaveGarbage = false;
            garbage = 0;
            purging = false;
            return unused;
        }
        // Whether the same entries begin and end here is unknown, but makes no difference to what the remaining
        // snapshots see.
        long exclusive = Math.min(removed.beginning, removed.ending);
        if (index < open.size()) {
            open.get(index).beginning += removed.beginning - exclusive;
        }
        if (index > 0) {
            open.get(index - 1).ending += removed.ending - exclusive;
        }
        garbage += exclusive;
        mayHaveGarbage |= table != null;
        return null;
    }

    /** Returns the index of the newest snapshot with at most this serial, or -1. */
    private int newestUpTo(long serial) {
        int from = 0;
        int to = open.size();
        while (from < to) {
            int middle = (from + to) >>> 1;
            if (snapshot(middle).serial() <= serial) {
                from = middle + 1;
            } else {
                to = middle;
            }
        }
        return from - 1;
    }

    /** Returns the newest snapshot with a lower sequence than this, or null. */
    @Nullable
    OpenSnapshot newestBefore(long sequence) {
        int count = open.size();
        if (count > 0 && snapshot(count - 1).point().sequence() >= sequence) {
            count = oldest(point -> point.sequence() >= sequence);
        }
        return count == 0 ? null : snapshot(count - 1);
    }

    /** Returns the index of the oldest snapshot that passes a test. The newest does, and all between them. */
    private int oldest(Predicate<SnapshotPoint> test) {
        int from = 0;
        int to = open.size() == 1 || test.test(snapshot(0).point()) ? 0 : open.size() - 1;
        while (from < to) {
            int middle = (from + to) >>> 1;
            if (test.test(snapshot(middle).point())) {
                to = middle;
            } else {
                from = middle + 1;
            }
        }
        return to;
    }

    /**
     * Returns a snapshot that may see the records of a segment without covering it, or null. A merge has then moved
     * them, so only their sequences identify them. Those that cover a segment are consecutive.
     */
    @Nullable
    OpenSnapshot needingSequence(Segment segment) {
        int uncovered = open.size() - 1;
        if (uncovered >= 0 && snapshot(uncovered).covers(segment)) {
            uncovered = oldest(point -> point.covers(segment.handle())) - 1;
        }
        OpenSnapshot candidate = uncovered < 0 ? null : snapshot(uncovered);
        return candidate != null && segment.minSequence() <= candidate.point().sequence() ? candidate : null;
    }

    // ---- entries

    /**
     * Records the current record of a key for all open snapshots that see it. A failure ends snapshots, and spares the
     * writer.
     *
     * @param sequence the record's sequence, or 0 if its location identifies it for all of them
     */
    void record(long high, int low, Location record, long sequence) {
        assert lock.isHeldByCurrentThread();
        while (!open.isEmpty()) {
            OpenSnapshot newest = snapshot(open.size() - 1);
            if (sequence == 0) {
                added.setLocation(newest.serial(), record);
            } else {
                added.setSequence(newest.serial(), sequence);
            }
            try {
                if (added.existedAt(newest.point()) && insert(high, low) && --untilCheck < 0) {
                    checkLimits();
                }
                return;
            } catch (RuntimeException | OutOfMemoryError e) {
                newest.fail(e);
            }
        }
    }

    private boolean insert(long high, int low) {
        FingerprintTable entries = table;
        if (entries == null) {
            entries = new FingerprintTable(memory, this::isSeen, Math.min(MAX_QUICK_BYTES, limit / 4));
            table = entries;
            untilCheck = maxEntries;
        }
        if (!entries.putIfAbsent(high, low, UndoEntry.minTag(added.serial()), added.words.tag, added.words.value)) {
            return false; // a group can have a key twice, and can be prepared twice
        }
        open.get(oldest(added::existedAt)).beginning++;
        open.get(open.size() - 1).ending++;
        return true;
    }

    /** Ends the snapshots that see too many entries, and determines when to check again. */
    private void checkLimits() {
        List<Runnable> failures = new ArrayList<>();
        long seen = 0;
        long most = 0;
        for (Member member : open) {
            seen += member.beginning;
            long overwritten = seen;
            if (seen > maxEntries) {
                failures.add(() -> member.snapshot.overflow(overwritten, limit));
            } else {
                most = Math.max(most, seen);
            }
            seen -= member.ending;
        }
        untilCheck = Math.max(maxEntries - most, open.size() - 1); // keeps the cost per entry constant
        failures.forEach(Runnable::run);
    }

    /** Looks up the record that a snapshot sees of a key that has changed since. Thread-safe. */
    boolean find(OpenSnapshot reader, long high, int low, UndoEntry out) {
        assert ReaderEpoch.isEntered();
        FingerprintTable entries = table;
        return entries != null
                && entries.find(high, low, UndoEntry.minTag(reader.serial()), out.words)
                && out.existedAt(reader.point());
    }

    // ---- memory

    private boolean isSeen(long tag, long value) {
        if (!mayHaveGarbage) {
            return true;
        }
        examined.set(tag, value);
        int index = newestUpTo(examined.serial());
        return index >= 0 && examined.existedAt(snapshot(index).point());
    }

    /** Whether {@link #purgeNext} has work to do. */
    boolean needsPurge() {
        assert lock.isHeldByCurrentThread();
        FingerprintTable entries = table;
        return entries != null
                && (purging
                        || garbage > MIN_PURGED + entries.count() / 4
                        || (garbage > 0 && entries.bytes() / open.size() > limit));
    }

    /** Drops the garbage in one bucket, if a purge is due or in progress. Returns whether it did. */
    boolean purgeNext() {
        FingerprintTable entries = table;
        if (entries == null || !needsPurge()) {
            return false;
        }
        if (!purging) {
            garbage = 0;
            purgePosition = 0;
        }
        try {
            purgePosition = entries.purge(purgePosition);
            purging = purgePosition != 0;
        } catch (UncheckedIOException | OutOfMemoryError e) {
            purging = false; // the garbage stays until its bucket is full
        }
        return true;
    }

    /** The memory of all entries. Thread-safe. */
    long bytes() {
        FingerprintTable entries = table;
        return entries == null ? 0 : entries.bytes();
    }

    /** The share of {@link #bytes} that belongs to the entries that an open snapshot sees. */
    long bytes(OpenSnapshot reader) {
        assert lock.isHeldByCurrentThread();
        int index = newestUpTo(reader.serial());
        long seen = open.get(index).beginning;
        for (int i = 0; i < index; i++) {
            seen += open.get(i).beginning - open.get(i).ending;
        }
        FingerprintTable entries = table;
        return entries == null || seen == 0 ? 0 : Math.round((double) entries.bytes() * seen / entries.count());
    }
}
