package io.stave.engine.format.segment;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;

/** Estimates the record count and total key size of a segment by sampling its beginning. Not thread-safe. */
public final class RecordEstimate {

    private static final int SAMPLE = 256 * 1024;

    private final SegmentScanner scanner = new SegmentScanner();

    public RecordEstimate() {}

    /** The estimated number of records and total length of their keys. */
    public record Estimate(long records, long keyBytes) {
        public static final Estimate NONE = new Estimate(0, 0);
    }

    /**
     * Samples the beginning of a segment, covering at least one complete batch. Corrupt records are not reported.
     *
     * @param length the segment length in bytes; a shorter file is read to its end
     * @throws IOException if the file is missing or unreadable
     * @throws io.stave.CorruptionException if the header is corrupt
     * @throws io.stave.FormatVersionException if a newer release wrote the file
     */
    public Estimate of(StoreDirectory directory, StoreId storeId, long id, long length) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(id))) {
            return of(file, SegmentHeader.read(file, storeId, id), Math.min(length, file.length()));
        }
    }

    private Estimate of(ReadableFile file, SegmentHeader header, long length) throws IOException {
        for (long sample = SAMPLE; ; sample *= 4) {
            long[] counts = {0, 0};
            ScanResult seen = scanner.scan(file, header, Math.min(length, sample), false, record -> {
                counts[0]++;
                counts[1] += record.keyLength();
            });
            long sampled = seen.end() - SegmentHeader.LENGTH;
            if (sampled > 0) {
                long all = length - SegmentHeader.LENGTH;
                return new Estimate(all * counts[0] / sampled, all * counts[1] / sampled);
            }
            if (sample >= length) {
                return Estimate.NONE;
            }
        }
    }
}
