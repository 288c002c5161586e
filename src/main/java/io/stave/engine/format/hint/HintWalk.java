package io.stave.engine.format.hint;

import io.stave.engine.io.FileWindow;
import java.io.Closeable;
import org.jspecify.annotations.Nullable;

/**
 * A pull-style iterator over hint entries in segment order. The hint file is reread in full for each slice of entries
 * that fits in a {@link HintSorter}. Not thread-safe.
 */
public final class HintWalk implements Closeable {

    private final HintReader hint;
    private final FileWindow window = new FileWindow();

    /** The current slice covers the records before this offset. */
    private long sliceEnd;

    private @Nullable HintSorter slice;
    private int inSlice;

    HintWalk(HintReader hint, long from) {
        this.hint = hint;
        this.sliceEnd = from;
    }

    /**
     * Returns the next entry, or null at the end. The cursor and its buffer are valid until the next call.
     *
     * @throws BadHintException if the file is corrupt or unreadable. Entries already returned were correct
     */
    public @Nullable HintCursor next() throws BadHintException {

        HintSorter entries = slice;
        while (entries == null || inSlice == entries.count()) {
            if (sliceEnd >= hint.segmentLength()) {
                return null;
            }
            entries = entries == null ? new HintSorter() : entries;
            slice = entries;
            loadSlice(entries);
        }
        return entries.entry(inSlice++);
    }

    /** Loads the next slice, halving its offset range until its entries fit. */
    private void loadSlice(HintSorter entries) throws BadHintException {
        long begin = sliceEnd;
        sliceEnd = hint.segmentLength();
        inSlice = 0;
        entries.clear();
        boolean loaded = false;
        try {
            hint.readOnce(window, entry -> {
                long offset = entry.offset();
                while (offset >= begin && offset < sliceEnd && !entries.add(entry)) {
                    sliceEnd = begin + (sliceEnd - begin) / 2;
                    entries.dropFrom(sliceEnd);
                }
            });
            if (sliceEnd == begin) {
                throw hint.bad("it has too many entries for the record at offset " + begin);
            }
            loaded = true;
        } finally {
            if (!loaded) {
                sliceEnd = begin;
                entries.clear();
            }
        }
        entries.sortByOffset();
    }

    /** Estimates the bytes that a full iteration reads. */
    public long cost() {
        return hint.walkedBytes();
    }

    /** Closes the hint file. */
    @Override
    public void close() {
        hint.close();
    }
}
