package io.stave.engine.format.segment;

import io.stave.engine.io.PageCache;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Writes zeros ahead of the records, many at a time, where that makes appends faster. The page cache and the file
 * system then allocate space in large pieces, a force of bytes that have their blocks already need not wait for the
 * journal of the file system, and short records can be stored over zeros through a mapping, without a system call.
 * Zeros at the end of a segment are valid (I4).
 *
 * <p>While records are stored in this way, the zeros of the next block are written in the background. They must never
 * be written over records, so each append calls {@link #claim} first.
 *
 * <p>The appending thread only.
 */
final class ZerosAhead {

    /** The zeros written at a time if short pieces are forced; at most an eighth of the segment. */
    private static final int TO_FORCE = 256 * 1024;

    /** Pieces are short if there were so many forces for as many bytes lately. */
    private static final int WORTH_FORCES = 4;

    /** Longer appends gain nothing from zeros, because the page cache allocates large pieces for them anyway. */
    private static final int LITTLE = 32 * 1024;

    /**
     * The longest append that is stored through a mapping. If the kernel maps page by page, more pages cost more than a
     * system call. And longer appends get no zeroed blocks, because writing a few KiB into a large block is much slower
     * than into small pieces.
     */
    private static final int STORED = 1536;

    private final WritableFile file;
    private final Executor background;

    /** The next block, whose zeros are written in the background, or null. */
    private @Nullable Block nextBlock;

    /**
     * Between this offset and {@link #end} all bytes that were not appended to are written zeros, so records may be
     * stored there.
     */
    private long zerosFrom;

    private long end;

    /** Up to this offset zeros were written, or would not have paid. */
    private long decidedUntil;

    /** The beginning of the append for which {@link #extend} was called last. */
    private long lastPosition;

    /** How often the file had been forced then. */
    private int forces;

    /** Where the next append began when the last force was noticed, and when the one before was. */
    private long lastForce = -PageCache.BLOCK;

    private long secondLastForce = -PageCache.BLOCK;

    ZerosAhead(WritableFile file, Executor background) {
        this.file = file;
        this.background = background;
    }

    /** A range of zeros that is written once: in the background, or by the first append that needs it. */
    private final class Block {
        final long from;
        final long until;
        private boolean begun;
        private boolean written;

        Block(long from, long until) {
            this.from = from;
            this.until = until;
        }

        /** Writes the zeros, or waits until they are written; returns whether they are there. */
        synchronized boolean write() {
            if (!begun) {
                begun = true;
                try {
                    file.write(Zeros.MANY.duplicate().limit((int) (until - from)), from);
                    written = true;
                } catch (IOException | OutOfMemoryError e) {
                    return false; // the file is as good without them
                }
            }
            return written;
        }

        /** Prevents that anything is written from now on. */
        synchronized void drop() {
            begun = true;
        }
    }

    /**
     * Called before an append that ends at {@code needed}: afterwards nothing is written below that in the background.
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

    /** Ends writing in the background. */
    void close() {
        if (nextBlock != null) {
            nextBlock.drop();
        }
    }

    /** Whether an append that ends at {@code needed} goes beyond what was decided about zeros. */
    boolean undecided(long needed) {
        return needed > decidedUntil;
    }

    /**
     * Whether to store an append of {@code length} bytes through a mapping instead of writing it. Not if the file was
     * forced more than once since the last {@link #extend}.
     */
    boolean canStore(long offset, int length, int forcesNow) {
        return length <= STORED && offset >= zerosFrom && offset + length <= end && forcesNow - forces <= 1;
    }

    /**
     * Writes more zeros if that pays. A failure does no harm.
     *
     * @param position where the next append begins
     * @param needed where it ends
     * @param limit where the zeros must end: those behind the last record stay on the disk
     * @param capacity the most bytes of the segment
     * @param forcesNow how often the file was forced so far
     */
    void extend(long position, long needed, long limit, long capacity, int forcesNow) {
        long length = needed - position;
        if (position < PageCache.PIECE && length <= LITTLE) {
            decidedUntil = Math.max(needed, PageCache.PIECE); // small stores stay small
            return;
        }
        long toForce = Math.min(TO_FORCE, capacity / SegmentAppender.STEPS);
        boolean forced = (forcesNow - forces) * toForce >= WORTH_FORCES * (position - lastPosition);
        boolean forcesAreRare = forcesAreRare(position, forcesNow);
        long written = Math.max(position, end);
        long block = (written + PageCache.BLOCK - 1) / PageCache.BLOCK * PageCache.BLOCK;
        boolean inBlocks = forcesAreRare && !forced && capacity >= 2 * PageCache.BLOCK && length <= STORED;
        lastPosition = position;
        decidedUntil = needed;
        if (needed <= end) {
            decidedUntil = end; // they were written in the background
        } else if (forced) {
            write(needed, length <= LITTLE ? nextMultiple(needed, toForce) : needed + toForce, limit);
        } else if (inBlocks && needed > block) {
            write(block, nextMultiple(needed, PageCache.BLOCK), limit);
        } else if (length <= LITTLE) {
            write(written, nextMultiple(needed, Math.min(PageCache.PIECE, toForce)), limit);
        }
        if (!forcesAreRare) {
            zerosFrom = end;
        }
        if (inBlocks && needed > PageCache.BLOCK / 2) { // small stores stay small
            prepare(capacity);
        }
    }

    /** Has the zeros of the next block written in the background. */
    private void prepare(long limit) {
        long from = (end + PageCache.BLOCK - 1) / PageCache.BLOCK * PageCache.BLOCK;
        long until = Math.min(from + PageCache.BLOCK, limit);
        if (nextBlock != null || until <= from || decidedUntil == Long.MAX_VALUE || !Zeros.MANY.hasRemaining()) {
            return;
        }
        Block next = new Block(from, until);
        nextBlock = next;
        try {
            background.execute(() -> {
                boolean unused = next.write();
            });
        } catch (OutOfMemoryError e) {
            // There is no memory for the thread: the append that comes there writes them.
            return;
        }
    }

    /**
     * Whether the file is forced at most once in a block. What is stored through a mapping makes the next force write
     * the whole block around it. One force in a block does no harm, and merges of a store that is overwritten force the
     * log about as often.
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
        if (until <= decidedUntil || !Zeros.MANY.hasRemaining()) {
            return;
        }
        decidedUntil = until;
        try {
            file.write(Zeros.MANY.duplicate().limit((int) (until - from)), from);
            zerosFrom = from == end ? zerosFrom : from;
            end = until;
        } catch (IOException e) {
            decidedUntil = Long.MAX_VALUE;
        }
    }

    /** Shared by all segments. Empty if there was no memory for them. */
    private static final class Zeros {
        static final ByteBuffer MANY = allocate();

        private static ByteBuffer allocate() {
            try {
                return ByteBuffer.allocateDirect(PageCache.BLOCK).asReadOnlyBuffer();
            } catch (OutOfMemoryError e) {
                return ByteBuffer.allocate(0);
            }
        }
    }
}
