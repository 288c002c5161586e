package io.stave.engine.format.hint;

import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.IncrementalSyncFile;
import io.stave.engine.io.PieceWriter;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Writes a hint file from runs of entries in key order: under a temporary name, header last, then synced and renamed.
 * No key may be added twice. Not thread-safe.
 */
@SuppressWarnings("ByteBufferBackingArray") // whole heap buffers, so their array offset is 0
public final class RunWriter implements Closeable {

    /** The minimum ratio of a block's size to the length of the next block's fence key. */
    static final int BLOCK_TO_SEPARATOR = 64;

    private final StoreDirectory directory;
    private final WritableFile file;
    private final PieceWriter output;
    private final StoreId storeId;
    private final long segmentId;
    private final boolean byKeys;
    private final long blockSeed;
    private final KeyFilter filter;
    private final HintIndex.Builder index = new HintIndex.Builder();
    private ByteBuffer block = HintFormat.allocate(HintFormat.TARGET_BLOCK);

    private int payload;
    private int blockEntries;
    private int entries;
    private boolean finished;

    // The key that was added last, in the block.
    private int lastKey;
    private int lastKeyLength;

    private RunWriter(
            StoreDirectory directory,
            WritableFile file,
            StoreId storeId,
            long segmentId,
            boolean byKeys,
            KeyFilter filter) {
        this.byKeys = byKeys;
        this.directory = directory;
        this.file = file;
        this.output = new PieceWriter(file, FileHeader.LENGTH);
        this.storeId = storeId;
        this.segmentId = segmentId;
        this.blockSeed = HintFormat.blockSeed(storeId, segmentId);
        this.filter = filter;
    }

    /**
     * Starts a hint file, replacing any leftover from an earlier attempt.
     *
     * @param byKeys whether every key will be added, even if fingerprints collide
     * @param expectedKeys the estimated entry count, used to size the filter
     */
    public static RunWriter create(
            StoreDirectory directory, StoreId storeId, long segmentId, boolean byKeys, long expectedKeys)
            throws IOException {
        KeyFilter filter = KeyFilter.forKeys(expectedKeys); // before the file, in case memory runs out
        String name = HintFile.temporaryName(segmentId);
        directory.delete(name);
        return new RunWriter(
                directory, new IncrementalSyncFile(directory.create(name)), storeId, segmentId, byKeys, filter);
    }

    /** The filter of the file, to which the caller must add every key. */
    public KeyFilter filter() {
        return filter;
    }

    /** Appends an entry to the current run, or starts a run with it. Its key must exceed the run's last. */
    public void add(HintCursor entry) throws IOException {
        int length = HintFormat.entryLength(entry.flags(), entry.keyLength());
        if (payload == 0) {
            index.beginRun();
            index.block(output.position(), entry.buffer(), entry.keyPosition(), entry.keyLength());
        } else if (payload + length > HintFormat.TARGET_PAYLOAD) {
            // Long keys with shared prefixes get larger blocks, which keeps the index small.
            int separator = separator(entry);
            if (payload + length > HintFormat.MAX_PAYLOAD
                    || payload >= BLOCK_TO_SEPARATOR * Math.min(separator, HintIndex.MAX_FENCE_KEY)) {
                writeBlock();
                index.block(output.position(), entry.buffer(), entry.keyPosition(), separator);
            }
        }
        int at = HintFormat.BLOCK_HEADER_LENGTH + payload;
        if (block.capacity() < at + length + HintFormat.CHECKSUM_LENGTH) {
            block = HintFormat.allocate(HintFormat.MAX_BLOCK).put(0, block, 0, at);
        }
        System.arraycopy(entry.buffer().array(), entry.position(), block.array(), at, length);
        lastKey = HintFormat.keyPosition(at, entry.flags());
        lastKeyLength = entry.keyLength();
        payload += length;
        blockEntries++;
        entries++;
    }

    /** Returns the length of the shortest prefix that distinguishes an entry's key from the last one. */
    private int separator(HintCursor entry) {
        int key = entry.keyPosition();
        int length = entry.keyLength();
        int same = Arrays.mismatch(
                block.array(), lastKey, lastKey + lastKeyLength, entry.buffer().array(), key, key + length);
        return same < 0 ? length : Math.min(same + 1, length);
    }

    /** Ends the current run, if there is one. */
    public void endRun() throws IOException {
        if (payload > 0) {
            writeBlock();
            index.endRun(output.position(), block, lastKey, lastKeyLength);
        }
    }

    /**
     * Completes, syncs and renames the file. The directory is not synced, because a lost hint file is simply rebuilt.
     *
     * @throws IOException on failure, in which case {@link #close} deletes the file
     */
    public void finish(long segmentLength, long segmentDigest) throws IOException {
        endRun();
        writeIndex();
        ByteBuffer words = filter.words();
        ByteBuffer checksum = HintFormat.allocate(HintFormat.CHECKSUM_LENGTH);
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
