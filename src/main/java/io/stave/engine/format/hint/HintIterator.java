package io.stave.engine.format.hint;

import io.stave.engine.io.ColdReader;
import io.stave.internal.NoInline;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over one run of a {@link SortedHint} in either direction, holding a verified copy of one slice at a time. A
 * returned entry is valid until the next call. Reusable, but not thread-safe.
 */
public final class HintIterator {

    /** Longer slices are held weakly: there can be as many iterators as long keys, which must not exhaust the heap. */
    private static final int MAX_HELD_SLICE = HintFormat.TARGET_PAYLOAD;

    private static final ByteBuffer EMPTY = HintFormat.allocate(0);
    private static final WeakReference<@Nullable ByteBuffer> NO_SLICE = new WeakReference<>(null);

    private final ColdReader cold;
    private final BlockOutline outline = new BlockOutline();
    private final HintCursor cursor = new HintCursor();
    private ByteBuffer shortSlice = EMPTY;
    private WeakReference<@Nullable ByteBuffer> longSlice = NO_SLICE;

    private SortedHint hint;
    private int run;
    private boolean descending;

    // The position: a block, a slice of it, and an offset in the slice.
    private int fence;
    private int blockStart;
    private int blockEnd;
    private int slice;
    private int sliceLength;
    private int at;

    /** Call {@link #seek} first. */
    public HintIterator(SortedHint hint, int run, ColdReader cold) {
        this.hint = hint;
        this.run = run;
        this.cold = cold;
    }

    /** Switches to another run, keeping the buffers. */
    public void reset(SortedHint newHint, int newRun) {
        hint = newHint;
        run = newRun;
    }

    /**
     * Seeks to the first key at or after {@code from} or, if descending, to the last key before {@code to} (null for
     * unbounded). The opposite bound is not enforced.
     *
     * @return the entry, or null if there is none
     * @throws BadHintException if the file is corrupt or unreadable
     */
    public @Nullable HintCursor seek(byte[] from, byte @Nullable [] to, boolean newDescending) throws BadHintException {
        descending = newDescending;
        HintIndex index = hint.index();
        byte[] bound = descending ? to : from;
        int found = bound == null ? lastBlock() + 1 : index.find(run, bound);
        if ((found > lastBlock() && index.compare(found, from) < 0)
                || (found == firstBlock() && to != null && index.compare(found, to) > 0)) {
            return null;
        }
        if (bound == null) {
            enterBlock(lastBlock());
            enterSlice(outline.last());
            at = sliceLength;
        } else {
            enterBlock(findBlock(bound, found));
            enterSlice(outline.before(index.rank(run, fence, bound, 0, bound.length)));
            while (!skipBelow(bound) && !outline.isLast(slice)) {
                enterSlice(slice + 1);
            }
        }
        return descending ? stepBack() : entryOrNextSlice();
    }

    /** Advances in the current direction. Returns and throws like {@link #seek}. */
    public @Nullable HintCursor next() throws BadHintException {
        if (descending) {
            return stepBack();
        }
        at = HintFormat.entryEnd(bytes(), at);
        return entryOrNextSlice();
    }

    /** Whether the current entry's buffer is short enough for the caller to retain until the next call. */
    public boolean holdsSlice() {
        return sliceLength <= MAX_HELD_SLICE;
    }

    /** Returns the current entry's buffer, rereading it if necessary. */
    public ByteBuffer bytes() throws BadHintException {
        ByteBuffer bytes = holdsSlice() ? shortSlice : longSlice.get();
        return bytes != null ? bytes : read();
    }

    private int firstBlock() {
        return hint.index().firstFence(run);
    }

    private int lastBlock() {
        return hint.index().firstFence(run + 1) - 2;
    }

    /** Returns the fence of the only block that can hold {@code key}, given the fence that the index found. */
    private int findBlock(byte[] key, int found) throws BadHintException {
        HintIndex index = hint.index();
        int high = Math.min(found, lastBlock());
        int low = index.isAmbiguous(high, key) ? index.findSmaller(firstBlock(), high, key) : high;
        while (low < high) {
            enterBlock((low + high + 1) >>> 1);
            enterSlice(0);
            if (HintFormat.compareKey(bytes(), 0, key) <= 0) {
                low = fence;
            } else {
                high = fence - 1;
            }
        }
        return low;
    }

    /** Skips the slice's entries with smaller keys, and returns whether any entry is left. */
    private boolean skipBelow(byte[] key) throws BadHintException {
        ByteBuffer bytes = bytes();
        while (at < sliceLength && HintFormat.compareKey(bytes, at, key) < 0) {
            at = HintFormat.entryEnd(bytes, at);
        }
        return at < sliceLength;
    }

    private @Nullable HintCursor entryOrNextSlice() throws BadHintException {
        if (at == sliceLength) {
            if (!outline.isLast(slice)) {
                enterSlice(slice + 1);
            } else if (fence < lastBlock()) {
                enterBlock(fence + 1);
                enterSlice(0);
            } else {
                return null;
            }
        }
        return entry();
    }

    private @Nullable HintCursor stepBack() throws BadHintException {
        if (at == 0) {
            if (slice > 0) {
                enterSlice(slice - 1);
            } else if (fence > firstBlock()) {
                enterBlock(fence - 1);
                enterSlice(outline.last());
            } else {
                return null;
            }
            at = sliceLength;
        }
        // Entries can only be parsed forwards.
        ByteBuffer bytes = bytes();
        int end = at;
        for (int next = 0; next < end; next = HintFormat.entryEnd(bytes, next)) {
            at = next;
        }
        return entry();
    }

    private HintCursor entry() throws BadHintException {
        HintCursor entry = holdsSlice() ? cursor : new HintCursor();
        entry.set(bytes(), at);
        return entry;
    }

    private void enterBlock(int newFence) throws BadHintException {
        fence = newFence;
        // Read before the outline, so that the two cache misses overlap.
        blockStart = (int) hint.index().offset(fence);
        blockEnd = (int) hint.index().offset(fence + 1);
        NoInline.run(HintIterator::readOutline, this);
    }

    private void readOutline() throws BadHintException {
        hint.outline(run, fence, outline, cold);
    }

    private void enterSlice(int newSlice) throws BadHintException {
        slice = newSlice;
        int end =
                outline.isLast(slice) ? blockEnd - blockStart - HintFormat.CHECKSUM_LENGTH : outline.offset(slice + 1);
        sliceLength = end - outline.offset(slice);
        at = 0;
        NoInline.run(HintIterator::read, this);
    }

    private ByteBuffer read() throws BadHintException {
        ByteBuffer bytes = holdsSlice() ? shortSlice : longSlice.get();
        if (bytes == null || bytes.capacity() < sliceLength) {
            bytes = HintFormat.allocate(sliceLength + sliceLength / 8); // slices vary a little
            if (holdsSlice()) {
                shortSlice = bytes;
            } else {
                longSlice = new WeakReference<>(bytes);
            }
        }
        int offset = blockStart + outline.offset(slice);
        hint.readSlice(offset, sliceLength, outline.checksum(slice), bytes, cold);
        return bytes;
    }
}
