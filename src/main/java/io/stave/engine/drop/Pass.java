package io.stave.engine.drop;

import io.stave.CorruptionException;
import io.stave.DiskRoom;
import io.stave.engine.drop.Purge.Phase;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.log.EngineContext;
import io.stave.engine.query.Queries;
import io.stave.engine.query.snapshot.DelayedDrop;
import io.stave.engine.query.snapshot.Snapshots;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Segment;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.WriteQueue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One step each for the oldest purges that can proceed, and for the next queued ones. The first step finishes a small
 * drop, which therefore does not wait for large ones. Not thread-safe.
 *
 * <p>A pass also decides what a purge waits for. A key that an older snapshot sees is <em>withheld</em>, since removing
 * it would take an undo entry, and a walk that has withheld keys leaves its purge <em>postponed</em>.
 */
final class Pass {

    // A pass continues purges up to these limits, and then begins others up to the same.
    private static final int MAX_PURGES = 256;
    private static final int MAX_FULL_STEPS = 8;

    // The homes of postponed drops may hold this many segments of garbage, or 1/N of the live bytes if that is more.
    static final int MAX_DELAYED_SEGMENTS = 4;
    private static final int MAX_DELAYED_DIVISOR = 4;

    enum Mode {
        BACKGROUND,
        /** A new drop waits, so the purges may use up the space for deletes. */
        ADMISSION,
        /** An explicit merge follows, so the purges leave to it what it can remove. */
        BEFORE_MERGE,
        /** That merge has run, so the purges wait for no other. */
        AFTER_MERGE
    }

    /**
     * What all passes work with.
     *
     * @param automaticMerges whether merges run without a call
     * @param madeGarbage called when merges have new work
     * @param ensureOpen throws if the work is cancelled
     */
    record Context(
            EngineContext store,
            Queries queries,
            WriteQueue queue,
            KeydirUpdater keydir,
            boolean automaticMerges,
            Runnable madeGarbage,
            Runnable ensureOpen) {}

    private final Context context;
    private final Mode mode;
    private final ReadPath reads;
    private final Snapshots snapshots;
    private final int stepKeys;
    private final Tombstones tombstones;
    private final List<Purge> stepped = new ArrayList<>();
    private final List<Purge> stalled = new ArrayList<>();
    private @Nullable CorruptionException unreadable;
    private @Nullable DiskRoom room;

    // What is left of the limits.
    private int purgesLeft;
    private int keysLeft;

    Pass(Context context, Mode mode) {
        this.context = context;
        this.mode = mode;
        this.reads = context.store.reads();
        this.snapshots = context.queries.snapshots();
        this.stepKeys = context.store.settings().dropStepKeys();
        this.tombstones = new Tombstones(reads, context.queue, stepKeys / 2);
    }

    /** Works on the purges that have a drop up to this sequence. Returns whether any got further. */
    boolean run(PurgeQueue purges, long lastSequence) {
        purges.update(reads.drops(), drop -> snapshots.seenBefore(drop).sequence());
        try {
            continueBegun(purges, lastSequence);
            beginQueued(purges, lastSequence);
            tombstones.write();
        } finally {
            purges.passed(stepped);
            snapshots.setDelayedDrops(delayed(purges.begun()));
        }
        boolean worked = relieve() || !stepped.isEmpty();
        worked |= writeEnds(purges, worked) || purges.hasDeferredWork();
        if (unreadable != null && !worked) {
            throw unreadable;
        }
        return worked;
    }

    private void continueBegun(PurgeQueue purges, long lastSequence) {
        resetLimits();
        boolean released = false; // one after the other, so that each frees its space early
        for (Purge purge : purges.begun()) {
            boolean releases = purge.phase() == Phase.RELEASE;
            if (isStalled(purge)) {
                stalled.add(purge);
            } else if (isWithinLimits() && purge.oldest().sequence() <= lastSequence && !(releases && released)) {
                released |= tryStep(purge) && releases && purge.phase() == Phase.RELEASE;
            }
        }
    }

    private void beginQueued(PurgeQueue purges, long lastSequence) {
        resetLimits();
        for (Purge purge; isWithinLimits() && (purge = purges.begin(lastSequence)) != null; ) {
            boolean unused = tryStep(purge);
        }
    }

    private void resetLimits() {
        purgesLeft = MAX_PURGES;
        keysLeft = MAX_FULL_STEPS * stepKeys;
    }

    private boolean isWithinLimits() {
        return purgesLeft > 0 && keysLeft > 0;
    }

    // ---- steps

    /** Returns whether the purge got further. */
    private boolean tryStep(Purge purge) {
        context.ensureOpen.run();
        try {
            HiddenKeys step = HiddenKeys.find(context.queries.keys(), purge, stepKeys);
            if (!ignoresSnapshots(purge)) {
                step.withhold(snapshots.seenBefore(purge.oldest().sequence()), reads);
            }
            if (!take(purge, step)) {
                return false;
            }
            stepped.add(purge);
            purgesLeft--;
            keysLeft -= step.visited();
            return true;
        } catch (CorruptionException e) {
            unreadable = e; // other ranges may be intact
            return false;
        }
    }

    private boolean take(Purge purge, HiddenKeys step) {
        boolean releases = purge.phase() == Phase.RELEASE;
        if (releases && !purge.consistsOf(step)) {
            release(purge, step);
            return true;
        }
        if (!releases) {
            step.omitRewritten(context.queries.keys());
        }
        HiddenKeys.Cost cost = step.cost();
        room = null; // tombstones may have been written since
        if (!mustWait(purge, cost)) {
            tombstones.add(step, () -> purge.wrote(step));
        } else if (purge.isReleased()) {
            purge.setWaiting(cost);
            stalled.add(purge);
            return false;
        } else if (releases) {
            release(purge, step);
        } else {
            purge.switchToRelease();
        }
        return true;
    }

    private void release(Purge purge, HiddenKeys step) {
        if (!purge.oldest().silent()) {
            // For all drops, which spares the others a MANIFEST each (I14).
            List<Drop> unfinished = reads.drops().list();
            context.store
                    .manifestEditor()
                    .giveUpChanges(unfinished.get(unfinished.size() - 1).sequence());
        }
        step.release(reads, context.keydir);
        purge.released(step, now());
        if (step.end() == null) {
            boolean unused = purge.olderSegmentsShrank(reads.segments(), now());
            if (context.keydir.hasUnreferencedBlobs()) {
                context.queue.force(); // the leader deletes them after an fsync
            }
            context.madeGarbage.run(); // not earlier, or merges would copy keys that are about to be released
        }
    }

    /** Writing ends copies the index of all drops. So beyond their limit, the ends wait for each other. */
    private boolean writeEnds(PurgeQueue purges, boolean moreWork) {
        List<Drop> finished = purges.finished();
        int unfinished = reads.drops().list().size();
        int enough = (purges.hasQueued() ? unfinished : DropLimit.MAX_COUNT) / 4;
        if (finished.isEmpty() || (moreWork && unfinished > DropLimit.MAX_COUNT && finished.size() < enough)) {
            return false;
        }
        tombstones.end(finished);
        finished.clear();
        context.madeGarbage.run(); // their homes can be merged now
        return true;
    }

    // ---- waiting

    private boolean isStalled(Purge purge) {
        if (purge.withheld().keys() > 0 && (ignoresSnapshots(purge) || isWithheldInVain(purge))) {
            purge.restartWalk();
        }
        if (purge.isPostponed()) {
            return true;
        }
        // Reading the same keys again in each pass would slow down the release of a newer drop.
        HiddenKeys.Cost waiting = purge.waiting();
        if (waiting != null && !purge.olderSegmentsShrank(reads.segments(), now()) && mustWait(purge, waiting)) {
            return true;
        }
        purge.setWaiting(null);
        return false;
    }

    /** Followers wait for the tombstones, so those go ahead while snapshots can spare the memory. */
    private boolean ignoresSnapshots(Purge purge) {
        return purge.isForced() || (!purge.oldest().silent() && snapshots.canSpare(2 * stepKeys));
    }

    /** Whether no snapshot that saw one of the withheld keys is open any more. */
    private boolean isWithheldInVain(Purge purge) {
        return snapshots.seenBefore(purge.oldest().sequence()).sequence()
                < purge.withheld().newestSequence();
    }

    /** Whether the tombstones of a step should wait for merges, which may make them unnecessary. */
    private boolean mustWait(Purge purge, HiddenKeys.Cost cost) {
        if (cost.bytes() == 0 || mode == Mode.AFTER_MERGE) {
            return false;
        }
        boolean mayBeMerged = purge.isReleased() && (mode == Mode.BEFORE_MERGE || purge.mayBeMerged(now()));
        return (mayBeMerged && cost.worthMerging()) || mustSaveSpace(purge, cost);
    }

    /**
     * Tombstones free nothing by themselves. So where puts have no room, they take the space for deletes only if no
     * merge is going to remove their puts, and then leave half of it to the application.
     */
    private boolean mustSaveSpace(Purge purge, HiddenKeys.Cost cost) {
        if (mode == Mode.ADMISSION || room().spareBytes() >= cost.bytes()) {
            return false;
        }
        return mode == Mode.BEFORE_MERGE
                || room().level() == DiskRoom.Level.EXHAUSTED
                || (cost.worthMerging() && !(purge.isReleased() && context.automaticMerges));
    }

    private DiskRoom room() {
        if (room == null) {
            try {
                room = context.store.space().room();
            } catch (IOException e) {
                room = new DiskRoom(DiskRoom.Level.AMPLE, Long.MAX_VALUE, Long.MAX_VALUE); // the write will report it
            }
        }
        return room;
    }

    /**
     * If the stalled purges are too many, or keep too much garbage from merges, forces the cheaper half. That usually
     * spares the large ones.
     */
    private boolean relieve() {
        stalled.removeIf(Purge::isForced);
        long count = stalled.stream().mapToLong(purge -> purge.drops().size()).sum();
        if (!DropLimit.isCrowded(count, stalled.stream().mapToLong(Purge::bytes).sum())) {
            stalled.removeIf(purge -> !purge.isPostponed());
            if (stalled.isEmpty() || !delaysTooMuchGarbage(stalled)) {
                return false;
            }
        }
        stalled.sort(Comparator.comparingLong(Purge::keysAtStake));
        stalled.subList(0, (stalled.size() + 1) / 2).forEach(Purge::force);
        return true;
    }

    private boolean delaysTooMuchGarbage(List<Purge> postponed) {
        long live = reads.segments().stream().mapToLong(Segment::liveBytes).sum();
        long limit = Math.max(MAX_DELAYED_SEGMENTS * context.store.sizing().now(), live / MAX_DELAYED_DIVISOR);
        return DelayedDrop.garbageInHomes(delayed(postponed), reads.liveSegments()) > limit;
    }

    private static List<DelayedDrop> delayed(List<Purge> purges) {
        return purges.stream()
                .filter(purge -> purge.withheld().keys() > 0)
                .map(Purge::delayed)
                .toList();
    }

    private long now() {
        return context.store.settings().clock().nanos();
    }
}
