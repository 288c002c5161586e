package io.stave.server.replica.feed;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Iterator;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A cache of idle readers that page through changes on disk. Seeking to the first change is the slow part, so a reader
 * is kept briefly for the request for the next page. Thread-safe.
 *
 * @param <R> the reader type
 */
public final class ReaderCache<R> {

    /** Each reader may hold several MB. */
    private static final int MAX_IDLE = 4;

    private static final long IDLE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Idle<R>(byte[] prefix, long place, R reader, long since) {}

    private final ArrayDeque<Idle<R>> idle = new ArrayDeque<>();

    /** Removes and returns a reader at this position, or null if there is none. */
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

    /** Caches a reader for the next page. */
    public synchronized void keep(byte[] prefix, long place, R reader) {
        idle.add(new Idle<>(prefix, place, reader, System.nanoTime()));
        if (idle.size() > MAX_IDLE) {
            Idle<R> unused = idle.remove();
        }
    }

    /** Evicts readers that have been idle too long. Call periodically. */
    public synchronized void tidy() {
        while (!idle.isEmpty() && System.nanoTime() - idle.element().since > IDLE_TIMEOUT_NANOS) {
            Idle<R> unused = idle.remove();
        }
    }
}
