package io.stave.engine.drop;

import io.stave.engine.format.segment.Drop;
import io.stave.engine.segments.Drops;
import io.stave.internal.Bounds;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Tracks each unfinished drop from its arrival to its end, and combines those that overlap into one {@link Purge}. Not
 * thread-safe.
 *
 * <pre>
 *   arrived ──▶ (deferred) ──▶ queued ──▶ begun ──▶ finished, until the end is written
 * </pre>
 */
final class PurgeQueue {

    private static final int MAX_DEFERRED = DropLimit.MAX_COUNT / 4;

    private final Delegation delegation;
    private final Deque<Purge> queued = new ArrayDeque<>();
    private List<Purge> begun = new ArrayList<>();
    private final List<Drop> finished = new ArrayList<>();
    private List<Drop> deferred = List.of();

    /** The purges that have taken a step in the last pass. */
    private List<Purge> busy = List.of();

    private long lastArrived;

    PurgeQueue(long lastSequenceAtOpen) {
        this.delegation = new Delegation(lastSequenceAtOpen);
    }

    /**
     * Queues the new drops. One that covers a busy purge is deferred: the drops that arrive meanwhile then share one
     * walk of the range, where each pass would otherwise start another.
     *
     * @param snapshotBefore returns the sequence of the newest snapshot before a drop's
     */
    void update(Drops unfinished, LongUnaryOperator snapshotBefore) {
        List<Drop> arrived = unfinished.after(lastArrived);
        List<Drop> candidates = new ArrayList<>(deferred);
        candidates.addAll(arrived);
        List<Drop> later = new ArrayList<>();
        Map<List<Object>, List<Drop>> kinds = new LinkedHashMap<>();
        for (Drop drop : candidates) {
            if (candidates.size() <= MAX_DEFERRED && coversBusyPurge(drop)) {
                later.add(drop);
            } else {
                List<Object> kind = List.of(
                        drop.silent(), delegation.isInherited(drop), snapshotBefore.applyAsLong(drop.sequence()));
                kinds.computeIfAbsent(kind, unused -> new ArrayList<>()).add(drop);
            }
        }
        List<Purge> purges = new ArrayList<>();
        kinds.values().forEach(drops -> purges.addAll(combine(drops)));
        queued.addAll(purges);
        deferred = later;
        if (!arrived.isEmpty()) {
            lastArrived = arrived.get(arrived.size() - 1).sequence();
        }
    }

    private boolean coversBusyPurge(Drop drop) {
        for (Purge purge : busy) {
            Bounds range = purge.newest().range();
            if (drop.range().contains(range.from())
                    && Bounds.compare(range.to(), drop.range().to()) <= 0) {
                return true;
            }
        }
        return false;
    }

    /** Returns one purge for each set of drops that overlap, directly or through others. */
    static List<Purge> combine(List<Drop> all) {
        List<Purge> purges = new ArrayList<>();
        List<Drop> drops = new ArrayList<>(all);
        drops.sort(
                (one, other) -> Bounds.compare(one.range().from(), other.range().from()));
        for (int first = 0, end; first < drops.size(); first = end) {
            Bounds span = drops.get(first).range();
            for (end = first + 1;
                    end < drops.size() && span.contains(drops.get(end).range().from());
                    end++) {
                span = span.span(drops.get(end).range());
            }
            List<Drop> members = new ArrayList<>(drops.subList(first, end));
            members.sort(Comparator.comparingLong(Drop::sequence));
            purges.add(new Purge(members));
        }
        return purges;
    }

    /** In the order in which they began. Must not be modified. */
    List<Purge> begun() {
        return begun;
    }

    /** Begins the first queued purge that has a drop up to this sequence. Returns null if there is none. */
    @Nullable
    Purge begin(long lastSequence) {
        for (Iterator<Purge> each = queued.iterator(); each.hasNext(); ) {
            Purge purge = each.next();
            if (purge.oldest().sequence() <= lastSequence) {
                purge.begin(delegation);
                begun.add(purge);
                each.remove();
                return purge;
            }
        }
        return null;
    }

    /** Ends a pass in which these purges took a step. If memory runs out, the next pass moves the finished ones. */
    void passed(List<Purge> stepped) {
        List<Drop> ended = new ArrayList<>();
        List<Purge> left = new ArrayList<>();
        for (Purge purge : begun) {
            if (isFinished(purge)) {
                ended.addAll(purge.drops());
            } else {
                left.add(purge);
            }
        }
        finished.addAll(ended);
        begun = left;
        busy = stepped.stream().filter(purge -> !isFinished(purge)).toList();
    }

    private static boolean isFinished(Purge purge) {
        return purge.phase() == Purge.Phase.FINISHED;
    }

    boolean hasQueued() {
        return !queued.isEmpty();
    }

    /** Whether drops were deferred for a purge that is no longer busy. */
    boolean hasDeferredWork() {
        return !deferred.isEmpty() && busy.isEmpty();
    }

    /** The drops that only lack their end. The caller clears the list once that is written. */
    List<Drop> finished() {
        return finished;
    }
}
