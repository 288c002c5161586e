package io.stave.engine.drop;

import io.stave.engine.format.segment.Drop;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.snapshot.DelayedDrop;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.Segment;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The progress of finishing one drop, or several that overlap. Their ranges are cut into disjoint parts, so a walk
 * reads each key once, and they end together. A {@link Pass} takes the steps. Not thread-safe.
 *
 * <pre>
 *   silent ────▶ RELEASE ──▶ REMAINDER ──▶ FINISHED
 *                   ▲ no room                 ▲
 *   followed ──▶ TOMBSTONES ──────────────────┘
 * </pre>
 *
 * A silent purge of a single step skips the release, and writes its tombstones at once.
 */
final class Purge {

    /** Merges get this long to remove the segments of released keys. The homes cannot be merged meanwhile. */
    static final long MAX_MERGE_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** They get no more time once they have removed nothing for this long. */
    static final long MAX_IDLE_MERGE_NANOS = TimeUnit.SECONDS.toNanos(5);

    enum Phase {
        /** The walk removes the keys from the keydir, which turns their records into garbage. */
        RELEASE,
        /** Merges remove released puts, and the walk writes tombstones for those that remain. */
        REMAINDER,
        /** The walk writes a tombstone for each key. */
        TOMBSTONES,
        FINISHED
    }

    /** Oldest first. All or none are silent, and no open snapshot is between two of them. */
    private final List<Drop> drops;

    private final long bytes;
    private List<Part> parts = List.of();
    private Set<Long> homes = Set.of();
    private Phase phase;

    /** The keys before this position have their tombstones. */
    private Position done = Position.START;

    /** Where the current walk continues, or null at its end. */
    private @Nullable Position next = done;

    /** What the current walk has left for snapshots. */
    private Withheld withheld = Withheld.NONE;

    private long releasedKeys;
    private long releasedAt;

    /** The step that waits for merges, if any. */
    private HiddenKeys.@Nullable Cost waiting;

    // The segments at the last check, the total length of those that are older than the drops, and when that fell.
    private List<Segment> segments = List.of();
    private long olderBytes = Long.MAX_VALUE;
    private long shrankAt;

    private boolean forced;

    Purge(List<Drop> drops) {
        this.drops = drops;
        this.bytes = Drops.bytes(drops);
        this.phase = oldest().silent() ? Phase.RELEASE : Phase.TOMBSTONES;
    }

    /** Cuts the ranges into parts, before the first step. */
    void begin(Delegation delegation) {
        List<Part> cut = new ArrayList<>();
        for (Drops.Piece piece : Drops.pieces(drops)) {
            cut.add(new Part(piece.range(), piece.drop(), delegation.find(piece.from(), oldest())));
        }
        parts = cut;
        cut.forEach(part -> delegation.begun(part.drop()));
    }

    List<Drop> drops() {
        return drops;
    }

    Drop oldest() {
        return drops.get(0);
    }

    Drop newest() {
        return drops.get(drops.size() - 1);
    }

    /** The total length of the drops' records. */
    long bytes() {
        return bytes;
    }

    List<Part> parts() {
        return parts;
    }

    Phase phase() {
        return phase;
    }

    // ---- walks

    /** Reads the next step, of at most this many keys, hidden or not. */
    HiddenKeys nextStep(LiveKeys store, int maxKeys) {
        return HiddenKeys.find(store, newest(), parts, Objects.requireNonNull(next), maxKeys);
    }

    /** Whether this step is all that is left. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean consistsOf(HiddenKeys step) {
        return next == done && step.end() == null;
    }

    /** Call this before the step's keys are released: a released put no longer shadows the older ones of its key. */
    void endDelegationFor(HiddenKeys step) {
        step.partsWithDelegatedKeys().forEach(i -> parts.set(i, parts.get(i).withoutDelegate()));
    }

    /** Advances past a step whose keys were released. */
    void released(HiddenKeys step, long now) {
        releasedKeys += step.count();
        if (advance(step) && next == null) {
            phase = Phase.REMAINDER;
            next = done;
            releasedAt = now;
            shrankAt = now;
        }
    }

    /** Advances past a step whose tombstones were published. */
    void wrote(HiddenKeys step) {
        if (!advance(step)) {
            return;
        }
        if (next == null) {
            phase = Phase.FINISHED;
        } else {
            done = next;
        }
    }

    /** Returns whether the walk has dealt with all keys so far. */
    private boolean advance(HiddenKeys step) {
        withheld = withheld.plus(step.withheld()); // first, because it may run out of memory
        next = step.end();
        return withheld.keys() == 0;
    }

    /** Goes back to the first step that has withheld keys, or to the start of the release. */
    void restartWalk() {
        next = done;
        withheld = Withheld.NONE;
        waiting = null;
    }

    /** Starts to release the keys that have no tombstones yet. */
    void switchToRelease() {
        phase = Phase.RELEASE;
        restartWalk();
    }

    Withheld withheld() {
        return withheld;
    }

    /** Returns the space that the withheld keys keep in use. */
    DelayedDrop delayed() {
        if (homes.isEmpty()) {
            homes = Drops.homes(drops);
        }
        return new DelayedDrop(newest().sequence(), withheld.bytes(), withheld.blobBytes(), homes);
    }

    /** Whether the walk has ended, but has withheld keys. */
    boolean isPostponed() {
        return next == null && withheld.keys() > 0;
    }

    boolean isReleased() {
        return phase == Phase.REMAINDER;
    }

    // ---- waiting

    HiddenKeys.@Nullable Cost waiting() {
        return waiting;
    }

    void setWaiting(HiddenKeys.@Nullable Cost step) {
        waiting = step;
    }

    /** Whether the segments that are older than the drops have shrunk since the last call. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean olderSegmentsShrank(List<Segment> current, long now) {
        if (current == segments) {
            return false;
        }
        segments = current;
        long length = 0;
        for (Segment segment : current) {
            length += segment.maxSequence() < newest().sequence() ? segment.length() : 0;
        }
        boolean shrank = length < olderBytes;
        shrankAt = shrank ? now : shrankAt;
        olderBytes = length;
        return shrank;
    }

    /** Whether merges may yet remove more of the released puts. */
    boolean mayBeMerged(long now) {
        return !forced && now - releasedAt < MAX_MERGE_NANOS && now - shrankAt < MAX_IDLE_MERGE_NANOS;
    }

    /** Makes it wait for neither snapshots nor merges from now on. */
    void force() {
        forced = true;
    }

    boolean isForced() {
        return forced;
    }

    /** Roughly the number of keys that {@link #force} would cost a tombstone or an undo entry. */
    long keysAtStake() {
        return isPostponed() ? withheld.keys() : releasedKeys;
    }
}
