package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.segment.CompressedRecords;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;

/**
 * The state of the two copies of a compressed segment's dictionary (I15).
 *
 * @param length the dictionary's length; 0 if it is empty or lost
 * @param recordsFrom the offset just past the first copy, or past the header if the dictionary is lost
 * @param recordsTo the offset of the second copy, or the segment's end if the dictionary is lost
 */
public record DictionaryCopies(
        boolean firstIntact, boolean secondIntact, int length, long recordsFrom, long recordsTo) {

    /** Verifies both copies in a segment that should be {@code end} bytes long. Does not use the header. */
    public static DictionaryCopies verify(ReadableFile file, StoreId storeId, long segmentId, long end)
            throws IOException {
        Dictionary dictionary = CompressedRecords.readDictionary(file, storeId, segmentId);
        if (dictionary == null) {
            return new DictionaryCopies(false, false, 0, SegmentHeader.LENGTH, end);
        }
        int copy = RecordFormat.length(0, dictionary.length(), false);
        long from = (long) SegmentHeader.LENGTH + copy;
        long to = Math.max(from, end - copy);
        return new DictionaryCopies(
                isIntact(file, storeId, segmentId, SegmentHeader.LENGTH, from),
                isIntact(file, storeId, segmentId, to, to + copy),
                dictionary.length(),
                from,
                to);
    }

    private static boolean isIntact(ReadableFile file, StoreId storeId, long segmentId, long from, long to)
            throws IOException {
        SegmentWalk walk = new SegmentWalk();
        walk.open(file, storeId, segmentId, from, to);
        try {
            return walk.next() == null; // a walk verifies a dictionary, but does not return it
        } catch (CorruptionException e) {
            return false;
        }
    }

    public boolean isDamaged() {
        return !firstIntact || !secondIntact;
    }

    public boolean isLost() {
        return !firstIntact && !secondIntact;
    }

    /** Describes the damage. Valid only if {@link #isDamaged()}. */
    public String damage() {
        if (isLost()) {
            return "both copies of the compression dictionary are damaged";
        }
        return firstIntact
                ? "the second copy of the compression dictionary is damaged, and the first is intact"
                : "the first copy of the compression dictionary is damaged, and the second is intact";
    }
}
