package io.stave.engine.read;

import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.MappedCopy;
import io.stave.engine.io.Mapping;
import io.stave.engine.segments.Segment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Reads the header and key of a long record without its value, for calls that only ask whether a key is present.
 *
 * <p>The checksum covers the value, so a head cannot be verified. It is accepted if its lengths and key are right. A
 * damaged record may then count as present, as one without an expiry always does. It counts as expired only if its
 * segment is known to have had an expiry that early. Thread-safe.
 */
public final class RecordHeads {

    /** Up to this length, verifying the whole record costs about as much as reading its head. */
    private static final int MAX_SHORT_RECORD = 4096;

    private final ColdReads cold;
    private final ExpiryClock clock;

    RecordHeads(ColdReads cold, ExpiryClock clock) {
        this.cold = cold;
        this.clock = clock;
    }

    /** Whether a record is long enough for its head to be read separately. */
    public static boolean isLong(int recordLength) {
        return recordLength > MAX_SHORT_RECORD;
    }

    /** Returns null if the caller must verify the whole record. The caller is inside the reader epoch. */
    @Nullable
    ObservedVersion read(Segment segment, int offset, int length, KeyBytes key) {
        if (!isLong(length)) {
            return null;
        }
        int maxHead = RecordFormat.length(key.length(), 0, true);
        byte[] bytes = copy(segment.mapping(), offset, Math.min(length, maxHead));
        if (bytes == null) {
            return null;
        }
        ByteBuffer head = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        int keyAt = RecordFormat.keyPosition(head, 0);
        int keyEnd = keyAt + key.length();
        if (keyEnd > length
                || RecordFormat.sequence(head, 0) <= 0
                || RecordFormat.keyLength(head, 0) != key.length()
                || RecordFormat.claimedLength(head, 0) != length
                || !Arrays.equals(bytes, keyAt, keyEnd, key.array(), key.offset(), key.offset() + key.length())) {
            return null;
        }
        long expiry = RecordFormat.expiry(head, 0);
        return expiry < segment.minExpiry() && clock.expired(expiry)
                ? null
                : new ObservedVersion(segment.handle(), offset, RecordFormat.sequence(head, 0), expiry);
    }

    private byte @Nullable [] copy(Mapping mapping, int offset, int length) {
        if (offset < SegmentHeader.LENGTH || length > mapping.length() - offset) {
            return null;
        }
        byte[] bytes = cold.isCold(mapping, offset, length) ? cold.fetch(mapping, offset, length) : null;
        return bytes == null ? MappedCopy.tryCopy(mapping, offset, length) : bytes;
    }
}
