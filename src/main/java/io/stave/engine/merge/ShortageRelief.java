package io.stave.engine.merge;

import io.stave.DiskRoom.Level;
import io.stave.MergePlan;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.DiskSpace.MergeRoom;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.function.Predicate;

/**
 * Makes background merges reclaim what refused writes have lacked, if the store has that much garbage.
 *
 * <p>For a write that frees space, any garbage is worth a merge. For a put, the limits of a nearly full disk apply, or
 * each overwrite could cost the copy of a segment. Confined to the merge worker.
 */
final class ShortageRelief {

    /** For puts, the log is sealed early once its garbage reaches 1/N of a segment. */
    private static final int MIN_LOG_GARBAGE_DIVISOR = 16;

    private final Storage store;
    private final DiskSpace space;
    private final Merger merger;

    // The bytes that remain to be reclaimed.
    private long forPuts;
    private long forDeletes;

    /** Each refusal seals the log at most once. */
    private boolean maySeal;

    ShortageRelief(Storage store, Merger merger) {
        this.store = store;
        this.space = store.space;
        this.merger = merger;
    }

    /** Returns the room to plan a round with. Its pressure is raised while there is a shortage. */
    MergeRoom room() throws IOException {
        forPuts = update(forPuts, space.shortage(false).take());
        forDeletes = update(forDeletes, space.shortage(true).take());
        if (forPuts > 0 || forDeletes > 0) {
            merger.awaitDeletions();
        }
        if (space.hasReplacedSegments()) {
            end(); // while readers keep the inputs, a merge only takes space
        }
        MergeRoom room = space.mergeRoom();
        Level wanted = forDeletes > 0 ? Level.EXHAUSTED : forPuts > 0 ? Level.LOW : Level.AMPLE;
        return wanted.compareTo(room.pressure()) > 0
                ? new MergeRoom(wanted, room.forCopies(), room.spare(), room.volume())
                : room;
    }

    private long update(long remaining, long missing) {
        if (missing == 0
                || (missing > garbage(segment -> true)
                        && space.longSegments().toSplit().isEmpty())) {
            return remaining;
        }
        maySeal = true;
        return missing;
    }

    /** Whether the unsealed segments, which background merges otherwise leave alone, offer more than this plan. */
    boolean needsLog(MergePlan plan) {
        if (!maySeal || (forPuts <= 0 && forDeletes <= 0)) {
            return false;
        }
        Predicate<Segment> unsealed = segment -> segment.state() != Segment.State.SEALED;
        long minGarbage = forDeletes > 0 ? 0 : store.sizing.now() / MIN_LOG_GARBAGE_DIVISOR;
        return garbage(unsealed) > Math.max(minGarbage, plan.reclaimableBytes())
                || space.longSegments().toSplit().stream().anyMatch(unsealed);
    }

    void sealLog() {
        maySeal = false;
        var unused = merger.sealLog(); // the sealer reports its own failures
    }

    void reclaimed(long bytes) {
        forPuts -= Math.min(forPuts, Math.max(0, bytes));
        forDeletes -= Math.min(forDeletes, Math.max(0, bytes));
    }

    /** Gives up until the next refusal. */
    void end() {
        forPuts = 0;
        forDeletes = 0;
    }

    private long garbage(Predicate<Segment> counted) {
        return store.segments.list().stream()
                .filter(counted)
                .mapToLong(segment -> segment.deadBytes() + segment.tombstoneBytes())
                .sum();
    }
}
