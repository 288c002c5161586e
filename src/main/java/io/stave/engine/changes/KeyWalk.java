package io.stave.engine.changes;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.RecordHeads;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over a log segment like a {@link SegmentWalk}, but reads only the heads of long records.
 *
 * <p>The checksum covers the value, so a head needs other confirmation: the keydir must point to it, which confirms the
 * key and the lengths, and its sequence must follow the previous one. Any other record is verified in full, so damage
 * never hides a change (I14). Not thread-safe.
 */
final class KeyWalk {

    /** After this many short records in a row, reading ahead is cheaper than looking at each head first. */
    private static final int MAX_SHORT_RUN = 128;

    private final ReadPath reads;
    private final Segment segment;
    private final ReadableFile file;
    private final Location live = new Location();

    private long at;
    private long end;
    private int shortRun;
    private boolean readsAhead;

    /** The sequence of the last record that the caller has moved past. */
    private long passed;

    private long returned;

    /** {@code skipped} is the sequence that precedes the first range, or 0 if that begins the segment. */
    KeyWalk(ReadPath reads, Segment segment, ReadableFile file, long skipped) {
        this.reads = reads;
        this.segment = segment;
        this.file = file;
        this.passed = Math.max(skipped, segment.minSequence() - 1);
    }

    /** Switches to a range, which usually begins where the last one was left. */
    void open(long from, long newEnd) {
        at = from;
        end = newEnd;
        readsAhead = false;
        returned = passed;
    }

    /**
     * Returns the next record, or null at the end. An unverified one never claims to end a batch.
     *
     * @param walk verifies records, and has the offset of a corrupt one. It must be the same for the whole range
     */
    @Nullable
    KeyEntry next(SegmentWalk walk) throws IOException {
        passed = returned;
        while (at < end) {
            KeyEntry record = shortRun < MAX_SHORT_RUN ? readOne(walk) : readAhead(walk);
            if (record != null) {
                shortRun = RecordHeads.isLong(record.length()) ? 0 : Math.min(shortRun + 1, MAX_SHORT_RUN);
                returned = record.sequence();
                return record;
            }
        }
        return null;
    }

    private @Nullable KeyEntry readAhead(SegmentWalk walk) throws IOException {
        if (!readsAhead) {
            walk.open(file, segment, at, end);
            readsAhead = true;
        }
        return verifyNext(walk);
    }

    /** Returns null for a control record. */
    private @Nullable KeyEntry readOne(SegmentWalk walk) throws IOException {
        readsAhead = false;
        ByteBuffer header = read(RecordFormat.HEADER_LENGTH);
        int length = header == null ? 0 : claimedLength(header);
        KeyEntry head = header != null && RecordHeads.isLong(length) ? confirmedHead(header, length) : null;
        if (head != null) {
            at += length;
            return head;
        }
        walk.open(file, segment, at, length == 0 ? end : at + length);
        return verifyNext(walk);
    }

    private @Nullable KeyEntry verifyNext(SegmentWalk walk) throws IOException {
        KeyEntry record = walk.next();
        at = walk.offset();
        return record;
    }

    /** Returns 0 if the header is invalid. */
    private int claimedLength(ByteBuffer header) {
        long length = RecordFormat.claimedLength(header, 0);
        return RecordFormat.hasValidHeader(header, 0) && length <= end - at ? (int) length : 0;
    }

    private @Nullable KeyEntry confirmedHead(ByteBuffer header, int length) throws IOException {
        if (RecordFormat.kind(header, 0) != RecordKind.PUT || RecordFormat.sequence(header, 0) != passed + 1) {
            return null;
        }
        ByteBuffer bytes = read(RecordFormat.headLength(header, 0));
        if (bytes == null) {
            return null;
        }
        RecordFormat.putFlags(bytes, 0, RecordFormat.flags(header, 0) | RecordFormat.CONTINUES);
        RecordCursor head = new RecordCursor();
        head.set(bytes, 0, at, length);
        return isLive(head) && (!head.hasExpiry() || head.expiry() >= segment.minExpiry()) ? head : null;
    }

    private boolean isLive(KeyEntry head) {
        KeyBytes key = KeyBytes.of(head.key());
        Fingerprint fingerprint = reads.fingerprint(key);
        return reads.findWhileOpen(fingerprint.high, fingerprint.low, key, live)
                && live.segment == segment.handle()
                && live.offset == at
                && live.length == head.length();
    }

    /** Returns the first bytes of the current record, or null if the file ends before them. */
    private @Nullable ByteBuffer read(int length) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        return file.read(bytes, at) == length ? bytes : null;
    }
}
