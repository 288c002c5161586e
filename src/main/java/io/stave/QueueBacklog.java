package io.stave;

import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The ids of a queue that have not been delivered yet. An id may have no element, because its write failed or it was
 * deleted. Memory grows with the number of concurrent writers, not of elements. Not thread-safe.
 *
 * <pre>
 *   [4, 5) ready    [7, 8) pending    [8, 900) ready    [900, 903) pending    next = 903
 * </pre>
 *
 * <p>Writes end in any order. Consumers pass over pending ids, and return to them once they are ready.
 */
final class QueueBacklog {

    /** Consecutive ids. */
    static final class Run {
        /** Does not change before the write begins, so the writer may read it. */
        long from;

        final long to;

        /** Whether later writes may depend on it, and so must not be delivered before it. */
        private final boolean transactional;

        private boolean pending;

        private Run(long from, long to, boolean transactional, boolean pending) {
            this.from = from;
            this.to = to;
            this.transactional = transactional;
            this.pending = pending;
        }
    }

    private final List<Run> runs = new ArrayList<>();
    private final LongPredicate isStored;
    private long next;

    /** The store holds no id outside {@code [from, to)}. */
    QueueBacklog(long from, long to, LongPredicate isStored) {
        this.isStored = isStored;
        this.next = to;
        runs.add(new Run(from, to, false, false));
    }

    /** Assigns new ids, which are pending until they are published. */
    Run reserve(int count, boolean transactional) {
        Run run = new Run(next, next + count, transactional, true);
        runs.add(run);
        next = run.to;
        return run;
    }

    /** Returns the first ready run, or null. The caller consumes ids by raising its start. */
    @Nullable
    Run first() {
        int ready = 0;
        while (ready < runs.size() && (runs.get(ready).pending || isEmpty(runs.get(ready)))) {
            ready++;
        }
        if (ready == runs.size()) {
            return null;
        }
        // Commits become visible in order, but their threads return in any. Looking backwards misses none of them.
        Run first = runs.get(ready);
        for (int i = ready - 1; i >= 0; i--) {
            Run run = runs.get(i);
            if (run.pending && run.transactional && isStored.test(run.from)) {
                run.pending = false;
            }
            if (!run.pending && !isEmpty(run)) {
                first = run;
            }
        }
        return first;
    }

    /** Forgets the ids in {@code [from, to)} that lead a ready run. */
    void skip(long from, long to) {
        for (Run run : runs) {
            if (!run.pending && run.from >= from && run.from < to) {
                run.from = Math.min(to, run.to);
            }
        }
    }

    /** Makes a run ready, joins adjacent ready runs, and removes empty ones. Allocates nothing. */
    void publish(Run written) {
        written.pending = false;
        int kept = 0;
        for (int i = 0; i < runs.size(); i++) {
            Run run = runs.get(i);
            if (isEmpty(run)) {
                continue;
            }
            Run previous = kept == 0 ? null : runs.get(kept - 1);
            if (previous != null && !previous.pending && !run.pending && previous.to == run.from) {
                run.from = previous.from;
                kept--;
            }
            runs.set(kept++, run);
        }
        while (runs.size() > kept) {
            runs.remove(runs.size() - 1);
        }
    }

    private static boolean isEmpty(Run run) {
        return run.from == run.to;
    }
}
