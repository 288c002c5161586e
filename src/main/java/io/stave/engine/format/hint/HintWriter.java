package io.stave.engine.format.hint;

import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.PieceWriter;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Writes a hint file under a temporary name, header last, then syncs and renames it. Entries are sorted in memory, and
 * each full {@link HintSorter} becomes one run.
 *
 * <p>The caller adds, in any order, the segment's latest record for each key, including tombstones and regardless of
 * other segments. Not thread-safe.
 */
public final class HintWriter implements Closeable {

    /** The minimum ratio of a block's size to the length of the next block's fence key. */
    private static final int BLOCK_TO_SEPARATOR = 64;

    private final StoreDirectory directory;
    private final WritableFile file;
    private final PieceWriter output;
    private final StoreId storeId;
    private final long segmentId;
    private final long segmentLength;
    private final long segmentDigest;
    private final boolean byKeys;
    private final long blockSeed;
    private final KeyFilter filter;
    private final HintSorter sorter = new HintSorter();
    private final HintIndex.Builder index = new HintIndex.Builder();
    private ByteBuffer block = ByteBuffer.allocate(HintFormat.TARGET_BLOCK).order(ByteOrder.LITTLE_ENDIAN);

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
        this.output = new PieceWriter(file, FileHeader.LENGTH);
        this.storeId = storeId;
        this.segmentId = segmentId;
        this.segmentLength = segmentLength;
        this.segmentDigest = segmentDigest;
        this.blockSeed = HintFormat.blockSeed(storeId, segmentId);
        this.filter = KeyFilter.forKeys(expectedKeys);
    }

    /**
     * Starts a hint file, replacing any leftover from an earlier attempt.
     *
     * @param segmentLength the segment's final length
     * @param segmentDigest the segment's digest
     * @param byKeys whether every key will be added, even if fingerprints collide
     * @param expectedKeys the estimated entry count, used to size the filter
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

    /**
     * Estimates the bytes that a record adds to a hint file, including its share of the filter, index and checksums.
     */
    public static int bytesFor(int keyLength, boolean expires) {
        return HintFormat.entryLength(expires ? HintFormat.EXPIRY : 0, keyLength) + 2 + keyLength / BLOCK_TO_SEPARATOR;
    }

    /**
     * Adds the entry for one key.
     *
     * @param fingerprint 64 bits of the key's fingerprint, for the filter
     * @throws IllegalArgumentException if the segment cannot contain such a record
     */
    public void add(KeyEntry entry, long fingerprint) throws IOException {
        int flags = entry.flags() & HintFormat.EXPIRY;
        if (!HintFormat.isValid(
                entry.kind(),
                flags,
                entry.sequence(),
                entry.offset(),
                entry.length(),
                entry.keyLength(),
                segmentLength)) {
            throw new IllegalArgumentException("invalid entry for a segment of " + segmentLength + " bytes: kind "
                    + entry.kind() + ", sequence " + entry.sequence() + ", " + entry.length() + " bytes, key length "
                    + entry.keyLength() + " at offset " + entry.offset());
        }
        if (!sorter.add(entry)) {
            writeRun();
            boolean unused = sorter.add(entry);
        }
        filter.add(fingerprint);
        entries++;
    }

    /**
     * Completes, syncs and renames the file. The directory is not synced, because a lost hint file is simply rebuilt.
     *
     * @throws IOException on failure, in which case {@link #close} deletes the file
     */
    public void finish() throws IOException {
        if (sorter.count() > 0) {
            writeRun();
        }
        writeIndex();
        ByteBuffer words = filter.words();
        ByteBuffer checksum = ByteBuffer.allocate(HintFormat.CHECKSUM_LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        long seed = HintFormat.filterSeed(storeId, segmentId);
        checksum.putInt(0, HintFormat.checksum(words, 0, words.limit()) ^ ChecksumMask.at(seed, output.position()));
        output.append(words);
        output.append(checksum);
        output.flush();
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
            if (payload > 0 && payload + length > HintFormat.TARGET_PAYLOAD && isLongEnough(i, payload + length)) {
                writeBlock();
            }
            HintCursor entry = sorter.entry(i);
            if (payload == 0) {
                int keyLength = i == 0 ? entry.keyLength() : sorter.separator(i);
                index.block(output.position(), entry.buffer(), entry.keyPosition(), keyLength);
            }
            append(entry, length);
        }
        HintCursor last = sorter.entry(sorter.count() - 1);
        writeBlock();
        index.endRun(output.position(), last.buffer(), last.keyPosition(), last.keyLength());
        sorter.clear();
    }

    /** Whether to end the block. Long keys with shared prefixes get larger blocks, which keeps the index small. */
    private boolean isLongEnough(int next, int wanted) {
        return wanted > HintFormat.MAX_PAYLOAD
                || payload >= BLOCK_TO_SEPARATOR * Math.min(sorter.separator(next), HintIndex.MAX_FENCE_KEY);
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
        bytes.putInt(covered, HintFormat.checksum(bytes, 0, covered) ^ ChecksumMask.at(seed, output.position()));
        output.append(bytes);
    }

    private void writeBlock() throws IOException {
        int covered = HintFormat.BLOCK_HEADER_LENGTH + payload;
        HintFormat.putBlockHeader(block, 0, payload, blockEntries);
        block.putInt(covered, HintFormat.checksum(block, 0, covered) ^ ChecksumMask.at(blockSeed, output.position()));
        int length = covered + HintFormat.CHECKSUM_LENGTH;
        output.append(block.position(0).limit(length));
        block.clear();
        payload = 0;
        blockEntries = 0;
    }

    /** Closes and deletes the file, unless {@link #finish} succeeded. */
    @Override
    public void close() throws IOException {
        if (!finished) {
            file.close();
            directory.delete(file.name());
        }
    }
}
