package io.stave.engine.query.size;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.internal.Bounds;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A walk, in key order, that takes the keys of some unfinished drops out of a {@link SpaceCounter}. The purge removes
 * the same keys meanwhile, so the counter asks {@link #hasPassed} before it subtracts one of those.
 *
 * <p>Any thread may {@link #read} the next step. Only {@link #advance} changes the walk, under the publication lock.
 */
final class Subtraction {

    /** Short enough to look its keys up under the publication lock. */
    static final int STEP_KEYS = 256;

    /** A seek costs about as much as this many keys. */
    private static final int SEEK_KEYS = 16;

    /** The index of a piece of the drops, and the key before which all are subtracted. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Position(int piece, byte[] key) {}

    /** The keys from one position up to the next, which is null at the end. */
    static final class Step {
        private final Position from;
        private @Nullable Position to;
        final List<KeyBytes> keys = new ArrayList<>();
        private int cost;

        private Step(Position from) {
            this.from = from;
        }

        boolean isLast() {
            return to == null;
        }
    }

    private final Drops drops;
    private final Bounds space;
    private volatile Position position;

    /** {@code pending} is oldest first, and not empty. */
    Subtraction(List<Drop> pending, Bounds space) {
        this.drops = Drops.of(pending, 0);
        this.space = space;
        this.position = new Position(0, space.from());
    }

    long firstSequence() {
        return drops.list().get(0).sequence();
    }

    long lastSequence() {
        return drops.list().get(drops.list().size() - 1).sequence();
    }

    /**
     * Reads the next keys that have a record on disk. That includes tombstones, which may not be published yet.
     *
     * @param olderDrop returns a drop that covers a key and is older than all of these, or null
     */
    Step read(LiveKeys store, Function<byte[], @Nullable Drop> olderDrop) {
        Step step = new Step(position);
        List<Drops.Piece> pieces = drops.pieces();
        for (int i = step.from.piece; i < pieces.size() && step.to == null; i++) {
            long sequence = pieces.get(i).drop().sequence();
            Bounds range = pieces.get(i).range().intersect(step.from.key, space.to());
            byte[] stop = step.cost >= STEP_KEYS || range.isEmpty()
                    ? range.from()
                    : store.walkRecords(
                            range,
                            olderDrop.apply(range.from()),
                            segment -> segment.minSequence() < sequence,
                            record -> step.cost++ < STEP_KEYS && step.keys.add(KeyBytes.of(record.key())));
            step.to = stop == null || range.isEmpty() ? null : new Position(i, stop);
            step.cost += SEEK_KEYS;
        }
        return step;
    }

    /** Whether no other thread has taken this step since it was read. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean isNext(Step step) {
        return step.from == position;
    }

    void advance(Step step) {
        if (step.to != null) {
            position = step.to;
        }
    }

    boolean hides(Key key, Location record, LiveSegments segments) {
        return drops.hide(key, record, segments);
    }

    /** Whether the walk has subtracted this record of a key. */
    boolean hasPassed(Key key, Location record, LiveSegments segments) {
        byte[] bytes = new byte[key.length()];
        key.copyTo(bytes);
        return Bounds.compare(bytes, position.key) < 0 && hides(key, record, segments);
    }
}
