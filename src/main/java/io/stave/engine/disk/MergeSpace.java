package io.stave.engine.disk;

import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.Segment;
import java.io.Closeable;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Tracks the disk space that the running merge round has used for output and will free by deleting its inputs.
 * {@link DiskSpace} subtracts the used part from the headroom that it reserves for merges. Thread-safe.
 */
@SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
public final class MergeSpace {

    private final DiskLimit limit;

    /**
     * Held while files are deleted, so that exact calculations do not count their space twice. It is a separate lock
     * because the next round may start meanwhile. Acquire it before this object's mutex.
     */
    final Mutex deleting = new Mutex(LockRank.DELETION);

    final Mutex mutex = new Mutex(LockRank.DISK_SPACE);

    // Written under the mutex; individual fields may be read without it.

    /** The bytes that deleting each input will free, by segment id. */
    private final Map<Long, Long> inputs = new HashMap<>();

    /** The sum over all inputs. */
    volatile long bytesToFree;

    /** The length of the inputs that have another hard link. Deleting them frees nothing. */
    volatile long linkedBytes;

    /** Bytes of output, including writes in progress. */
    private volatile long written;

    /** The part of {@link #written} that does not occupy disk space yet and must be kept free. */
    volatile long pendingBytes;

    MergeSpace(DiskLimit limit) {
        this.limit = limit;
    }

    /** Begins a round with these inputs. */
    public void begin(List<Segment> selected) {
        mutex.lock();
        try {
            end();
            for (Segment input : selected) {
                if (limit.volume().isLinked(input.name()) && !limit.isBinding()) {
                    linkedBytes += input.length();
                } else {
                    inputs.put(input.id(), onDisk(input));
                }
            }
            bytesToFree = inputs.values().stream().mapToLong(Long::longValue).sum();
        } finally {
            mutex.unlock();
        }
    }

    private long onDisk(Segment input) {
        return input.length() + input.hint().fileLength(0);
    }

    /** Space for output, which other writers must leave free until it is written or closed, or the round ends. */
    public final class Reservation implements AutoCloseable {
        private long pending;

        Reservation(long bytes) {
            pending = bytes;
            add(bytes, bytes);
        }

        /** Records that the output now occupies the space. */
        public void written() {
            add(-pending, 0);
            pending = 0;
        }

        /** Releases the space, unless the output was written. */
        @Override
        public void close() {
            release(pending);
        }

        void release(long bytes) {
            add(-bytes, -bytes);
            pending -= bytes;
        }
    }

    private void add(long pending, long output) {
        mutex.lock();
        try {
            pendingBytes += pending;
            written += output;
        } finally {
            mutex.unlock();
        }
    }

    /** Runs {@code delete}, which deletes the files of an input. */
    public void deleteInput(Segment input, Runnable delete) {
        deleting.lock();
        try {
            mutex.lock();
            try {
                Long back = inputs.remove(input.id());
                bytesToFree -= back == null ? 0 : back;
            } finally {
                mutex.unlock();
            }
            delete.run();
        } finally {
            deleting.unlock();
        }
    }

    /** Ends a failed round and closes {@code copies}, which deletes its outputs. */
    public void abandon(Closeable copies) throws IOException {
        deleting.lock();
        try {
            end();
            copies.close();
        } finally {
            deleting.unlock();
        }
    }

    /** Ends a round. Its inputs have been deleted unless they are still in use. */
    public void end() {
        mutex.lock();
        try {
            pendingBytes = 0;
            written = 0;
            inputs.clear();
            bytesToFree = 0;
            linkedBytes = 0;
        } finally {
            mutex.unlock();
        }
    }

    /**
     * The part of the merge share in use: the bytes written, capped at what the inputs will free. Outputs with hints
     * can be larger than inputs without.
     */
    long lent() {
        return Math.min(written, bytesToFree);
    }

    /** An upper bound on the bytes that a merge copies from a segment. Expired records may turn into tombstones. */
    public static long maxBytesToCopy(Segment input) {
        long records = input.liveBytes() + input.tombstoneBytes() + input.expiredBytes();
        return records == 0 ? 0 : records + input.compression().dictionaryBytes();
    }
}
