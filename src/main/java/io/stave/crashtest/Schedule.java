package io.stave.crashtest;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The order of a campaign's trials: one of every kind, then a second of every kind, and so on. The first round is
 * required, so a time budget only thins the sample. A trial whose fault did not fire does not count for its kind.
 */
final class Schedule {

    private final Deque<Trial> required = new ArrayDeque<>();
    private final Deque<Trial> optional = new ArrayDeque<>();
    private final Set<String> covered = new HashSet<>();

    Schedule(List<Trial> trials) {
        Map<String, Deque<Trial>> kinds = new LinkedHashMap<>();
        for (Trial trial : trials) {
            kinds.computeIfAbsent(trial.kind(), kind -> new ArrayDeque<>()).add(trial);
        }
        for (Deque<Trial> round = required; !kinds.isEmpty(); round = optional) {
            for (Deque<Trial> kind : kinds.values()) {
                round.add(kind.remove());
            }
            kinds.values().removeIf(Deque::isEmpty);
        }
    }

    /** Returns the next trial, or null if there is none for now: one that is still running may add another. */
    @Nullable
    Trial next(boolean withinBudget) {
        return required.isEmpty() && withinBudget ? optional.poll() : required.poll();
    }

    /**
     * Records a trial's end. If its kind is still untried, requires the same fault with an easier aim, or else the next
     * one. A fault that is aimed at a call site is always retried, because the baseline has shown that it can fire.
     */
    void finished(Trial trial, boolean fired) {
        if (fired) {
            covered.add(trial.kind());
        }
        if (fired || (covered.contains(trial.kind()) && trial.site() == null)) {
            return;
        }
        Trial retry = trial.retry();
        if (retry != null) {
            required.add(retry);
            return;
        }
        optional.stream()
                .filter(other -> other.kind().equals(trial.kind()))
                .findFirst()
                .ifPresent(other -> {
                    optional.remove(other);
                    required.add(other);
                });
    }
}
