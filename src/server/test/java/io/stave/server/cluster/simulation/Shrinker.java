package io.stave.server.cluster.simulation;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Minimizes a failing schedule by removing ever smaller runs of events, as in delta debugging. */
public final class Shrinker {

    private Shrinker() {}

    public static <T> List<T> shrink(List<T> events, Predicate<List<T>> stillFails) {
        List<T> shortest = events;
        for (int length = Math.max(1, events.size() / 2); length > 0; length /= 2) {
            for (int from = 0; from < shortest.size(); ) {
                List<T> fewer = new ArrayList<>(shortest);
                fewer.subList(from, Math.min(fewer.size(), from + length)).clear();
                if (stillFails.test(fewer)) {
                    shortest = fewer;
                } else {
                    from += length;
                }
            }
        }
        return shortest;
    }
}
