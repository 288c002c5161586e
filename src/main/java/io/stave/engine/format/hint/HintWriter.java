package io.stave.engine.format.hint;

import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.Closeable;
import java.io.IOException;

/**
 * Writes a hint file from unsorted entries. They are sorted in memory, and each full {@link HintSorter} becomes one run
 * of a {@link RunWriter}.
 *
 * <p>The caller adds, in any order, the segment's latest record for each key, including tombstones and regardless of
 * other segments. Not thread-safe.
 */
public final class HintWriter implements Closeable {

    private final RunWriter runs;
    private final long segmentLength;
    private final long segmentDigest;
    private final HintSorter sorter = new HintSorter();

    private HintWriter(RunWriter runs, long segmentLength, long segmentDigest) {
        this.runs = runs;
        this.segmentLength = segmentLength;
        this.segmentDigest = segmentDigest;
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
        return new HintWriter(
                RunWriter.create(directory, storeId, segmentId, byKeys, expectedKeys), segmentLength, segmentDigest);
    }

    /**
     * Estimates the bytes that a record adds to a hint file, including its share of the filter, index and checksums.
     */
    public static int bytesFor(int keyLength, boolean expires) {
        return HintFormat.entryLength(expires ? HintFormat.EXPIRY : 0, keyLength)
                + 2
                + keyLength / RunWriter.BLOCK_TO_SEPARATOR;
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
        runs.filter().add(fingerprint);
    }

    /** Completes the file; see {@link RunWriter#finish}. */
    public void finish() throws IOException {
        writeRun();
        runs.finish(segmentLength, segmentDigest);
    }

    private void writeRun() throws IOException {
        sorter.sort();
        for (int i = 0; i < sorter.count(); i++) {
            runs.add(sorter.entry(i));
        }
        runs.endRun();
        sorter.clear();
    }

    /** Closes and deletes the file, unless {@link #finish} succeeded. */
    @Override
    public void close() throws IOException {
        runs.close();
    }
}
