package io.stave.engine.format.segment;

import io.stave.CorruptionException;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;

/**
 * Verifies the checksums of a sealed segment in steps, which may be far apart. Unlike {@link SegmentScanner}, it can
 * stop inside a batch: the digest proves that the records are those that were sealed.
 *
 * <p>Reusable, to avoid reallocating the window. Not thread-safe.
 */
public final class StepwiseVerifier {

    /** The offset of a record, and the {@link Digest} of all before it. */
    public record Progress(long offset, long digest) {

        public static Progress start(long segmentId) {
            return new Progress(SegmentHeader.LENGTH, new Digest(segmentId).value());
        }
    }

    private final RecordWindow window = new RecordWindow();

    /**
     * Verifies the records that start in the next {@code bytes}.
     *
     * @param length the sealed length
     * @throws CorruptionException if one is corrupt
     */
    public Progress verify(ReadableFile file, SegmentHeader header, long length, Progress from, long bytes)
            throws IOException {
        Digest digest = Digest.resume(from.digest);
        long at = from.offset;
        window.open(file, RecordFormat.maskSeed(header.storeId(), header.segmentId()), length);
        try {
            while (at < length && at - from.offset < bytes) {
                int recordLength = window.load(at);
                if (recordLength <= 0) {
                    String found = recordLength == RecordWindow.DAMAGE ? window.reason() : "no record header";
                    throw new CorruptionException(file.name(), at, "an intact record", found);
                }
                digest.add(RecordFormat.storedChecksum(window.buffer(), window.position(at)));
                at += recordLength;
            }
            return new Progress(at, digest.value());
        } finally {
            window.close();
        }
    }
}
