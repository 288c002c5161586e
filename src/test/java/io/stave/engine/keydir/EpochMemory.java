package io.stave.engine.keydir;

import java.util.ArrayDeque;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Table memory that reclaims as early as its contract allows: a retired table is poisoned, or a map closed, as soon as
 * every reader that was active at its retirement has left.
 */
final class EpochMemory extends HeapMemory {

    private record Retired(Runnable free, long[] calls) {}

    /** Odd while the reader is inside a call. */
    private final AtomicLongArray calls;

    private final ArrayDeque<Retired> retired = new ArrayDeque<>();
    private int poisoned;

    EpochMemory(int readers) {
        calls = new AtomicLongArray(readers);
    }

    void enter(int reader) {
        calls.incrementAndGet(reader);
    }

    void exit(int reader) {
        calls.incrementAndGet(reader);
    }

    @Override
    synchronized void retire(Runnable free) {
        long[] now = new long[calls.length()];
        for (int i = 0; i < now.length; i++) {
            now[i] = calls.get(i);
        }
        retired.add(new Retired(free, now));
        while (!retired.isEmpty() && allHaveLeft(retired.peek().calls)) {
            retired.remove().free.run();
            poisoned++;
        }
    }

    /** Returns the number of tables poisoned so far. */
    synchronized int poisoned() {
        return poisoned;
    }

    private boolean allHaveLeft(long[] then) {
        for (int i = 0; i < then.length; i++) {
            if (then[i] % 2 == 1 && calls.get(i) == then[i]) {
                return false;
            }
        }
        return true;
    }
}
