package io.stave.engine.query.range;

import io.stave.engine.segments.Segment;
import java.util.List;

/** The data that one scan reads. */
public interface ScanView {

    /** The segments contain all records up to this sequence, and those are published; 0 if unknown. */
    long published();

    /** The time that determines expiry, in epoch milliseconds. */
    long time();

    List<Segment> segments();

    /** Only a segment's records below this offset are included. */
    long length(Segment segment);

    /** Whether a segment's hint can be used: it exists, and only the latest record of each key in it matters. */
    boolean usesHint(Segment segment);
}
