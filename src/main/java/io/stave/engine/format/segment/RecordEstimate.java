package io.stave.engine.format.segment;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;

/** Estimates from the beginning of a segment how many records it has and how long their keys are. Not thread-safe. */
public final class RecordEstimate {

    private static final int SAMPLE = 256 * 1024;

    private final SegmentScanner scanner = new SegmentScanner();

    /** Creates an estimator. */
    public RecordEstimate() {}

    /**
     * An estimate.
     *
     * @param records the number of records
     * @param keyBytes the sum of the lengths of their keys
     */
    public record Estimate(long records, long keyBytes) {
        /** No records. */
        public static final Estimate NONE = new Estimate(0, 0);
    }

    /**
     * Reads the beginning of a segment, at least to the end of a batch. Damage is not reported.
     *
     * @param length of the segment, in bytes; a shorter file is read to its end
     * @throws IOException if the file does not exist or cannot be read
     * @throws io.stave.CorruptionException if its header does not verify
     * @throws io.stave.FormatVersionException if a newer release wrote it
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
