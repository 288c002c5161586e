package io.stave.engine.format.hint;

import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Writes the hint of a segment under a temporary name, the header last, then forces and renames it. Entries are sorted
 * in memory, as many at a time as fit into a {@link HintSorter}; each time adds a run to the hint.
 *
 * <p>For each key in the segment the caller adds its newest record there, tombstones included, whatever other segments
 * hold, in any order. Not thread-safe.
 */
public final class HintWriter implements Closeable {

    /** A block must be at least so many times as long as the entry of the next one in the index. */
    private static final int BLOCK_TO_SEPARATOR = 64;

    private final StoreDirectory directory;
    private final WritableFile file;
    private final StoreId storeId;
    private final long segmentId;
    private final long segmentLength;
    private final long segmentDigest;
    private final boolean byKeys;
    private final long blockSeed;
    private final KeyFilter filter;
    private final HintSorter sorter = new HintSorter();
    private final HintIndex.Builder index = new HintIndex.Builder();
    private ByteBuffer block = ByteBuffer.allocate(HintFormat.USUAL_BLOCK).order(ByteOrder.LITTLE_ENDIAN);

    private long offset = FileHeader.LENGTH;
    private int payload;
    private int blockEntries;
    private int entries;
    private boolean finished;

    private HintWriter(
            StoreDirectory directory,
            WritableFile file,
            StoreId storeId,
            long segmentId,
            long segmentLength,
            long segmentDigest,
            boolean byKeys,
            long expectedKeys) {
        this.byKeys = byKeys;
        this.directory = directory;
        this.file = file;
        this.storeId = storeId;
        this.segmentId = segmentId;
        this.segmentLength = segmentLength;
        this.segmentDigest = segmentDigest;
        this.blockSeed = HintFormat.blockSeed(storeId, segmentId);
        this.filter = KeyFilter.forKeys(expectedKeys);
    }

    /**
     * Begins the hint of a segment, replacing what an earlier attempt left behind.
     *
     * @param segmentLength the bytes in use in the segment, which will not change any more
     * @param segmentDigest its digest
     * @param byKeys whether each key will be added, also those that share a fingerprint
     * @param expectedKeys about how many entries there will be; it sizes the filter
     */
    public static HintWriter create(
            StoreDirectory directory,
            StoreId storeId,
            long segmentId,
            long segmentLength,
            long segmentDigest,
            boolean byKeys,
            long expectedKeys)
            throws IOException {
        String name = HintFile.temporaryName(segmentId);
        directory.delete(name);
        return new HintWriter(
                directory,
                directory.create(name),
                storeId,
                segmentId,
                segmentLength,
                segmentDigest,
                byKeys,
                expectedKeys);
    }

    /** Returns the bytes that a record adds to a hint: its entry, and a little more for filter, index and checksums. */
    public static int bytesFor(int keyLength, boolean expires) {
        return HintFormat.entryLength(expires ? HintFormat.EXPIRY : 0, keyLength) + 2 + keyLength / BLOCK_TO_SEPARATOR;
    }

    /**
     * Adds one key's record.
     *
     * @param kind the record's kind
     * @param flags the record's flags; only the one for an expiry is kept
     * @param sequence its sequence
     * @param recordOffset where in the segment it starts
     * @param recordLength its bytes
     * @param expiry its expiry in epoch milliseconds; ignored unless the flags say that there is one
     * @param key holds the key, which is read by absolute access
     * @param keyPosition where in {@code key} it starts
     * @param keyLength its bytes
     * @param fingerprint 64 bits of the key's fingerprint, for the filter
     * @throws IllegalArgumentException if the segment cannot hold such a record
     */
    public void add(
            int kind,
            int flags,
            long sequence,
            long recordOffset,
            int recordLength,
            long expiry,
            ByteBuffer key,
            int keyPosition,
            int keyLength,
            long fingerprint)
            throws IOException {
        int kept = flags & HintFormat.EXPIRY;
        if (!HintFormat.legal(kind, kept, sequence, recordOffset, recordLength, keyLength, segmentLength)) {
            throw new IllegalArgumentException("no segment of " + segmentLength + " bytes has a record of kind " + kind
                    + ", sequence " + sequence + ", " + recordLength + " bytes and a key of " + keyLength
                    + " at offset " + recordOffset);
        }
        if (!sorter.add(kind, kept, sequence, recordOffset, recordLength, expiry, key, keyPosition, keyLength)) {
            writeRun();
            boolean unused =
                    sorter.add(kind, kept, sequence, recordOffset, recordLength, expiry, key, keyPosition, keyLength);
        }
        filter.add(fingerprint);
        entries++;
    }

    /**
     * Completes the hint, forces it and gives it its name. The directory is not forced, because a hint that a power cut
     * takes back is made again.
     *
     * @throws IOException if that fails; then {@link #close} deletes the file
     */
    public void finish() throws IOException {
        if (sorter.count() > 0) {
            writeRun();
        }
        writeIndex();
        ByteBuffer words = filter.words();
        ByteBuffer checksum = ByteBuffer.allocate(HintFormat.CHECKSUM_LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        long seed = HintFormat.filterSeed(storeId, segmentId);
        checksum.putInt(0, HintFormat.checksum(words, 0, words.limit()) ^ ChecksumMask.at(seed, offset));
        file.write(words, offset);
        file.write(checksum, offset + filter.length());
        int version = HintFormat.version(byKeys, index.isShortened());
        file.write(
                HintFormat.header(version, storeId, segmentId, segmentLength, segmentDigest, entries, filter.length()),
                0);
        file.force();
        file.close();
        directory.rename(file.name(), HintFile.name(segmentId));
        finished = true;
    }

    private void writeRun() throws IOException {
        sorter.sort();
        index.beginRun();
        for (int i = 0; i < sorter.count(); i++) {
            int length = sorter.length(i);
            if (payload > 0 && payload + length > HintFormat.USUAL_PAYLOAD && isLongEnough(i, payload + length)) {
                writeBlock();
            }
            HintCursor entry = sorter.entry(i);
            if (payload == 0) {
                int keyLength = i == 0 ? entry.keyLength() : sorter.separator(i);
                index.block(offset, entry.buffer(), entry.keyPosition(), keyLength);
            }
            append(entry, length);
        }
        HintCursor last = sorter.entry(sorter.count() - 1);
        writeBlock();
        index.endRun(offset, last.buffer(), last.keyPosition(), last.keyLength());
        sorter.clear();
    }

    /** Whether to end the block. Blocks are longer if keys are long and similar, so that the index stays small. */
    private boolean isLongEnough(int next, int wanted) {
        return wanted > HintFormat.MAX_PAYLOAD
                || payload >= BLOCK_TO_SEPARATOR * Math.min(sorter.separator(next), HintIndex.MOST_KEY);
    }

    private void append(HintCursor entry, int length) {
        int at = HintFormat.BLOCK_HEADER_LENGTH + payload;
        if (block.capacity() < at + length + HintFormat.CHECKSUM_LENGTH) {
            block = ByteBuffer.allocate(HintFormat.MAX_BLOCK)
                    .order(ByteOrder.LITTLE_ENDIAN)
                    .put(0, block, 0, at);
        }
        block.put(at, entry.buffer(), entry.position(), length);
        payload += length;
        blockEntries++;
    }

    private void writeIndex() throws IOException {
        ByteBuffer bytes = index.finish();
        int covered = bytes.limit() - HintFormat.CHECKSUM_LENGTH;
        long seed = HintFormat.indexSeed(storeId, segmentId);
        bytes.putInt(covered, HintFormat.checksum(bytes, 0, covered) ^ ChecksumMask.at(seed, offset));
        file.write(bytes, offset);
        offset += covered + HintFormat.CHECKSUM_LENGTH;
    }

    private void writeBlock() throws IOException {
        int covered = HintFormat.BLOCK_HEADER_LENGTH + payload;
        HintFormat.putBlockHeader(block, 0, payload, blockEntries);
        block.putInt(covered, HintFormat.checksum(block, 0, covered) ^ ChecksumMask.at(blockSeed, offset));
        int length = covered + HintFormat.CHECKSUM_LENGTH;
        file.write(block.position(0).limit(length), offset);
        block.clear();
        offset += length;
        payload = 0;
        blockEntries = 0;
    }

    /** Closes the file, and deletes it unless {@link #finish} has returned. */
    @Override
    public void close() throws IOException {
        if (!finished) {
            file.close();
            directory.delete(file.name());
        }
    }
}
