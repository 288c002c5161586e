package io.stave.engine.snapshot;

import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Maps keys that have changed to the records that were live before; see {@link UndoChain}. The first few entries are in
 * an array. The rest use the same off-heap table as the keydir, which costs as much to create as a short scan.
 *
 * <p>An entry identifies the record by segment and offset. If a merge has copied the record into a segment newer than
 * the snapshot, those two fields hold its 63-bit sequence instead.
 *
 * <p>One thread at a time may change it. Lookups take no lock, but must run inside the reader epoch, because tables are
 * retired when they grow.
 */
final class SnapshotUndoLog {

    /** The flags of a location. Those of the record are not kept, so it may have an expiry. */
    private static final int BY_LOCATION = Location.EXPIRY;

    private static final int BY_SEQUENCE = 0;

    /**
     * The total size is checked every N entries, because tables smaller than a page are on the heap and bypass the
     * allocator's accounting.
     */
    private static final int CHECK_EVERY = 16;

    /** The maximum growth of such tables between two checks: N tables by 64 slots each. */
    private static final int MARGIN = CHECK_EVERY * 2048;

    private static final int MAX_FIRST_ENTRIES = 16;

    /**
     * An entry in {@link #first}: the fingerprint's high part; its low part and the segment; the rest of the location.
     */
    private static final int WORDS = 3;

    /** Thrown if another entry would exceed the memory limit. */
    static final class LimitException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        LimitException() {
            super("the limit is reached", null, false, false);
        }
    }

    private final TableMemory memory;
    private final long limit;
    private final Location previous = new Location();
    private long allocated;
    private long noted;

    /** Replaced for each new entry. */
    private volatile long[] first = {};

    private volatile @Nullable CompactKeydir table;

    SnapshotUndoLog(TableMemory memory, long limit) {
        this.memory = memory;
        this.limit = limit;
    }

    /**
     * Records that the record at this location was live. Idempotent.
     *
     * @throws LimitException if the memory limit would be exceeded; nothing is recorded
     */
    void recordLocation(long high, int low, int segment, int offset, int length) {
        note(high, low, segment, offset, length, BY_LOCATION);
    }

    /** Like {@link #recordLocation}, but identifies the record by its sequence. */
    void recordSequence(long high, int low, long sequence) {
        note(high, low, (int) (sequence >>> 31), (int) sequence & Integer.MAX_VALUE, 0, BY_SEQUENCE);
    }

    /** Records an entry of another log. */
    void record(long high, int low, Location entry) {
        note(high, low, entry.segment, entry.offset, entry.length, entry.flags);
    }

    private void note(long high, int low, int segment, int offset, int length, int form) {
        int known = indexOf(first, high, low);
        if (known >= 0 || first.length < WORDS * MAX_FIRST_ENTRIES) {
            int at = known >= 0 ? known : first.length;
            long[] entries = Arrays.copyOf(first, Math.max(first.length, at + WORDS));
            entries[at] = high;
            entries[at + 1] = (long) low << Integer.SIZE | Integer.toUnsignedLong(segment);
            entries[at + 2] = Location.pack(offset, length, form);
            first = entries;
            return;
        }
        if (noted++ % CHECK_EVERY == 0 && bytes() + MARGIN > limit) {
            throw new LimitException();
        }
        CompactKeydir entries = table;
        if (entries == null) {
            entries = new CompactKeydir(new Limited());
            table = entries;
        }
        entries.put(high, low, segment, offset, length, form, previous);
    }

    private static int indexOf(long[] entries, long high, int low) {
        for (int at = 0; at < entries.length; at += WORDS) {
            if (entries[at] == high && (int) (entries[at + 1] >> Integer.SIZE) == low) {
                return at;
            }
        }
        return -1;
    }

    /**
     * Looks up the entry of a key.
     *
     * @throws IllegalStateException if the log is closed and its table has been retired
     */
    boolean find(long high, int low, Location out) {
        long[] few = first;
        int at = indexOf(few, high, low);
        if (at >= 0) {
            out.set((int) few[at + 1], few[at + 2]);
            return true;
        }
        CompactKeydir entries = table;
        return entries != null && entries.find(high, low, out);
    }

    void forEach(CompactKeydir.EntryVisitor visitor) {
        long[] few = first;
        Location entry = new Location();
        for (int at = 0; at < few.length; at += WORDS) {
            entry.set((int) few[at + 1], few[at + 2]);
            visitor.visit(few[at], (int) (few[at + 1] >> Integer.SIZE), entry);
        }
        CompactKeydir entries = table;
        if (entries != null) {
            entries.forEachEntry(visitor);
        }
    }

    boolean isEmpty() {
        return first.length == 0;
    }

    /** Whether an entry identifies this record. */
    static boolean identifies(Location entry, int segment, int offset, long sequence) {
        return isLocation(entry) ? entry.segment == segment && entry.offset == offset : sequence(entry) == sequence;
    }

    static boolean isLocation(Location entry) {
        return entry.flags == BY_LOCATION;
    }

    /** The sequence in an entry that is not a location. */
    static long sequence(Location entry) {
        return Integer.toUnsignedLong(entry.segment) << 31 | entry.offset;
    }

    /** The number of keys that have changed. */
    long count() {
        CompactKeydir entries = table;
        return first.length / WORDS + (entries == null ? 0 : entries.count());
    }

    /** The memory in use, in bytes. */
    long bytes() {
        CompactKeydir entries = table;
        return (long) Long.BYTES * first.length + (entries == null ? 0 : entries.bytes());
    }

    long limit() {
        return limit;
    }

    /** Retires the memory; later calls may throw. */
    void close() {
        CompactKeydir entries = table;
        if (entries != null) {
            entries.close();
        }
    }

    /** An allocator that enforces the limit. While a table grows, both the old and the new one count. */
    private final class Limited implements TableMemory {
        @Override
        public ByteBuffer allocate(int bytes) {
            if (allocated + bytes > limit) {
                throw new LimitException();
            }
            ByteBuffer table = memory.allocate(bytes);
            allocated += bytes;
            return table;
        }

        @Override
        public void retire(ByteBuffer table) {
            allocated -= table.capacity();
            memory.retire(table);
        }
    }
}
