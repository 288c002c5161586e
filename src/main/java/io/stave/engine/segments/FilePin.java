package io.stave.engine.segments;

import java.util.List;
import java.util.Set;

/**
 * Pins the files of the store's current segments, so that merges cannot delete them until it is closed. Unlike a
 * snapshot, it does not track which records were live.
 */
public final class FilePin implements AutoCloseable, PinnedFiles.Holder {

    private final PinnedFiles files;
    private final List<Segment> segments;
    private final Set<Segment> held;
    private final long version;
    private final long serial;

    FilePin(PinnedFiles files, List<Segment> segments, long version, long serial) {
        this.serial = serial;
        this.files = files;
        this.segments = List.copyOf(segments);
        this.held = Set.copyOf(segments);
        this.version = version;
    }

    /** The non-empty segments, ordered by id. */
    public List<Segment> segments() {
        return segments;
    }

    /** The highest published sequence when the pin was taken. */
    public long version() {
        return version;
    }

    @Override
    public long serial() {
        return serial;
    }

    @Override
    public boolean covers(Segment segment) {
        return held.contains(segment);
    }

    /** Releases the files. Idempotent. */
    @Override
    public void close() {
        files.release(this);
    }
}
