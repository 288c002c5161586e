package io.stave.engine.snapshot;

import io.stave.engine.format.segment.Segment;
import java.util.List;
import java.util.Set;

/**
 * Keeps the files of all segments that make up the store now, whatever merges replace, until it is closed. Unlike a
 * snapshot it does not remember which records were live.
 */
public final class FilePin implements AutoCloseable {

    private final Snapshots snapshots;
    private final List<Segment> segments;
    private final Set<Segment> held;
    private final long version;

    FilePin(Snapshots snapshots, List<Segment> segments, long version) {
        this.snapshots = snapshots;
        this.segments = List.copyOf(segments);
        this.held = Set.copyOf(segments);
        this.version = version;
    }

    /** The segments with records, by id. */
    public List<Segment> segments() {
        return segments;
    }

    /** The largest sequence that was published then. */
    public long version() {
        return version;
    }

    boolean covers(Segment segment) {
        return held.contains(segment);
    }

    /** Releases the files. Closing twice does nothing. */
    @Override
    public void close() {
        snapshots.ended(this);
    }
}
