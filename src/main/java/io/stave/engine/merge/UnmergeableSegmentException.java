package io.stave.engine.merge;

import io.stave.engine.segments.KnownDamage.Blocker;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Signals that a merge input has a corrupt record or could not be read. */
final class UnmergeableSegmentException extends IOException {

    private static final long serialVersionUID = 1L;

    private final transient Segment input;
    private final transient @Nullable Blocker blocker;

    UnmergeableSegmentException(Segment input, @Nullable Blocker blocker) {
        super(input.name() + " is left out of the merge");
        this.input = input;
        this.blocker = blocker;
    }

    Segment input() {
        return input;
    }

    /** The corrupt record, or null if the input is only temporarily unreadable. */
    @Nullable
    Blocker blocker() {
        return blocker;
    }
}
