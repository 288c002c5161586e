package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.format.hint.HintBuffer;
import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.hint.RunWriter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordEstimate;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.keydir.CompactFiller;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.KeydirFactory;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.keydir.RecordFeed;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.BitSet;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Writes the hint of a sealed segment: one entry per key, for its latest record in that segment.
 *
 * <p>The first pass finds superseded records using an off-heap table; it is skipped if they are already known. The
 * second passes the remaining records to a {@link HintWriter}, which sorts them by key. Both passes read the entries
 * collected when the segment was written, or else scan and verify the segment.
 */
public final class HintBuilder {

    /**
     * The maximum initial size of the table, in records (22 MiB). It grows on demand beyond that, since a segment may
     * have many records but few keys.
     */
    private static final int MAX_INITIAL_RECORDS = 1 << 19;

    private final StoreDirectory directory;
    private final KeyHash hash;

    /** Creates the table if whole keys must be compared; null if fingerprints suffice. */
    private final @Nullable KeydirFactory<?> byKeys;

    /** Whether the disk has refused a hint, which a later attempt may be able to write. */
    private volatile boolean refusal;

    /** Creates a builder that compares keys by fingerprint. */
    public HintBuilder(StoreDirectory directory, KeyHash hash) {
        this.directory = directory;
        this.hash = hash;
        this.byKeys = null;
    }

    /** Creates a builder that compares keys the same way as the given keydir implementation. */
    public HintBuilder(StoreDirectory directory, KeyHash hash, KeydirFactory<?> keydirs) {
        this.directory = directory;
        this.hash = hash;
        this.byKeys = keydirs.holdsKeys() ? keydirs : null;
    }

    /** Returns a buffer to collect the entries of a new segment. */
    public HintBuffer newBuffer() {
        return new HintBuffer(directory);
    }

    /** Returns a placeholder buffer with no entries, which causes the segment to be scanned. */
    public HintBuffer emptyBuffer() {
        HintBuffer empty = newBuffer();
        empty.close();
        return empty;
    }

    /**
     * Scans a segment and writes its hint.
     *
     * @throws IOException on failure, including lack of memory
     */
    public void build(ListedSegment sealed) throws IOException {
        build(sealed, estimate(sealed).records(), emptyBuffer());
    }

    /** Estimates a segment's record count and total key length. */
    public RecordEstimate.Estimate estimate(ListedSegment sealed) throws IOException {
        return new RecordEstimate().of(directory, sealed.storeId(), sealed.id(), sealed.length());
    }

    /**
     * Scans a segment of about {@code records} records and writes its hint. Polls {@code stop} at each record, and
     * returns whether the hint was written.
     *
     * @throws IOException on failure, including lack of memory
     */
    public boolean build(ListedSegment sealed, long records, BooleanSupplier stop) throws IOException {
        try {
            from(sealed, records, emptyBuffer(), source -> choose(sealed, records, stopping(source, stop)));
            return true;
        } catch (StoppedException e) {
            return false;
        }
    }

    private static Source stopping(Source source, BooleanSupplier stop) {
        return visitor -> source.replay(entry -> {
            if (stop.getAsBoolean()) {
                throw new StoppedException();
            }
            visitor.entry(entry);
        });
    }

    /** Aborts the scan of a segment whose hint is no longer wanted. */
    private static final class StoppedException extends IOException {
        private static final long serialVersionUID = 1L;
    }

    /**
     * Writes the hint of a segment with {@code records} records. The count may be an estimate if {@code buffer} is
     * incomplete.
     *
     * @throws IOException on failure, including lack of memory
     */
    public void build(ListedSegment sealed, long records, HintBuffer buffer) throws IOException {
        from(sealed, records, buffer, source -> choose(sealed, records, source));
    }

    private void choose(ListedSegment sealed, long records, Source source) throws IOException {
        BitSet superseded = new BitSet();
        long found = findSuperseded(records, source, superseded);
        writeOthers(sealed, found, source, superseded);
    }

    /**
     * Writes the hint of a log segment with {@code records} records. Skips the first pass if {@code buffer} already
     * knows every superseded record.
     *
     * @param swept whether any of its keys has left the keydir without a write
     * @throws IOException on failure, including lack of memory
     */
    public void buildOfLog(ListedSegment sealed, long records, HintBuffer buffer, boolean swept) throws IOException {
        if (!buffer.holdsAll(records) || !buffer.onlyPuts() || swept) {
            build(sealed, records, buffer);
            return;
        }
        BitSet superseded = new BitSet();
        buffer.readSuperseded(offset -> superseded.set(index(offset)));
        from(sealed, records, buffer, source -> writeOthers(sealed, records, source, superseded));
    }

    /** Writes the entries of all records that are not in {@code superseded}. */
    private void writeOthers(ListedSegment sealed, long records, Source source, BitSet superseded) throws IOException {
        long entries = records - superseded.cardinality();
        write(sealed, entries, source, offset -> !superseded.get(index(offset)));
    }

    /** Starts the hint of a merge output with about {@code records} records, whose entries are already sorted. */
    public RunWriter newRunWriter(StoreId storeId, long segmentId, long records) throws IOException {
        return RunWriter.create(directory, storeId, segmentId, byKeys != null, records);
    }

    /** Replays a segment's records in file order, any number of times. */
    private interface Source {
        void replay(HintVisitor visitor) throws IOException;
    }

    /** Writes a hint from a source. */
    private interface HintPass {
        void from(Source source) throws IOException;
    }

    private void from(ListedSegment sealed, long records, HintBuffer buffer, HintPass pass) throws IOException {
        try {
            if (buffer.holdsAll(records)) {
                pass.from(buffer::read);
                return;
            }
            try (ReadableFile file = directory.open(SegmentNames.segment(sealed.id()))) {

                SegmentScanner scanner = new SegmentScanner();
                pass.from(visitor -> SegmentVerifier.scan(scanner, file, sealed, visitor::entry));
            }
        } catch (UncheckedIOException e) {
            throw e.getCause();
        } catch (CorruptionException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Returns a compact index that is unique to the record at {@code offset}. */
    private static int index(long offset) {
        return (int) (offset / RecordFormat.HEADER_LENGTH);
    }

    /** Adds the {@link #index} of each superseded record to {@code superseded}, and returns the total record count. */
    private long findSuperseded(long expected, Source source, BitSet superseded) throws IOException {
        long[] records = {0};
        KeydirMemory memory = new KeydirMemory(directory, Runnable::run);
        try (KeydirFiller<?> filler = byKeys == null ? new CompactFiller(memory) : byKeys.filler()) {
            filler.expect(Math.min(expected, MAX_INITIAL_RECORDS));
            RecordFeed feed = filler.feed(lost -> superseded.set(index(lost.offset)));
            Fingerprint print = new Fingerprint();
            KeySlice range = new KeySlice();
            source.replay(entry -> {
                records[0]++;
                range.at(entry.buffer(), entry.keyPosition(), entry.keyLength());
                hash.hash(entry.buffer(), entry.keyPosition(), entry.keyLength(), print);
                // Tombstones are treated like any other record here, so offer them as puts.
                feed.offer(
                        print.high,
                        print.low,
                        range,
                        entry.sequence(),
                        false,
                        0,
                        (int) entry.offset(),
                        entry.length(),
                        0);
            });
            feed.flush();
        } finally {
            memory.close();
        }
        return records[0];
    }

    private void write(ListedSegment sealed, long entries, Source source, LongPredicate choice) throws IOException {
        Fingerprint print = new Fingerprint();
        try (HintWriter writer = HintWriter.create(
                directory, sealed.storeId(), sealed.id(), sealed.length(), sealed.digest(), byKeys != null, entries)) {
            source.replay(entry -> {
                if (choice.test(entry.offset())) {
                    hash.hash(entry.buffer(), entry.keyPosition(), entry.keyLength(), print);
                    writer.add(entry, print.high);
                }
            });
            writer.finish();
        }
    }

    public void noteRefusal() {
        refusal = true;
    }

    public boolean hasRefusal() {
        return refusal;
    }

    public void clearRefusal() {
        refusal = false;
    }
}
