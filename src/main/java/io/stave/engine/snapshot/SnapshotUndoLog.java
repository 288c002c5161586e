package io.stave.engine.snapshot;

import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import io.stave.engine.lock.Mutex;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Maps each key that has changed since a snapshot was opened to the record that was live at that time. It uses the same
 * off-heap table as the keydir, with a memory limit.
 *
 * <p>An entry identifies the record by segment and offset. If a merge has copied the record into a segment newer than
 * the snapshot, those two fields hold its 63-bit sequence instead.
 *
 * <p>Thread-safe. Lookups must run inside the reader epoch, because tables are retired when they grow.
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

    /** Thrown if another entry would exceed the memory limit. */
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

    /** Created with the first entry, since that costs as much as a short scan. Written under the mutex. */
    private volatile @Nullable CompactKeydir table;

    private final Mutex mutex = new Mutex();

    // Guarded by the mutex.
    private boolean closed;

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

    private void note(long high, int low, int segment, int offset, int length, int form) {
        if (noted.getAndIncrement() % CHECK_EVERY == 0 && bytes() + MARGIN > limit) {
            throw new LimitException();
        }
        CompactKeydir entries = table;
        (entries == null ? createTable() : entries).put(high, low, segment, offset, length, form, new Location());
    }

    private CompactKeydir createTable() {
        mutex.lock();
        try {
            if (closed) {
                throw new IllegalStateException("the undo log is closed");
            }
            if (table == null) {
                table = new CompactKeydir(new Limited());
            }
            return table;
        } finally {
            mutex.unlock();
        }
    }

    /** Looks up the entry of a key. */
    boolean find(long high, int low, Location out) {
        CompactKeydir entries = table;
        return entries != null && entries.find(high, low, out);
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
        return entries == null ? 0 : entries.count();
    }

    /** The memory in use, in bytes. */
    long bytes() {
        CompactKeydir entries = table;
        return entries == null ? 0 : entries.bytes();
    }

    long limit() {
        return limit;
    }

    /** Retires the memory; later calls may throw. */
    void close() {
        mutex.lock();
        try {
            closed = true;
            if (table != null) {
                table.close();
            }
        } finally {
            mutex.unlock();
        }
    }

    /** An allocator that enforces the limit. While a table grows, both the old and the new one count. */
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
