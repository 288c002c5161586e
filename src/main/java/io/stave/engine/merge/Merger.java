package io.stave.engine.merge;

import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.SegmentStats;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFullException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.Failures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.SegmentSizing;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.Sealer;
import io.stave.engine.log.WriteContext;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.snapshot.Snapshots;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.WriteQueue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Reclaims the space of garbage beside reads and writes, and loses nothing (I6, I7).
 *
 * <p>A merge runs in rounds, each a complete merge of some inputs, so that it needs no more disk space than there is.
 * The order within a round: copy (checksums verified, sequences kept) → force outputs, hints, and every segment that
 * may hold a newer record of a key in the inputs → force the directory → install the MANIFEST → point the keydir at the
 * copies → retire the inputs → delete their files when the last reader has left. The MANIFEST is the commit point:
 * before it nothing has changed, after it the inputs are not needed.
 *
 * <p>One merge at a time; a second one waits.
 */
public final class Merger {

    private final WriteContext store;
    private final StoreDirectory directory;
    private final ManifestEditor manifestEditor;
    private final LiveSegments segments;
    private final KeydirUpdater keydirUpdater;
    private final Runnable awaitKeydir;
    private final WriteQueue writeQueue;
    private final ActiveLog log;
    private final Sealer sealer;
    private final Reclaimer reclaimer;
    private final MergeInputs inputs;
    private final Snapshots snapshots;
    private final BackgroundErrorHandler health;
    private final Counters counters;
    private final Sweeper sweeper;
    private final ExpiryClock clock;
    private final SegmentSizing sizing;
    private final DiskSpace space;
    private final EventDispatcher events;
    private final StoreLog storeLog;

    private final ReentrantLock merging = new ReentrantLock();
    private volatile boolean closed;

    public Merger(
            WriteContext store,
            KeydirUpdater keydirUpdater,
            Runnable awaitKeydir,
            WriteQueue writeQueue,
            ActiveLog log,
            Sealer sealer,
            Reclaimer reclaimer,
            MergeInputs inputs,
            Snapshots snapshots,
            Sweeper sweeper) {
        this.store = store;
        this.directory = store.directory();
        this.manifestEditor = store.manifestEditor();
        this.segments = store.segments();
        this.keydirUpdater = keydirUpdater;
        this.awaitKeydir = awaitKeydir;
        this.writeQueue = writeQueue;
        this.log = log;
        this.sealer = sealer;
        this.reclaimer = reclaimer;
        this.inputs = inputs;
        this.snapshots = snapshots;
        this.health = store.health();
        this.counters = store.counters();
        this.sweeper = sweeper;
        this.clock = store.clock();
        this.sizing = store.sizing();
        this.space = store.space();
        this.events = store.events();
        this.storeLog = new StoreLog(directory.path());
    }

    /** Merges the chosen segments, or all. */
    public MergeReport merge(@Nullable Collection<Long> chosen) {
        MergeCounters merged = new MergeCounters();
        reported(merged, false, () -> merge(chosen, merged));
        return merged.report();
    }

    private void reported(MergeCounters merged, boolean background, Runnable merge) {
        Object begun = events.beginMerge();
        try {
            merge.run();
        } catch (RuntimeException | Error e) {
            events.merged(begun, background, merged.report(), e);
            throw e;
        }
        events.merged(begun, background, merged.report(), null);
    }

    private void merge(@Nullable Collection<Long> chosen, MergeCounters merged) {
        merging.lock();
        try {
            begin();
            MergePlan plan = plan(chosen);
            if (plan.inputs().stream().anyMatch(input -> input.state() == SegmentStats.State.ACTIVE)) {
                writeQueue.forceThen(log::roll);
                StaveException unsealed = sealer.await();
                ensureOpen();
                plan = plan(chosen);
                if (unsealed != null && inputs.of(plan).isEmpty()) {
                    throw unsealed;
                }
            }
            List<Segment> left = inputs.of(plan);
            while (!left.isEmpty()) {
                List<Segment> round = inputs.nextRound(left);
                left.removeAll(round);
                run(round, merged, bytes -> {}, 1);
                settle();
            }
            count(merged);
        } catch (IOException e) {
            throw Failures.translate(doing(), e, health);
        } finally {
            end();
            merging.unlock();
        }
    }

    /** Returns what {@link #merge} would do now. */
    public MergePlan plan(@Nullable Collection<Long> chosen) {
        awaitKeydir.run();
        sweeper.sweepAll();
        return inputs.planByHand(chosen);
    }

    /**
     * Carries out a plan of the background in one round, held back by {@code limiter}. Inputs that were merged since
     * are left out.
     *
     * @param threads the most threads to work on it, the calling one included
     */
    MergeCounters round(MergePlan plan, MergeRateLimiter limiter, int threads) {
        MergeCounters merged = new MergeCounters();
        reported(merged, true, () -> round(plan, limiter, threads, merged));
        return merged;
    }

    private void round(MergePlan plan, MergeRateLimiter limiter, int threads, MergeCounters merged) {
        merging.lock();
        try {
            begin();
            merged.begin();
            List<Segment> planned = inputs.of(plan);
            limiter.during(moved -> run(planned, merged, moved, threads));
            settle();
            count(merged);
        } catch (IOException e) {
            throw Failures.translate(doing(), e, health);
        } finally {
            end();
            merging.unlock();
        }
    }

    /** Waits for the keydir to be loaded: a merge drops every record that the keydir does not know. */
    private void begin() {
        ensureOpen();
        awaitKeydir.run();
    }

    /** Whether a merge is running. */
    public boolean running() {
        return merging.isLocked();
    }

    /** Whether a running merge should not rest: it must end, or another one waits. */
    public boolean awaited() {
        return closed || merging.hasQueuedThreads();
    }

    private void count(MergeCounters merged) {
        if (!merged.inputs.isEmpty()) {
            counters.merges.incrementAndGet();
        }
    }

    /** Ends a round. If space is short, waits until the files of its inputs are deleted, before the next one begins. */
    private void settle() {
        if (space.tight()) {
            reclaimer.await();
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

    /** Ends a running merge at its next record, and refuses new ones. */
    public void close() {
        closed = true;
        merging.lock();
        merging.unlock();
    }

    /** Merges these inputs. Damaged and unreadable ones are left out, and the round starts again without them. */
    private void run(List<Segment> inputs, MergeCounters merged, LongConsumer moved, int threads) throws IOException {
        List<Segment> sound = new ArrayList<>(inputs);
        while (!sound.isEmpty()) {
            ensureOpen();
            MergeJob round = newRound(sound, moved, threads);
            List<Segment> copies = new ArrayList<>();
            try {
                space.round().begin(sound);
                round.copy();
                if (!reclaims(round, sound)) {
                    judged(sound);
                    sound.forEach(input -> merged.withoutGain.add(input.id()));
                    discard(round, copies, null);
                    return;
                }
                commit(round, sound, copies);
            } catch (UnmergeableSegmentException e) {
                discard(round, copies, e);
                leaveOut(e, sound, merged);
                continue;
            } catch (NoSpaceException | StoreFullException e) {
                discard(round, copies, e);
                if (space.release()) {
                    continue;
                }
                throw e;
            } catch (IOException e) {
                StaveException failure = Failures.translate(doing(), e, health);
                discard(round, copies, failure);
                throw failure;
            } catch (RuntimeException | Error e) {
                discard(round, copies, e);
                throw e;
            }
            finish(round, sound, copies, merged);
            return;
        }
    }

    private MergeJob newRound(List<Segment> sound, LongConsumer moved, int threads) {
        MergeContext context = new MergeContext(
                store, keydirUpdater, clock.forDropping(), inputs.keepBehind(), () -> closed, moved, storeLog);
        return new MergeJob(context, sound, segments.list(), sizing.now(), threads);
    }

    private void leaveOut(UnmergeableSegmentException refused, List<Segment> sound, MergeCounters merged) {
        Segment input = refused.input();
        sound.remove(input);
        if (refused.damaged()) {
            merged.damaged.add(input.id());
            input.markDamaged();
            manifestEditor.markDamaged(input.id());
        } else {
            merged.unreadable.add(input.id());
        }
        for (Throwable other : refused.getSuppressed()) {
            if (other instanceof UnmergeableSegmentException another) {
                leaveOut(another, sound, merged);
            }
        }
    }

    /** Whether the round has made anything shorter. {@link MergeInputs} can only guess which tombstones may go. */
    private static boolean reclaims(MergeJob round, List<Segment> inputs) {
        long made = round.outputs().stream().mapToLong(ListedSegment::length).sum();
        return made < inputs.stream().mapToLong(Segment::length).sum();
    }

    /**
     * Everything up to the installed MANIFEST: a failure here leaves the store as it was.
     *
     * @param copies takes the outputs, mapped
     */
    private void commit(MergeJob round, List<Segment> inputs, List<Segment> copies) throws IOException {
        for (ListedSegment listed : round.outputs()) {
            copies.add(open(listed));
        }
        // The newer records of dropped ones must be durable before the inputs go (I7).
        log.force();
        directory.forceNames();
        // Waits until the files of the last round's inputs are deleted, unless a reader takes long.
        reclaimer.await();
        manifestEditor.retention().dropping(round.newestDropped()); // this MANIFEST says so
        manifestEditor.merged(inputs.stream().map(Segment::id).toList(), round.outputs(), log.forcedLengths());
    }

    /**
     * Everything after the commit. If it fails, for want of memory perhaps, the store stops: the keydir still points
     * into inputs that are not listed any more, and no later merge would know of the copies.
     */
    private void finish(MergeJob round, List<Segment> inputs, List<Segment> copies, MergeCounters merged) {
        try {
            copies.forEach(segments::join);
            round.repoint(copies);
            segments.swap(inputs, copies);
        } catch (Throwable e) {
            throw health.stop(e);
        }
        for (Segment input : inputs) {
            reclaimer.retire(() -> unlink(input));
        }
        judgeAnew(inputs);
        if (round.tombstonesJudged()) {
            judged(copies);
        }
        merged.add(round, inputs);
        counters.mergeBytesRead.addAndGet(
                inputs.stream().mapToLong(Segment::length).sum());
        counters.mergeBytesWritten.addAndGet(
                round.outputs().stream().mapToLong(ListedSegment::length).sum());
    }

    /** Tells the other segments how much was reclaimed: tombstones that were kept because of it may be able to go. */
    private void judgeAnew(List<Segment> gone) {
        for (Segment segment : segments.list()) {
            List<Segment> older = gone.stream()
                    .filter(input -> input.minSequence() < segment.maxSequence())
                    .toList();
            if (!older.isEmpty()) {
                segment.olderReclaimed(older.stream()
                        .mapToLong(input -> input.deadBytes() + input.tombstoneBytes())
                        .sum());
            }
        }
    }

    /**
     * Marks the tombstones of these segments as judged. Judging them again makes sense only when the garbage that they
     * may have been kept for is reclaimed, or as many bytes as judging has to read.
     */
    private void judged(List<Segment> judged) {
        for (Segment segment : judged) {
            long dead = segments.list().stream()
                    .filter(other -> other != segment && other.minSequence() < segment.maxSequence())
                    .filter(other -> !other.damaged())
                    .mapToLong(Segment::deadBytes)
                    .sum();
            segment.judgeTombstones(Math.max(dead, segment.length()));
        }
    }

    private Segment open(ListedSegment listed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(listed.id()))) {
            return Segment.sealed(
                    listed.storeId(),
                    listed.id(),
                    file.map(listed.length()),
                    listed.length(),
                    listed.digest(),
                    listed.minSequence(),
                    listed.maxSequence(),
                    false);
        }
    }

    private void unlink(Segment input) {
        segments.remove(input);
        input.mapping().release();
        snapshots.release(input, () -> space.round().giveBack(input, () -> delete(input)));
    }

    private void delete(Segment input) {
        try {
            directory.delete(input.name());
            directory.delete(HintFile.name(input.id()));
        } catch (IOException e) {
            storeLog.warn(
                    input.name() + " is not needed any more and could not be deleted: " + e
                            + ". The next open deletes it; see to the disk.",
                    e);
        }
    }

    /**
     * Deletes the outputs. If the store has stopped they stay, because the MANIFEST that lists them may be in place
     * after all.
     */
    private void discard(MergeJob round, List<Segment> copies, @Nullable Throwable cause) {
        copies.forEach(copy -> copy.mapping().release());
        try {
            round.close(); // first, because it may wait for the disk
            if (!health.failed()) {
                space.round().abandon(round::discard);
            }
        } catch (IOException e) {
            if (cause != null) {
                cause.addSuppressed(e);
            }
            // What is left is listed nowhere; the next open deletes it.
            storeLog.debug("outputs of an abandoned merge could not be deleted", e);
        }
        space.round().end();
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
        health.check();
    }
}
