package io.stave.engine.repair;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Examines the leftovers of merges that {@code MERGED} does not record.
 *
 * <p>A segment that shares a record with a finished output was an input of that merge. A put in it that has no copy is
 * doubtful: either the merge did not get to it or its output is missing, or the tombstone was in another input that has
 * been deleted since. A merge copies each input in file order, so it has <i>dropped</i> the puts that it passed while
 * it wrote an output which is intact.
 */
final class UnrecordedMerges {

    private record Segment(String name, Salvage content) {}

    /**
     * A finished output.
     *
     * @param copies the sequences that the first {@code older} segments have too
     * @param first the sequence of its first record
     * @param last that of its last record
     */
    private record Output(int older, SequenceSet copies, long first, long last, boolean intact) {}

    /** The offsets between which an input was read while an output was written. */
    private record Span(long from, long to) {}

    private final boolean mayLackEarlierOutputs;
    private final List<Segment> segments = new ArrayList<>();
    private final List<Output> outputs = new ArrayList<>();
    private final SequenceSet shared = new SequenceSet();
    private final SequenceSet dropped = new SequenceSet();

    /**
     * {@code mayLackEarlierOutputs} is false for what a crash leaves, which has all outputs up to some point, and true
     * for what may be a copy of a running store.
     */
    UnrecordedMerges(boolean mayLackEarlierOutputs) {
        this.mayLackEarlierOutputs = mayLackEarlierOutputs;
    }

    /** Notes a record that two segments have. */
    void shared(long sequence) {
        shared.add(sequence);
    }

    /** Takes each segment in id order, with the sequences that older ones have too. */
    void add(FoundSegment segment, Salvage content, SequenceSet copies) throws IOException {
        if (segment.isSealed() && copies.size() > 0) {
            long[] ends = new long[2];
            content.walk(record -> {
                ends[0] = ends[0] == 0 ? record.sequence() : ends[0];
                ends[1] = record.sequence();
            });
            outputs.add(new Output(
                    segments.size(), copies, ends[0], ends[1], content.lost().isEmpty()));
        }
        segments.add(new Segment(segment.name(), content));
    }

    /** Finds the puts of the inputs that have no copy. Reads the segments up to twice. */
    void collect(DoubtfulPuts doubtful) throws IOException {
        for (int i = 0; i < segments.size() && !outputs.isEmpty(); i++) {
            Segment input = segments.get(i);
            Map<Output, Span> spans = spans(i);
            if (spans.isEmpty()) {
                continue;
            }
            input.content.walk(record -> {
                if (record.isPut() && !shared.contains(record.sequence())) {
                    doubtful.add(input.name, record);
                    spans.forEach((output, span) -> {
                        if (output.intact && span.from < record.offset() && record.offset() < span.to) {
                            dropped.add(record.sequence());
                        }
                    });
                }
            });
        }
    }

    private Map<Output, Span> spans(int input) throws IOException {
        Map<Output, Span> spans = new HashMap<>();
        segments.get(input).content.walk(record -> {
            if (!shared.contains(record.sequence())) {
                return;
            }
            for (Output output : outputs) {
                if (input < output.older && output.copies.contains(record.sequence())) {
                    long from = mayLackEarlierOutputs && record.sequence() == output.first ? record.offset() : 0;
                    long to = record.sequence() == output.last ? record.offset() : Long.MAX_VALUE;
                    spans.merge(output, new Span(from, to), (a, b) -> new Span(a.from, b.to));
                }
            }
        });
        return spans;
    }

    /** Whether a merge has found that a collected put was dead. */
    boolean wasDropped(KeyRecord put) {
        return dropped.contains(put.version());
    }
}
