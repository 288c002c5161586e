package io.stave.engine.format.segment;

import io.stave.engine.format.segment.ScanResult.Stop;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Scans a segment to find where its log ends, reading 256 KiB at a time without mapping the file.
 *
 * <p>It only reports the end and the reason for stopping ({@link ScanResult}). The grammar:
 *
 * <pre>
 *   Log   --> Link? (Batch | Sync marker | Dictionary)* End
 *   Batch --> Record[CONTINUES]* Record
 *   End   --> the limit | the end of the file | zeros up to the limit
 * </pre>
 *
 * <p>A batch is verified in full before its records are visited, so a visitor never sees a partial batch (I5). Memory
 * use is one window, which grows to the longest record. A batch that exceeds the window is read and verified twice.
 *
 * <p>Reusable, to avoid reallocating the window. Not thread-safe.
 */
public final class SegmentScanner {

    private final RecordWindow window = new RecordWindow();
    private RecordCursor cursor = new RecordCursor();

    // Parameters of the current scan.
    private long limit;
    private boolean increasing;
    private boolean zerosEnd;

    // Totals up to the last complete batch, and up to the current record.
    private final Tally complete = new Tally();
    private final Tally tally = new Tally();
    private long end;
    private long synced;
    private long previousSequence;
    private long segmentId;
    private DropChanges drops = new DropChanges();

    // Why the scan stopped.
    private Stop stop = Stop.LIMIT;
    private String reason = "";

    public SegmentScanner() {}

    /**
     * Scans from the first record until {@code newLimit}, the end of the file, or the first invalid record.
     *
     * @param file the segment file, whose header is not read again
     * @param header the segment's header, whose ids seed the checksums
     * @param newLimit the length in the MANIFEST, or the file length for an unsealed segment
     * @param strictlyIncreasing whether sequences must increase, starting at or above the header's base: true for log
     *     segments, false for merge output
     * @param visitor receives the records of complete batches, in file order
     * @throws IOException if the file cannot be read, or the visitor throws
     */
    public ScanResult scan(
            ReadableFile file, SegmentHeader header, long newLimit, boolean strictlyIncreasing, RecordVisitor visitor)
            throws IOException {
        begin(header, SegmentHeader.LENGTH, Math.max(0, header.baseSequence() - 1));
        increasing = strictlyIncreasing;
        return walk(file, header, newLimit, visitor);
    }

    /**
     * Resumes an earlier scan of a log segment. The result covers only the new part, and its digest is meaningless.
     *
     * @param from the end offset of the earlier scan
     * @param lastSequence the sequence of the last record before {@code from}, or less than the header's base if there
     *     is none
     * @throws IOException as for {@link #scan}
     */
    public ScanResult resume(
            ReadableFile file, SegmentHeader header, long from, long lastSequence, long newLimit, RecordVisitor visitor)
            throws IOException {
        begin(header, from, lastSequence);
        return walk(file, header, newLimit, visitor);
    }

    /**
     * Like {@link #resume}, for a segment that is still being appended to. Stops at the first zeros without checking
     * what follows, so it is cheap enough to poll.
     *
     * @throws IOException if the file cannot be read
     */
    public ScanResult follow(ReadableFile file, SegmentHeader header, long from, long lastSequence) throws IOException {
        return follow(file, header, from, lastSequence, record -> {});
    }

    /** The same with a visitor. */
    public ScanResult follow(
            ReadableFile file, SegmentHeader header, long from, long lastSequence, RecordVisitor visitor)
            throws IOException {
        begin(header, from, lastSequence);
        zerosEnd = true;
        return walk(file, header, file.length(), visitor);
    }

    private void begin(SegmentHeader header, long from, long lastSequence) {
        increasing = true;
        zerosEnd = false;
        complete.reset(header.segmentId());
        tally.set(complete);
        end = from;
        synced = 0;
        segmentId = header.segmentId();
        drops = new DropChanges();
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
            cursor = new RecordCursor(); // the old cursor references the window's buffer
        }
    }

    private ScanResult walk(long wantedLimit, RecordVisitor visitor) throws IOException {
        long at = end;
        window.keep(end);
        for (int length = next(at, wantedLimit); length > 0; length = next(at, wantedLimit)) {
            ByteBuffer buffer = window.buffer();
            int position = window.position(at);
            tally.digest.add(RecordFormat.storedChecksum(buffer, position));
            RecordKind kind = RecordFormat.kind(buffer, position);
            if (kind == RecordKind.SYNC_MARKER) {
                synced = Math.max(synced, RecordFormat.sequence(buffer, position));
            } else if (kind.scope() != RecordKind.Scope.SEGMENT) {
                previousSequence = RecordFormat.sequence(buffer, position);
                tally.add(previousSequence);
            }
            long next = at + length;
            if ((RecordFormat.flags(buffer, position) & RecordFormat.CONTINUES) == 0) {
                visitBatch(at, length, next, visitor);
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
                reason,
                drops);
    }

    /** Visits the batch in [{@link #end}, {@code next}). Its last record, at {@code last}, is in the window. */
    private void visitBatch(long last, int lastLength, long next, RecordVisitor visitor) throws IOException {
        if (end == last) {
            if (RecordFormat.kind(window.buffer(), window.position(last)).scope() != RecordKind.Scope.SEGMENT) {
                visit(last, lastLength, visitor);
            }
            return;
        }
        boolean verified = window.holdsSince(end);
        for (long at = end; at < next; ) {
            // If the window has moved past the start of the batch, read and verify it again.
            int length = verified ? window.length(at) : verified(at);
            if (length == 0) {
                throw new IOException("the bytes at offset " + at + " changed while the segment was read");
            }
            visit(at, length, visitor);
            at += length;
        }
    }

    private void visit(long at, int length, RecordVisitor visitor) throws IOException {
        window.bind(cursor, at, length);
        if (cursor.kind().scope() == RecordKind.Scope.RANGE) {
            drops.add(window.buffer(), window.position(at), segmentId, at);
            visitor.dropRecord(cursor);
        } else {
            visitor.record(cursor);
        }
    }

    /**
     * Returns the length of the record, sync marker or link at {@code at}. If the log ends there, sets {@link #stop}
     * and returns 0.
     */
    private int next(long at, long wantedLimit) throws IOException {
        if (at >= limit) {
            boolean reached = at == wantedLimit;
            return endAt(at, reached ? Stop.LIMIT : Stop.ZEROS, reached ? "the end of the log" : "the end of the file");
        }
        int length = verified(at);
        if (length == 0) {
            return stop == Stop.ZEROS ? endAt(at, Stop.ZEROS, reason) : 0;
        }
        int position = window.position(at);
        long sequence = RecordFormat.sequence(window.buffer(), position);
        return switch (RecordFormat.kind(window.buffer(), position)) {
            case SYNC_MARKER -> {
                if (at != end) {
                    yield stopWith(Stop.DAMAGE, "a sync marker inside a batch");
                }
                yield sequence <= at
                        ? length
                        : stopWith(Stop.DAMAGE, "a sync marker for offset " + sequence + ", which is past the marker");
            }
            case LINK ->
                at == SegmentHeader.LENGTH ? length : stopWith(Stop.DAMAGE, "a link that is not the first record");
            // A dictionary has no sequence, so it is stale in a log.
            case PUT, TOMBSTONE, BLOB, DROP, DROP_END, DICTIONARY, INVALID ->
                increasing && sequence <= previousSequence
                        ? stopWith(Stop.STALE, "sequence " + sequence + " after " + previousSequence)
                        : length;
        };
    }

    /**
     * Returns the length of the record, sync marker or link at {@code at}, or 0 unless it is valid and within the
     * limit.
     */
    private int verified(long at) throws IOException {
        int length = window.load(at);
        return switch (length) {
            case RecordWindow.NOTHING ->
                zerosEnd && limit - at >= RecordFormat.HEADER_LENGTH ? stopWith(Stop.ZEROS, "zeros") : notARecord(at);
            case RecordWindow.DAMAGE -> stopWith(Stop.DAMAGE, window.reason());
            default -> length;
        };
    }

    /** Classifies the non-record bytes at {@code at}. Zeros up to the limit are a valid end. */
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
                    return stopWith(
                            Stop.DAMAGE,
                            offset - at < RecordFormat.HEADER_LENGTH
                                    ? (limit - at) + " bytes, too few for a record"
                                    : "zeros followed by data at offset " + offset);
                }
            }
        }
        return stopWith(Stop.ZEROS, "zeros");
    }

    /** Ends the scan at {@code at}, which is a valid end unless it is inside a batch. */
    private int endAt(long at, Stop outcome, String found) {
        return at == end ? stopWith(outcome, found) : stopWith(Stop.UNFINISHED_BATCH, found + " inside a batch");
    }

    private int stopWith(Stop outcome, String found) {
        stop = outcome;
        reason = found;
        return 0;
    }

    /** Running totals over the scanned records. */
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
