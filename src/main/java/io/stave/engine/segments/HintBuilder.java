package io.stave.engine.segments;

import io.stave.engine.common.KeydirMemory;
import io.stave.engine.format.hint.HintBuffer;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordEstimate;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactFiller;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeyRange;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.keydir.KeydirMaker;
import io.stave.engine.keydir.RecordFeed;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Writes the hint of a sealed segment: for each key in the segment its newest record there, whatever other segments
 * hold.
 *
 * <p>Two passes: the first finds the records that a later one of their key replaces, with a table outside the heap; the
 * second writes the others in file order. If all records are known to be of different keys, the second pass is enough.
 * Both go over the entries that were collected when the records were written, or else over the segment, which verifies
 * it.
 */
public final class HintBuilder {

    /**
     * The most records that the table is sized for: 22 MiB. Beyond that it grows, for a segment may have few keys and
     * many records of each.
     */
    private static final int MOST_EXPECTED = 1 << 19;

    private final StoreDirectory directory;
    private final KeyHash hash;

    /** Makes the table if whole keys are to be compared, not fingerprints; null otherwise. */
    private final @Nullable KeydirMaker<?> byKeys;

    /** Tells keys apart by their fingerprints. */
    public HintBuilder(StoreDirectory directory, KeyHash hash) {
        this.directory = directory;
        this.hash = hash;
        this.byKeys = null;
    }

    /** Tells keys apart as keydirs of this kind do. */
    public HintBuilder(StoreDirectory directory, KeyHash hash, KeydirMaker<?> keydirs) {
        this.directory = directory;
        this.hash = hash;
        this.byKeys = keydirs.holdsKeys() ? keydirs : null;
    }

    /** Collects the entries of a segment that begins now. */
    public HintBuffer newBuffer() {
        return new HintBuffer(directory);
    }

    /** Stands for a segment for which nothing was collected, so that it is read. */
    public HintBuffer emptyBuffer() {
        HintBuffer empty = newBuffer();
        empty.close();
        return empty;
    }

    /**
     * Writes the hint of the segment that {@code sealed} describes, which is read for it.
     *
     * @throws IOException if that fails, for want of memory too
     */
    public void build(ListedSegment sealed) throws IOException {
        build(sealed, estimate(sealed).records(), emptyBuffer());
    }

    /** Estimates how many records a segment has, and how long their keys are. */
    public RecordEstimate.Estimate estimate(ListedSegment sealed) throws IOException {
        return new RecordEstimate().of(directory, sealed.storeId(), sealed.id(), sealed.length());
    }

    /**
     * Writes the hint of a segment with about {@code records} records, which are read for it. Ends early when
     * {@code stop}, asked at each record, says so; returns whether the hint was written.
     *
     * @throws IOException if that fails, for want of memory too
     */
    public boolean build(ListedSegment sealed, long records, BooleanSupplier stop) throws IOException {
        return buildOfCopies(sealed, records, emptyBuffer(), false, stop);
    }

    private static Source stopping(Source source, BooleanSupplier stop) {
        return visitor -> source.show((kind, flags, sequence, offset, length, expiry, key, keyPosition, keyLength) -> {
            if (stop.getAsBoolean()) {
                throw new StoppedException();
            }
            visitor.record(kind, flags, sequence, offset, length, expiry, key, keyPosition, keyLength);
        });
    }

    /** Ends the reading of a segment whose hint is not wanted any more. */
    private static final class StoppedException extends IOException {
        private static final long serialVersionUID = 1L;
    }

    /**
     * Writes the hint of a segment with {@code records} records, or about so many if {@code buffer} does not have them
     * all.
     *
     * @throws IOException if that fails, for want of memory too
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
     * Writes the hint of a segment of the log with {@code records} records. If {@code buffer} knows of each replaced
     * record, the first pass is left out.
     *
     * @throws IOException if that fails, for want of memory too
     */
    public void buildOfLog(ListedSegment sealed, long records, HintBuffer buffer) throws IOException {
        if (!buffer.holdsAll(records) || !buffer.onlyLastingPuts()) {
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

    /**
     * Writes the hint of a merge output with {@code records} records, unless {@code stop} returns true first.
     *
     * @param distinctKeys whether no two records have the same key, which saves a pass
     * @return whether the hint was written
     */
    public boolean buildOfCopies(
            ListedSegment sealed, long records, HintBuffer buffer, boolean distinctKeys, BooleanSupplier stop)
            throws IOException {
        try {
            from(sealed, records, buffer, source -> {
                if (distinctKeys) {
                    write(sealed, records, stopping(source, stop), offset -> true);
                } else {
                    choose(sealed, records, stopping(source, stop));
                }
            });
            return true;
        } catch (StoppedException e) {
            return false;
        }
    }

    /** Sees a record. */
    private interface Visitor {
        void record(
                int kind,
                int flags,
                long sequence,
                long offset,
                int length,
                long expiry,
                ByteBuffer key,
                int keyPosition,
                int keyLength)
                throws IOException;
    }

    /** Shows all records of a segment in file order, as often as it is asked to. */
    private interface Source {
        void show(Visitor visitor) throws IOException;
    }

    /** Writes a hint from a source. */
    private interface Making {
        void from(Source source) throws IOException;
    }

    private void from(ListedSegment sealed, long records, HintBuffer buffer, Making making) throws IOException {
        try {
            if (buffer.holdsAll(records)) {
                making.from(visitor -> show(buffer, visitor));
                return;
            }
            try (ReadableFile file = directory.open(SegmentNames.segment(sealed.id()))) {
                SegmentHeader header = SegmentHeader.read(file, sealed.storeId(), sealed.id());
                SegmentScanner scanner = new SegmentScanner();
                making.from(visitor -> show(scanner, file, header, sealed, visitor));
            }
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private static void show(HintBuffer buffer, Visitor visitor) throws IOException {
        buffer.read(note -> visitor.record(
                note.kind(),
                note.flags(),
                note.sequence(),
                Integer.toUnsignedLong(note.offset()),
                note.recordLength(),
                note.expiry(),
                note.buffer(),
                note.keyPosition(),
                note.keyLength()));
    }

    /** Each record is verified; fails unless the whole segment verifies. */
    private static void show(
            SegmentScanner scanner, ReadableFile file, SegmentHeader header, ListedSegment sealed, Visitor visitor)
            throws IOException {
        ScanResult result = scanner.scan(
                file,
                header,
                sealed.length(),
                false,
                record -> visitor.record(
                        record.kind(),
                        record.flags(),
                        record.sequence(),
                        record.offset(),
                        record.length(),
                        record.expiry(),
                        record.buffer(),
                        record.keyPosition(),
                        record.keyLength()));
        if (result.end() != sealed.length()) {
            throw new IOException(file.name() + ": stopped at offset " + result.end() + ": " + result.reason());
        }
        if (result.digest() != sealed.digest()) {
            throw new IOException(file.name() + " holds other records than those that were sealed");
        }
    }

    /** Returns a small number that belongs to the record at {@code offset} alone. */
    private static int index(long offset) {
        return (int) (offset / RecordFormat.HEADER_LENGTH);
    }

    /**
     * Adds the {@link #index} of each record that a later one of its key replaces to {@code superseded}; returns how
     * many records there are.
     */
    private long findSuperseded(long expected, Source source, BitSet superseded) throws IOException {
        long[] records = {0};
        KeydirMemory memory = new KeydirMemory(directory, Runnable::run);
        try (KeydirFiller<?> filler = byKeys == null ? new CompactFiller(memory) : byKeys.filler()) {
            filler.expect(Math.min(expected, MOST_EXPECTED));
            RecordFeed feed = filler.feed(lost -> superseded.set(index(lost.offset)));
            Fingerprint print = new Fingerprint();
            KeyRange range = new KeyRange();
            source.show((kind, flags, sequence, offset, length, expiry, key, keyPosition, keyLength) -> {
                records[0]++;
                range.at(key, keyPosition, keyLength);
                hash.hash(key, keyPosition, keyLength, print);
                // A tombstone counts like any record here, so it is offered as a put.
                feed.offer(print.high, print.low, range, sequence, false, 0, (int) offset, length, 0);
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
            source.show((kind, flags, sequence, offset, length, expiry, key, keyPosition, keyLength) -> {
                if (choice.test(offset)) {
                    hash.hash(key, keyPosition, keyLength, print);
                    writer.add(kind, flags, sequence, offset, length, expiry, key, keyPosition, keyLength, print.high);
                }
            });
            writer.finish();
        }
    }
}
