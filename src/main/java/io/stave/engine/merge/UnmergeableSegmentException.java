package io.stave.engine.merge;

import io.stave.engine.format.segment.Segment;
import java.io.IOException;

/** An input that cannot be merged: a record in it does not verify, or it could not be read. */
final class UnmergeableSegmentException extends IOException {

    private static final long serialVersionUID = 1L;

    private final transient Segment input;
    private final boolean damaged;

    UnmergeableSegmentException(Segment input, boolean damaged) {
        super(input.name() + " is left out of the merge");
        this.input = input;
        this.damaged = damaged;
    }

    /** The input. */
    Segment input() {
        return input;
    }

    /** Whether the input is damaged for good, and not just unreadable for now. */
    boolean damaged() {
        return damaged;
    }
}
