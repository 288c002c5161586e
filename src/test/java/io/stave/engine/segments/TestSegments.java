package io.stave.engine.segments;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;

/** Segments that have a mapping but no files. */
public final class TestSegments {
    private TestSegments() {}

    public static Segment sealed(StoreId store, long id, Mapping mapping, long length, long maxSequence) {
        return Segment.sealed(
                new SimulatedDirectory(), ListedSegment.sealed(store, id, length, 0, 1, maxSequence), mapping);
    }
}
