package io.stave.engine.format.hint;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.PerThread;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.NoSuchFileException;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Reads a hint and trusts only what is verified: first that it belongs to the segment, then each block before its
 * entries are used. Not thread-safe.
 */
public final class HintReader implements AutoCloseable {

    /** The bytes of an index that are read at a time: more than the longest fence. */
    private static final int INDEX_PIECE = 2 * HintIndex.MAX_FENCE;

    private static final PerThread<ByteBuffer> LOOKUP_BLOCK = new PerThread<>(() -> allocate(HintFormat.USUAL_BLOCK));

    private final ReadableFile file;
    private final StoreId storeId;
    private final long segmentId;
    private final long segmentLength;
    private final int version;
    private final long entries;
    private final int filterBytes;
    private final long blocksEnd;
    private final long filterOffset;

    private HintReader(
            ReadableFile file, StoreId storeId, long segmentId, ByteBuffer header, long blocksEnd, long filterOffset) {
        this.file = file;
        this.storeId = storeId;
        this.segmentId = segmentId;
        this.segmentLength = HintFormat.segmentLength(header);
        this.version = FileHeader.version(header);
        this.entries = HintFormat.entryCount(header);
        this.filterBytes = (int) HintFormat.filterBytes(header);
        this.blocksEnd = blocksEnd;
        this.filterOffset = filterOffset;
    }

    /**
     * Opens the hint of a sealed segment and verifies that it belongs to exactly that segment.
     *
     * @param segmentLength the length of the segment, from the MANIFEST
     * @param segmentDigest its digest, likewise
     * @throws BadHintException if there is none, it belongs to something else, or it cannot be read
     */
    public static HintReader open(
            StoreDirectory directory, StoreId storeId, long segmentId, long segmentLength, long segmentDigest)
            throws BadHintException {
        return open(directory, HintFile.name(segmentId), storeId, segmentId, segmentLength, segmentDigest);
    }

    /**
     * Opens a hint of any name and verifies it by its own header, whatever segment it belongs to.
     *
     * @throws BadHintException if it does not verify, or cannot be read
     */
    public static HintReader openAlone(StoreDirectory directory, String name) throws BadHintException {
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
    static HintReader bind(ReadableFile file, StoreId storeId, long segmentId, long segmentLength, long segmentDigest)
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
                                "it describes a segment of %d bytes with digest %016x, and this one has %d and %016x",
                                foundLength, foundDigest, segmentLength, segmentDigest),
                        FileHeader.OWN_OFFSET,
                        String.format("a segment of %d bytes with digest %016x", segmentLength, segmentDigest),
                        String.format("one of %d bytes with digest %016x", foundLength, foundDigest));
            }
            long filterBytes = HintFormat.filterBytes(header);
            long filterOffset = file.length() - filterBytes - HintFormat.CHECKSUM_LENGTH;
            if (!KeyFilter.legalLength(filterBytes) || filterOffset < FileHeader.LENGTH) {
                String impossible = "a filter of " + filterBytes + " bytes cannot be in a file of " + file.length();
                throw new BadHintException(
                        name,
                        impossible,
                        file.length(),
                        "a filter of " + filterBytes + " bytes behind the blocks",
                        "the end of the file");
            }
            long blocksEnd =
                    HintFormat.isSorted(FileHeader.version(header)) ? indexOffset(file, filterOffset) : filterOffset;
            return new HintReader(file, storeId, segmentId, header, blocksEnd, filterOffset);
        } catch (CorruptionException | FormatVersionException e) {
            throw new BadHintException(name, String.valueOf(e.getMessage()), e);
        } catch (IOException e) {
            throw new BadHintException(name, "it cannot be read", e);
        }
    }

    /**
     * Returns where the index begins that ends at {@code end}. The length that it reads for this is not verified yet;
     * with a wrong one the blocks would not verify.
     */
    private static long indexOffset(ReadableFile file, long end) throws IOException, BadHintException {
        long tail = end - HintIndex.TAIL_LENGTH;
        ByteBuffer length = ByteBuffer.allocate(4).order(ByteOrder.LITTLE_ENDIAN);
        long offset = tail < FileHeader.LENGTH || file.read(length, tail) < 4
                ? -1
                : tail - Integer.toUnsignedLong(length.getInt(0));
        if (offset < FileHeader.LENGTH) {
            throw new BadHintException(
                    file.name(),
                    "its index is longer than all there is before it",
                    tail,
                    "the length of an index",
                    "one that is too large");
        }
        return offset;
    }

    /**
     * Whether the hint certainly lists each key of the segment, even if two share a fingerprint.
     *
     * @param mostRecords the most records that the segment can have
     */
    public boolean listsAllKeys(long mostRecords) {
        return HintFormat.isByKeys(version) || entries >= mostRecords;
    }

    /** The number of entries: one for each key in the segment. */
    public long entries() {
        return entries;
    }

    /**
     * Shows all entries. The whole file is verified before the first entry is shown, so a visitor gets all or none.
     * This costs a second pass over a file that is then in the page cache.
     *
     * @throws BadHintException if anything does not verify; then no entry was shown, unless the file changed between
     *     the passes
     */
    public void read(HintVisitor visitor) throws BadHintException {
        read(new FileWindow(), visitor);
    }

    /** Does the same with the caller's window, to save an allocation for each hint. */
    public void read(FileWindow window, HintVisitor visitor) throws BadHintException {
        try {
            open(window);
            walk(window, null);
            walk(window, visitor);
        } catch (IOException e) {
            throw new BadHintException(file.name(), "it cannot be read", e);
        } finally {
            window.close();
        }
    }

    /** Shows all entries too, but verifies each block only before its own: it may have shown some when it throws. */
    void readOnce(FileWindow window, HintVisitor visitor) throws BadHintException {
        try {
            open(window);
            walk(window, visitor);
        } catch (IOException e) {
            throw new BadHintException(file.name(), "it cannot be read", e);
        } finally {
            window.close();
        }
    }

    /**
     * Begins a walk over the entries whose records lie at {@code from} or behind; it must end before this reader is
     * closed.
     */
    public HintWalk walk(long from) {
        return new HintWalk(this, FileHeader.LENGTH, from);
    }

    /** About how many bytes {@link #walk(long)} reads for all entries: those of the file once for each slice. */
    public long walkedBytes() {
        return isSorted() ? blocksEnd * (1 + blocksEnd / HintSorter.MOST) : blocksEnd;
    }

    /**
     * Returns the index of the blocks, or null if the entries are not sorted and there is none.
     *
     * @throws BadHintException if it does not verify
     */
    @Nullable
    HintIndex index() throws BadHintException {
        if (!HintFormat.isSorted(version)) {
            return null;
        }
        long runsEnd = filterOffset - HintIndex.TAIL_LENGTH;
        HintIndex.Parser parser = new HintIndex.Parser();
        boolean sensible = true;
        CRC32C crc = new CRC32C();
        ByteBuffer piece = allocate((int) Math.min(runsEnd - blocksEnd, INDEX_PIECE));
        for (long at = blocksEnd; at < runsEnd; ) {
            int begin = piece.position();
            int length = (int) Math.min(piece.remaining(), runsEnd - at);
            fill(piece.limit(begin + length), at);
            at += length;
            crc.update(piece.array(), begin, length);
            sensible &= parser.take(piece.flip());
            piece = sensible ? piece.compact() : piece.clear();
        }
        ByteBuffer tail = read(runsEnd, HintIndex.TAIL_LENGTH);
        int lengthLength = HintIndex.TAIL_LENGTH - HintFormat.CHECKSUM_LENGTH;
        crc.update(tail.array(), 0, lengthLength);
        int mask = ChecksumMask.at(HintFormat.indexSeed(storeId, segmentId), blocksEnd);
        verify("the index", blocksEnd, tail.getInt(lengthLength), (int) crc.getValue() ^ mask);
        if (!sensible || piece.position() > 0 || !parser.isComplete()) {
            throw bad("the index at offset " + blocksEnd + " makes no sense");
        }
        return parser.finish();
    }

    /**
     * Reads and verifies a block that the index names. Thread-safe.
     *
     * @param into the buffer to read into, if it is long enough
     * @throws BadHintException if the block does not verify
     */
    HintBlock readBlock(long at, int length, ByteBuffer into) throws BadHintException {
        HintBlock read = HintBlock.of(at, verifiedBlock(at, length, into), this);
        if (read == null) {
            throw badBlock(at, "has an invalid entry");
        }
        return read;
    }

    /** Returns a copy of the entry of a key in a block that the index names, or null. Thread-safe. */
    @Nullable
    HintCursor findInBlock(long at, int length, byte[] key) throws BadHintException {
        ByteBuffer block = verifiedBlock(at, length, LOOKUP_BLOCK.get());
        int end = length - HintFormat.CHECKSUM_LENGTH;
        int entry = HintFormat.findEntry(block, end, key);
        if (entry == end) {
            return null;
        }
        int entryLength = legalEntry(block, entry, end);
        if (entryLength == 0) {
            throw badBlock(at, "has an invalid entry");
        }
        HintCursor cursor = new HintCursor();
        cursor.set(allocate(entryLength).put(0, block, entry, entryLength), 0);
        return cursor;
    }

    private ByteBuffer verifiedBlock(long at, int length, ByteBuffer into) throws BadHintException {
        int payload = length - HintFormat.BLOCK_HEADER_LENGTH - HintFormat.CHECKSUM_LENGTH;
        if (payload < 1 || length > HintFormat.MAX_BLOCK) {
            throw badBlock(at, "has " + length + " bytes by the index");
        }
        ByteBuffer block =
                into.capacity() < length ? allocate(length) : into.clear().limit(length);
        fill(block, at);
        verifyBlock(block, 0, at, payload);
        if (HintFormat.payloadLength(block, 0) != payload) {
            throw badBlock(at, "has a different length than the index says");
        }
        return block;
    }

    /**
     * Returns the filter over the keys of the segment; reads no entry.
     *
     * @throws BadHintException if it does not verify
     */
    public KeyFilter filter() throws BadHintException {
        ByteBuffer words = allocate(filterBytes);
        readFilter(words);
        return new KeyFilter(words.clear());
    }

    /** Verifies the filter, and returns it as a view of {@code mapping}, which shows the whole file. Thread-safe. */
    KeyFilter filterIn(ByteBuffer mapping) throws BadHintException {
        readFilter(LOOKUP_BLOCK.get());
        return new KeyFilter(mapping.slice((int) filterOffset, filterBytes));
    }

    /** Reads and verifies the filter, in pieces if {@code buffer} is shorter. */
    private void readFilter(ByteBuffer buffer) throws BadHintException {
        CRC32C crc = new CRC32C();
        for (int done = 0; done < filterBytes; done += buffer.limit()) {
            fill(buffer.clear().limit(Math.min(buffer.capacity(), filterBytes - done)), filterOffset + done);
            crc.update(buffer.flip());
        }
        int stored =
                read(filterOffset + filterBytes, HintFormat.CHECKSUM_LENGTH).getInt(0);
        int mask = ChecksumMask.at(HintFormat.filterSeed(storeId, segmentId), filterOffset);
        verify("the filter", filterOffset, stored, (int) crc.getValue() ^ mask);
    }

    /** Whether the index and the filter verify, which {@link #read} does not need. */
    public boolean indexAndFilterVerify() {
        try {
            HintIndex unused = index();
            readFilter(allocate(Math.min(filterBytes, INDEX_PIECE)));
            return true;
        } catch (BadHintException e) {
            return false;
        }
    }

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    private ByteBuffer read(long from, int length) throws BadHintException {
        ByteBuffer bytes = allocate(length);
        fill(bytes, from);
        return bytes;
    }

    private void fill(ByteBuffer bytes, long from) throws BadHintException {
        try {
            file.read(bytes, from);
        } catch (IOException e) {
            throw new BadHintException(file.name(), "it cannot be read", e);
        }
        if (bytes.hasRemaining()) {
            throw new BadHintException(file.name(), "it became shorter while it was read");
        }
    }

    private void walk(FileWindow window, @Nullable HintVisitor visitor) throws IOException, BadHintException {
        HintCursor cursor = new HintCursor();
        long seen = 0;
        long at = FileHeader.LENGTH;
        while (at < blocksEnd) {
            int payload = verifiedPayload(window, at);
            int position = window.position(at);
            int count = HintFormat.blockEntries(window.buffer(), position);
            walkBlock(window.buffer(), position, payload, at, cursor, visitor);
            seen += count;
            at += HintFormat.BLOCK_HEADER_LENGTH + payload + HintFormat.CHECKSUM_LENGTH;
        }
        checkCount(seen);
    }

    /** Lets a window see all blocks. */
    void open(FileWindow window) {
        window.open(file, blocksEnd);
    }

    /** Where the blocks end. */
    long blocksEnd() {
        return blocksEnd;
    }

    long segmentLength() {
        return segmentLength;
    }

    /** Whether the entries are in the order of their keys, and not in that of the segment. */
    boolean isSorted() {
        return HintFormat.isSorted(version);
    }

    String fileName() {
        return file.name();
    }

    BadHintException bad(String reason) {
        return new BadHintException(file.name(), reason);
    }

    private BadHintException badBlock(long at, String how) {
        return new BadHintException(
                file.name(), "the block at offset " + at + " " + how, at, "a block of entries", "one that " + how);
    }

    /** Fails unless the blocks have as many entries as the header says. */
    void checkCount(long seen) throws BadHintException {
        if (seen != entries) {
            throw new BadHintException(
                    file.name(),
                    "it has " + seen + " entries where its header says " + entries,
                    FileHeader.LENGTH,
                    entries + " entries",
                    seen + " entries");
        }
    }

    /** Returns the payload length of the block at {@code at}, which is in the window and has been verified. */
    int verifiedPayload(FileWindow window, long at) throws IOException, BadHintException {
        if (!window.load(at, HintFormat.BLOCK_HEADER_LENGTH)) {
            throw badBlock(at, "is cut off");
        }
        // Until the checksum verifies this length only chooses the bytes to check, and it is bounded first.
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
        int mask = ChecksumMask.at(HintFormat.blockSeed(storeId, segmentId), at);
        int stored = buffer.getInt(position + covered);
        verify("the block", at, stored, HintFormat.checksum(buffer, position, covered) ^ mask);
    }

    private void verify(String what, long at, int stored, int computed) throws BadHintException {
        if (stored != computed) {
            throw new BadHintException(
                    file.name(),
                    String.format("%s at offset %d has checksum %08x and should have %08x", what, at, stored, computed),
                    at,
                    String.format("%s with checksum %08x", what, stored),
                    String.format("bytes whose checksum is %08x", computed));
        }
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
            int length = legalEntry(buffer, at, end);
            if (length == 0) {
                throw new BadHintException(
                        file.name(),
                        "entry " + i + " of the block at offset " + blockOffset + " makes no sense",
                        blockOffset,
                        "entries that can be",
                        "entry " + i + ", which cannot");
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

    /** Returns the length of the entry at {@code at}, or 0 if it makes no sense. */
    int legalEntry(ByteBuffer buffer, int at, int end) {
        if (end - at < HintFormat.ENTRY_HEADER_LENGTH) {
            return 0;
        }
        int flags = HintFormat.flags(buffer, at);
        int keyLength = HintFormat.keyLength(buffer, at);
        int length = HintFormat.entryLength(flags, keyLength);
        boolean legal = HintFormat.legal(
                HintFormat.kind(buffer, at),
                flags,
                HintFormat.sequence(buffer, at),
                HintFormat.offset(buffer, at),
                HintFormat.recordLength(buffer, at),
                keyLength,
                segmentLength);
        return legal && length <= end - at ? length : 0;
    }

    /** Closes the file. */
    @Override
    public void close() {
        close(file);
    }

    /** Ignores a failure, because the file was only read. */
    private static void close(ReadableFile file) {
        try {
            file.close();
        } catch (IOException e) {
            System.getLogger(HintReader.class.getName()).log(System.Logger.Level.DEBUG, "closing " + file.name(), e);
        }
    }
}
