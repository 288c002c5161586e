package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.BitSet;

/**
 * Tells a listed segment from a file of the same name that another copy of the store has written (I21). A copy keeps
 * the store id, so the checksums of that file are valid. A confirmed {@link Stamp} decides by the header. For a segment
 * of an older release, only the records can. Read-only.
 */
public final class SegmentIdentity {
    private SegmentIdentity() {}

    /**
     * Reads and verifies the header of a listed segment.
     *
     * @throws CorruptionException if it is damaged, or proves that this is another file
     */
    public static SegmentHeader header(ReadableFile file, ListedSegment listed) throws IOException {
        SegmentHeader header = SegmentHeader.read(file, listed.storeId(), listed.id());
        if (contradicts(header, listed)) {
            throw ofAnotherCopy(listed, "the MANIFEST", FileHeader.FOREIGN_FILE_ADVICE);
        }
        return header;
    }

    /** Like {@link #header}, but also reads the records of a sealed segment that was replaced after its adoption. */
    public static SegmentHeader check(StoreDirectory directory, ReadableFile file, ListedSegment listed)
            throws IOException {
        SegmentHeader header = header(file, listed);
        if (Stamp.differs(listed.stamp(), header.nonce()) && isOfAnotherCopy(directory, file, listed, record -> {})) {
            throw ofAnotherCopy(listed, "the MANIFEST", FileHeader.FOREIGN_FILE_ADVICE);
        }
        return header;
    }

    private static boolean contradicts(SegmentHeader header, ListedSegment listed) {
        return Stamp.isConfirmed(listed.stamp()) && Stamp.differs(listed.stamp(), header.nonce());
    }

    /**
     * Whether the intact parts of a file contradict the MANIFEST or the hint. Damage alone never does.
     *
     * @param progress receives the records, which are read only if the header does not decide
     */
    public static boolean isOfAnotherCopy(
            StoreDirectory directory, ReadableFile file, ListedSegment listed, RecordVisitor progress)
            throws IOException {
        try {
            if (Stamp.isConfirmed(listed.stamp())) {
                return contradicts(SegmentHeader.read(file, listed.storeId(), listed.id()), listed);
            }
        } catch (CorruptionException e) {
            // The checksum of a record covers both ids, so the records verify without the header.
        }
        return hasOtherRecords(directory, file, listed, progress);
    }

    /** Like {@link #isOfAnotherCopy}, but reads the records in any case, since only a part may have been replaced. */
    public static boolean isPartlyOfAnotherCopy(
            StoreDirectory directory, ReadableFile file, ListedSegment listed, RecordVisitor progress)
            throws IOException {
        return isOfAnotherCopy(directory, file, listed, progress)
                || (Stamp.isConfirmed(listed.stamp()) && hasOtherRecords(directory, file, listed, progress));
    }

    /** Whether the intact records of a sealed segment contradict its digest or its hint. */
    private static boolean hasOtherRecords(
            StoreDirectory directory, ReadableFile file, ListedSegment listed, RecordVisitor progress)
            throws IOException {
        if (!listed.isSealed()) {
            return false;
        }
        SegmentHeader expected = new SegmentHeader(listed.storeId(), listed.id(), 0, 0);
        BitSet starts = new BitSet();
        ScanResult intact = new SegmentScanner().scan(file, expected, listed.length(), false, record -> {
            starts.set(bit(record.offset()));
            progress.record(record);
        });
        return intact.end() == listed.length()
                ? intact.digest() != listed.digest()
                : hintDisagrees(directory, listed, starts, intact.end());
    }

    public static CorruptionException ofAnotherCopy(ListedSegment listed, String describedBy, String advice) {
        return new CorruptionException(
                SegmentNames.segment(listed.id()),
                0,
                "the segment that " + describedBy + " describes",
                "a file of another copy of this store",
                advice);
    }

    /**
     * Whether the hint's records have other bounds than the intact ones before {@code end}. Damage never moves them.
     */
    private static boolean hintDisagrees(StoreDirectory directory, ListedSegment listed, BitSet starts, long end) {
        boolean[] disagrees = {false};
        try (HintReader hint = SegmentHint.open(directory, listed)) {
            hint.read(entry -> disagrees[0] |= entry.offset() < end
                    && (entry.offset() + entry.length() > end || !starts.get(bit(entry.offset()))));
            return disagrees[0];
        } catch (BadHintException e) {
            return false;
        }
    }

    /** Rounds, so that the offsets of a segment take a 64th of its length in memory. */
    private static int bit(long offset) {
        return (int) (offset / Long.BYTES);
    }
}
