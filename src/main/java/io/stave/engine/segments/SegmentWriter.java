package io.stave.engine.segments;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.segment.CompressedRecords;
import io.stave.engine.format.segment.Digest;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentCompression;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.PageCache;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Writes a complete segment from verified records, for a merge or a repair. The copies keep their sequences but get new
 * checksums, which depend on their location.
 *
 * <p>A compressed segment starts and ends with its dictionary; see {@link CompressedRecords}.
 *
 * <p>The MANIFEST does not list the file yet, so a failure has no effect on the store. Not thread-safe.
 */
public final class SegmentWriter implements Closeable {

    /** Small enough to stay in the CPU cache next to the input's buffer. */
    private static final int BUFFER = 256 << 10;

    private final StoreId storeId;
    private final long id;
    private final long nonce;
    private final long maskSeed;
    private final WritableFile file;
    private final Output output;
    private final Digest digest;
    private final @Nullable Dictionary dictionary;
    private ByteBuffer buffer;
    private long written;
    private long savedBytes;
    private long minSequence = Long.MAX_VALUE;
    private long maxSequence;

    // A CRC is linear, so clearing the batch flag flips the same checksum bits in all records of one length.
    private int flagChange;
    private int flagChangeLength;

    /** A hook around each file write. {@code WritableFile::write} is the plain implementation. */
    @FunctionalInterface
    public interface Output {
        /** Writes the bytes from position to limit. */
        void write(WritableFile file, ByteBuffer bytes, long position) throws IOException;
    }

    private SegmentWriter(
            SegmentHeader header,
            WritableFile file,
            ByteBuffer buffer,
            Output output,
            @Nullable Dictionary dictionary) {
        this.storeId = header.storeId();
        this.id = header.segmentId();
        this.nonce = header.nonce();
        this.maskSeed = RecordFormat.maskSeed(storeId, id);
        this.file = file;
        this.buffer = buffer;
        this.output = output;
        this.digest = new Digest(id);
        this.dictionary = dictionary;
    }

    /**
     * Creates the file.
     *
     * @param expected its expected length, to avoid allocating an oversized buffer
     * @param dictionary the dictionary of all compressed values, or null for an uncompressed segment
     */
    public static SegmentWriter create(
            StoreDirectory directory,
            StoreId storeId,
            long id,
            long nonce,
            long expected,
            @Nullable Dictionary dictionary,
            Output output)
            throws IOException {
        SegmentHeader header = new SegmentHeader(storeId, id, 0, 0, dictionary != null, false, nonce);
        return create(directory, header, expected, dictionary, output);
    }

    /** Creates a file for {@link #appendDrop}. */
    public static SegmentWriter createForDrops(StoreDirectory directory, StoreId storeId, long id) throws IOException {
        return create(
                directory,
                new SegmentHeader(storeId, id, 0, 0, false, true, directory.newNonce()),
                BUFFER,
                null,
                WritableFile::write);
    }

    private static SegmentWriter create(
            StoreDirectory directory,
            SegmentHeader header,
            long expected,
            @Nullable Dictionary dictionary,
            Output output)
            throws IOException {

        // Allocate before creating the file, in case memory runs out.
        int bytes = (int) Math.max(SegmentHeader.LENGTH + recordLength(dictionary), Math.min(BUFFER, expected));
        ByteBuffer buffer = ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
        buffer.put(header.encode());
        SegmentWriter writer = new SegmentWriter(
                header, directory.create(SegmentNames.segment(header.segmentId())), buffer, output, dictionary);
        writer.appendDictionary(); // fits into the buffer, so it cannot fail
        return writer;
    }

    private static int recordLength(@Nullable Dictionary dictionary) {
        return dictionary == null ? 0 : RecordFormat.length(0, dictionary.length(), false);
    }

    private void appendDictionary() throws IOException {
        if (dictionary != null) {
            int length = recordLength(dictionary);
            int at = reserve(length);
            RecordFormat.putHeader(buffer, at, RecordKind.DICTIONARY, 0, 0, 0, dictionary.length());
            dictionary.copyTo(buffer, RecordFormat.valueOffset(at, 0, 0));
            add(at, length, RecordFormat.checksum(buffer, at, length));
        }
    }

    /** The length so far, which is also the offset of the next record. */
    public long length() {
        return written + buffer.position();
    }

    /** Whether no record has been appended. */
    public boolean isEmpty() {
        return maxSequence == 0;
    }

    /**
     * Appends a copy of a record, clearing its batch flag so that it stands alone (I5). If it is compressed, this
     * segment must have the same dictionary.
     */
    public void append(RecordCursor record) throws IOException {
        append(record, RecordFormat.checksum(record.buffer(), record.position(), record.length()));
    }

    /** The same for a record whose unmasked checksum is known. */
    public void append(RecordCursor record, int checksum) throws IOException {
        int length = record.length();
        int at = reserve(length);
        buffer.put(at, record.buffer(), record.position(), length);
        boolean inBatch = (record.flags() & RecordFormat.CONTINUES) != 0;
        if (inBatch) {
            RecordFormat.putFlags(buffer, at, record.flags() & ~RecordFormat.CONTINUES);
            if (length != flagChangeLength) {
                flagChange = checksum ^ RecordFormat.checksum(buffer, at, length);
                flagChangeLength = length;
            }
        }
        add(at, length, inBatch ? checksum ^ flagChange : checksum, record.sequence());
        savedBytes += record.valueLength() - record.storedValueLength();
    }

    /**
     * Appends a copy of a put whose value is encoded differently.
     *
     * @param value the uncompressed value, or a frame made with this segment's dictionary
     */
    public void append(RecordCursor put, ByteBuffer value, boolean compressed) throws IOException {
        int flags = (put.flags() & RecordFormat.EXPIRY) | (compressed ? RecordFormat.COMPRESSED : 0);
        int stored = (compressed ? CompressedRecords.PREFIX_LENGTH : 0) + value.remaining();
        int length = RecordFormat.length(put.keyLength(), stored, put.hasExpiry());
        int at = reserve(length);
        buffer.put(at, put.buffer(), put.position(), length - stored); // for the expiry and the key
        RecordFormat.putHeader(buffer, at, RecordKind.PUT, flags, put.sequence(), put.keyLength(), stored);
        if (compressed) {
            buffer.putInt(at + length - stored, put.valueLength());
        }
        buffer.put(at + length - value.remaining(), value, value.position(), value.remaining());
        add(at, length, RecordFormat.checksum(buffer, at, length), put.sequence());
        savedBytes += put.valueLength() - stored;
    }

    /** Appends a tombstone with this key and sequence. */
    public void appendTombstone(ByteBuffer key, int keyPosition, int keyLength, long sequence) throws IOException {
        int length = RecordFormat.length(keyLength, 0, false);
        int at = reserve(length);
        RecordFormat.putHeader(buffer, at, RecordKind.TOMBSTONE, 0, sequence, keyLength, 0);
        buffer.put(RecordFormat.keyOffset(at, 0), key, keyPosition, keyLength);
        add(at, length, RecordFormat.checksum(buffer, at, length), sequence);
    }

    /** Appends a copy of a drop's record, and returns the drop with this segment as its home. */
    public Drop appendDrop(Drop drop) throws IOException {
        int at = reserve(drop.length());
        Drop moved = new Drop(drop.range(), drop.silent(), drop.sequence(), id, length());
        drop.encode(buffer, at);
        add(at, drop.length(), RecordFormat.checksum(buffer, at, drop.length()), drop.sequence());
        return moved;
    }

    /** Makes room for a record and returns its position in the buffer. */
    private int reserve(int length) throws IOException {
        if (buffer.remaining() < length) {
            flush(length);
        }
        return buffer.position();
    }

    private void add(int at, int length, int checksum, long sequence) {
        add(at, length, checksum);
        minSequence = Math.min(minSequence, sequence);
        maxSequence = Math.max(maxSequence, sequence);
    }

    private void add(int at, int length, int checksum) {
        int stored = checksum ^ ChecksumMask.at(maskSeed, written + at);
        RecordFormat.putChecksum(buffer, at, stored);
        digest.add(stored);
        buffer.position(at + length);
    }

    /**
     * Writes out the buffer and ensures room for a record of {@code next} bytes. Unless this is the end, it holds back
     * a partial piece, which the page cache would have to allocate in single pages.
     */
    private void flush(int next) throws IOException {
        int end = buffer.position();
        int partial = (int) (length() % PageCache.PIECE);
        int bytes = next > 0 && partial < end && partial + next <= buffer.capacity() ? end - partial : end;
        output.write(file, buffer.position(0).limit(bytes), written);
        written += bytes;
        buffer.limit(end).position(bytes).compact();
        if (next > buffer.capacity()) {
            buffer = ByteBuffer.allocate(next).order(ByteOrder.LITTLE_ENDIAN);
        }
    }

    /** Flushes and fsyncs the file, and returns its MANIFEST entry. */
    public ListedSegment finish() throws IOException {
        appendDictionary();
        flush(0);
        file.force();
        return ListedSegment.sealed(storeId, id, written, digest.value(), minSequence, maxSequence)
                .with(new SegmentCompression(2L * recordLength(dictionary), savedBytes))
                .withStamp(Stamp.confirmed(nonce));
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
