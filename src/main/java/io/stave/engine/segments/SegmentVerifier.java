package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;

/** Verifies segment files against their MANIFEST entries. */
public final class SegmentVerifier {

    private SegmentVerifier() {}

    /** Opens the file of a segment. */
    @FunctionalInterface
    public interface Opener {
        ReadableFile open(ListedSegment segment) throws IOException;
    }

    /**
     * Verifies and visits every record of a segment. The digest of a sealed one proves that none is missing.
     *
     * @throws CorruptionException if the segment is corrupt
     */
    public static void scan(ReadableFile file, ListedSegment segment, RecordVisitor visitor) throws IOException {
        scan(new SegmentScanner(), file, segment, visitor);
    }

    /** The same for the segment's file in a directory. A missing file is corruption. */
    public static void scan(StoreDirectory directory, ListedSegment segment, RecordVisitor visitor) throws IOException {
        String name = SegmentNames.segment(segment.id());
        try (ReadableFile file = directory.open(name)) {
            scan(file, segment, visitor);
        } catch (NoSuchFileException e) {
            throw new CorruptionException(name, 0, "a segment that the MANIFEST lists", "no file");
        }
    }

    /** The same, reusing the buffer of {@code scanner}. */
    public static void scan(SegmentScanner scanner, ReadableFile file, ListedSegment segment, RecordVisitor visitor)
            throws IOException {
        SegmentHeader header = SegmentIdentity.header(file, segment);
        ScanResult result = scanner.scan(file, header, segment.length(), false, visitor);
        if (result.end() != segment.length()) {
            throw new CorruptionException(file.name(), result.stoppedAt(), result.expected(), result.actual());
        }
        checkDigest(file, segment, result.digest());
    }

    /** Checks the digest of all records of a segment, if it is sealed. */
    public static void checkDigest(ReadableFile file, ListedSegment segment, long digest) {
        if (segment.isSealed() && digest != segment.digest()) {
            throw new CorruptionException(
                    file.name(),
                    SegmentHeader.LENGTH,
                    String.format("records with digest %016x", segment.digest()),
                    String.format("records with digest %016x", digest));
        }
    }

    /** Checks that the file exists, has the right header, and is at least its sealed length. */
    public static void check(Opener files, ListedSegment segment) throws IOException {
        String name = SegmentNames.segment(segment.id());
        try (ReadableFile file = files.open(segment)) {
            SegmentIdentity.header(file, segment);
            checkLength(file, segment);
        } catch (NoSuchFileException e) {
            throw new CorruptionException(name, 0, "a sealed segment of " + segment.length() + " bytes", "no file");
        }
    }

    /** Checks that the file is at least as long as the MANIFEST says. */
    public static void checkLength(ReadableFile file, ListedSegment segment) throws IOException {
        if (file.length() < segment.length()) {
            throw new CorruptionException(
                    file.name(), file.length(), segment.length() + " bytes", file.length() + " bytes");
        }
    }
}
