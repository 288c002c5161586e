package io.stave.crash.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The history of one key in a cluster, with a linearizability check: each operation must take effect once, between its
 * start and its end. An operation without a response may take effect at any time after its start, or never.
 *
 * <p>{@link KeyOrder} searches for such an order. Every value is written only once, so a write without a response
 * matters only if a client observed its value.
 */
public final class KeyHistory {

    public enum Kind {
        READ,
        /** A possibly stale read from one node. Its start is backdated by the staleness that the node reports. */
        OLD_READ,
        WRITE,
        /** Writes if the key has the expected value. */
        REPLACE,
        /** Writes if the key exists. */
        CHANGE,
        /** Finds that the key does not have the expected value. */
        MISMATCH,
        /** Adds 1 and returns the sum. Keys with such operations have no other writes. */
        ADD;

        boolean reads() {
            return this == READ || this == OLD_READ;
        }

        public boolean writes() {
            return this == WRITE || this == REPLACE || this == CHANGE || this == ADD;
        }
    }

    /** The value of an absent key, and the sum before the first addition. */
    public static final long ABSENT = 0;

    /** The end time of an operation without a response. */
    public static final long NEVER = Long.MAX_VALUE;

    /** Prefixes of violations that report a lost acknowledged write or a stale read. */
    public static final String LOST = "LOST: ";

    public static final String STALE = "STALE: ";

    /**
     * An operation on the key.
     *
     * @param expected the expected value, for {@link Kind#REPLACE} and {@link Kind#MISMATCH}
     * @param value the value written, read or counted
     * @param by the client, for reports
     * @param last whether this is a final read, made after all other operations
     * @param unknownSince when the client was told that the outcome is unknown, or {@link #NEVER}. The next read then
     *     settles the outcome
     */
    public record Operation(
            Kind kind, long expected, long value, long start, long end, String by, boolean last, long unknownSince) {

        public Operation(Kind kind, long expected, long value, long start, long end, String by, boolean last) {
            this(kind, expected, value, start, end, by, last, NEVER);
        }

        public boolean completed() {
            return end != NEVER;
        }

        /** Whether the operation can take effect only while the key has this value. */
        boolean needs(long state) {
            return switch (kind) {
                case READ, OLD_READ -> value == state;
                case REPLACE -> completed() && expected == state;
                case ADD -> completed() && value == state + 1;
                case WRITE, CHANGE, MISMATCH -> false;
            };
        }

        /** Whether the operation changes nothing and is consistent with this value. */
        boolean finds(long state) {
            return kind.reads() ? value == state : kind == Kind.MISMATCH && expected != state;
        }

        public long after(long state) {
            return kind == Kind.ADD ? state + 1 : value;
        }

        /** Returns this operation without its condition. */
        Operation unconditional() {
            boolean depends = kind == Kind.REPLACE || kind == Kind.CHANGE;
            return depends ? new Operation(Kind.WRITE, 0, value, start, end, by, last, unknownSince) : this;
        }

        /** Returns this operation, known to have taken effect by the given time. */
        public Operation by(long time) {
            return new Operation(kind, expected, value, start, Math.max(start, time), by, last, unknownSince);
        }

        /** Returns this operation with an outcome reported as unknown at the given time. */
        public Operation unknownSince(long since) {
            return new Operation(kind, expected, value, start, NEVER, by, last, since);
        }

        public String text(long origin) {
            boolean expects = kind == Kind.REPLACE || kind == Kind.MISMATCH;
            return by + " " + kind + (expects ? " " + expected + " by" : "") + " " + value + ", "
                    + (start - origin) / 1_000 + " to " + (completed() ? (end - origin) / 1_000 + " us" : "?");
        }
    }

    private final String key;
    private final List<Operation> operations = new ArrayList<>();

    /** The read from which the history continues. */
    private @Nullable Operation known;

    public KeyHistory(String key) {
        this.key = key;
    }

    public String key() {
        return key;
    }

    public synchronized void add(Operation operation) {
        Operation left = known == null ? operation : since(known, operation);
        if (left != null) {
            operations.add(left);
        }
    }

    /** Records the outcome of an operation that was added when it began; null if it was rejected. */
    public synchronized void end(Operation begun, @Nullable Operation ended) {
        // If it was already discarded, its value has been observed and the outcome adds nothing.
        boolean was = operations.remove(begun) || operations.remove(begun.unconditional());
        if (was && ended != null) {
            add(ended);
        }
    }

    /** Discards everything that the last final read makes redundant. Later operations are checked from that read on. */
    public synchronized void settle() {
        Operation last = operations.stream()
                .filter(Operation::last)
                .max(Comparator.comparingLong(Operation::start))
                .orElseThrow();
        Set<Long> seen = new HashSet<>();
        seen().forEach(operation -> seen.add(operation.value));
        List<Operation> left = new ArrayList<>();
        if (last.value != ABSENT) {
            left.add(new Operation(Kind.WRITE, 0, last.value, last.start, last.end, "before", false));
        }
        for (Operation operation : operations) {
            boolean isSeen = !operation.completed() && operation.value != ABSENT && seen.contains(operation.value);
            Operation rest = isSeen ? null : since(last, operation);
            if (rest != null) {
                left.add(rest);
            }
        }
        known = last;
        operations.clear();
        operations.addAll(left);
    }

    /**
     * Returns what remains of an operation once a read has established the key's value, or null if nothing does. Writes
     * may still follow that read, but the values that they and other reads depended on may have been discarded.
     */
    private static @Nullable Operation since(Operation read, Operation operation) {
        boolean isOver = switch (operation.kind) {
            case READ, OLD_READ -> operation.start < read.end;
            case MISMATCH -> true;
            case ADD -> operation.completed() && operation.value <= read.value;
            case WRITE, REPLACE, CHANGE ->
                operation.completed()
                        ? operation.end < read.start || operation.value == read.value
                        : operation.value != ABSENT && operation.value == read.value;
        };
        return isOver ? null : operation.unconditional();
    }

    /** Returns the violations, if any. */
    public synchronized List<String> violations() {
        List<Operation> seen = seen();
        seen.sort(Comparator.comparingLong(Operation::start));
        List<String> stale = stale(seen);
        return stale.isEmpty() ? new KeyOrder(key, seen).violations() : stale;
    }

    /**
     * Omits unacknowledged writes whose value was never observed. They may have satisfied other operations' conditions,
     * which then prove nothing.
     */
    private List<Operation> seen() {
        Map<Long, Long> times = new HashMap<>();
        List<Operation> chosen = new ArrayList<>();
        List<Operation> open = new ArrayList<>();
        for (Operation operation : operations) {
            // Unacknowledged deletes and additions cannot be told apart by their results.
            boolean unique = operation.kind != Kind.ADD && operation.value != ABSENT;
            (operation.completed() || !unique ? chosen : open).add(operation);
            if (operation.completed() && operation.kind.reads()) {
                times.merge(operation.value, operation.end, Math::min);
            } else if (operation.completed() && operation.kind == Kind.REPLACE) {
                times.merge(operation.expected, operation.end, Math::min);
            }
        }
        for (boolean more = true; more; ) {
            more = false;
            for (Operation operation : List.copyOf(open)) {
                Long time = times.get(operation.value);
                if (time != null) {
                    open.remove(operation);
                    chosen.add(operation.by(Math.min(time, settled(operation, operations))));
                    if (operation.kind == Kind.REPLACE) {
                        times.merge(operation.expected, time, Math::min);
                    }
                    more = true;
                }
            }
        }
        long first = open.stream().mapToLong(Operation::start).min().orElse(NEVER);
        chosen.removeIf(operation -> operation.kind == Kind.MISMATCH && operation.end > first);
        chosen.replaceAll(operation ->
                operation.kind == Kind.CHANGE && operation.end > first ? operation.unconditional() : operation);
        return chosen;
    }

    /** Returns the latest time at which a write with unknown outcome can take effect; by then a read has settled it. */
    static long settled(Operation write, List<Operation> operations) {
        return operations.stream()
                .filter(other -> other.kind == Kind.READ && other.start > write.unknownSince)
                .mapToLong(Operation::end)
                .min()
                .orElse(NEVER);
    }

    /** Finds reads that returned a value which an acknowledged write had replaced before they began. */
    private List<String> stale(List<Operation> sorted) {
        Map<Long, Operation> writers = new HashMap<>();
        for (Operation operation : sorted) {
            if (operation.kind.writes() && operation.completed()) {
                writers.put(operation.value, operation);
            }
        }
        boolean deletes = sorted.stream().anyMatch(operation -> operation.kind.writes() && operation.value == ABSENT);
        List<String> found = new ArrayList<>();
        for (Operation read : sorted) {
            Operation writer = read.value == ABSENT ? null : writers.get(read.value);
            if (!read.kind.reads() || writer == null && (read.value != ABSENT || deletes)) {
                continue;
            }
            for (Operation next : sorted) {
                if (next.start > read.start) {
                    break;
                }
                boolean follows = next.kind.writes()
                        && next.end < read.start
                        && (next.kind == Kind.ADD
                                ? next.value > read.value
                                : writer == null || next.start > writer.end);
                if (follows && next.value != read.value) {
                    found.add((read.last ? LOST : STALE) + key + ": " + read.text(next.start) + ", but before that "
                            + next.text(next.start));
                    break;
                }
            }
        }
        return found;
    }
}
