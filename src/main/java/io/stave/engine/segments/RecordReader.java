package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.KeyCollisionException;
import io.stave.StoreIOException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.CompressedRecords;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.MappedCopy;
import io.stave.engine.io.Mapping;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.LockOrder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Reads single records from a memory-mapped segment, copying each one before verifying it (I9).
 *
 * <p>Checksumming the mapping directly would run in an intrinsic, where an I/O error on a page crashes the JVM. During
 * a copy, the same fault raises a catchable error. The lengths in a record are trusted only up to the length in the
 * keydir.
 *
 * <p>A caller that has already read the record from the file passes it as {@code fetched}, in place of the mapping.
 *
 * <p>Reusable but not thread-safe, so each thread has its own. Must be used inside a reader epoch.
 */
public final class RecordReader {

    private static final int CHUNK = 8 * 1024;

    /**
     * Records up to this length are copied whole, and the value is then copied out of that buffer. The second copy hits
     * the L1 cache and is a net win: it takes one read and one checksum call instead of two, avoids zeroing the value
     * array, and does not wait for the header to be parsed.
     */
    private static final int MAX_SINGLE_COPY = 4 * 1024;

    private byte[] head = new byte[512];
    private ByteBuffer headView = ByteBuffer.wrap(head).order(ByteOrder.LITTLE_ENDIAN);
    private byte @Nullable [] chunk;
    private final CRC32C crc = new CRC32C();
    private long sequence;
    private long expiry;
    private int headLength;
    private boolean compressed;

    /** The position of the record in its {@link #source}. */
    private int start;

    /** The sequence of the last record read. */
    public long sequence() {
        return sequence;
    }

    /** The expiry of the last record read, in epoch milliseconds, or {@link RecordFormat#NO_EXPIRY}. */
    public long expiry() {
        return expiry;
    }

    /**
     * Returns an array for a caller that copies a record itself. That of a short record is this reader's own, which
     * saves a copy and a checksum. So it may be passed as {@code fetched} only if it {@link #hasValidChecksum}, and
     * only to the next call.
     */
    public byte[] buffer(int length) {
        if (length > MAX_SINGLE_COPY) {
            return new byte[length];
        }
        growHead(length);
        return head;
    }

    /** Whether an array starts with the intact record of this location. */
    public boolean hasValidChecksum(Segment segment, int offset, int length, byte[] record) {
        ByteBuffer bytes = wrap(record);
        int mask = RecordFormat.mask(segment.storeId(), segment.id(), offset);
        return RecordFormat.storedChecksum(bytes, 0) == (RecordFormat.checksum(crc, bytes, 0, length) ^ mask);
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private ByteBuffer wrap(byte[] record) {
        return record == head ? headView : ByteBuffer.wrap(record).order(ByteOrder.LITTLE_ENDIAN);
    }

    private void growHead(int length) {
        if (length > head.length) {
            byte[] longer = new byte[Math.max(length, 2 * head.length)];
            headView = wrap(longer);
            head = longer;
        }
    }

    /**
     * Returns a copy of the value of a record, decompressed if necessary.
     *
     * @throws CorruptionException if the record is corrupt
     * @throws KeyCollisionException if the record is valid but has a different key
     * @throws StoreIOException on an I/O error
     */
    public byte[] value(Segment segment, Location at, byte @Nullable [] fetched, KeyBytes key) {
        byte[] longValue = read(segment, at.offset, at.length, fetched, key.length(), true);
        checkKey(segment, at.offset, key);
        return decode(segment, at.offset, at.length, longValue);
    }

    /**
     * Copies a record and verifies its lengths and checksum. Leaves the header and key in {@link #head}, and also the
     * value if the record is short.
     *
     * @return the stored value of a longer record if {@code keepValue}, and otherwise null
     */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    private byte @Nullable [] read(
            Segment segment, int offset, int length, byte @Nullable [] fetched, int keyLength, boolean keepValue) {
        try {
            ByteBuffer bytes = source(segment, offset, length, fetched);
            if (fetched == head) {
                parseHead(segment, bytes, offset, length, keyLength);
                return null;
            }
            copyHead(bytes, length, keyLength);
            parseHead(segment, bytes, offset, length, keyLength);
            int inHead = length <= MAX_SINGLE_COPY ? length : headLength;
            crc.reset();
            crc.update(head, RecordFormat.CHECKED_FROM, inHead - RecordFormat.CHECKED_FROM);
            byte[] longValue = null;
            if (length > MAX_SINGLE_COPY && keepValue) {
                longValue = new byte[length - inHead];
                MappedCopy.copy(bytes, start + inHead, longValue, longValue.length);
                crc.update(longValue);
            } else if (length > MAX_SINGLE_COPY) {
                updateByChunks(bytes, start + inHead, length - inHead);
            }
            checkCrc(segment, offset, headView, (int) crc.getValue());
            return longValue;
        } catch (InternalError e) {
            throw unreadable(segment, offset, length, e);
        }
    }

    /** Returns the value of the record that was just {@link #read}. */
    private byte[] decode(Segment segment, int offset, int length, byte @Nullable [] longValue) {
        if (longValue != null) {
            return compressed ? decompress(segment, offset, longValue, 0, longValue.length) : longValue;
        }
        return compressed
                ? decompress(segment, offset, head, headLength, length - headLength)
                : Arrays.copyOfRange(head, headLength, length);
    }

    private static byte[] decompress(Segment segment, int offset, byte[] bytes, int at, int length) {
        return CompressedRecords.decompress(segment.dictionary(), bytes, at, length, segment.name(), offset);
    }

    /**
     * Verifies a record without copying out its value, and sets {@link #sequence()} and {@link #expiry()}. Throws like
     * {@link #value}.
     */
    public void verify(Segment segment, Location at, byte @Nullable [] fetched, KeyBytes key) {
        read(segment, at.offset, at.length, fetched, key.length(), false);
        checkKey(segment, at.offset, key);
    }

    /** Verifies a record without checking its key, and returns its sequence. Throws like {@link #value}. */
    public long sequence(Segment segment, int offset, int length) {
        read(segment, offset, length, null, RecordFormat.keyLength(header(segment, offset, length), 0), false);
        return sequence;
    }

    /** Verifies a record without checking its key, and returns a copy. Throws like {@link #value}. */
    public RecordCursor copy(Segment segment, int offset, int length, byte @Nullable [] fetched) {
        try {
            ByteBuffer bytes = source(segment, offset, length, fetched);
            byte[] copy = new byte[length];
            MappedCopy.copy(bytes, start, copy, length);
            ByteBuffer record = ByteBuffer.wrap(copy).order(ByteOrder.LITTLE_ENDIAN);
            checkCrc(segment, offset, record, RecordFormat.checksum(crc, record, 0, length));
            RecordCursor cursor = new RecordCursor();
            cursor.set(record, 0, offset, length);
            if (cursor.compressed()) {
                cursor.setDictionary(segment.dictionary(), segment.name());
            }
            return cursor;
        } catch (InternalError e) {
            throw unreadable(segment, offset, length, e);
        }
    }

    /**
     * Whether the record at {@code offset} has the expected sequence. A match is accepted without a checksum, since
     * corruption will not produce the expected value by chance. A mismatch is verified. Throws like {@link #value}.
     */
    public boolean hasSequence(Segment segment, int offset, int length, long expected) {
        return RecordFormat.sequence(header(segment, offset, length), 0) == expected
                || sequence(segment, offset, length) == expected;
    }

    /**
     * Verifies a record and returns a zero-copy view of its value, which pins the mapping until the loan is closed.
     * Returns a copy if the value is compressed or the mapping cannot be lent. Throws like {@link #value}.
     */
    public Loan lend(Segment segment, Location at, byte @Nullable [] fetched, KeyBytes key) {
        Mapping lender = segment.mapping();
        if (fetched == null && lender.canLend()) {
            verify(segment, at, null, key);
            if (!compressed) {
                return new Loan(lender.lend(at.offset + headLength, at.length - headLength), sequence, lender);
            }
        }
        byte[] value = value(segment, at, fetched, key);
        return new Loan(ByteBuffer.wrap(value).asReadOnlyBuffer(), sequence, null);
    }

    /**
     * A value borrowed from a mapping.
     *
     * @param value a read-only, big-endian view, invalid once the loan is closed
     * @param sequence the record's sequence
     * @param lender the pinned mapping, or null if the value is a copy
     */
    public record Loan(
            ByteBuffer value, long sequence, @Nullable Mapping lender) implements AutoCloseable {
        /** Unpins the mapping. Must be called only once. */
        @Override
        public void close() {
            if (lender != null) {
                lender.endLoan();
            }
        }
    }

    private ByteBuffer source(Segment segment, int offset, int length, byte @Nullable [] fetched) {
        LockOrder.checkIo();
        if (fetched != null && length >= RecordFormat.HEADER_LENGTH) {
            start = 0;
            return wrap(fetched);
        }
        ByteBuffer bytes = segment.bytes();
        checkInside(segment, bytes, offset, length);
        start = offset;
        return bytes;
    }

    /** Copies the header, expiry and key, or all of a short record. */
    private void copyHead(ByteBuffer bytes, int length, int keyLength) {
        int wanted = length <= MAX_SINGLE_COPY
                ? length
                : Math.min(length, RecordFormat.HEADER_LENGTH + RecordFormat.EXPIRY_LENGTH + keyLength);
        growHead(wanted);
        MappedCopy.copy(bytes, start, head, wanted);
    }

    /** Throws unless the record's lengths match those from the keydir and the caller. */
    private void parseHead(Segment segment, ByteBuffer bytes, int offset, int length, int keyLength) {
        int claimedKey = RecordFormat.keyLength(headView, 0);
        long claimed = RecordFormat.claimedLength(headView, 0);
        headLength = RecordFormat.headLength(headView, 0);
        sequence = RecordFormat.sequence(headView, 0);
        expiry = RecordFormat.expiry(headView, 0);
        compressed = (RecordFormat.flags(headView, 0) & RecordFormat.COMPRESSED) != 0;
        if (claimedKey != keyLength || claimed != length || headLength > length) {
            throw mismatch(segment, bytes, offset, length, keyLength, claimedKey, claimed);
        }
    }

    /** Returns a copy of the header, which is not verified. */
    private ByteBuffer header(Segment segment, int offset, int length) {
        try {
            MappedCopy.copy(source(segment, offset, length, null), offset, head, RecordFormat.HEADER_LENGTH);
            return headView;
        } catch (InternalError e) {
            throw unreadable(segment, offset, length, e);
        }
    }

    private static void checkInside(Segment segment, ByteBuffer bytes, int offset, int length) {
        if (offset < SegmentHeader.LENGTH
                || length < RecordFormat.HEADER_LENGTH
                || (long) offset + length > bytes.limit()) {
            throw new CorruptionException(
                    segment.name(),
                    offset,
                    "a record of " + length + " bytes within the " + bytes.limit() + " mapped bytes",
                    "a location outside the mapping",
                    "Close the store and reopen it: recovery rebuilds the keydir.");
        }
    }

    private static void checkCrc(Segment segment, int offset, ByteBuffer record, int computed) {
        int expected = RecordFormat.storedChecksum(record, 0);
        int actual = computed ^ RecordFormat.mask(segment.storeId(), segment.id(), offset);
        if (expected != actual) {
            throw damaged(segment, offset, "checksum " + hex(expected), "checksum " + hex(actual));
        }
    }

    private void checkKey(Segment segment, int offset, KeyBytes key) {
        int from = headLength - key.length();
        if (!Arrays.equals(head, from, headLength, key.array(), key.offset(), key.offset() + key.length())) {
            throw new KeyCollisionException(segment.name(), offset);
        }
    }

    /**
     * Diagnoses a length mismatch: either the record is corrupt, or it belongs to another key with the same
     * fingerprint.
     */
    private RuntimeException mismatch(
            Segment segment, ByteBuffer bytes, int offset, int length, int keyLength, int claimedKey, long claimed) {
        crc.reset();
        updateByChunks(bytes, start + RecordFormat.CHECKED_FROM, length - RecordFormat.CHECKED_FROM);
        int actual = (int) crc.getValue() ^ RecordFormat.mask(segment.storeId(), segment.id(), offset);
        if (claimed == length && actual == RecordFormat.storedChecksum(headView, 0)) {
            return new KeyCollisionException(segment.name(), offset);
        }
        return damaged(
                segment,
                offset,
                "a record of " + length + " bytes with key length " + keyLength,
                "one that claims " + claimed + " bytes with key length " + claimedKey);
    }

    private void updateByChunks(ByteBuffer bytes, int from, int length) {
        byte[] copy = chunk;
        if (copy == null) {
            copy = new byte[CHUNK];
            chunk = copy;
        }
        for (int done = 0; done < length; ) {
            int n = Math.min(copy.length, length - done);
            MappedCopy.copy(bytes, from + done, copy, n);
            crc.update(copy, 0, n);
            done += n;
        }
    }

    private static CorruptionException damaged(Segment segment, long offset, String expected, String actual) {
        return new CorruptionException(
                segment.name(),
                offset,
                expected,
                actual,
                "Only this record's key is affected, and 'stave verify' names it. Put the value again,"
                        + " or take it from your backups with 'stave repair --from'.");
    }

    private static StoreIOException unreadable(Segment segment, long offset, int length, InternalError e) {
        return new StoreIOException(
                segment.name() + ": the " + length + " bytes at offset " + offset
                        + " cannot be read; the disk failed or the file was truncated",
                new IOException(e));
    }

    private static String hex(int checksum) {
        return String.format("%08x", checksum);
    }
}
