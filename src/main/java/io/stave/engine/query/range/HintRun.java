package io.stave.engine.query.range;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintIterator;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.io.ColdReader;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.engine.segments.Segment;
import io.stave.internal.Bounds;
import org.jspecify.annotations.Nullable;

/** A {@link KeyRun} backed by one sorted run of a hint file. */
final class HintRun extends KeyRun {

    private final HintIterator entries;
    private SortedKeys owner;
    private Segment source;

    /** The array that holds the key, or null for a long key that may have to be read again. */
    private byte @Nullable [] held;

    HintRun(SortedKeys owner, Segment source, SortedHint hint, int run, ColdReader cold) {
        this.entries = new HintIterator(hint, run, cold);
        reset(owner, source, hint, run);
    }

    /** Switches to another run, keeping the buffers. */
    final void reset(SortedKeys newOwner, Segment newSource, SortedHint hint, int run) {
        owner = newOwner;
        source = newSource;
        segment = source.handle();
        maxSequence = source.maxSequence();
        // A read-only store has no lower bound for a segment that was empty when first seen.
        minSequence = source.minSequence() > maxSequence ? 0 : source.minSequence();
        entries.reset(hint, run);
    }

    @Override
    boolean seek(Bounds bounds) throws SegmentReplacedException {
        try {
            return setCurrent(entries.seek(bounds.from(), bounds.to(), bounds.descending()));
        } catch (BadHintException e) {
            throw owner.hintFailed(source, e);
        }
    }

    @Override
    boolean next() throws SegmentReplacedException {
        try {
            return setCurrent(entries.next());
        } catch (BadHintException e) {
            throw owner.hintFailed(source, e);
        }
    }

    @Override
    byte[] bytes() throws SegmentReplacedException {
        byte[] known = held;
        try {
            return known == null ? entries.bytes().array() : known;
        } catch (BadHintException e) {
            throw owner.hintFailed(source, e);
        }
    }

    private boolean setCurrent(@Nullable HintCursor entry) {
        if (entry == null) {
            return false;
        }
        held = entries.holdsSlice() ? entry.buffer().array() : null;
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
