package io.stave.engine.format.hint;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.keydir.KeyHash;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads a hint file, verifying first that it matches its segment and then each block before use. Not thread-safe. */
public final class HintReader implements AutoCloseable {

    private final ReadableFile file;
    private final long segmentLength;
    private final int version;
    private final long entries;
    private final long blocksEnd;
    private final HintBlocks blocks;
    private final HintTrailer trailer;

    private HintReader(
            ReadableFile file, StoreId storeId, long segmentId, ByteBuffer header, long blocksEnd, long filterOffset) {
        this.file = file;
        this.segmentLength = HintFormat.segmentLength(header);
        this.version = FileHeader.version(header);
        this.entries = HintFormat.entryCount(header);
        this.blocksEnd = blocksEnd;
        HintInput input = new HintInput(file, storeId, segmentId);
        this.blocks = new HintBlocks(input, blocksEnd, entries, segmentLength);
        this.trailer = new HintTrailer(input, blocksEnd, filterOffset, (int) HintFormat.filterBytes(header));
    }

    /**
     * Opens the hint file of a sealed segment and verifies that it describes exactly that segment.
     *
     * @param segmentLength the segment's length according to the MANIFEST
     * @param segmentDigest the segment's digest according to the MANIFEST
     * @throws BadHintException if the file is missing, unreadable, or describes another segment
     */
    public static HintReader open(
            StoreDirectory directory, StoreId storeId, long segmentId, long segmentLength, long segmentDigest)
            throws BadHintException {
        return open(directory, HintFile.name(segmentId), storeId, segmentId, segmentLength, segmentDigest);
    }

    /**
     * Opens a hint file by name, checking it only against its own header.
     *
     * @throws BadHintException if it is corrupt or unreadable
     */
    public static HintReader openStandalone(StoreDirectory directory, String name) throws BadHintException {
        HintHeader header = HintHeader.read(directory, name);
        return open(
                directory, name, header.storeId(), header.segmentId(), header.segmentLength(), header.segmentDigest());
    }

    private static HintReader open(
            StoreDirectory directory,
            String name,
            StoreId storeId,
            long segmentId,
            long segmentLength,
            long segmentDigest)
            throws BadHintException {
        ReadableFile file;
        try {
            file = directory.open(name);
        } catch (NoSuchFileException e) {
            throw new BadHintException(name, "there is no such file", e);
        } catch (IOException e) {
            throw new BadHintException(name, "it cannot be opened", e);
        }
        try {
            return bind(file, storeId, segmentId, segmentLength, segmentDigest);
        } catch (BadHintException | RuntimeException | Error e) {
            close(file);
            throw e;
        }
    }

    /** Verifies the header of an open file, as {@link #open} does. */
    private static HintReader bind(
            ReadableFile file, StoreId storeId, long segmentId, long segmentLength, long segmentDigest)
            throws BadHintException {
        String name = file.name();
        try {
            ByteBuffer header = FileHeader.read(file, HintFormat.MAGIC, HintFormat.NEWEST_VERSION);
            FileHeader.verifyIdentity(header, name, storeId, segmentId);
            long foundLength = HintFormat.segmentLength(header);
            long foundDigest = HintFormat.segmentDigest(header);
            if (foundLength != segmentLength || foundDigest != segmentDigest) {
                throw new BadHintException(
                        name,
                        String.format(
                                "it describes a segment of %d bytes with digest %016x, but the segment has %d bytes and digest %016x",
                                foundLength, foundDigest, segmentLength, segmentDigest),
                        FileHeader.FIELDS_OFFSET,
                        String.format("a segment of %d bytes with digest %016x", segmentLength, segmentDigest),
                        String.format("one of %d bytes with digest %016x", foundLength, foundDigest));
            }
            long filterBytes = HintFormat.filterBytes(header);
            long filterOffset = file.length() - filterBytes - HintFormat.CHECKSUM_LENGTH;
            if (!KeyFilter.isValidLength(filterBytes) || filterOffset < FileHeader.LENGTH) {
                String impossible =
                        "a filter of " + filterBytes + " bytes is invalid in a file of " + file.length() + " bytes";
                throw new BadHintException(
                        name,
                        impossible,
                        file.length(),
                        "a filter of " + filterBytes + " bytes after the blocks",
                        "the end of the file");
            }
            long blocksEnd = HintFormat.isSorted(FileHeader.version(header))
                    ? HintTrailer.indexOffset(file, filterOffset)
                    : filterOffset;
            return new HintReader(file, storeId, segmentId, header, blocksEnd, filterOffset);
        } catch (CorruptionException | FormatVersionException e) {
            throw new BadHintException(name, String.valueOf(e.getMessage()), e);
        } catch (IOException e) {
            throw new BadHintException(name, "it cannot be read", e);
        }
    }

    /**
     * Whether the hint file is guaranteed to list every key in the segment, even if fingerprints collide.
     *
     * @param maxRecords an upper bound on the segment's record count
     */
    public boolean listsAllKeys(long maxRecords) {
        return HintFormat.listsAllKeys(version) || entries >= maxRecords;
    }

    /** The number of entries, one per key in the segment. */
    public long entries() {
        return entries;
    }

    /**
     * Visits all entries, or none: every block is verified before the first entry is visited. The second pass reads
     * from the page cache.
     *
     * @throws BadHintException if a block is corrupt. No entry has been visited then, unless the file changed between
     *     the passes
     */
    public void read(HintVisitor visitor) throws BadHintException {
        read(new FileWindow(), visitor);
    }

    /** Like {@link #read(HintVisitor)}, but reuses the caller's window. */
    public void read(FileWindow window, HintVisitor visitor) throws BadHintException {
        try {
            window.open(file, blocksEnd);
            blocks.walk(window, null);
            blocks.walk(window, visitor);
        } catch (IOException e) {
            throw new BadHintException(file.name(), "it cannot be read", e);
        } finally {
            window.close();
        }
    }

    /** Visits all entries in a single pass, so some may have been visited when it throws. */
    public void readOnce(FileWindow window, HintVisitor visitor) throws BadHintException {
        try {
            window.open(file, blocksEnd);
            blocks.walk(window, visitor);
        } catch (IOException e) {
            throw new BadHintException(file.name(), "it cannot be read", e);
        } finally {
            window.close();
        }
    }

    /** The blocks of a sorted run, as a range of the file. */
    public record Run(long from, long to) {
        public long length() {
            return to - from;
        }
    }

    /**
     * Returns the sorted runs in file order. An unsorted hint file has none.
     *
     * @throws BadHintException if the index is corrupt
     */
    public List<Run> runs() throws BadHintException {
        HintIndex index = index();
        return index == null
                ? List.of()
                : IntStream.range(0, index.runs())
                        .mapToObj(run -> new Run(
                                index.offset(index.firstFence(run)), index.offset(index.firstFence(run + 1) - 1)))
                        .toList();
    }

    /** Like {@link #readOnce(FileWindow, HintVisitor)}, for one run. */
    public void readOnce(FileWindow window, Run run, HintVisitor visitor) throws BadHintException {
        try {
            window.open(file, run.to());
            blocks.walk(window, run.from(), run.to(), visitor);
        } catch (IOException e) {
            throw new BadHintException(file.name(), "it cannot be read", e);
        } finally {
            window.close();
        }
    }

    /**
     * Returns an iterator over the entries for records at or after offset {@code from}. It is valid until this reader
     * is closed.
     */
    public HintWalk walk(long from) {
        return new HintWalk(this, from);
    }

    /** Estimates the bytes read by a full {@link #walk(long)}, which reads the file once per slice. */
    long walkedBytes() {
        return blocksEnd * (1 + blocksEnd / HintSorter.MAX_BYTES);
    }

    /**
     * Returns the block index, or null for an unsorted hint file.
     *
     * @throws BadHintException if the index is corrupt
     */
    @Nullable
    HintIndex index() throws BadHintException {
        return isSorted() ? trailer.index() : null;
    }

    /**
     * Reads the Bloom filter, without reading any entries.
     *
     * @throws BadHintException if the filter is corrupt
     */
    public KeyFilter filter() throws BadHintException {
        return trailer.filter();
    }

    /** Verifies the parts that {@link #read} does not. */
    public void verifyIndexAndFilter(KeyHash hash) throws BadHintException {
        HintIndex unused = index();
        trailer.verifyFilter();
        verifySecret(hash);
    }

    /**
     * Verifies that the filter admits the file's first keys. One that was built with another secret, before a repair,
     * has a valid checksum but would deny keys that the segment holds. Thread-safe.
     */
    public void verifySecret(KeyHash hash) throws BadHintException {
        if (entries > 0) {
            trailer.verifySecret(hash, blocks.first());
        }
    }

    /**
     * Visits the entries of every intact block in file order, for diagnosis.
     *
     * @return the first failure of each damaged range
     */
    public List<BadHintException> salvage(HintVisitor visitor) throws IOException {
        return blocks.salvage(visitor);
    }

    /** Maps the file up to the end of its blocks. The caller releases the mapping. */
    Mapping mapBlocks() throws BadHintException {
        try {
            return file.map(Math.min(blocksEnd, StoreDirectory.MAX_MAPPING));
        } catch (IOException e) {
            throw new BadHintException(file.name(), "it cannot be mapped", e);
        }
    }

    HintBlocks blocks() {
        return blocks;
    }

    long segmentLength() {
        return segmentLength;
    }

    /** Whether the entries are in key order instead of segment order. */
    boolean isSorted() {
        return HintFormat.isSorted(version);
    }

    String fileName() {
        return file.name();
    }

    BadHintException bad(String reason) {
        return new BadHintException(file.name(), reason);
    }

    @Override
    public void close() {
        close(file);
    }

    /** A failure is only logged, since the file was not written. */
    private static void close(ReadableFile file) {
        try {
            file.close();
        } catch (IOException e) {
            System.getLogger(HintReader.class.getName()).log(System.Logger.Level.DEBUG, "closing " + file.name(), e);
        }
    }
}
