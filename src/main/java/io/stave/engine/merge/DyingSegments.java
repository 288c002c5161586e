package io.stave.engine.merge;

import io.stave.DiskRoom.Level;
import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.MergeController;
import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.Truncations;
import io.stave.engine.storage.Storage;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Keeps background merges from copying records that are about to expire or be dropped. A segment that is worth merging
 * waits until little more is live in it than the records that outlast {@link #LIMIT}. It also waits during
 * {@link Truncations}. Nothing is stored, so a restart decides anew. Confined to the merge worker.
 */
final class DyingSegments {

    /** The longest wait, both by the clock for expiry and by elapsed time. */
    static final Duration LIMIT = Duration.ofHours(6);

    /** The wait ends when the expiring bytes are 1/N of the lasting ones. */
    private static final int REMAINDER_DIVISOR = 8;

    private final Storage store;
    private final MergeController controller;
    private final Map<Long, Forecast> forecasts = new HashMap<>();
    private long recheckNanos = Worker.UNTIL_WOKEN;

    /** The lifetimes of a segment's puts. It includes those that were replaced, which can only shorten the wait. */
    private final class Forecast implements HintVisitor {
        final long madeNanos = store.settings.clock().nanos();
        final long horizon = horizon();
        long lastingBytes;
        long lastExpiry = Long.MIN_VALUE;

        @Override
        public void entry(KeyEntry entry) {
            if (entry.hasExpiry() && entry.expiry() <= horizon) {
                lastExpiry = Math.max(lastExpiry, entry.expiry());
            } else if (entry.isPut()) {
                lastingBytes += entry.length();
            }
        }

        boolean holdsBack(Segment segment) {
            return segment.liveBytes() > lastingBytes + lastingBytes / REMAINDER_DIVISOR
                    && lastExpiry <= horizon() // or the clock was set back
                    && store.settings.clock().nanos() - madeNanos < LIMIT.toNanos();
        }
    }

    DyingSegments(Storage store, MergeController controller) {
        this.store = store;
        this.controller = controller;
    }

    /**
     * Returns a plan without the segments that should wait.
     *
     * @param planner plans a round that leaves the garbage of the segments with these ids. It may still combine them if
     *     they are small
     */
    MergePlan plan(Level pressure, Function<Set<Long>, MergePlan> planner) {
        recheckNanos = Worker.UNTIL_WOKEN;
        forecasts.keySet().removeIf(id -> store.segments.unreplaced(id.intValue()) == null);
        MergePlan plan = planner.apply(Set.of());
        if (plan.isEmpty() || pressure != Level.AMPLE || !controller.mayPostpone()) {
            return plan;
        }
        Set<Long> waiting = new HashSet<>();
        while (waiting.addAll(waitingAmong(plan.segmentIds()))) {
            waiting.addAll(waitingAmong(List.copyOf(forecasts.keySet()))); // spares a plan for each
            plan = planner.apply(waiting);
        }
        return plan;
    }

    /** The delay after which to repeat the last plan. A wait for expiry needs none, since sweeps wake the worker. */
    long recheckNanos() {
        return recheckNanos;
    }

    private List<Long> waitingAmong(List<Long> ids) {
        return ids.stream()
                .filter(id -> waits(store.segments.unreplaced(id.intValue())))
                .toList();
    }

    private boolean waits(@Nullable Segment segment) {
        if (segment == null || segment.liveBytes() == 0 || isOverALimit(segment)) {
            return false;
        }
        long truncating = store.truncations.remainingNanos(segment, LIMIT);
        if (truncating > 0) {
            recheckNanos = Math.min(recheckNanos, truncating);
            return true;
        }
        return segment.earliestExpiry() <= horizon()
                && forecasts
                        .computeIfAbsent(segment.id(), id -> forecast(segment))
                        .holdsBack(segment);
    }

    /** The default ratio is a guess that the rest of a segment lasts, but the user's own is a limit. */
    private boolean isOverALimit(Segment segment) {
        MergePolicy policy = store.options.mergePolicy();
        boolean ownRatio = policy.segmentDeadRatio() != MergePolicy.automatic().segmentDeadRatio();
        long garbage = segment.deadBytes() + segment.tombstoneBytes();
        return garbage >= policy.segmentDeadBytes()
                || (ownRatio && garbage >= policy.segmentDeadRatio() * segment.length());
    }

    private Forecast forecast(Segment segment) {
        Forecast forecast = new Forecast();
        if (!segment.hint().tryRead(forecast)) {
            forecast.lastingBytes = segment.length();
        }
        return forecast;
    }

    private long horizon() {
        return Math.min(store.clock.forDropping(), Segment.NO_EXPIRY - 1 - LIMIT.toMillis()) + LIMIT.toMillis();
    }
}
