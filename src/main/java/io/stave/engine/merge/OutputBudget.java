package io.stave.engine.merge;

import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.List;

/**
 * Checks the output of a round while it is written. Dictionaries are chosen from samples, which can mislead; a round
 * that exceeds its budget is abandoned and repeated as a verbatim copy, whose size is known. Not thread-safe.
 */
final class OutputBudget {

    /** Compressing a segment adds at least two empty dictionary records. */
    private static final int MIN_DICTIONARY_BYTES = 2 * RecordFormat.HEADER_LENGTH;

    private final DiskSpace space;
    private final RoundEncoding.Growth growth;
    private final long inputBytes;
    private final long verbatimBytes;
    private long written;

    /** Abandons a round. */
    static final class ExceededException extends IOException {
        private static final long serialVersionUID = 1L;
    }

    OutputBudget(DiskSpace space, List<Segment> inputs, RoundEncoding.Growth growth) {
        this.space = space;
        this.growth = growth;
        this.inputBytes = inputs.stream().mapToLong(Segment::length).sum();
        this.verbatimBytes = inputs.stream()
                .mapToLong(input -> SegmentHeader.LENGTH
                        + MergeSpace.maxBytesToCopy(input)
                        + (input.isCompressed() ? 0 : MIN_DICTIONARY_BYTES))
                .sum();
    }

    /** Counts output that is reserved and about to be written, or throws {@link ExceededException}. */
    void spend(int bytes) throws IOException {
        written += bytes;
        boolean fits = written <= verbatimBytes
                || switch (growth) {
                    case VERBATIM, IMPOSSIBLE -> true;
                    case FORBIDDEN -> false;
                    case ALLOWED -> space.roomToExpand(inputBytes, written);
                };
        if (!fits) {
            throw new ExceededException();
        }
    }
}
