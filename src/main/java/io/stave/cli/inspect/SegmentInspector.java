package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.format.segment.SyncMarkerSearch;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.repair.DictionaryCopies;
import io.stave.engine.repair.ReplacedSegments;
import io.stave.engine.segments.SegmentIdentity;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Verifies a segment sequentially. A sealed segment must be entirely valid and match the digest in the MANIFEST. An
 * active segment must be valid up to its last sync marker; a writer may be appending after that (I4).
 */
final class SegmentInspector {

    private final StoreDirectory directory;
    private final @Nullable ListedSegment segment;
    private final boolean hintGood;
    private final RecordVisitor visitor;
    private final SegmentScanner scanner = new SegmentScanner();
    private final List<Anomaly> anomalies = new ArrayList<>();
    private final RecordStats.Counter records = new RecordStats.Counter();
    private final List<DropRecord> drops = new ArrayList<>();
    private final RecordVisitor counting = new RecordVisitor() {
        @Override
        public void record(RecordCursor record) throws IOException {
            count(record);
        }

        @Override
        public void dropRecord(RecordCursor record) throws IOException {
            records.addDrop(record);
            drops.add(DropRecord.of(record));
            visitor.dropRecord(record);
        }
    };
    private SegmentFindings.@Nullable Header header;
    private @Nullable DictionaryCopies copies;
    private long savedBytes;
    private long verifiedTo;
    private long synced;
    private String digest = "";

    /** Passes each record to the visitor. {@code hintGood} determines how recovery would react to damage. */
    SegmentInspector(SegmentFiles files, boolean hintGood, RecordVisitor also) {
        this.directory = files.directory();
        this.segment = files.listed();
        this.hintGood = hintGood;
        this.visitor = also;
    }

    /** Inspects a segment, first checking its hint to determine how recovery would react to damage. */
    static SegmentFindings inspect(SegmentFiles files, RecordVisitor also, HintFindings.@Nullable SegmentUsage share)
            throws IOException {
        boolean hintGood =
                files.listed() != null && new HintInspector(files).find(null).trusted();
        try (ReadableFile file = files.directory().open(files.segment())) {
            return new SegmentInspector(files, hintGood, also).find(file, share);
        }
    }

    private Anomaly anomaly(ListedSegment listed, CorruptionException damage, long length) throws IOException {
        CorruptionException replaced = ReplacedSegments.find(directory, listed);
        if (!listed.isSealed() && replaced == null) {
            return Anomaly.inLog(directory, damage);
        }
        // Even with a good hint, an open checks the header and the length of a segment.
        boolean opens = hintGood && damage.offset() >= SegmentHeader.LENGTH && length >= listed.length();
        return replaced == null
                ? Anomaly.of(directory, damage, opens)
                : Anomaly.replaced(directory, replaced, hintGood, opens);
    }

    /** Reads the segment. {@code share} is passed through to the result. */
    SegmentFindings find(ReadableFile file, HintFindings.@Nullable SegmentUsage share) throws IOException {
        long length = file.length();
        try {
            read(file);
        } catch (CorruptionException e) {
            anomalies.add(
                    segment == null
                            ? Anomaly.standalone(file.name(), e.offset(), e.expected(), e.actual())
                            : anomaly(segment, e, length));
        } catch (FormatVersionException e) {
            if (segment != null) {
                throw e;
            }
            anomalies.add(Anomaly.standalone(
                    file.name(),
                    8,
                    Anomaly.SUPPORTED_VERSION,
                    "format version " + e.found() + ", and this release reads versions up to " + e.supported()));
        }
        return new SegmentFindings(
                segment == null
                        ? HintFindings.SegmentRef.unknown(header == null ? 0 : header.segmentId(), file.name())
                        : HintFindings.SegmentRef.of(segment),
                length,
                header,
                verifiedTo,
                synced,
                digest,
                records.ofSegment(),
                drops.isEmpty() ? null : List.copyOf(drops),
                copies == null ? null : compression(copies),
                share,
                List.copyOf(anomalies));
    }

    private SegmentFindings.Compression compression(DictionaryCopies dictionary) {
        if (!anomalies.isEmpty()) {
            return new SegmentFindings.Compression(dictionary.isLost() ? null : dictionary.length(), null, null);
        }
        long uncompressed = SegmentHeader.LENGTH + dictionary.recordsTo() - dictionary.recordsFrom() + savedBytes;
        return new SegmentFindings.Compression(dictionary.length(), uncompressed, (double) verifiedTo / uncompressed);
    }

    private void read(ReadableFile file) throws IOException {
        SegmentHeader read = segment == null ? SegmentHeader.read(file) : SegmentIdentity.header(file, segment);
        header = new SegmentFindings.Header(
                read.storeId().toString(),
                read.segmentId(),
                read.baseSequence(),
                read.predecessorId(),
                SegmentLink.predecessorLength(file, read));
        if (read.compressed()) {
            long end = segment == null ? file.length() : segment.length();
            copies = DictionaryCopies.verify(file, read.storeId(), read.segmentId(), end);
        }
        if (copies != null && copies.isDamaged()) {
            readDespite(copies, file, read);
        } else if (segment == null) {
            readStandalone(file, read);
        } else if (segment.isSealed()) {
            readSealed(segment, file, read);
        } else {
            readActive(segment, file, read);
        }
    }

    /** Reports a damaged dictionary. If one copy is intact, also verifies the records, which a scan might not reach. */
    private void readDespite(DictionaryCopies damaged, ReadableFile file, SegmentHeader read) throws IOException {
        anomalies.add(Anomaly.dictionary(directory, file.name(), damaged, segment != null, hintGood));
        verifiedTo = SegmentHeader.LENGTH;
        if (segment != null) {
            SegmentVerifier.checkLength(file, segment);
        }
        if (!damaged.isLost()) {
            SegmentWalk walk = new SegmentWalk();
            walk.open(file, read.storeId(), read.segmentId(), damaged.recordsFrom(), damaged.recordsTo());
            for (RecordCursor record = walk.next(); record != null; record = walk.next()) {
                count(record);
            }
            verifiedTo = damaged.recordsTo();
        }
    }

    /**
     * With no MANIFEST to give the length, everything up to the end of the file or to zero padding must be valid. Merge
     * output has no base sequence and its records are unordered.
     */
    private void readStandalone(ReadableFile file, SegmentHeader read) throws IOException {
        ScanResult result = scan(file, read, file.length(), read.baseSequence() > 0);
        synced = result.synced();
        if (!result.clean()) {
            throw damage(file, result);
        }
    }

    private void readSealed(ListedSegment segment, ReadableFile file, SegmentHeader read) throws IOException {
        SegmentVerifier.checkLength(file, segment);
        ScanResult result = scan(file, read, segment.length(), false);
        synced = segment.length();
        if (result.end() != segment.length()) {
            throw damage(file, result);
        }
        if (result.digest() != segment.digest()) {
            throw new CorruptionException(
                    file.name(),
                    SegmentHeader.LENGTH,
                    String.format("records with digest %016x", segment.digest()),
                    String.format("records with digest %016x, each individually valid", result.digest()));
        }
    }

    /**
     * Invalid bytes count as damage only if they are still invalid after a later sync marker has been seen, because
     * bytes before a marker never change.
     */
    private void readActive(ListedSegment segment, ReadableFile file, SegmentHeader read) throws IOException {
        ScanResult result = scan(file, read, file.length(), true);
        synced = Math.max(segment.length(), result.synced());
        boolean further = true;
        while (!result.clean() && further) {
            long furthest =
                    SyncMarkerSearch.furthest(file, read.storeId(), read.segmentId(), verifiedTo, file.length());
            result = scanner.resume(file, read, verifiedTo, records.maxVersion(), file.length(), counting);
            synced = Math.max(synced, Math.max(furthest, result.synced()));
            further = result.end() > verifiedTo;
            verifiedTo = result.end();
        }
        if (verifiedTo < synced) {
            throw damage(file, result);
        }
        if (!result.clean()) {
            anomalies.add(Anomaly.torn(file.name(), result));
        }
    }

    private ScanResult scan(ReadableFile file, SegmentHeader read, long length, boolean ascending) throws IOException {
        ScanResult result = scanner.scan(file, read, length, ascending, counting);
        verifiedTo = result.end();
        digest = String.format("%016x", result.digest());
        return result;
    }

    private static CorruptionException damage(ReadableFile file, ScanResult result) {
        return new CorruptionException(file.name(), result.stoppedAt(), result.expected(), result.actual());
    }

    private void count(RecordCursor record) throws IOException {
        records.add(record);
        savedBytes += record.valueLength() - record.storedValueLength();
        visitor.record(record);
    }
}
