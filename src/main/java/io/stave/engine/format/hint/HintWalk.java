package io.stave.engine.format.hint;

import io.stave.engine.io.FileWindow;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Returns the entries of a hint as its caller asks for them, in the order of their records in the segment. If the hint
 * is sorted by key, it reads the whole file again for each slice of entries that fits into a {@link HintSorter}. Not
 * thread-safe.
 *
 * <p>Each block is verified before its first entry is returned, but later blocks are not, so damage may be found late.
 */
public final class HintWalk {

    private final HintReader hint;
    private final FileWindow window = new FileWindow();
    private final HintCursor cursor = new HintCursor();

    /** Where the next block begins. */
    private long nextBlock;

    /** Positions in the window: the next entry of this block; how many are left; where they end. */
    private int at;

    private int left;
    private int end;
    private long seen;

    private final long from;
    private long behindLast;

    /** The entries in the slice have records before this offset. */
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
     * Returns the next entry, or null after the last. It and its buffer are valid until the next call.
     *
     * @throws BadHintException if something does not verify, the file cannot be read, or an unsorted hint has its
     *     entries in another order than the segment; earlier entries were right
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

    /** Loads the entries behind the last slice. If there are too many, only those of the first half of the records. */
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
            if (entry.offset() < behindLast) {
                throw hint.bad("its entries are not in the order of the segment");
            }
            behindLast = (long) entry.offset() + entry.recordLength();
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
        int length = hint.legalEntry(window.buffer(), at, end);
        if (length == 0 || (left == 1 && at + length != end)) {
            throw hint.bad("an entry of the block before offset " + nextBlock + " makes no sense");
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
