package io.stave.engine.repair;

import io.stave.CorruptionException;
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
                FileHeader.verifyIdentity(header.encode(), file.name(), listed.storeId(), listed.id());
            }
        } catch (NoSuchFileException e) {
            // The inspection reports it.
        }
    }

    /**
     * Rejects a segment that has failed verification, if its intact records contradict the MANIFEST or the hint. A copy
     * of a directory keeps the store id, so only the records tell its later segments apart.
     */
    static void checkRecords(StoreDirectory directory, ListedSegment listed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(listed.id()))) {
            SegmentHeader header = intactHeader(file);
            if (header == null || !header.storeId().equals(listed.storeId()) || header.segmentId() != listed.id()) {
                return;
            }
            BitSet starts = new BitSet();
            ScanResult intact = new SegmentScanner()
                    .scan(file, header, listed.length(), false, record -> starts.set(bit(record.offset())));
            if (intact.end() == listed.length()
                    ? intact.digest() != listed.digest()
                    : hintDisagrees(directory, listed, starts, intact.end())) {
                throw new CorruptionException(
                        file.name(),
                        SegmentHeader.LENGTH,
                        "the records that the MANIFEST describes",
                        "other intact records, a file of another copy of this store",
                        FileHeader.FOREIGN_FILE_ADVICE);
            }
        } catch (NoSuchFileException e) {
            // The inspection reports it.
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
