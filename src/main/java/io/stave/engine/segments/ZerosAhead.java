package io.stave.engine.segments;

import io.stave.engine.io.PageCache;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Zero-fills a segment in large chunks ahead of the append position, when that speeds up appends. The page cache and
 * file system then allocate in bulk, an fsync of already allocated blocks needs no journal commit, and short records
 * can be written through a mapping without a system call. Trailing zeros are valid (I4).
 *
 * <p>While records go through the mapping, the next block is zeroed in the background. Every append calls
 * {@link #claim} first, so that zeros never overwrite a record.
 *
 * <p>Appending thread only.
 */
final class ZerosAhead {

    /** The fill size when small appends are being synced, capped at an eighth of the segment. */
    private static final int SYNCED_FILL_SIZE = 256 * 1024;

    /** In long segments the fill grows to this size, since the fsync after each fill must also write metadata. */
    private static final int MAX_SYNCED_FILL_SIZE = 1 << 20;

    /** Above {@link #SYNCED_FILL_SIZE}, a fill is at most 1/N of the segment. */
    private static final int LARGE_FILL_DIVISOR = 64;

    /** Appends count as small and synced if there were recently at least this many fsyncs per fill size. */
    private static final int MIN_SYNCS_PER_FILL = 4;

    /**
     * Longer appends gain nothing from zero-filling, because the page cache already allocates large folios for them.
     */
    private static final int MAX_SMALL_APPEND = 32 * 1024;

    /**
     * The longest append that is written through a mapping. If the kernel maps one page at a time, more page faults
     * would cost more than a system call. Longer appends get no zeroed blocks either, because writing a few KiB into a
     * large folio is much slower than into small ones.
     */
    private static final int MAX_MAPPED_APPEND = 1536;

    private final WritableFile file;
    private final Executor background;

    /** The block being zeroed in the background, or null. */
    private @Nullable Block nextBlock;

    /**
     * The unused bytes between this offset and {@link #end} are zero-filled, so they may be written through a mapping.
     */
    private long zerosFrom;

    private long end;

    /** The offset up to which the file has been zero-filled or deliberately skipped. */
    private long decidedUntil;

    /** The append position at the last call to {@link #extend}. */
    private long lastPosition;

    /** The fsync count at that call. */
    private int forces;

    /** The append positions at which the last two fsyncs were noticed. */
    private long lastForce = -PageCache.BLOCK;

    private long secondLastForce = -PageCache.BLOCK;

    ZerosAhead(WritableFile file, Executor background) {
        this.file = file;
        this.background = background;
    }

    /** A range that is zeroed once, either in the background or by the first append that reaches it. */
    private final class Block {
        final long from;
        final long until;
        private final Mutex mutex = new Mutex(LockRank.SEGMENT);
        private boolean started;
        private boolean written;

        Block(long from, long until) {
            this.from = from;
            this.until = until;
        }

        /** Writes the zeros, or waits for a write in progress. Returns whether they were written. */
        boolean write() {
            mutex.lock();
            try {
                if (!started) {
                    started = true;
                    try {
                        file.write(Zeros.buffer().duplicate().limit((int) (until - from)), from);
                        written = true;
                    } catch (IOException | OutOfMemoryError e) {
                        return false; // zero-filling is only an optimization
                    }
                }
                return written;
            } finally {
                mutex.unlock();
            }
        }

        /** Cancels the write unless it has already run. */
        void drop() {
            mutex.lock();
            try {
                started = true;
            } finally {
                mutex.unlock();
            }
        }
    }

    /**
     * Called before an append that ends at {@code needed}. Afterwards, no background write touches the bytes before
     * that offset.
     */
    void claim(long needed) {
        Block reached = nextBlock;
        if (reached == null || needed <= reached.from) {
            return;
        }
        nextBlock = null;
        if (reached.write()) {
            zerosFrom = reached.from <= end ? zerosFrom : reached.from;
            end = Math.max(end, reached.until);
        } else {
            decidedUntil = Long.MAX_VALUE;
        }
    }

    /** Cancels any pending background write. */
    void close() {
        if (nextBlock != null) {
            nextBlock.drop();
        }
    }

    /** Whether an append that ends at {@code needed} requires a call to {@link #extend}. */
    boolean undecided(long needed) {
        return needed > decidedUntil;
    }

    /**
     * Whether an append should go through the mapping instead of the channel. False if there has been more than one
     * fsync since the last {@link #extend}.
     */
    boolean canStore(long offset, int length, int forcesNow) {
        return length <= MAX_MAPPED_APPEND && offset >= zerosFrom && offset + length <= end && forcesNow - forces <= 1;
    }

    /**
     * Zero-fills further ahead if that is worthwhile. Failures are harmless and ignored.
     *
     * @param position the start of the next append
     * @param needed the end of the next append
     * @param limit the offset at which to stop, since zeros after the last record stay on disk
     * @param capacity the maximum segment length
     * @param forcesNow the number of fsyncs so far
     */
    void extend(long position, long needed, long limit, long capacity, int forcesNow) {
        long length = needed - position;
        if (position < PageCache.PIECE && length <= MAX_SMALL_APPEND) {
            decidedUntil = Math.max(needed, PageCache.PIECE); // keep small stores small
            return;
        }
        long toForce = Math.min(SYNCED_FILL_SIZE, capacity / SegmentAppender.STEPS);
        boolean forced = (forcesNow - forces) * toForce >= MIN_SYNCS_PER_FILL * (position - lastPosition);
        boolean forcesAreRare = forcesAreRare(position, forcesNow);
        long written = Math.max(position, end);
        long block = (written + PageCache.BLOCK - 1) / PageCache.BLOCK * PageCache.BLOCK;
        boolean inBlocks = forcesAreRare && !forced && capacity >= 2 * PageCache.BLOCK && length <= MAX_MAPPED_APPEND;
        lastPosition = position;
        decidedUntil = needed;
        if (needed <= end) {
            decidedUntil = end; // already zeroed in the background
        } else if (forced) {
            long fill = Math.max(
                    toForce, Math.min(MAX_SYNCED_FILL_SIZE, Long.highestOneBit(capacity / LARGE_FILL_DIVISOR)));
            write(needed, length <= MAX_SMALL_APPEND ? nextMultiple(needed, fill) : needed + fill, limit);
        } else if (inBlocks && needed > block) {
            write(block, nextMultiple(needed, PageCache.BLOCK), limit);
        } else if (length <= MAX_SMALL_APPEND) {
            write(written, nextMultiple(needed, Math.min(PageCache.PIECE, toForce)), limit);
        }
        if (!forcesAreRare) {
            zerosFrom = end;
        }
        if (inBlocks && needed > PageCache.BLOCK / 2) { // keep small stores small
            prepare(capacity);
        }
    }

    /** Schedules the next block for zeroing in the background. */
    private void prepare(long limit) {
        long from = (end + PageCache.BLOCK - 1) / PageCache.BLOCK * PageCache.BLOCK;
        long until = Math.min(from + PageCache.BLOCK, limit);
        if (nextBlock != null
                || until <= from
                || decidedUntil == Long.MAX_VALUE
                || !Zeros.buffer().hasRemaining()) {
            return;
        }
        Block next = new Block(from, until);
        nextBlock = next;
        try {
            background.execute(() -> {
                next.write();
            });
        } catch (OutOfMemoryError e) {
            // The thread could not be started. The append that reaches the block will zero it.
            return;
        }
    }

    /**
     * Whether there is at most one fsync per block. A write through the mapping dirties the whole surrounding block,
     * which the next fsync must write back. One fsync per block is harmless, and merges under an overwrite workload
     * sync the log about that often.
     */
    private boolean forcesAreRare(long position, int forcesNow) {
        if (forcesNow != forces) {
            secondLastForce = forcesNow - forces == 1 ? lastForce : position;
            lastForce = position;
            forces = forcesNow;
        }
        return position - secondLastForce >= PageCache.BLOCK;
    }

    private static long nextMultiple(long offset, long step) {
        return (offset / step + 1) * step;
    }

    private void write(long from, long to, long limit) {
        long until = Math.min(to, limit);
        if (until <= decidedUntil || !Zeros.buffer().hasRemaining()) {
            return;
        }
        decidedUntil = until;
        try {
            file.write(Zeros.buffer().duplicate().limit((int) (until - from)), from);
            zerosFrom = from == end ? zerosFrom : from;
            end = until;
        } catch (IOException e) {
            decidedUntil = Long.MAX_VALUE;
        }
    }

    /** A zero buffer shared by all segments. Empty if it could not be allocated. */
    private static final class Zeros {
        private static volatile @Nullable ByteBuffer shared;

        /** The JDK sleeps when direct memory is short, which in a class initializer would pin a virtual thread. */
        static ByteBuffer buffer() {
            ByteBuffer found = shared;
            if (found == null) {
                found = allocate();
                shared = found;
            }
            return found;
        }

        private static ByteBuffer allocate() {
            try {
                return ByteBuffer.allocateDirect(PageCache.BLOCK).asReadOnlyBuffer();
            } catch (OutOfMemoryError e) {
                return ByteBuffer.allocate(0);
            }
        }
    }
}
