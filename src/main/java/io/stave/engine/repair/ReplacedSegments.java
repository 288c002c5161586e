package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.common.Failures;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.SegmentHint;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Detects sealed segments that were replaced with a file of the same name from another fork of the store, such as one
 * in the wrong backup. Its records have valid checksums, so a repair would keep them as the store's own. Read-only.
 */
public final class ReplacedSegments {

    private static final String SEGMENT_ADVICE =
            "Move that file out of the directory, and put the original back if you have it.";

    private ReplacedSegments() {}

    /** Returns how a sealed segment that has failed verification shows that it is another fork's, or null. */
    public static @Nullable CorruptionException find(StoreDirectory directory, ListedSegment listed)
            throws IOException {
        try {
            checkStoreId(directory, listed);
            checkRecords(directory, listed);
            return null;
        } catch (CorruptionException e) {
            return e;
        }
    }

    /**
     * Rejects a segment of another store, if its hint agrees with the MANIFEST. Without that hint, the MANIFEST may as
     * well be the file that does not belong.
     */
    static void checkStoreId(StoreDirectory directory, ListedSegment listed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(listed.id()))) {
            SegmentHeader header = intactHeader(file);
            if (header != null && !header.storeId().equals(listed.storeId()) && hasHint(directory, listed)) {
                SegmentHeader.read(file, listed.storeId(), listed.id()); // throws
            }
        } catch (CorruptionException e) {
            throw Failures.withAdvice(e, SEGMENT_ADVICE);
        } catch (NoSuchFileException e) {
            // The inspection reports it.
        }
    }

    /** Rejects a segment that has failed verification, if its intact records contradict the MANIFEST or the hint. */
    static void checkRecords(StoreDirectory directory, ListedSegment listed) throws IOException {
        if (hasOtherRecords(directory, listed)) {
            String advice = hasHint(directory, listed) ? SEGMENT_ADVICE : FileHeader.FOREIGN_FILE_ADVICE;
            throw otherRecords(listed, "the MANIFEST", advice);
        }
    }

    /** The same for a store without a MANIFEST, where the hint may as well be the file that does not belong. */
    static void checkAgainstHint(StoreDirectory directory, ListedSegment found) throws IOException {
        if (hasHint(directory, found) && hasOtherRecords(directory, found)) {
            throw otherRecords(
                    found,
                    "its hint",
                    SEGMENT_ADVICE + " If it is the hint that came from elsewhere, delete that and repair again.");
        }
    }

    /** A copy of a directory keeps the store id, so only the records tell its later segments apart. */
    private static boolean hasOtherRecords(StoreDirectory directory, ListedSegment listed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(listed.id()))) {
            // The checksum of a record covers both ids, so the file's own header may be damaged.
            SegmentHeader expected = new SegmentHeader(listed.storeId(), listed.id(), 0, 0);
            BitSet starts = new BitSet();
            ScanResult intact = new SegmentScanner()
                    .scan(file, expected, listed.length(), false, record -> starts.set(bit(record.offset())));
            return intact.end() == listed.length()
                    ? intact.digest() != listed.digest()
                    : hintDisagrees(directory, listed, starts, intact.end());
        } catch (NoSuchFileException e) {
            return false; // the inspection reports it
        }
    }

    private static CorruptionException otherRecords(ListedSegment listed, String describedBy, String advice) {
        return new CorruptionException(
                SegmentNames.segment(listed.id()),
                SegmentHeader.LENGTH,
                "the records that " + describedBy + " describes",
                "other intact records, a file of another copy of this store",
                advice);
    }

    private static @Nullable SegmentHeader intactHeader(ReadableFile file) throws IOException {
        try {
            return SegmentHeader.read(file);
        } catch (CorruptionException e) {
            return null;
        }
    }

    @SuppressWarnings("try") // opening it is the check
    private static boolean hasHint(StoreDirectory directory, ListedSegment listed) {
        try (HintReader hint = SegmentHint.open(directory, listed)) {
            return true;
        } catch (BadHintException e) {
            return false;
        }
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
