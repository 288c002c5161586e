package io.stave.engine.format.hint;

import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Verifies the blocks of a hint file, and reads them sequentially. Thread-safe. */
final class HintBlocks {

    private final HintInput input;
    private final ReadableFile file;
    private final long blocksEnd;
    private final long entries;
    private final long segmentLength;

    HintBlocks(HintInput input, long blocksEnd, long entries, long segmentLength) {
        this.input = input;
        this.file = input.file();
        this.blocksEnd = blocksEnd;
        this.entries = entries;
        this.segmentLength = segmentLength;
    }

    /** Reads and verifies the first block. */
    ByteBuffer first() throws BadHintException {
        int payload = HintFormat.payloadLength(input.read(FileHeader.LENGTH, HintFormat.BLOCK_HEADER_LENGTH), 0);
        int length = HintFormat.BLOCK_HEADER_LENGTH + payload + HintFormat.CHECKSUM_LENGTH;
        checkBounds(FileHeader.LENGTH, length);
        ByteBuffer block = input.read(FileHeader.LENGTH, length);
        verify(block, FileHeader.LENGTH, length);
        return block;
    }

    /** Throws unless the file can have a block of this length at {@code at}. */
    void checkBounds(long at, int length) throws BadHintException {
        if (length <= HintFormat.BLOCK_HEADER_LENGTH + HintFormat.CHECKSUM_LENGTH
                || length > HintFormat.MAX_BLOCK
                || at + length > Math.min(blocksEnd, StoreDirectory.MAX_MAPPING)) {
            throw badBlock(at, "cannot have " + length + " bytes");
        }
    }

    /** Verifies a copy of the block at {@code at}, and its entries. The file need not be open. */
    void verify(ByteBuffer block, long at, int length) throws BadHintException {
        int payload = length - HintFormat.BLOCK_HEADER_LENGTH - HintFormat.CHECKSUM_LENGTH;
        verifyBlock(block, 0, at, payload);
        if (HintFormat.payloadLength(block, 0) != payload) {
            throw badBlock(at, "has a different length than the index says");
        }
        try {
            walkBlock(block, 0, payload, at, new HintCursor(), null);
        } catch (IOException e) {
            throw new AssertionError("only a visitor does I/O", e);
        }
    }

    /** Verifies each block and then visits its entries. */
    void walk(FileWindow window, @Nullable HintVisitor visitor) throws IOException, BadHintException {
        checkCount(walk(window, FileHeader.LENGTH, blocksEnd, visitor));
    }

    /** The same for the blocks between two offsets. Returns their number of entries. */
    long walk(FileWindow window, long from, long to, @Nullable HintVisitor visitor)
            throws IOException, BadHintException {
        HintCursor cursor = new HintCursor();
        long seen = 0;
        long at = from;
        while (at < to) {
            int payload = verifiedPayload(window, at);
            int position = window.position(at);
            int count = HintFormat.blockEntries(window.buffer(), position);
            walkBlock(window.buffer(), position, payload, at, cursor, visitor);
            seen += count;
            at += HintFormat.BLOCK_HEADER_LENGTH + payload + HintFormat.CHECKSUM_LENGTH;
        }
        return seen;
    }

    /** After damage, tries each offset: a block's checksum depends on its position, so only a real block verifies. */
    List<BadHintException> salvage(HintVisitor visitor) throws IOException {
        List<BadHintException> damage = new ArrayList<>();
        HintCursor cursor = new HintCursor();
        FileWindow window = new FileWindow();
        window.open(file, blocksEnd);
        try {
            boolean searching = false;
            for (long at = FileHeader.LENGTH; at < blocksEnd; ) {
                try {
                    int payload = verifiedPayload(window, at);
                    walkBlock(window.buffer(), window.position(at), payload, at, cursor, visitor);
                    at += HintFormat.BLOCK_HEADER_LENGTH + payload + HintFormat.CHECKSUM_LENGTH;
                    searching = false;
                } catch (BadHintException e) {
                    if (!searching) {
                        damage.add(e);
                    }
                    searching = true;
                    at = nextPlausibleBlock(window, at + 1);
                }
            }
            return damage;
        } finally {
            window.close();
        }
    }

    private long nextPlausibleBlock(FileWindow window, long from) throws IOException {
        for (long at = from; window.load(at, HintFormat.BLOCK_HEADER_LENGTH); at++) {
            int payload = HintFormat.payloadLength(window.buffer(), window.position(at));
            int count = HintFormat.blockEntries(window.buffer(), window.position(at));
            if (payload <= HintFormat.MAX_PAYLOAD && count > 0 && count <= payload / HintFormat.ENTRY_HEADER_LENGTH) {
                return at;
            }
        }
        return blocksEnd;
    }

    /** Throws unless the entry count matches the header. */
    private void checkCount(long seen) throws BadHintException {
        if (seen != entries) {
            throw new BadHintException(
                    file.name(),
                    "it has " + seen + " entries where its header says " + entries,
                    FileHeader.LENGTH,
                    entries + " entries",
                    seen + " entries");
        }
    }

    /** Loads and verifies the block at {@code at}, and returns its payload length. */
    private int verifiedPayload(FileWindow window, long at) throws IOException, BadHintException {
        if (!window.load(at, HintFormat.BLOCK_HEADER_LENGTH)) {
            throw badBlock(at, "is cut off");
        }
        // The length is untrusted until the checksum passes, so bound it first.
        int payload = HintFormat.payloadLength(window.buffer(), window.position(at));
        if (payload <= 0 || payload > HintFormat.MAX_PAYLOAD) {
            throw badBlock(at, "claims " + payload + " bytes");
        }
        int covered = HintFormat.BLOCK_HEADER_LENGTH + payload;
        if (!window.load(at, covered + HintFormat.CHECKSUM_LENGTH)) {
            throw badBlock(at, "is cut off");
        }
        verifyBlock(window.buffer(), window.position(at), at, payload);
        return payload;
    }

    private void verifyBlock(ByteBuffer buffer, int position, long at, int payload) throws BadHintException {
        int covered = HintFormat.BLOCK_HEADER_LENGTH + payload;
        int mask = ChecksumMask.at(HintFormat.blockSeed(input.storeId(), input.segmentId()), at);
        int stored = buffer.getInt(position + covered);
        input.verify("the block", at, stored, HintFormat.checksum(buffer, position, covered) ^ mask);
    }

    private void walkBlock(
            ByteBuffer buffer,
            int block,
            int payload,
            long blockOffset,
            HintCursor cursor,
            @Nullable HintVisitor visitor)
            throws IOException, BadHintException {
        int count = HintFormat.blockEntries(buffer, block);
        int at = block + HintFormat.BLOCK_HEADER_LENGTH;
        int end = at + payload;
        for (int i = 0; i < count; i++) {
            int length = validEntryLength(buffer, at, end);
            if (length == 0) {
                throw new BadHintException(
                        file.name(),
                        "entry " + i + " of the block at offset " + blockOffset + " is malformed",
                        blockOffset,
                        "valid entries",
                        "invalid entry " + i);
            }
            if (visitor != null) {
                cursor.set(buffer, at);
                visitor.entry(cursor);
            }
            at += length;
        }
        if (at != end) {
            throw badBlock(blockOffset, "is longer than its " + count + " entries");
        }
    }

    /** Returns the length of the entry at {@code at}, or 0 if it is malformed. */
    private int validEntryLength(ByteBuffer buffer, int at, int end) {
        if (end - at < HintFormat.ENTRY_HEADER_LENGTH) {
            return 0;
        }
        int flags = HintFormat.flags(buffer, at);
        int keyLength = HintFormat.keyLength(buffer, at);
        int length = HintFormat.entryLength(flags, keyLength);
        boolean legal = HintFormat.isValid(
                HintFormat.kind(buffer, at),
                flags,
                HintFormat.sequence(buffer, at),
                HintFormat.offset(buffer, at),
                HintFormat.recordLength(buffer, at),
                keyLength,
                segmentLength);
        return legal && length <= end - at ? length : 0;
    }

    private BadHintException badBlock(long at, String problem) {
        return new BadHintException(
                file.name(),
                "the block at offset " + at + " " + problem,
                at,
                "a block of entries",
                "one that " + problem);
    }
}
