package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.common.Failures;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.segments.SegmentIdentity;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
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

    /** Rejects a segment whose header or intact records contradict the MANIFEST or the hint. */
    static void checkRecords(StoreDirectory directory, ListedSegment listed) throws IOException {
        if (hasOtherRecords(directory, listed)) {
            String advice = hasHint(directory, listed) ? SEGMENT_ADVICE : FileHeader.FOREIGN_FILE_ADVICE;
            throw SegmentIdentity.ofAnotherCopy(listed, "the MANIFEST", advice);
        }
    }

    /** The same for a store without a MANIFEST, where the hint may as well be the file that does not belong. */
    static void checkAgainstHint(StoreDirectory directory, ListedSegment found) throws IOException {
        if (hasHint(directory, found) && hasOtherRecords(directory, found)) {
            throw SegmentIdentity.ofAnotherCopy(
                    found,
                    "its hint",
                    SEGMENT_ADVICE + " If it is the hint that came from elsewhere, delete that and repair again.");
        }
    }

    private static boolean hasOtherRecords(StoreDirectory directory, ListedSegment listed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(listed.id()))) {
            return SegmentIdentity.isPartlyOfAnotherCopy(directory, file, listed, record -> {});
        } catch (NoSuchFileException e) {
            return false; // the inspection reports it
        }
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
}
