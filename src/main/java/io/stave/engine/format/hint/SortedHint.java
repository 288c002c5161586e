package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A seekable view of a hint file that is sorted by key. The index is held in memory, and blocks are read on demand.
 * Thread-safe.
 */
public final class SortedHint implements AutoCloseable {

    private static final ByteBuffer EMPTY = ByteBuffer.allocate(0);

    private final Opener opener;
    private final HintIndex index;

    /** The open reader, or null if the file is reopened for each block. */
    private final @Nullable HintReader openReader;

    /**
     * The last block read from each run, which paginated listings return to. Oversized blocks go to
     * {@link LargeBlockCache} instead.
     */
    private final AtomicReferenceArray<@Nullable HintBlock> recent;

    /** Opens the hint file. */
    @FunctionalInterface
    public interface Opener {
        HintReader open() throws BadHintException;
    }

    private SortedHint(Opener opener, HintIndex index, @Nullable HintReader openReader) {
        this.opener = opener;
        this.index = index;
        this.openReader = openReader;
        this.recent = new AtomicReferenceArray<>(index.runs());
    }

    /**
     * Loads the index of a hint file.
     *
     * @param keepOpen whether to keep the file open until {@link #close} instead of reopening it for each block
     * @return null if the file is not sorted
     * @throws BadHintException if the file is missing or corrupt
     */
    public static @Nullable SortedHint open(Opener opener, boolean keepOpen) throws BadHintException {
        HintReader reader = opener.open();
        boolean keeps = false;
        try {
            HintIndex index = reader.index();
            keeps = index != null && keepOpen;
            return index == null ? null : new SortedHint(opener, index, keeps ? reader : null);
        } finally {
            if (!keeps) {
                reader.close();
            }
        }
    }

    /** The number of sorted runs. Their key ranges may overlap. */
    public int runs() {
        return index.runs();
    }

    /** Returns an iterator over one run. Call {@link Walk#seek} first. */
    public Walk walk(int run) {
        return new Walk(run);
    }

    /**
     * Returns the entry for a key, or null. Reads at most one block per run and, unlike an iterator, caches none.
     *
     * @throws BadHintException if the file is corrupt or unreadable
     */
    @Nullable
    HintCursor find(byte[] key) throws BadHintException {
        HintReader reader = Objects.requireNonNull(openReader);
        for (int run = 0; run < runs(); run++) {
            int first = index.firstFence(run);
            int last = index.firstFence(run + 1) - 1;
            if (index.compare(first, key) <= 0 && index.compare(last, key) >= 0) {
                int fence = walk(run).find(key);
                long from = index.offset(fence);
                HintCursor entry = reader.findInBlock(from, (int) (index.offset(fence + 1) - from), key);
                if (entry != null) {
                    return entry;
                }
            }
        }
        return null;
    }

    /**
     * Reads all blocks to check the key order and the index.
     *
     * @throws BadHintException if a check fails
     */
    public void verify() throws BadHintException {
        for (int run = 0; run < runs(); run++) {
            walk(run).verify();
        }
    }

    private HintBlock read(int run, int fence) throws BadHintException {
        long from = index.offset(fence);
        int length = (int) (index.offset(fence + 1) - from);
        boolean isLong = LargeBlockCache.isLong(length);
        HintBlock known = isLong ? LargeBlockCache.get(this, from) : recent.get(run);
        if (known != null && known.offset() == from) {
            return known;
        }
        HintBlock read = readBlock(from, length, EMPTY);
        if (isLong) {
            LargeBlockCache.put(this, read);
        } else {
            recent.set(run, read);
        }
        return read;
    }

    private HintBlock readBlock(long from, int length, ByteBuffer into) throws BadHintException {
        HintReader open = openReader;
        if (open != null) {
            return open.readBlock(from, length, into);
        }
        try (HintReader once = opener.open()) {
            return once.readBlock(from, length, into);
        }
    }

    /** Closes the file. Iterators still in use get a {@link BadHintException}. */
    @Override
    public void close() {
        if (openReader != null) {
            openReader.close();
        }
        LargeBlockCache.evict(this);
    }

    /**
     * Iterates over one run in ascending or descending key order, verifying each block before use. A returned entry is
     * valid until the next call. Not thread-safe.
     */
    public final class Walk {

        private final int run;
        private final int first;
        private final int last;
        private final HintCursor cursor = new HintCursor();

        /**
         * The current block, or null if it is oversized. There can be as many iterators as long keys, so they must not
         * pin such blocks.
         */
        private @Nullable HintBlock held = HintBlock.NONE;

        private boolean descending;
        private int fence;
        private int at;

        private Walk(int run) {
            this.run = run;
            this.first = index.firstFence(run);
            this.last = index.firstFence(run + 1) - 1;
        }

        /**
         * Seeks to the first key at or after {@code from} or, if descending, to the last key before {@code to} (null
         * for unbounded). The opposite bound is not enforced.
         *
         * @return the entry, or null if there is none
         * @throws BadHintException if the file is corrupt or unreadable
         */
        public @Nullable HintCursor seek(byte[] from, byte @Nullable [] to, boolean newDescending)
                throws BadHintException {
            descending = newDescending;
            if (index.compare(last, from) < 0 || (to != null && index.compare(first, to) > 0)) {
                return null;
            }
            byte[] bound = descending ? to : from;
            fence = bound == null ? last - 1 : find(bound);
            HintBlock block = load();
            at = bound == null ? block.count() : block.lowerBound(bound);
            if (descending) {
                at--;
            }
            return entry();
        }

        /** Returns the fence of the last block whose first key is at most {@code key}, or the first fence. */
        private int find(byte[] key) throws BadHintException {
            int high = index.find(first, last - 1, key);
            if (!index.isAmbiguous(high, key)) {
                return high;
            }
            int low = index.findSmaller(first, high, key);
            ByteBuffer block = LargeBlockCache.takeSpare();
            while (low < high) {
                int middle = (low + high + 1) >>> 1;
                long from = index.offset(middle);
                int length = (int) (index.offset(middle + 1) - from);
                if (readBlock(from, length, block).compareKey(0, key) <= 0) {
                    low = middle;
                } else {
                    high = middle - 1;
                }
            }
            LargeBlockCache.returnSpare(block);
            return low;
        }

        /** Advances in the current direction. Returns and throws like {@link #seek}. */
        public @Nullable HintCursor next() throws BadHintException {
            at += descending ? -1 : 1;
            return entry();
        }

        private @Nullable HintCursor entry() throws BadHintException {
            HintBlock block = block();
            while (at < 0 || at >= block.count()) {
                int next = descending ? fence - 1 : fence + 1;
                if (next < first || next >= last) {
                    return null;
                }
                fence = next;
                block = load();
                at = descending ? block.count() - 1 : 0;
            }
            HintCursor shown = held == null ? new HintCursor() : cursor;
            shown.set(block.bytes(), block.places()[at]);
            return shown;
        }

        /** Whether the caller may retain the current entry's backing array until the next call. */
        public boolean holdsBlock() {
            return held != null;
        }

        /** Returns the current entry's backing array, rereading the block if necessary. */
        public byte[] bytes() throws BadHintException {
            return block().bytes().array();
        }

        private void verify() throws BadHintException {
            byte[] before = {};
            for (fence = first; fence < last; fence++) {
                HintBlock block = load();
                boolean right = (index.compare(fence, before) > 0 || index.isAmbiguous(fence, before))
                        && block.compareKey(0, before) > 0
                        && index.compare(fence, key(block, 0)) <= 0;
                for (int i = 1; i < block.count(); i++) {
                    right &= block.compareKey(i, key(block, i - 1)) > 0;
                }
                if (!right) {
                    throw outOfOrder();
                }
                before = key(block, block.count() - 1);
            }
            if (index.compare(last, before) != 0) {
                throw outOfOrder();
            }
        }

        private BadHintException outOfOrder() throws BadHintException {
            try (HintReader reader = opener.open()) {
                return reader.bad(
                        "its keys are out of order or do not match its index, near offset " + index.offset(fence));
            }
        }

        private byte[] key(HintBlock block, int i) {
            cursor.set(block.bytes(), block.places()[i]);
            return cursor.key();
        }

        private HintBlock load() throws BadHintException {
            HintBlock block = read(run, fence);
            held = block.isLong() ? null : block;
            return block;
        }

        private HintBlock block() throws BadHintException {
            return held == null ? read(run, fence) : held;
        }
    }
}
