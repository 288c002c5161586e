package io.stave.simulation;

import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** What a read may return: for each key, what it holds in one of these states at some time in this interval. */
record Window(List<Value[]> states, long fromMillis, long toMillis) {

    static Window of(Value[] state, long fromMillis, long toMillis) {
        return new Window(Collections.singletonList(state), fromMillis, toMillis);
    }

    boolean mayBeAbsent(int key) {
        for (Value[] state : states) {
            if (state[key] == null || state[key].lapsed || state[key].isExpiredAt(toMillis)) {
                return true;
            }
        }
        return false;
    }

    boolean mayHold(int key, Predicate<Value> matches) {
        for (Value[] state : states) {
            if (state[key] != null && !state[key].isExpiredAt(fromMillis) && matches.test(state[key])) {
                return true;
            }
        }
        return false;
    }

    long minCount(int first, int end) {
        return IntStream.range(first, end).filter(key -> !mayBeAbsent(key)).count();
    }

    long maxCount(int first, int end) {
        return IntStream.range(first, end)
                .filter(key -> mayHold(key, value -> true))
                .count();
    }

    String describe(int key) {
        long start = VirtualScheduler.START.toEpochMilli();
        return states.stream()
                        .map(state -> Objects.toString(state[key], "absent"))
                        .distinct()
                        .collect(Collectors.joining(" or "))
                + " at " + (fromMillis - start) + " to " + (toMillis - start) + " ms";
    }
}
