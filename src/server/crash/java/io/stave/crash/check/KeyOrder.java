package io.stave.crash.check;

import io.stave.crash.check.KeyHistory.Kind;
import io.stave.crash.check.KeyHistory.Operation;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Searches for a linearization of the operations on one key. A search is needed because Redis replies carry no
 * versions. It is fast because every value is written only once: reads are placed as soon as their value is current,
 * and a value that a later read observes cannot be overwritten yet.
 */
final class KeyOrder {

    private static final long SEARCH_TIMEOUT_SECONDS = 20;
    private static final int MAX_SHOWN = 16;

    /** A search state: the operations that have taken effect, and the resulting value. */
    private record Position(BitSet done, long state) {}

    private final String key;
    private final List<Operation> sorted;

    /** The latest time at which each unacknowledged addition can take effect. */
    private final long[] latest;

    /**
     * Prepares the search.
     *
     * @param sorted the operations, sorted by start time
     */
    KeyOrder(String key, List<Operation> sorted) {
        this.key = key;
        this.sorted = sorted;
        this.latest = sorted.stream()
                .mapToLong(operation -> operation.kind() == Kind.ADD && !operation.completed()
                        ? KeyHistory.settled(operation, sorted)
                        : KeyHistory.NEVER)
                .toArray();
    }

    /** Returns the violations; empty if a valid order exists. */
    List<String> violations() {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(SEARCH_TIMEOUT_SECONDS);
        Deque<Position> open = new ArrayDeque<>();
        Set<Position> tried = new HashSet<>();
        Position furthest = new Position(new BitSet(), KeyHistory.ABSENT);
        open.push(new Position(new BitSet(), KeyHistory.ABSENT));
        while (!open.isEmpty()) {
            if (System.nanoTime() > deadline) {
                return List.of(key + ": " + sorted.size() + " operations cannot be checked in " + SEARCH_TIMEOUT_SECONDS
                        + " s");
            }
            Position position = follow(open.pop());
            if (position == null) {
                return List.of();
            }
            if (!tried.add(position)) {
                continue;
            }
            if (position.done.cardinality() > furthest.done.cardinality()) {
                furthest = position;
            }
            next(position).forEach(open::push);
        }
        return List.of(explain(furthest));
    }

    /** Returns the operations that can come next, sorted by start time. */
    private List<Integer> possible(BitSet done) {
        List<Integer> possible = new ArrayList<>();
        long end = KeyHistory.NEVER;
        for (int i = done.nextClearBit(0); i < sorted.size(); i = done.nextClearBit(i + 1)) {
            if (sorted.get(i).start() > end) {
                break;
            }
            end = Math.min(end, sorted.get(i).end());
            possible.add(i);
        }
        long earliest = end;
        possible.removeIf(i -> sorted.get(i).start() > earliest);
        return possible;
    }

    /** Applies all forced steps; returns null once every completed operation is applied. */
    private @Nullable Position follow(Position from) {
        BitSet done = from.done;
        long state = from.state;
        while (true) {
            boolean open = false;
            boolean more = false;
            int sum = -1;
            for (int i : possible(done)) {
                Operation operation = sorted.get(i);
                open |= operation.completed();
                if (operation.finds(state)) {
                    done.set(i);
                    more = true;
                } else if (operation.kind() == Kind.ADD && operation.needs(state)) {
                    sum = i;
                }
            }
            if (!more && sum >= 0) { // only after all reads of the current sum
                done.set(sum);
                state++;
                more = true;
            }
            if (!open) {
                return null;
            }
            if (!more) {
                return new Position(done, state);
            }
        }
    }

    /** Returns the position after each write that can come next, the most promising last. */
    private List<Position> next(Position position) {
        long state = position.state;
        int needed = 0;
        for (int i = position.done.nextClearBit(0); i < sorted.size(); i = position.done.nextClearBit(i + 1)) {
            needed += state != KeyHistory.ABSENT && sorted.get(i).needs(state) ? 1 : 0;
        }
        List<Position> next = new ArrayList<>();
        int addition = addition(position.done);
        for (int i : possible(position.done)) {
            Operation operation = sorted.get(i);
            boolean writes = switch (operation.kind()) {
                case WRITE -> needed == 0;
                case REPLACE -> operation.expected() == state && needed <= (operation.needs(state) ? 1 : 0);
                case CHANGE -> state != KeyHistory.ABSENT && needed == 0;
                case ADD -> i == addition && needed == 0;
                case READ, OLD_READ, MISMATCH -> false;
            };
            if (writes) {
                BitSet done = (BitSet) position.done.clone();
                done.set(i);
                next.add(0, new Position(done, operation.after(state)));
            }
        }
        return next;
    }

    /**
     * Returns the unacknowledged addition to apply next, or -1. Such additions differ only in how late they can still
     * take effect, and a read has ruled some of them out.
     */
    private int addition(BitSet done) {
        long now = done.isEmpty() ? 0 : sorted.get(done.length() - 1).start();
        return possible(done).stream()
                .filter(i -> sorted.get(i).kind() == Kind.ADD && !sorted.get(i).completed() && latest[i] >= now)
                .min(Comparator.comparingLong(i -> latest[i]))
                .orElse(-1);
    }

    private String explain(Position furthest) {
        int first = furthest.done.nextClearBit(0);
        long origin = sorted.get(first).start();
        List<Integer> left = possible(furthest.done);
        boolean lost = left.stream().anyMatch(i -> sorted.get(i).last());
        StringBuilder text = new StringBuilder((lost ? KeyHistory.LOST : "") + key
                + ": no linearization explains these responses. The search stopped at value " + furthest.state
                + " with these operations remaining:");
        long end = left.stream().mapToLong(i -> sorted.get(i).end()).min().orElse(0);
        left.stream() // Of the stale reads, list only the one that ends first and so blocks all later operations.
                .map(sorted::get)
                .filter(operation -> operation.kind() != Kind.OLD_READ || operation.end() == end)
                .forEach(operation -> text.append("\n    ").append(operation.text(origin)));
        text.append("\n  and these found the same value:");
        List<Operation> same = sorted.stream()
                .filter(operation -> operation.needs(furthest.state))
                .toList();
        same.subList(Math.max(0, same.size() - 3), same.size())
                .forEach(operation -> text.append("\n    ").append(operation.text(origin)));
        text.append("\n  and around them:");
        for (int i = Math.max(0, first - MAX_SHOWN); i < Math.min(sorted.size(), first + MAX_SHOWN); i++) {
            if (!left.contains(i)) {
                text.append("\n    ")
                        .append(furthest.done.get(i) ? "done: " : "later: ")
                        .append(sorted.get(i).text(origin));
            }
        }
        return text.toString();
    }
}
