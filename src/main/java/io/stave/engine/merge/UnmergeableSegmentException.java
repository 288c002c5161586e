package io.stave.engine.merge;

import io.stave.engine.segments.Segment;
import java.io.IOException;

/** Signals that a merge input has a corrupt record or could not be read. */
final class UnmergeableSegmentException extends IOException {

    private static final long serialVersionUID = 1L;

    private final transient Segment input;
    private final boolean damaged;

    UnmergeableSegmentException(Segment input, boolean damaged) {
        super(input.name() + " is left out of the merge");
        this.input = input;
        this.damaged = damaged;
    }

    Segment input() {
        return input;
    }

    /** Whether the input is permanently corrupt, as opposed to temporarily unreadable. */
    boolean damaged() {
        return damaged;
    }
}
