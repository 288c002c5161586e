package io.stave.engine.merge;

import io.stave.DiskRoom.Level;
import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.StoreClosedException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.DiskSpace.MergeRoom;
import io.stave.engine.disk.MergeController;
import io.stave.engine.disk.MergeController.Priority;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs merges in the background according to the merge policy, on the {@code stave-merge} worker.
 *
 * <p>It wakes when a segment is sealed, when enough garbage has accumulated, or when a timer is due. It then alternates
 * between planning from the segment statistics and running one round, until nothing is worth merging.
 *
 * <p>A failed merge changes nothing and does not stop the store, unless an fsync failed. An unreadable segment is
 * excluded for a while and the others are merged. Any other failure is retried with exponential backoff.
 *
 * <p>Non-volatile fields are confined to the worker, or to the write leader where noted.
 */
public final class BackgroundMerge {

    private static final long MIN_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long MAX_BACKOFF_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final long MIN_EXCLUSION_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final long MAX_EXCLUSION_NANOS = TimeUnit.HOURS.toNanos(1);

    /** The worker is woken each time garbage grows by 1/N of a new segment's length. */
    private static final int WAKES_PER_SEGMENT = 8;

    private static final String UNREADABLE = "it could not be read recently";

    private final Storage store;
    private final Merger merger;
    private final MergeInputs inputs;
    private final MergeController controller;
    private final DyingSegments dying;
    private final ShortageRelief relief;
    private final MergePolicy policy;
    private final NanoClock clock;
    private final InstantSource wallClock;
    private final LongSupplier sweeper;
    private final BackgroundErrorHandler errorHandler;
    private final Worker worker;
    private final StoreLog logger;

    private final Map<Long, TemporaryExclusion> exclusions = new HashMap<>();

    /** The segments whose exclusions end before the next plan. */
    private final Queue<Long> readable = new ConcurrentLinkedQueue<>();

    /** The inputs of the fruitless rounds since merging last made progress or was idle. */
    private final Set<Long> withoutGain = new HashSet<>();

    /** The files that the last plan excluded as unreadable. */
    private String unreadable = "";

    /** The segments that the last plan excluded because of their hard links. */
    private Set<Long> linked = Set.of();

    private long wait;
    private long waitUntil;

    /** The bytes of new garbage that wake the worker. */
    private volatile long wakeAfter;

    /** Bytes of garbage since the worker was last woken. Leader only. */
    private long garbage;

    private final AtomicLong gainfulRounds = new AtomicLong();

    private volatile @Nullable PassObserver observer;

    /** Whether the last pass found nothing to merge. */
    private boolean idle;

    /** Whether the last plan only changes the encoding. */
    private boolean converting;

    /** Whether the last pass was able to merge, had there been a need. Writers wait only if so. */
    private volatile boolean merging;

    /** Whether an open is waiting for the merges. */
    private volatile boolean catchingUp;

    /** Called on the worker after each successful pass. */
    interface PassObserver {
        /** Returns the maximum delay until the next pass, or {@link Worker#UNTIL_WOKEN} to stop observing. */
        long afterPass(boolean idle);
    }

    /** Why and until when a segment is excluded from merging. */
    private record TemporaryExclusion(String reason, long nanos, long until) {}

    /**
     * Creates an instance that does nothing until {@link #start} or {@link #wake}.
     *
     * @param sweeper run before planning; returns the delay in nanoseconds until its next run
     */
    public BackgroundMerge(
            Storage store, Merger merger, MergeInputs inputs, MergeController controller, LongSupplier sweeper) {

        this.store = store;
        this.merger = merger;
        this.inputs = inputs;
        this.controller = controller;
        this.dying = new DyingSegments(store, controller);
        this.relief = new ShortageRelief(store, merger);
        this.policy = store.options.mergePolicy();
        this.clock = store.settings.clock();
        this.wallClock = store.options.clock();
        this.sweeper = sweeper;
        this.errorHandler = store.errorHandler;
        this.logger = store.logger;
        this.worker = store.worker("stave-merge", this::work);
        this.wakeAfter = store.sizing.now() / WAKES_PER_SEGMENT;
    }

    /** Wakes the worker if there is already something to merge. */
    public void start() {
        try {
            if (isDue()
                    || (mayPlan()
                            && !inputs.forConversion(store.space.mergeRoom(), id -> null)
                                    .isEmpty())) {
                wake();
            }
        } catch (IOException e) {
            // The free space is unknown. It is queried again when there is something to merge.
            logger.debug("could not plan a merge at open", e);
        }
    }

    /** Whether there is garbage to reclaim. The keydir must be loaded. Thread-safe. */
    boolean isDue() throws IOException {
        return mayPlan()
                && !inputs.forGarbage(policy, store.space.mergeRoom(), id -> null, Set.of())
                        .isEmpty();
    }

    /** A new store is spared the loading of the planner. */
    private boolean mayPlan() {
        return policy.isAutomatic() && !store.segments.list().isEmpty();
    }

    /** Sets the observer and schedules a pass. */
    void observe(PassObserver next) {
        observer = next;
        wakeToSweep();
    }

    /** Merges without throttling until no garbage is due or a round fails. */
    void catchUp() {
        catchingUp = true;
        try {
            workUntil(() -> false);
        } finally {
            catchingUp = false;
        }
    }

    /** Schedules a planning pass. Thread-safe. */
    public void wake() {
        if (policy.isAutomatic()) {
            wakeToSweep();
        }
    }

    /** Plans again with a segment that has proved intact, even if a merge has failed to read it. Thread-safe. */
    public void retry(long segmentId) {
        if (policy.isAutomatic()) {
            readable.add(segmentId);
            wake();
        }
    }

    /** Schedules a sweep for expired values, even under the manual policy. Thread-safe. */
    public void wakeToSweep() {
        // On a busy machine, writers can get far ahead before the worker runs.
        controller.expectProgress(merging);
        if (!worker.wake()) {
            controller.expectProgress(false);
            if (!merger.closed()) {
                errorHandler.recoverable().failed(Work.MERGES, new OutOfMemoryError("unable to create a thread"));
            }
        }
    }

    /** The number of rounds that have freed space so far. */
    long gainfulRounds() {
        return gainfulRounds.get();
    }

    /**
     * Waits for a round to free space, unless one has since {@link #gainfulRounds} returned {@code before}. Returns
     * false if none did: there is no garbage, merging fails, or the policy is manual. The caller must hold no lock and
     * must not be the write leader.
     */
    boolean awaitRoom(long before) {
        if (policy.isAutomatic() && !worker.isCurrentThread()) {
            workUntil(() -> gainfulRounds.get() != before);
        }
        return gainfulRounds.get() != before;
    }

    /** Has the worker run passes until it is done or has nothing to do at once, and waits for that. */
    private void workUntil(BooleanSupplier done) {
        Runnable passes = () -> {
            while (!done.getAsBoolean() && work() == 0) {}
        };
        worker.call(passes);
    }

    /** Records that {@code bytes} have become garbage. Write leader only. */
    public void garbage(long bytes) {
        garbage += bytes;
        if (garbage >= wakeAfter) {
            garbage = 0;
            wake();
        }
    }

    /** Stops the worker. Close the merger first, to cancel a running round. */
    public void close() {
        worker.close();
        controller.expectProgress(false);
    }

    /** Sweeps and runs at most one round. Returns the delay in nanoseconds until the next call. */
    long work() {
        long delay = Worker.UNTIL_WOKEN;
        try {
            delay = sweepAndMerge();
            return delay;
        } finally {
            controller.expectProgress(merging && delay == 0);
        }
    }

    private long sweepAndMerge() {
        if (merger.closed() || errorHandler.failed()) {
            merging = false;
            return Worker.UNTIL_WOKEN;
        }
        long left = waitUntil - clock.nanos();
        if (wait > 0 && left > 0) {
            return left;
        }
        try {
            long again = Math.min(sweeper.getAsLong(), mergeOrWait());
            wait = 0;
            report(Work.MERGES, unreadable.isEmpty() ? null : new IOException("cannot read " + unreadable));
            return Math.min(again, notifyObserver());
        } catch (StoreClosedException e) {
            return Worker.UNTIL_WOKEN;
        } catch (IOException | RuntimeException | OutOfMemoryError e) {
            merging = false;
            return failed(e);
        }
    }

    private long notifyObserver() {
        PassObserver current = observer;
        long delay = current == null ? Worker.UNTIL_WOKEN : current.afterPass(idle);
        if (current != null && delay == Worker.UNTIL_WOKEN) {
            observer = null;
        }
        return delay;
    }

    private long failed(Throwable failure) {
        errorHandler.recoverable().failed(Work.MERGES, failure);
        wait = Math.min(MAX_BACKOFF_NANOS, Math.max(MIN_BACKOFF_NANOS, 2 * wait));
        waitUntil = clock.nanos() + wait;
        return wait;
    }

    private long mergeOrWait() throws IOException {
        idle = !policy.isAutomatic();
        if (!policy.isAutomatic()) {
            return Worker.UNTIL_WOKEN;
        }
        wakeAfter = store.sizing.now() / WAKES_PER_SEGMENT;
        for (Long id = readable.poll(); id != null; id = readable.poll()) {
            exclusions.remove(id);
        }
        long loans = merger.loans();
        MergeRoom room = relief.room();
        long closedFor = untilWindowOpens();
        if (closedFor > 0 && room.pressure() == Level.AMPLE) {
            merging = false;
            return closedFor;
        }
        merging = true;
        controller.freeSpace(room.spare(), room.volume());
        controller.expectProgress(true);
        MergePlan plan = choose(room);
        if (relief.needsLog(plan)) {
            controller.expectProgress(false); // the roll queues behind writers, which must not wait for this thread
            relief.sealLog();
            return 0;
        }
        if (!plan.isEmpty() && withoutGain.containsAll(plan.segmentIds())) {
            // An earlier round was expected to reclaim space but did not, so exclude these segments for a while.
            plan.segmentIds().forEach(id -> exclude(id, "a recent merge of it gained nothing"));
            plan = choose(room);
        }
        if (plan.isEmpty() && room.pressure() == Level.EXHAUSTED && merger.freeHomes()) {
            return 0;
        }
        unreadable = plan.excluded().stream()
                .filter(exclusion -> exclusion.reason().equals(UNREADABLE))
                .map(MergePlan.Exclusion::fileName)
                .collect(Collectors.joining(", "));
        if (plan.isEmpty()) {
            idle = true;
            relief.end();
            withoutGain.clear();
            long recheck = Math.min(untilNextExclusionEnds(), dying.recheckNanos());
            return catchingUp ? Worker.UNTIL_WOKEN : Math.min(recheck, reportConversion());
        }
        round(plan, room.pressure(), loans);
        return 0;
    }

    /** Reports whether conversion is stalled, and returns when to retry: nothing signals that space was freed. */
    private long reportConversion() {
        IOException stall = unreadable.isEmpty() ? inputs.compression().conversionStall() : null;
        report(Work.CONVERSION, stall);
        return stall == null ? Worker.UNTIL_WOKEN : MAX_BACKOFF_NANOS;
    }

    private void report(Work work, @Nullable IOException failure) {
        if (failure == null) {
            errorHandler.recoverable().succeeded(work);
        } else {
            errorHandler.recoverable().failed(work, failure);
        }
    }

    private void round(MergePlan plan, Level pressure, long loans) {
        Priority routine = converting ? Priority.CONVERSION : Priority.BACKGROUND;
        Priority paced = pressure == Level.AMPLE ? routine : Priority.URGENT;
        int toSplit = store.space.longSegments().toSplit().size();
        MergeCounters counters = merger.round(plan, catchingUp ? Priority.FOREGROUND : paced, loans);
        if (!counters.inputs.isEmpty()) {
            withoutGain.clear();
        }
        relief.reclaimed(counters.bytesReclaimed());
        withoutGain.addAll(counters.withoutGain);
        for (long id : counters.unreadable) {
            exclude(id, store.segments.isLost(SegmentNames.segment(id)) ? "it has yet to be restored" : UNREADABLE);
        }
        if (counters.bytesReclaimed() > 0
                || store.space.longSegments().toSplit().size() < toSplit) {
            gainfulRounds.incrementAndGet();
        }
    }

    /** Plans a round. Reclaiming garbage takes precedence over compressing or decompressing. */
    MergePlan choose(MergeRoom room) throws IOException {
        long now = clock.nanos();
        linked = inputs.linked().deferred(room);
        controller.deferred(linked);
        LongFunction<@Nullable String> refused = id -> {
            if (linked.contains(id)) {
                return LinkedInputs.REASON;
            }
            TemporaryExclusion refusal = exclusions.get(id);
            return refusal == null || refusal.until - now <= 0 ? null : refusal.reason;
        };
        MergePlan plan = dying.plan(room.pressure(), waiting -> inputs.forGarbage(policy, room, refused, waiting));
        if (plan.isEmpty() && !catchingUp && room.pressure() != Level.AMPLE) {
            MergePlan split = inputs.forSplit(room, refused);
            plan = split.isEmpty() ? plan : split;
        }
        // No open should wait for a whole store to be compressed or decompressed.
        MergePlan conversion = plan.isEmpty() && !catchingUp ? inputs.forConversion(room, refused) : plan;
        converting = plan.isEmpty() && !conversion.isEmpty();
        return converting ? conversion : plan;
    }

    private void exclude(long id, String reason) {
        TemporaryExclusion before = exclusions.get(id);
        long nanos = before == null ? MIN_EXCLUSION_NANOS : Math.min(MAX_EXCLUSION_NANOS, 2 * before.nanos);
        exclusions.put(id, new TemporaryExclusion(reason, nanos, clock.nanos() + nanos));
    }

    /** Returns the time until the next exclusion ends, and forgets those that ended long ago. */
    private long untilNextExclusionEnds() {
        long now = clock.nanos();
        exclusions.values().removeIf(exclusion -> exclusion.until - now < -2 * MAX_EXCLUSION_NANOS);
        return exclusions.values().stream()
                .mapToLong(exclusion -> exclusion.until - now)
                .filter(left -> left > 0)
                // Nothing signals that a link was removed.
                .reduce(linked.isEmpty() ? Worker.UNTIL_WOKEN : MAX_BACKOFF_NANOS, Math::min);
    }

    /** Whether the policy lets a merge start by itself now. Thread-safe. */
    public boolean mayRun() throws IOException {
        return policy.isAutomatic() && isAllowed();
    }

    /** Whether merges may run: their window is open, or disk space is low. Thread-safe. */
    boolean isAllowed() throws IOException {
        return untilWindowOpens() == 0 || store.space.mergeRoom().pressure() != Level.AMPLE;
    }

    private long untilWindowOpens() {
        LocalTime from = policy.from();
        LocalTime until = policy.until();
        if (from == null || until == null) {
            return 0;
        }
        return untilWindowOpens(from, until, LocalTime.ofInstant(wallClock.instant(), ZoneId.systemDefault()));
    }

    static long untilWindowOpens(LocalTime from, LocalTime until, LocalTime now) {
        boolean open = from.isBefore(until)
                ? !now.isBefore(from) && now.isBefore(until)
                : !now.isBefore(from) || now.isBefore(until);
        if (open) {
            return 0;
        }
        Duration wait = Duration.between(now, from);
        return (wait.isNegative() ? wait.plusDays(1) : wait).toNanos();
    }
}
