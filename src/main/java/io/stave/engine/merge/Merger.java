package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.DiskRoom.Level;
import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.SegmentStats;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFullException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Counters;
import io.stave.engine.common.Failures;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.SharedHeap;
import io.stave.engine.common.StoreLog;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.MergeController;
import io.stave.engine.disk.MergeController.Priority;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.SyncInterval;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.Sealer;
import io.stave.engine.segments.KnownDamage;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.WriteQueue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Executes merges (compactions), concurrently with reads and writes and without losing data (I6, I7).
 *
 * <p>A merge runs in rounds, each a complete merge of some inputs, so that it fits into the available disk space. Each
 * round does the following:
 *
 * <ol>
 *   <li>Copy the surviving records, verifying their checksums and preserving their sequences.
 *   <li>Fsync the outputs, their hints, every segment that may supersede a record in the inputs, and the directory.
 *   <li>Install the MANIFEST. This is the commit point: before it nothing has changed, and after it the inputs are
 *       obsolete.
 *   <li>Repoint the keydir to the copies.
 *   <li>Retire the inputs, and delete their files once the last reader has left.
 * </ol>
 *
 * <p>Merges run one at a time.
 */
public final class Merger {

    private final Storage store;
    private final StoreDirectory directory;
    private final ManifestEditor manifestEditor;
    private final LiveSegments segments;
    private final KeydirUpdater keydirUpdater;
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
    private final StoreLog logger;

    private final Mutex merging = new Mutex(LockRank.JOB);
    private volatile boolean closed;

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
        this.directory = store.directory;
        this.manifestEditor = store.manifestEditor;
        this.segments = store.segments;
        this.keydirUpdater = keydirUpdater;
        this.writeQueue = writeQueue;
        this.log = log;
        this.sealer = sealer;
        this.deleter = deleter;
        this.inputs = inputs;
        this.errorHandler = store.errorHandler;
        this.sweeper = sweeper;
        this.controller = controller;
        this.space = store.space;
        this.logger = store.logger;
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
                run(List.of(segment), null, merged, Priority.FOREGROUND);
                settle();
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
                run(inputs.of(plan), null, merged, priority);
                settle();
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

    private interface Rounds {
        void run(MergeCounters merged) throws IOException;
    }

    private MergeCounters reported(boolean background, Rounds rounds) {
        MergeCounters merged = new MergeCounters();
        Object jfrEvent = store.events.beginMerge();
        try {
            exclusively(rounds, merged);
        } catch (RuntimeException | Error e) {
            store.events.merged(jfrEvent, background, merged.report(), e);
            throw e;
        }
        store.events.merged(jfrEvent, background, merged.report(), null);
        return merged;
    }

    private void exclusively(Rounds rounds, MergeCounters merged) {
        merging.lock();
        try {
            ensureOpen();
            store.load.await(); // a merge drops every record that the keydir does not know
            merged.begin();
            rounds.run(merged);
            if (!merged.inputs.isEmpty()) {
                store.counters.merges.incrementAndGet();
            }
        } catch (NoSpaceException e) {
            String advice =
                    Objects.requireNonNullElse(space.advice(), " Free disk space or delete keys, then merge again.");
            throw new StoreFullException(doing(), " Completed rounds are kept, and no data is lost." + advice, e);
        } catch (IOException e) {
            throw Failures.translate(doing(), e, errorHandler);
        } finally {
            end();
            merging.unlock();
        }
    }

    /** Executes one plan, and adds the segments that it leaves out for their damage marks to {@code damaged}. */
    private void merge(@Nullable Collection<Long> chosen, MergeCounters merged, Set<Segment> damaged)
            throws IOException {
        MergePlan plan = plan(chosen);
        if (plan.inputs().stream().anyMatch(input -> input.state() == SegmentStats.State.ACTIVE)) {
            StaveException unsealed = sealLog();
            ensureOpen();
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
                run(round, remaining, merged, Priority.FOREGROUND);
            }
            remaining.removeAll(round);
            settle();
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

    /** Whether the running merge should stop pausing, because it is cancelled or another merge is waiting. */
    private boolean awaited() {
        return closed || merging.isAwaited();
    }

    /** Whether a caller or a writer waits for a round that has no heap yet, or soon will. Throws if it is cancelled. */
    private boolean isUrgent(Priority priority) {
        ensureOpen();
        try {
            return priority == Priority.FOREGROUND
                    || awaited()
                    || controller.isBehind()
                    || space.pressure() != Level.AMPLE;
        } catch (IOException e) {
            return true; // the round will report it
        }
    }

    /** Ends a round. If space is low, waits for its inputs to be deleted before the next round starts. */
    private void settle() {
        if (space.tight()) {
            deleter.await();
        }
        end();
    }

    private void end() {
        space.round().end();
        if (space.tight() && !closed) {
            space.refill();
        }
    }

    private String doing() {
        return "merging " + directory.path();
    }

    boolean closed() {
        return closed;
    }

    /** Cancels a running merge at its next record, and rejects new ones. */
    @SuppressWarnings("LockNotBeforeTry") // the lock is taken only to wait for its holder
    public void close() {
        closed = true;
        if (running()) {
            SharedHeap.MERGES.wake();
        }
        merging.lock();
        merging.unlock();
        deleter.close();
    }

    /** Merges these inputs, in a round for each side of the unfinished drops (I18). */
    private void run(List<Segment> planned, @Nullable List<Segment> remaining, MergeCounters merged, Priority priority)
            throws IOException {
        for (List<Segment> side : store.reads.drops().separate(planned)) {
            space.round().end();
            runSide(side, remaining, merged, priority);
        }
    }

    /**
     * Merges these inputs. The round restarts without an input that is damaged or unreadable, and as a verbatim copy if
     * it exceeds its {@link OutputBudget}.
     *
     * @param remaining the unmerged inputs of a manual merge, or null in the background
     */
    private void runSide(
            List<Segment> planned, @Nullable List<Segment> remaining, MergeCounters merged, Priority priority)
            throws IOException {
        List<Segment> selected = new ArrayList<>(planned);
        boolean exceeded = false;
        while (!selected.isEmpty()) {
            ensureOpen();
            boolean compress = inputs.compression().compresses();
            try (RoundHeap heap = RoundHeap.acquire(selected, compress, () -> isUrgent(priority));
                    MergeController.Round pace =
                            controller.begin(selected, priority, () -> heap.isAwaited() || awaited())) {
                RoundEncoding encoding = exceeded
                        ? inputs.compression().verbatim(selected)
                        : inputs.compression().encodingFor(selected, remaining, this::ensureOpen);
                List<Segment> before = List.copyOf(selected);
                selected.removeAll(inputs.compression().markStandalone(encoding));
                List<Segment> copies = selected.isEmpty() ? List.of() : attempt(selected, encoding, merged, pace, heap);
                if (encoding.growth() == RoundEncoding.Growth.VERBATIM) {
                    Stream.concat(before.stream(), copies.stream()).forEach(kept -> merged.notRecoded.add(kept.id()));
                }
                return;
            } catch (UnmergeableSegmentException e) {
                exclude(e, selected, merged);
            } catch (OutputBudget.ExceededException e) {
                exceeded = true;
            } catch (NoSpaceException | StoreFullException e) {
                if (!space.makeRoomForMerge()) {
                    throw e;
                }
            }
        }
    }

    /** Runs a round once, and returns its committed outputs. */
    private List<Segment> attempt(
            List<Segment> selected,
            RoundEncoding encoding,
            MergeCounters merged,
            MergeController.Round pace,
            RoundHeap heap)
            throws IOException {
        MergeJob round = newRound(selected, encoding, pace, heap);
        List<Segment> copies = new ArrayList<>();
        try {
            space.round().begin(selected);
            round.copy();
            boolean splits = round.outputs().size() > 1
                    && !Collections.disjoint(selected, space.longSegments().toSplit());
            boolean mends = selected.stream().anyMatch(Segment::damaged);
            if (!round.reclaims() && !splits && !mends && !inputs.compression().converts(encoding)) {
                markEvaluated(selected);
                selected.forEach(input -> merged.withoutGain.add(input.id()));
                discard(round, copies, null);
                return List.of();
            }
            commit(round, selected, copies);
        } catch (UnmergeableSegmentException
                | OutputBudget.ExceededException
                | NoSpaceException
                | RuntimeException
                | Error e) {
            discard(round, copies, e);
            throw e;
        } catch (IOException e) {
            StaveException failure = Failures.translate(doing(), e, errorHandler);
            discard(round, copies, failure);
            throw failure;
        }
        finish(round, selected, copies, merged, pace);
        return copies;
    }

    private MergeJob newRound(
            List<Segment> selected, RoundEncoding encoding, MergeController.Round pace, RoundHeap heap) {
        MergeContext context = new MergeContext(
                store,
                keydirUpdater,
                store.clock.forDropping(),
                inputs.retainAfter(),
                encoding,
                new OutputBudget(space, selected, encoding.growth()),
                new SyncInterval(),
                () -> closed,
                controller::hasDurableWriters,
                pace::moved,
                share -> {
                    heap.progressed();
                    pace.progress(share);
                },
                logger);
        return new MergeJob(context, selected, segments.list(), batch -> {
            if (heap.isTurnOver()) {
                batch.free();
                heap.awaitNextTurn();
                pace.resumed();
            }
        });
    }

    private void exclude(UnmergeableSegmentException refused, List<Segment> selected, MergeCounters merged) {
        Segment input = refused.input();
        selected.remove(input);
        KnownDamage.Blocker blocker = refused.blocker();
        if (blocker != null) {
            merged.damaged.add(input.id());
            store.damage.block(input, blocker);
        } else {
            merged.unreadable.add(input.id());
        }
    }

    /**
     * Does everything up to and including installing the MANIFEST. A failure here leaves the store unchanged.
     *
     * @param copies receives the mapped outputs
     */
    private void commit(MergeJob round, List<Segment> inputs, List<Segment> copies) throws IOException {
        for (ListedSegment listed : round.outputs()) {
            copies.add(Segment.open(directory, listed));
        }
        // The records that supersede dropped ones must be durable before the inputs are deleted (I7).
        log.force();
        directory.forceNames();
        deleter.awaitReaders(); // of the previous round's inputs
        manifestEditor.retention().dropping(round.newestDropped()); // recorded in this MANIFEST
        manifestEditor.merged(inputs.stream().map(Segment::id).toList(), round.outputs(), log.forcedLengths());
    }

    /**
     * Does everything after the commit. A failure here, such as running out of memory, stops the store: the keydir
     * still points into unlisted inputs, and no later merge would know about the copies.
     */
    private void finish(
            MergeJob round,
            List<Segment> inputs,
            List<Segment> copies,
            MergeCounters merged,
            MergeController.Round pace) {
        try {
            copies.forEach(segments::join);
            round.repoint(copies);
            segments.swap(inputs, copies);
        } catch (Throwable e) {
            throw errorHandler.stop(e);
        }
        deleter.retire(inputs, pace.isUrgent());
        notifyReclaimed(inputs);
        if (round.tombstonesEvaluated()) {
            markEvaluated(copies);
        }
        round.addTo(merged);
        Counters counters = store.counters;
        inputs.forEach(input -> counters.mergeBytesRead.addAndGet(input.length()));
        copies.forEach(copy -> counters.mergeBytesWritten.addAndGet(copy.length()));
    }

    /** Notifies newer segments of the reclaimed garbage, since tombstones kept because of it may now be droppable. */
    private void notifyReclaimed(List<Segment> gone) {
        for (Segment segment : segments.list()) {
            gone.stream()
                    .filter(input -> input.minSequence() < segment.maxSequence())
                    .forEach(input -> segment.olderReclaimed(input.deadBytes() + input.tombstoneBytes()));
        }
    }

    /**
     * Marks the tombstones of these segments as evaluated. Re-evaluating pays off only after reclaiming the garbage
     * they may shadow, and at least as many bytes as the evaluation has to read.
     */
    private void markEvaluated(List<Segment> evaluated) {
        for (Segment segment : evaluated) {
            long dead = segments.list().stream()
                    .filter(other -> other != segment && other.minSequence() < segment.maxSequence())
                    .filter(other -> !other.damaged())
                    .mapToLong(Segment::deadBytes)
                    .sum();
            segment.markTombstonesEvaluated(Math.max(dead, segment.length()));
        }
    }

    /**
     * Deletes the outputs. If the store has stopped they are kept, because the new MANIFEST may have been installed
     * after all.
     */
    private void discard(MergeJob round, List<Segment> copies, @Nullable Throwable cause) {
        copies.forEach(copy -> copy.mapping().release());
        try {
            round.close(); // first, because it may block on the disk
            if (!errorHandler.failed()) {
                space.round().abandon(round::discard);
            }
        } catch (IOException e) {
            if (cause != null) {
                cause.addSuppressed(e);
            }
            // The leftovers are unlisted, so the next open deletes them.
            logger.debug("outputs of an abandoned merge could not be deleted", e);
        }
        space.round().end();
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
        errorHandler.check();
    }
}
