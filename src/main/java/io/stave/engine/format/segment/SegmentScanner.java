package io.stave.engine.format.segment;

import io.stave.engine.format.segment.ScanResult.Stop;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Reads a segment from its first record to the end of the log in it, by windows of 1 MiB and without a mapping.
 *
 * <p>It only reports how far the log reaches and what stopped it ({@link ScanResult}). The grammar:
 *
 * <pre>
 *   Log   --> Link? (Batch | Sync marker)* End
 *   Batch --> Record[CONTINUES]* Record
 *   End   --> the limit | the end of the file | zeros up to the limit
 * </pre>
 *
 * <p>A batch is read once to verify it, and then a second time to show its records, so a visitor never sees part of a
 * batch (I5). The memory is one window, as long as the longest record; a batch that does not fit into it is read from
 * the file and verified twice.
 *
 * <p>Reusable, to save the allocation of the window; not thread-safe.
 */
public final class SegmentScanner {

    private final RecordWindow window = new RecordWindow();
    private RecordCursor cursor = new RecordCursor();

    // The segment that is being read.
    private long limit;
    private boolean increasing;
    private boolean zerosEnd;

    // Sums up to the end of the last complete batch, and up to the present record.
    private final Tally complete = new Tally();
    private final Tally tally = new Tally();
    private long end;
    private long synced;
    private long previousSequence;

    // Why the walk ended.
    private Stop stop = Stop.LIMIT;
    private String reason = "";

    /** Creates a scanner; the window is allocated by the first walk. */
    public SegmentScanner() {}

    /**
     * Reads from the first record to {@code newLimit}, to the end of the file, or to something else than a record,
     * whichever comes first.
     *
     * @param file the segment; its header is not read
     * @param header what the header says; the identity is part of the checksums
     * @param newLimit where the log must end at the latest: the length in the MANIFEST, or that of an unsealed file
     * @param strictlyIncreasing whether each sequence must be larger than the one before, and the first at least the
     *     header's base: true for a segment of the log, false for the output of a merge
     * @param visitor takes the records of complete batches, in file order
     * @throws IOException if the file cannot be read, or the visitor throws it
     */
    public ScanResult scan(
            ReadableFile file, SegmentHeader header, long newLimit, boolean strictlyIncreasing, RecordVisitor visitor)
            throws IOException {
        begin(header, SegmentHeader.LENGTH, Math.max(0, header.baseSequence() - 1));
        increasing = strictlyIncreasing;
        return walk(file, header, newLimit, visitor);
    }

    /**
     * Continues an earlier walk over a segment of the log. The result counts from there on, and its digest is
     * meaningless.
     *
     * @param from where to begin: the end that an earlier walk has found
     * @param lastSequence the sequence of the last record before it; less than the header's base if there is none
     * @throws IOException as {@link #scan}
     */
    public ScanResult resume(
            ReadableFile file, SegmentHeader header, long from, long lastSequence, long newLimit, RecordVisitor visitor)
            throws IOException {
        begin(header, from, lastSequence);
        return walk(file, header, newLimit, visitor);
    }

    /**
     * Continues in the same way up to the present end of a segment that somebody is appending to. The first zeros count
     * as that end, whatever lies behind them, so it can be called often.
     *
     * @throws IOException if the file cannot be read
     */
    public ScanResult follow(ReadableFile file, SegmentHeader header, long from, long lastSequence) throws IOException {
        begin(header, from, lastSequence);
        zerosEnd = true;
        return walk(file, header, file.length(), record -> {});
    }

    private void begin(SegmentHeader header, long from, long lastSequence) {
        increasing = true;
        zerosEnd = false;
        complete.reset(header.segmentId());
        tally.set(complete);
        end = from;
        synced = 0;
        previousSequence = lastSequence;
    }

    private ScanResult walk(ReadableFile file, SegmentHeader header, long wantedLimit, RecordVisitor visitor)
            throws IOException {
        limit = Math.min(wantedLimit, file.length());
        window.open(file, RecordFormat.maskSeed(header.storeId(), header.segmentId()), limit);
        try {
            return walk(wantedLimit, visitor);
        } finally {
            window.close();
            cursor = new RecordCursor(); // the old one refers to the window
        }
    }

    private ScanResult walk(long wantedLimit, RecordVisitor visitor) throws IOException {
        long at = end;
        window.keep(end);
        for (int length = next(at, wantedLimit); length > 0; length = next(at, wantedLimit)) {
            ByteBuffer buffer = window.buffer();
            int position = window.position(at);
            tally.digest.add(RecordFormat.storedChecksum(buffer, position));
            if (RecordFormat.kind(buffer, position) == RecordFormat.SYNC_MARKER) {
                synced = Math.max(synced, RecordFormat.sequence(buffer, position));
            } else if (!RecordFormat.isMark(buffer, position)) {
                previousSequence = RecordFormat.sequence(buffer, position);
                tally.add(previousSequence);
            }
            long next = at + length;
            if ((RecordFormat.flags(buffer, position) & RecordFormat.CONTINUES) == 0) {
                show(at, length, next, visitor);
                complete.set(tally);
                end = next;
                window.keep(end);
            }
            at = next;
        }
        return new ScanResult(
                end,
                at,
                complete.digest.value(),
                complete.minSequence,
                complete.maxSequence,
                complete.records,
                synced,
                stop,
                window.storedChecksum(),
                window.computedChecksum(),
                reason);
    }

    /** Shows the batch in [{@link #end}, {@code next}), whose last record lies at {@code last} and is in the window. */
    private void show(long last, int lastLength, long next, RecordVisitor visitor) throws IOException {
        if (end == last) {
            if (!RecordFormat.isMark(window.buffer(), window.position(last))) {
                cursor.set(window.buffer(), window.position(last), last, lastLength);
                visitor.record(cursor);
            }
            return;
        }
        boolean verified = window.holdsSince(end);
        for (long at = end; at < next; ) {
            // If the window has moved on, the bytes are read and verified again.
            int length = verified ? window.length(at) : verified(at);
            if (length == 0) {
                throw new IOException("the bytes at offset " + at + " changed while the segment was read");
            }
            cursor.set(window.buffer(), window.position(at), at, length);
            visitor.record(cursor);
            at += length;
        }
    }

    /**
     * Returns the length of the next record, sync marker or link, at {@code at}; 0 if the log ends there, and then
     * {@link #stop} is set.
     */
    private int next(long at, long wantedLimit) throws IOException {
        if (at >= limit) {
            boolean reached = at == wantedLimit;
            return ends(at, reached ? Stop.LIMIT : Stop.ZEROS, reached ? "the end of the log" : "the end of the file");
        }
        int length = verified(at);
        if (length == 0) {
            return stop == Stop.ZEROS ? ends(at, Stop.ZEROS, reason) : 0;
        }
        int position = window.position(at);
        long sequence = RecordFormat.sequence(window.buffer(), position);
        if (RecordFormat.kind(window.buffer(), position) == RecordFormat.SYNC_MARKER) {
            if (at != end) {
                return stops(Stop.DAMAGE, "a sync marker inside a batch");
            }
            return sequence <= at
                    ? length
                    : stops(Stop.DAMAGE, "a sync marker for the offset " + sequence + " beyond it");
        }
        if (RecordFormat.kind(window.buffer(), position) == RecordFormat.LINK) {
            return at == SegmentHeader.LENGTH ? length : stops(Stop.DAMAGE, "a link behind the first record");
        }
        if (increasing && sequence <= previousSequence) {
            return stops(Stop.STALE, "sequence " + sequence + " after " + previousSequence);
        }
        return length;
    }

    /**
     * Returns the length of the record, sync marker or link at {@code at} if it lies below the limit and verifies; else
     * 0.
     */
    private int verified(long at) throws IOException {
        int length = window.load(at);
        return switch (length) {
            case RecordWindow.NOTHING ->
                zerosEnd && limit - at >= RecordFormat.HEADER_LENGTH ? stops(Stop.ZEROS, "zeros") : notARecord(at);
            case RecordWindow.DAMAGE -> stops(Stop.DAMAGE, window.reason());
            default -> length;
        };
    }

    /** Finds out why there is no record at {@code at}: zeros up to the limit are a valid end. */
    private int notARecord(long at) throws IOException {
        for (long from = at; from < limit; from = window.end()) {
            if (!window.loadRaw(from, 1)) {
                break;
            }
            ByteBuffer buffer = window.buffer();
            int until = window.position(Math.min(window.end(), limit));
            for (int i = window.position(from); i < until; i++) {
                if (buffer.get(i) != 0) {
                    long offset = window.end() - (window.position(window.end()) - i);
                    return stops(
                            Stop.DAMAGE,
                            offset - at < RecordFormat.HEADER_LENGTH
                                    ? (limit - at) + " bytes, fewer than a record has"
                                    : "zeros, and something else at offset " + offset);
                }
            }
        }
        return stops(Stop.ZEROS, "zeros");
    }

    /** The log has a valid end at {@code at}, unless a batch is incomplete there. */
    private int ends(long at, Stop how, String found) {
        return at == end ? stops(how, found) : stops(Stop.UNFINISHED_BATCH, found + " inside a batch");
    }

    private int stops(Stop how, String found) {
        stop = how;
        reason = found;
        return 0;
    }

    /** Sums over records up to some offset. */
    private static final class Tally {
        final Digest digest = new Digest(0);
        long minSequence;
        long maxSequence;
        long records;

        void reset(long segmentId) {
            digest.set(new Digest(segmentId));
            minSequence = Long.MAX_VALUE;
            maxSequence = 0;
            records = 0;
        }

        void set(Tally other) {
            digest.set(other.digest);
            minSequence = other.minSequence;
            maxSequence = other.maxSequence;
            records = other.records;
        }

        void add(long sequence) {
            minSequence = Math.min(minSequence, sequence);
            maxSequence = Math.max(maxSequence, sequence);
            records++;
        }
    }
}
