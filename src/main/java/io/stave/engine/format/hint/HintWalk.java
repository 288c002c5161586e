package io.stave.engine.format.hint;

import io.stave.engine.io.FileWindow;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A pull-style iterator over hint entries in segment order. A hint file sorted by key is reread in full for each slice
 * of entries that fits in a {@link HintSorter}. Not thread-safe.
 *
 * <p>Each block is verified before its entries are returned, so corruption in a later block may surface midway.
 */
public final class HintWalk {

    private final HintReader hint;
    private final FileWindow window = new FileWindow();
    private final HintCursor cursor = new HintCursor();

    /** The file offset of the next block. */
    private long nextBlock;

    /** The current block: the window position of its next entry, the entries remaining, and its end position. */
    private int at;

    private int left;
    private int end;
    private long seen;

    private final long from;
    private long previousEnd;

    /** The current slice covers the records before this offset. */
    private long sliceEnd;

    private @Nullable HintSorter slice;
    private int inSlice;

    HintWalk(HintReader hint, long firstBlock, long from) {
        this.hint = hint;
        this.nextBlock = firstBlock;
        this.from = from;
        this.sliceEnd = from;
        hint.open(window);
    }

    /**
     * Returns the next entry, or null at the end. The cursor and its buffer are valid until the next call.
     *
     * @throws BadHintException if the file is corrupt or unreadable, or an unsorted file is not in segment order.
     *     Entries already returned were correct
     */
    public @Nullable HintCursor next() throws BadHintException {
        return hint.isSorted() ? nextInSlice() : nextInFile();
    }

    private @Nullable HintCursor nextInSlice() throws BadHintException {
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
                long offset = Integer.toUnsignedLong(entry.offset());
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

    private @Nullable HintCursor nextInFile() throws BadHintException {
        for (HintCursor entry = step(); entry != null; entry = step()) {
            if (entry.offset() < previousEnd) {
                throw hint.bad("its entries are not in the order of the segment");
            }
            previousEnd = (long) entry.offset() + entry.recordLength();
            if (entry.offset() >= from) {
                return entry;
            }
        }
        return null;
    }

    private @Nullable HintCursor step() throws BadHintException {
        if (left == 0 && !openBlock()) {
            return null;
        }
        int length = hint.validEntryLength(window.buffer(), at, end);
        if (length == 0 || (left == 1 && at + length != end)) {
            throw hint.bad("an entry of the block before offset " + nextBlock + " is malformed");
        }
        cursor.set(window.buffer(), at);
        at += length;
        left--;
        return cursor;
    }

    private boolean openBlock() throws BadHintException {
        if (nextBlock >= hint.blocksEnd()) {
            hint.checkCount(seen);
            return false;
        }
        int payload;
        try {
            payload = hint.verifiedPayload(window, nextBlock);
        } catch (IOException e) {
            throw new BadHintException(hint.fileName(), "it cannot be read", e);
        }
        int block = window.position(nextBlock);
        left = HintFormat.blockEntries(window.buffer(), block);
        at = block + HintFormat.BLOCK_HEADER_LENGTH;
        end = at + payload;
        seen += left;
        if (left <= 0) {
            throw hint.bad("the block at offset " + nextBlock + " has no entries");
        }
        nextBlock += HintFormat.BLOCK_HEADER_LENGTH + payload + HintFormat.CHECKSUM_LENGTH;
        return true;
    }
}
