package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A hint whose entries are sorted by key, to be read from any key on. The index is in memory; blocks are read when they
 * are needed. Thread-safe.
 */
public final class SortedHint implements AutoCloseable {

    private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

    private final Opener opener;
    private final HintIndex index;

    /** Reads the blocks; null if the file is opened for each block. */
    private final @Nullable HintReader kept;

    /**
     * The last block read of each run, because a caller that lists keys page by page comes back to it. Long ones are in
     * {@link LongBlocks}.
     */
    private final AtomicReferenceArray<@Nullable HintBlock> recent;

    /** Opens the hint. */
    @FunctionalInterface
    public interface Opener {
        HintReader open() throws BadHintException;
    }

    private SortedHint(Opener opener, HintIndex index, @Nullable HintReader kept) {
        this.opener = opener;
        this.index = index;
        this.kept = kept;
        this.recent = new AtomicReferenceArray<>(index.runs());
    }

    /**
     * Reads the index of a hint.
     *
     * @param keepOpen whether the file stays open until {@link #close}, which saves opening it for each block
     * @return null if its entries are not sorted
     * @throws BadHintException if there is no such hint, or it does not verify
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

    /** The number of runs. Each is sorted, and may have keys from the whole range. */
    public int runs() {
        return index.runs();
    }

    /** A walk over one run, which begins with {@link Walk#seek}. */
    public Walk walk(int run) {
        return new Walk(run);
    }

    /**
     * Returns the entry of a key, or null. Reads at most one block per run and, unlike a walk, caches none.
     *
     * @throws BadHintException if something does not verify, or cannot be read
     */
    @Nullable
    HintCursor find(byte[] key) throws BadHintException {
        HintReader reader = Objects.requireNonNull(kept);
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
     * Reads all blocks to check the order of the keys and the index.
     *
     * @throws BadHintException if something is wrong
     */
    public void verify() throws BadHintException {
        for (int run = 0; run < runs(); run++) {
            walk(run).verify();
        }
    }

    private HintBlock read(int run, int fence) throws BadHintException {
        long from = index.offset(fence);
        int length = (int) (index.offset(fence + 1) - from);
        boolean isLong = LongBlocks.isLong(length);
        HintBlock known = isLong ? LongBlocks.get(this, from) : recent.get(run);
        if (known != null && known.offset() == from) {
            return known;
        }
        HintBlock read = readBlock(from, length, NOTHING);
        if (isLong) {
            LongBlocks.put(this, read);
        } else {
            recent.set(run, read);
        }
        return read;
    }

    private HintBlock readBlock(long from, int length, ByteBuffer into) throws BadHintException {
        HintReader open = kept;
        if (open != null) {
            return open.readBlock(from, length, into);
        }
        try (HintReader once = opener.open()) {
            return once.readBlock(from, length, into);
        }
    }

    /** Closes the file; running walks get a {@link BadHintException}. */
    @Override
    public void close() {
        if (kept != null) {
            kept.close();
        }
        LongBlocks.forget(this);
    }

    /**
     * Walks over the entries of one run in the order of their keys, or backwards. What it shows is valid until the next
     * call. Each block is verified before its first entry is shown. Not thread-safe.
     */
    public final class Walk {

        private final int run;
        private final int first;
        private final int last;
        private final HintCursor cursor = new HintCursor();

        /** Null for a long one: each walk would hold one, and there may be as many walks as there are long keys. */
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
         * Goes to the entry that comes first: the smallest key from {@code from} on, or, descending, the largest one
         * before {@code to}, which is null for no such bound. Beyond the other bound it may show a key or not.
         *
         * @return the entry, or null if there is none
         * @throws BadHintException if something does not verify, or cannot be read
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
            at = bound == null ? block.count() : block.firstFrom(bound);
            if (descending) {
                at--;
            }
            return entry();
        }

        /** Returns the fence of the last block whose first key is not larger, or the first. */
        private int find(byte[] key) throws BadHintException {
            int high = index.find(first, last - 1, key);
            if (!index.isUnsure(high, key)) {
                return high;
            }
            int low = index.findSmaller(first, high, key);
            ByteBuffer block = LongBlocks.takeSpare();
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
            LongBlocks.giveSpare(block);
            return low;
        }

        /** Moves on in the same direction; returns and throws as {@link #seek}. */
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

        /** Whether the memory behind what was shown last may be held until the next call. */
        public boolean holdsBlock() {
            return held != null;
        }

        /** The memory behind what was shown last; it is read again if need be. */
        public byte[] bytes() throws BadHintException {
            return block().bytes().array();
        }

        private void verify() throws BadHintException {
            byte[] before = {};
            for (fence = first; fence < last; fence++) {
                HintBlock block = load();
                boolean right = (index.compare(fence, before) > 0 || index.isUnsure(fence, before))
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
                return reader.bad("its keys are not where its index says, near offset " + index.offset(fence));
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
