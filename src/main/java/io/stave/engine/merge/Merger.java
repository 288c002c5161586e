package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.SegmentStats;
import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Failures;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.SharedHeap;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.MergeController;
import io.stave.engine.disk.MergeController.Priority;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.Sealer;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.WriteQueue;
import java.io.IOException;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Executes merges (compactions), one at a time, concurrently with reads and writes. A merge is a series of
 * {@link MergeRounds}, each a complete merge of some inputs, so that it fits into the available disk space. This class
 * decides which rounds a call needs, and what must precede them: sealing the log, sweeping, and finishing drops.
 */
public final class Merger {

    private final Storage store;
    private final LiveSegments segments;
    private final WriteQueue writeQueue;
    private final ActiveLog log;
    private final Sealer sealer;
    private final InputDeleter deleter;
    private final MergeInputs inputs;
    private final BackgroundErrorHandler errorHandler;
    private final Sweeper sweeper;
    private final AtomicLong loans = new AtomicLong();
    private final MergeController controller;
    private final UnfinishedDrops drops;
    private final DiskSpace space;
    private final MergeRounds rounds;

    private final Mutex merging = new Mutex(LockRank.JOB);

    public Merger(
            Storage store,
            KeydirUpdater keydirUpdater,
            WriteQueue writeQueue,
            ActiveLog log,
            Sealer sealer,
            InputDeleter deleter,
            MergeInputs inputs,
            Sweeper sweeper,
            MergeController controller,
            UnfinishedDrops drops) {
        this.drops = drops;
        this.store = store;
        this.segments = store.segments;
        this.writeQueue = writeQueue;
        this.log = log;
        this.sealer = sealer;
        this.deleter = deleter;
        this.inputs = inputs;
        this.errorHandler = store.errorHandler;
        this.sweeper = sweeper;
        this.controller = controller;
        this.space = store.space;
        this.rounds = new MergeRounds(store, keydirUpdater, log, deleter, inputs, controller, merging::isAwaited);
    }

    /** Merges the chosen segments, or all if {@code chosen} is null. */
    public MergeReport merge(@Nullable Collection<Long> chosen) {
        return reported(false, merged -> mergeAndMend(chosen, merged)).report();
    }

    private void mergeAndMend(@Nullable Collection<Long> chosen, MergeCounters merged) throws IOException {
        long writtenBefore = drops.writtenBytes();
        boolean hadDrops = !store.reads.drops().isEmpty(); // they may end during the merge
        Set<Segment> damaged = new LinkedHashSet<>();
        drops.release();
        try {
            merge(chosen, merged, damaged);
        } catch (NoSpaceException e) {
            if (chosen != null || !hadDrops) { // otherwise the garbage in their homes may make room
                throw e;
            }
        }
        if (chosen == null && (drops.finish() || hadDrops)) {
            merge(null, merged, damaged); // their homes and tombstones
        }
        segments.list().stream() // marked after the last plan, or left out for another reason
                .filter(segment -> segment.damaged() && (chosen == null || chosen.contains(segment.id())))
                .forEach(damaged::add);
        damaged.removeIf(segment -> merged.damaged.contains(segment.id())); // a round has just tried these
        mend(List.copyOf(damaged), merged);
        merged.bytesForDrops = drops.writtenBytes() - writtenBefore;
    }

    /** Rewrites each of these damaged segments, unless a corrupt record is live or there is no room for the copy. */
    public void mend(Supplier<List<Segment>> damaged) {
        MergeCounters unused = reported(true, merged -> {
            sealIfActive(damaged.get()); // so that the next steps read its hint, not its records
            sweeper.sweepAll();
            Set<Long> homes = store.reads.drops().homes();
            boolean hitsHome = damaged.get().stream().anyMatch(segment -> homes.contains(segment.id()));
            advanceDrops(() -> hitsHome);
            mend(damaged.get(), merged);
        });
    }

    /** Tries to finish the drops, so that their homes can be merged. Returns whether there is more to merge. */
    boolean freeHomes() {
        Set<Long> homes = store.reads.drops().homes();
        if (homes.isEmpty() || space.linksHoldSpace()) {
            return false;
        }
        controller.expectProgress(false); // or the tombstones would wait for a merge
        long garbage = deadBytes();
        // Records that are released now are merged first, which spares them their tombstones.
        exclusively(merged -> advanceDrops(() -> deadBytes() <= garbage), new MergeCounters());
        return deadBytes() > garbage || !store.reads.drops().homes().containsAll(homes);
    }

    private long deadBytes() {
        return segments.list().stream().mapToLong(Segment::deadBytes).sum();
    }

    /**
     * A merge copies a dropped record until it is released, and leaves the home of a drop alone.
     *
     * @param finish asked after the release
     */
    private void advanceDrops(BooleanSupplier finish) {
        try {
            drops.release();
            if (finish.getAsBoolean()) {
                drops.finish();
            }
        } catch (CorruptionException | StoreFullException e) {
            store.logger.debug("could not finish the drops before a merge", e);
        }
    }

    /** Seals the log if any of these segments is part of it. Its hint then comes from memory, not from its records. */
    public void sealIfActive(List<Segment> damaged) {
        if (damaged.stream().anyMatch(segment -> segment.state() == Segment.State.ACTIVE)) {
            StaveException unused = sealLog(); // a segment that stays unsealed is skipped
        }
    }

    /** Each has its own round, since a failure would waste the copies of the other inputs. */
    private void mend(List<Segment> damaged, MergeCounters merged) throws IOException {
        sealIfActive(damaged);
        for (Segment segment : damaged) {
            if (inputs.canMend(segment)) {
                rounds.run(List.of(segment), null, merged, Priority.FOREGROUND);
                rounds.settle();
            }
        }
    }

    /**
     * Executes a background plan in one round. Skips inputs that have been merged since.
     *
     * @param loansBefore the {@link #loans} before it was planned. After another, its room may be gone
     */
    MergeCounters round(MergePlan plan, Priority priority, long loansBefore) {
        return reported(true, merged -> {
            if (loans.get() == loansBefore) {
                rounds.run(inputs.of(plan), null, merged, priority);
                rounds.settle();
            }
        });
    }

    /** Runs a write that may take the disk space of merges, between two of them (I8). */
    public long lendSpace(LongSupplier write) {
        merging.lock();
        try {
            controller.expectProgress(false); // or the write would wait for a merge
            return write.getAsLong();
        } finally {
            loans.incrementAndGet();
            merging.unlock();
        }
    }

    long loans() {
        return loans.get();
    }

    private interface Job {
        void run(MergeCounters merged) throws IOException;
    }

    private MergeCounters reported(boolean background, Job job) {
        MergeCounters merged = new MergeCounters();
        Object jfrEvent = store.events.beginMerge();
        try {
            exclusively(job, merged);
        } catch (RuntimeException | Error e) {
            store.events.merged(jfrEvent, background, merged.report(), e);
            throw e;
        }
        store.events.merged(jfrEvent, background, merged.report(), null);
        return merged;
    }

    private void exclusively(Job job, MergeCounters merged) {
        merging.lock();
        try {
            rounds.ensureOpen();
            store.load.await(); // a merge drops every record that the keydir does not know
            merged.begin();
            job.run(merged);
            if (!merged.inputs.isEmpty()) {
                store.counters.merges.incrementAndGet();
            }
        } catch (NoSpaceException e) {
            String advice = space.advice()
                    .remedy(" Free disk space or delete keys, then merge again." + NoSpaceException.CHECK_INODES);
            throw new StoreFullException(
                    rounds.describe(), " Completed rounds are kept, and no data is lost." + advice, e);
        } catch (IOException e) {
            throw Failures.translate(rounds.describe(), e, errorHandler);
        } finally {
            rounds.end();
            merging.unlock();
        }
    }

    /** Executes one plan, and adds the segments that it leaves out for their damage marks to {@code damaged}. */
    private void merge(@Nullable Collection<Long> chosen, MergeCounters merged, Set<Segment> damaged)
            throws IOException {
        MergePlan plan = plan(chosen);
        if (plan.inputs().stream().anyMatch(input -> input.state() == SegmentStats.State.ACTIVE)) {
            StaveException unsealed = sealLog();
            rounds.ensureOpen();
            plan = plan(chosen);
            if (unsealed != null && inputs.of(plan).isEmpty()) {
                throw unsealed;
            }
        }
        damaged.addAll(inputs.excludedAsDamaged(plan));
        runAll(inputs.of(plan), merged);
        if (!merged.notRecoded.isEmpty()) {
            recodeRemainder(merged);
        }
        if (chosen == null && merged.unreadable.isEmpty()) {
            errorHandler.recoverable().succeeded(Work.MERGES);
            errorHandler.recoverable().succeeded(Work.CONVERSION);
        }
    }

    /** Makes everything that is written so far available to merges. Returns why that has failed, or null. */
    @Nullable
    StaveException sealLog() {
        writeQueue.forceThen(log::roll);
        return sealer.await();
    }

    /** Deletes the inputs of earlier rounds without further pauses. */
    void awaitDeletions() {
        deleter.await();
    }

    private void runAll(List<Segment> remaining, MergeCounters merged) throws IOException {
        while (!remaining.isEmpty()) {
            List<Segment> round = inputs.nextRound(remaining);
            if (!inputs.isFutile(round)) {
                rounds.run(round, remaining, merged, Priority.FOREGROUND);
            }
            remaining.removeAll(round);
            rounds.settle();
        }
    }

    /** Retries the rounds that had no room to grow, now that all garbage has been reclaimed. */
    private void recodeRemainder(MergeCounters merged) throws IOException {
        List<Segment> remainder = inputs.toRewrite(merged.notRecoded);
        merged.notRecoded.clear();
        deleter.await();
        if (!remainder.isEmpty()) {
            inputs.compression().checkRecodable(remainder.get(0));
        }
        runAll(remainder, merged);
        if (!merged.notRecoded.isEmpty()) {
            throw new NoSpaceException(
                    SegmentNames.segment(Collections.max(merged.notRecoded)),
                    "decompressing it or replacing its dictionary would take the space reserved for deletes");
        }
    }

    /** Returns what {@link #merge} would do now, with the drops that it would finish. */
    public MergePlan forecast(@Nullable Collection<Long> chosen) {
        if (store.reads.drops().isEmpty()) {
            return plan(chosen);
        }
        store.load.await();
        sweeper.sweepAll();
        return drops.plan(forecast -> inputs.planManual(chosen, forecast));
    }

    private MergePlan plan(@Nullable Collection<Long> chosen) {
        store.load.await();
        sweeper.sweepAll();
        return inputs.planManual(chosen);
    }

    /** The total length of the merged segments that nothing needs, but that are not deleted yet. */
    public long undeletedBytes() {
        return deleter.queuedBytes();
    }

    /** Whether a merge is running. */
    public boolean running() {
        return merging.isLocked();
    }

    boolean closed() {
        return rounds.isCancelled();
    }

    /** Cancels a running merge at its next record, and rejects new ones. */
    @SuppressWarnings("LockNotBeforeTry") // the lock is taken only to wait for its holder
    public void close() {
        rounds.cancel();
        if (running()) {
            SharedHeap.MERGES.wake();
        }
        merging.lock();
        merging.unlock();
        deleter.close();
    }
}
