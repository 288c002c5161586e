package io.stave.engine.drop;

import io.stave.CorruptionException;
import io.stave.StoreFullException;
import io.stave.engine.drop.Purge.Phase;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.query.Queries;
import io.stave.engine.query.snapshot.SeenRecords;
import io.stave.engine.query.snapshot.Snapshots;
import io.stave.engine.read.ReadPath;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.WriteQueue;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * One step each for the oldest purges that can proceed, and for the next queued ones. The first step finishes a small
 * drop, which therefore does not wait for large ones. Not thread-safe.
 */
final class Pass {

    // A pass continues purges up to these limits, and then begins others up to the same.
    private static final int MAX_PURGES = 256;
    private static final int MAX_FULL_STEPS = 8;

    /**
     * What all passes work with.
     *
     * @param writtenBytes the total length of the tombstones and ends so far
     * @param madeGarbage called when merges have new work
     * @param ensureOpen throws if the work is cancelled
     */
    record Context(
            Storage store,
            Queries queries,
            WriteQueue queue,
            KeydirUpdater keydir,

            AtomicLong writtenBytes,
            Runnable madeGarbage,
            Runnable ensureOpen) {}

    private final Context context;
    private final WaitPolicy.Mode mode;
    private final WaitPolicy policy;
    private final ReadPath reads;
    private final Snapshots snapshots;
    private final int stepKeys;
    private final Tombstones tombstones;
    private final List<Purge> stepped = new ArrayList<>();
    private final List<Purge> stalled = new ArrayList<>();
    private @Nullable CorruptionException unreadable;

    // What is left of the limits.
    private int purgesLeft;
    private int keysLeft;

    Pass(Context context, WaitPolicy.Mode mode) {
        this.context = context;
        this.mode = mode;
        this.reads = context.store.reads;
        this.snapshots = context.queries.snapshots();
        this.policy = new WaitPolicy(context.store, snapshots, mode);
        this.stepKeys = context.store.settings.dropStepKeys();
        this.tombstones = new Tombstones(reads, context.queue, stepKeys / 2, context.writtenBytes, policy.mayBorrow());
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
            snapshots.setDelayedDrops(WaitPolicy.delayed(purges.begun()));
        }
        boolean worked = policy.relieve(stalled) || !stepped.isEmpty();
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
            if (purge.phase() == Phase.FINISHED) {
                continue; // the last pass ended with an Error
            }
            boolean releases = purge.phase() == Phase.RELEASE;
            if (policy.isStalled(purge)) {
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

    /** Returns whether the purge got further. */
    private boolean tryStep(Purge purge) {
        context.ensureOpen.run();
        try {
            HiddenKeys step = purge.nextStep(context.queries.keys(), stepKeys);
            if (!policy.ignoresSnapshots(purge)) {
                SeenRecords seen = snapshots.seenBefore(purge.oldest().sequence());
                step.withhold(part -> seen, reads, context.keydir);
            }
            step.reportTo(context.store.truncations);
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
        if (!policy.mustWait(purge, cost)) {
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
            context.store.manifestEditor.giveUpChanges(
                    unfinished.get(unfinished.size() - 1).sequence());
        }
        purge.endDelegationFor(step);
        step.release(reads, context.keydir);
        purge.released(step, policy.now());
        if (step.end() == null) {
            boolean unused = purge.olderSegmentsShrank(reads.segments(), policy.now());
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
        try {
            tombstones.end(finished);
        } catch (StoreFullException e) {
            if (moreWork || mode == WaitPolicy.Mode.BEFORE_MERGE) {
                return false; // releases and merges make room for them
            }
            throw e;
        }
        finished.clear();
        context.madeGarbage.run(); // their homes can be merged now
        return true;
    }
}
