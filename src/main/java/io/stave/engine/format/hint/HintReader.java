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
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Reads a hint file, verifying first that it matches its segment and then each block before use. Not thread-safe. */
public final class HintReader implements AutoCloseable {

    /** The read size for the index, which exceeds the longest fence. */
    private static final int INDEX_READ_SIZE = 2 * HintIndex.MAX_FENCE;

    /** A foreign filter admits one key in 160, so it passes this many with a probability below 2^-40. */
    private static final int SAMPLED_KEYS = 6;

    private static final PerThread<ByteBuffer> LOOKUP_BLOCK = new PerThread<>(() -> allocate(HintFormat.TARGET_BLOCK));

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
     * Returns the start offset of the index that ends at {@code end}. The stored length is not yet verified, but a
     * wrong one would make block verification fail.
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
                    "its index length exceeds the file",
                    tail,
                    "the length of an index",
                    "one that is too large");
        }
        return offset;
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
            walk(window, null);
            walk(window, visitor);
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
            walk(window, visitor);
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
    @SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer, so its array offset is 0
    HintIndex index() throws BadHintException {
        if (!HintFormat.isSorted(version)) {
            return null;
        }
        long runsEnd = filterOffset - HintIndex.TAIL_LENGTH;
        HintIndex.Parser parser = new HintIndex.Parser();
        boolean sensible = true;
        CRC32C crc = new CRC32C();
        ByteBuffer piece = allocate((int) Math.min(runsEnd - blocksEnd, INDEX_READ_SIZE));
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
            throw bad("the index at offset " + blocksEnd + " is malformed");
        }
        return parser.finish();
    }

    /**
     * Reads and verifies a block located through the index. Thread-safe.
     *
     * @param into the buffer to use, if it is large enough
     * @throws BadHintException if the block is corrupt
     */
    HintBlock readBlock(long at, int length, ByteBuffer into) throws BadHintException {
        HintBlock read = HintBlock.of(at, verifiedBlock(at, length, into), this);
        if (read == null) {
            throw badBlock(at, "has an invalid entry");
        }
        return read;
    }

    /** Returns a copy of a key's entry from a block located through the index, or null. Thread-safe. */
    @Nullable
    HintCursor findInBlock(long at, int length, byte[] key) throws BadHintException {
        ByteBuffer block = verifiedBlock(at, length, LOOKUP_BLOCK.get());
        int end = length - HintFormat.CHECKSUM_LENGTH;
        int entry = HintFormat.findEntry(block, end, key);
        if (entry == end) {
            return null;
        }
        int entryLength = validEntryLength(block, entry, end);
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
            throw badBlock(at, "cannot have " + length + " bytes");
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
     * Reads the Bloom filter, without reading any entries.
     *
     * @throws BadHintException if the filter is corrupt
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

    /** Reads and verifies the filter, in chunks if it does not fit in {@code buffer}. */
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

    /** Verifies the parts that {@link #read} does not. */
    public void verifyIndexAndFilter(KeyHash hash) throws BadHintException {
        HintIndex unused = index();
        readFilter(allocate(Math.min(filterBytes, INDEX_READ_SIZE)));
        verifySecret(hash);
    }

    /**
     * Verifies that the filter admits the file's first keys. One that was built with another secret, before a repair,
     * has a valid checksum but would deny keys that the segment holds. Thread-safe.
     */
    public void verifySecret(KeyHash hash) throws BadHintException {
        if (entries == 0) {
            return;
        }
        int payload = HintFormat.payloadLength(read(FileHeader.LENGTH, HintFormat.BLOCK_HEADER_LENGTH), 0);
        int length = HintFormat.BLOCK_HEADER_LENGTH + payload + HintFormat.CHECKSUM_LENGTH;
        HintBlock block = readBlock(FileHeader.LENGTH, length, LOOKUP_BLOCK.get());
        HintCursor entry = new HintCursor();
        Fingerprint fingerprint = new Fingerprint();
        for (int i = 0; i < Math.min(SAMPLED_KEYS, block.count()); i++) {
            entry.set(block.bytes(), block.places()[i]);
            hash.hash(entry.buffer(), entry.keyPosition(), entry.keyLength(), fingerprint);
            long at = filterOffset + KeyFilter.block(fingerprint.high, filterBytes / KeyFilter.BLOCK_LENGTH);
            if (!new KeyFilter(read(at, KeyFilter.BLOCK_LENGTH)).mayContain(fingerprint.high)) {
                throw bad("its filter was not built with this store's secret");
            }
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
            throw new BadHintException(file.name(), "it was truncated during the read");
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

    /**
     * Visits the entries of every intact block in file order, for diagnosis. After damage it tries each offset: a
     * block's checksum depends on its position, so only a real block verifies.
     *
     * @return the first failure of each damaged range
     */
    public List<BadHintException> salvage(HintVisitor visitor) throws IOException {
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

    private BadHintException badBlock(long at, String problem) {
        return new BadHintException(
                file.name(),
                "the block at offset " + at + " " + problem,
                at,
                "a block of entries",
                "one that " + problem);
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
    int validEntryLength(ByteBuffer buffer, int at, int end) {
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
