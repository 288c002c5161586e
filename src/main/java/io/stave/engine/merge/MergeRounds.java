package io.stave.engine.merge;

import io.stave.DiskRoom.Level;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFullException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Counters;
import io.stave.engine.common.Failures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.MergeController;
import io.stave.engine.disk.MergeController.Priority;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.SyncInterval;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.segments.KnownDamage;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.KeydirUpdater;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the rounds of merges without losing data (I6, I7). Each round does the following:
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
 * <p>The {@link Merger}'s lock admits one round at a time. Any thread may cancel.
 */
final class MergeRounds {

    private final Storage store;
    private final StoreDirectory directory;
    private final ManifestEditor manifestEditor;
    private final LiveSegments segments;
    private final BackgroundErrorHandler errorHandler;
    private final DiskSpace space;
    private final StoreLog logger;
    private final KeydirUpdater keydirUpdater;
    private final ActiveLog log;
    private final InputDeleter deleter;
    private final MergeInputs inputs;
    private final MergeController controller;
    private final BooleanSupplier hasWaiter;

    private volatile boolean cancelled;

    /** {@code hasWaiter} returns whether another merge waits for the running one. */
    MergeRounds(
            Storage store,
            KeydirUpdater keydirUpdater,
            ActiveLog log,
            InputDeleter deleter,
            MergeInputs inputs,
            MergeController controller,
            BooleanSupplier hasWaiter) {
        this.directory = store.directory;
        this.manifestEditor = store.manifestEditor;
        this.segments = store.segments;
        this.errorHandler = store.errorHandler;
        this.space = store.space;
        this.logger = store.logger;
        this.store = store;
        this.keydirUpdater = keydirUpdater;
        this.log = log;
        this.deleter = deleter;
        this.inputs = inputs;
        this.controller = controller;
        this.hasWaiter = hasWaiter;
    }

    /** Ends the running round at its next record, and rejects new ones. */
    void cancel() {
        cancelled = true;
    }

    boolean isCancelled() {
        return cancelled;
    }

    /** Whether the running merge should stop pausing, because it is cancelled or another merge is waiting. */
    private boolean awaited() {
        return cancelled || hasWaiter.getAsBoolean();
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
    void settle() {
        if (space.tight()) {
            deleter.await();
        }
        end();
    }

    /** Returns the disk space that the last round has claimed. */
    void end() {
        space.round().end();
        if (space.tight() && !cancelled) {
            space.refill();
        }
    }

    String describe() {
        return "merging " + directory.path();
    }

    /** Merges these inputs, in a round for each side of the unfinished drops (I18). */
    void run(List<Segment> planned, @Nullable List<Segment> remaining, MergeCounters merged, Priority priority)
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
            StaveException failure = Failures.translate(describe(), e, errorHandler);
            discard(round, copies, failure);
            throw failure;
        }
        finish(round, selected, copies, merged, pace);
        return List.copyOf(copies);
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
                () -> cancelled,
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
    @SuppressWarnings("ReferenceEquality") // identity is meant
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

    void ensureOpen() {
        if (cancelled) {
            throw new StoreClosedException();
        }
        errorHandler.check();
    }
}
