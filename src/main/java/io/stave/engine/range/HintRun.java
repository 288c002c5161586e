package io.stave.engine.range;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentHint;
import org.jspecify.annotations.Nullable;

/** A {@link KeyRun} backed by one sorted run of a hint file. */
final class HintRun extends KeyRun {

    private final SegmentKeys owner;
    private final SegmentHint hint;
    private final SortedHint.Walk walk;

    /** The array that holds the key, or null for a long key that may have to be read again. */
    private byte @Nullable [] held;

    HintRun(SegmentKeys owner, Segment segment, SortedHint.Walk walk) {
        // A read-only store has no lower bound for a segment that was empty when first seen.
        super(segment.minSequence() > segment.maxSequence() ? 0 : segment.minSequence(), segment.maxSequence());
        this.owner = owner;
        this.hint = segment.hint();
        this.segment = segment.handle();
        this.walk = walk;
    }

    @Override
    boolean seek(Bounds bounds) throws SegmentReplacedException {
        try {
            return setCurrent(walk.seek(bounds.from(), bounds.to(), bounds.descending()));
        } catch (BadHintException e) {
            throw owner.hintFailed(hint, e);
        }
    }

    @Override
    boolean next() throws SegmentReplacedException {
        try {
            return setCurrent(walk.next());
        } catch (BadHintException e) {
            throw owner.hintFailed(hint, e);
        }
    }

    @Override
    byte[] bytes() throws SegmentReplacedException {
        byte[] known = held;
        try {
            return known == null ? walk.bytes() : known;
        } catch (BadHintException e) {
            throw owner.hintFailed(hint, e);
        }
    }

    private boolean setCurrent(@Nullable HintCursor entry) {
        if (entry == null) {
            return false;
        }
        held = walk.holdsBlock() ? entry.buffer().array() : null;
        keyAt = entry.keyPosition();
        keyLength = entry.keyLength();
        offset = (int) entry.offset();
        length = entry.length();
        sequence = entry.sequence();
        tombstone = entry.tombstone();
        expiry = entry.expiry();
        return true;
    }
}
