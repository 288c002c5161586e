package io.stave.engine.read;

import java.io.IOException;

/**
 * Signals that a merge has replaced a segment during a scan. The scan restarts after its last key, on the new segments.
 */
public final class SegmentReplacedException extends IOException {

    private static final long serialVersionUID = 1L;

    /** Reports that the named segment was deleted. */
    public SegmentReplacedException(String segment) {
        super(segment + " was replaced by a merge");
    }

    /** Reports that the segment's hint could not be read, probably because it was deleted. */
    public SegmentReplacedException(String segment, Throwable failure) {
        super("the hint of " + segment + " cannot be read", failure);
    }
}
