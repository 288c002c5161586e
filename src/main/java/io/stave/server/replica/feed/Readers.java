package io.stave.server.replica.feed;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Iterator;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Those who read changes from a disk, page by page. Finding the first change takes longest, so each stays for a while:
 * who asks for the next page goes on with the same. Thread-safe.
 *
 * @param <R> reads the pages
 */
public final class Readers<R> {

    /** Each may have some MB. */
    private static final int MOST = 4;

    private static final long KEPT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private record Idle<R>(byte[] prefix, long place, R reader, long since) {}

    private final ArrayDeque<Idle<R>> idle = new ArrayDeque<>();

    /** Takes one that has come to this place; null if there is none. */
    public synchronized @Nullable R take(byte[] prefix, long place) {
        for (Iterator<Idle<R>> all = idle.iterator(); all.hasNext(); ) {
            Idle<R> one = all.next();
            if (one.place == place && Arrays.equals(one.prefix, prefix)) {
                all.remove();
                return one.reader;
            }
        }
        return null;
    }

    /** Keeps one for the next page. */
    public synchronized void keep(byte[] prefix, long place, R reader) {
        idle.add(new Idle<>(prefix, place, reader, System.nanoTime()));
        if (idle.size() > MOST) {
            Idle<R> unused = idle.remove();
        }
    }

    /** Forgets those for whom nobody has come back. To be called now and then. */
    public synchronized void tidy() {
        while (!idle.isEmpty() && System.nanoTime() - idle.element().since > KEPT_NANOS) {
            Idle<R> unused = idle.remove();
        }
    }
}
