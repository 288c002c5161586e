package io.stave.engine.snapshot;

import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;

/**
 * For each key that has changed since a snapshot was opened, the record that was live then. Off the heap, in the same
 * kind of table as the keydir, up to a limit.
 *
 * <p>An entry names the record by segment and offset. If a merge has copied the record into a segment that is newer
 * than the snapshot, the entry has its sequence in these two fields instead, 63 bits.
 *
 * <p>Any thread may note and look up; readers inside the reader epoch, because tables are retired.
 */
final class SnapshotUndoLog {

    private static final int BY_PLACE = 0;
    private static final int BY_SEQUENCE = 1;

    /**
     * The size is checked each time so many entries were added, because tables of less than a page lie on the heap and
     * are not counted as they are allocated.
     */
    private static final int CHECK_EVERY = 16;

    /** The most bytes by which such tables grow between two checks: as many tables by 64 slots each. */
    private static final int MARGIN = CHECK_EVERY * 2048;

    /** Thrown if another entry would take more memory than the limit. */
    static final class LimitException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        LimitException() {
            super("the limit is reached", null, false, false);
        }
    }

    private final TableMemory memory;
    private final long limit;
    private final AtomicLong allocated = new AtomicLong();
    private final AtomicLong noted = new AtomicLong();
    private final CompactKeydir table = new CompactKeydir(new Limited());

    SnapshotUndoLog(TableMemory memory, long limit) {
        this.memory = memory;
        this.limit = limit;
    }

    /**
     * Notes that the record at this place was live. Noting it again changes nothing.
     *
     * @throws LimitException if that takes too much memory; nothing was noted
     */
    void notePlace(long high, int low, int segment, int offset) {
        note(high, low, segment, offset, BY_PLACE);
    }

    /** Notes that the record with a sequence was live, as {@link #notePlace}. */
    void noteSequence(long high, int low, long sequence) {
        note(high, low, (int) (sequence >>> 31), (int) sequence & Integer.MAX_VALUE, BY_SEQUENCE);
    }

    private void note(long high, int low, int segment, int offset, int form) {
        if (noted.getAndIncrement() % CHECK_EVERY == 0 && table.bytes() + MARGIN > limit) {
            throw new LimitException();
        }
        table.put(high, low, segment, offset, 0, form, new Location());
    }

    /** Looks up the entry of a key. */
    boolean find(long high, int low, Location out) {
        return table.find(high, low, out);
    }

    /** Whether an entry stands for this record. */
    static boolean names(Location entry, int segment, int offset, long sequence) {
        return entry.flags == BY_PLACE
                ? entry.segment == segment && entry.offset == offset
                : entry.segment == (int) (sequence >>> 31) && entry.offset == ((int) sequence & Integer.MAX_VALUE);
    }

    /** The number of keys that have changed. */
    long count() {
        return table.count();
    }

    /** The memory in bytes. */
    long bytes() {
        return table.bytes();
    }

    long limit() {
        return limit;
    }

    /** Retires the memory; later calls may throw. */
    void close() {
        table.close();
    }

    /** Allocates memory up to the limit. While a table grows, the old and the new one count. */
    private final class Limited implements TableMemory {
        @Override
        public ByteBuffer allocate(int bytes) {
            if (allocated.addAndGet(bytes) > limit) {
                allocated.addAndGet(-bytes);
                throw new LimitException();
            }
            try {
                return memory.allocate(bytes);
            } catch (Throwable e) {
                allocated.addAndGet(-bytes);
                throw e;
            }
        }

        @Override
        public void retire(ByteBuffer table) {
            allocated.addAndGet(-table.capacity());
            memory.retire(table);
        }
    }
}
