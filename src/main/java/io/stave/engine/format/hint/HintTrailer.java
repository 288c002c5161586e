package io.stave.engine.format.hint;

import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/** Reads and verifies what follows the blocks of a hint file: the index and the Bloom filter. Thread-safe. */
final class HintTrailer {

    /** The read size for the index, which exceeds the longest fence. */
    private static final int INDEX_READ_SIZE = 2 * HintIndex.MAX_FENCE;

    /** A foreign filter admits one key in 160, so it passes this many with a probability below 2^-40. */
    private static final int SAMPLED_KEYS = 6;

    private final HintInput input;
    private final long blocksEnd;
    private final long filterOffset;
    private final int filterBytes;

    HintTrailer(HintInput input, long blocksEnd, long filterOffset, int filterBytes) {
        this.input = input;
        this.blocksEnd = blocksEnd;
        this.filterOffset = filterOffset;
        this.filterBytes = filterBytes;
    }

    /**
     * Returns the start offset of the index that ends at {@code end}. The stored length is not yet verified, but a
     * wrong one would make block verification fail.
     */
    static long indexOffset(ReadableFile file, long end) throws IOException, BadHintException {
        long tail = end - HintIndex.TAIL_LENGTH;
        ByteBuffer length = ByteBuffer.allocate(4).order(ByteOrder.LITTLE_ENDIAN);
        long offset = tail < FileHeader.LENGTH || file.read(length, tail) < 4
                ? -1
                : tail - Integer.toUnsignedLong(length.getInt(0));
        if (offset < FileHeader.LENGTH) {
            throw new BadHintException(
                    file.name(),
                    "its index length exceeds the file",
                    tail,
                    "the length of an index",
                    "one that is too large");
        }
        return offset;
    }

    @SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer, so its array offset is 0
    HintIndex index() throws BadHintException {
        long runsEnd = filterOffset - HintIndex.TAIL_LENGTH;
        HintIndex.Parser parser = new HintIndex.Parser();
        boolean sensible = true;
        CRC32C crc = new CRC32C();
        ByteBuffer piece = HintFormat.allocate((int) Math.min(runsEnd - blocksEnd, INDEX_READ_SIZE));
        for (long at = blocksEnd; at < runsEnd; ) {
            int begin = piece.position();
            int length = (int) Math.min(piece.remaining(), runsEnd - at);
            input.fill(piece.limit(begin + length), at);
            at += length;
            crc.update(piece.array(), begin, length);
            sensible &= parser.take(piece.flip());
            piece = sensible ? piece.compact() : piece.clear();
        }
        ByteBuffer tail = input.read(runsEnd, HintIndex.TAIL_LENGTH);
        int lengthLength = HintIndex.TAIL_LENGTH - HintFormat.CHECKSUM_LENGTH;
        crc.update(tail.array(), 0, lengthLength);
        int mask = ChecksumMask.at(HintFormat.indexSeed(input.storeId(), input.segmentId()), blocksEnd);
        input.verify("the index", blocksEnd, tail.getInt(lengthLength), (int) crc.getValue() ^ mask);
        if (!sensible || piece.position() > 0 || !parser.isComplete()) {
            throw input.bad("the index at offset " + blocksEnd + " is malformed");
        }
        return parser.finish();
    }

    /** Reads and verifies the filter, in chunks if it does not fit in {@code buffer}. */
    private void readFilter(ByteBuffer buffer) throws BadHintException {
        CRC32C crc = new CRC32C();
        for (int done = 0; done < filterBytes; done += buffer.limit()) {
            input.fill(buffer.clear().limit(Math.min(buffer.capacity(), filterBytes - done)), filterOffset + done);
            crc.update(buffer.flip());
        }
        int stored = input.read(filterOffset + filterBytes, HintFormat.CHECKSUM_LENGTH)
                .getInt(0);
        int mask = ChecksumMask.at(HintFormat.filterSeed(input.storeId(), input.segmentId()), filterOffset);
        input.verify("the filter", filterOffset, stored, (int) crc.getValue() ^ mask);
    }

    KeyFilter filter() throws BadHintException {
        ByteBuffer words = HintFormat.allocate(filterBytes);
        readFilter(words);
        return new KeyFilter(words.clear());
    }

    void verifyFilter() throws BadHintException {
        readFilter(HintFormat.allocate(Math.min(filterBytes, INDEX_READ_SIZE)));
    }

    /** Verifies that the filter admits the first keys of a verified block. */
    void verifySecret(KeyHash hash, ByteBuffer block) throws BadHintException {
        HintCursor entry = new HintCursor();
        Fingerprint fingerprint = new Fingerprint();
        int position = HintFormat.BLOCK_HEADER_LENGTH;
        for (int i = 0; i < Math.min(SAMPLED_KEYS, HintFormat.blockEntries(block, 0)); i++) {
            entry.set(block, position);
            hash.hash(block, entry.keyPosition(), entry.keyLength(), fingerprint);
            long at = filterOffset + KeyFilter.block(fingerprint.high, filterBytes / KeyFilter.BLOCK_LENGTH);
            if (!new KeyFilter(input.read(at, KeyFilter.BLOCK_LENGTH)).mayContain(fingerprint.high)) {
                throw input.bad("its filter was not built with this store's secret");
            }
            position = HintFormat.entryEnd(block, position);
        }
    }
}
