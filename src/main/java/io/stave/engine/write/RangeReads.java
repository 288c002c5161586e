package io.stave.engine.write;

import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.range.Bounds;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The ranges that one attempt of a transaction has read, as a condition of its commit. It holds if no key in them has
 * been written, and the clock still gives the same keys: none has expired, and it has not been set back, which could
 * revive one. Used only by the transaction's thread.
 */
public final class RangeReads implements AutoCloseable {

    /** Bounds the memory of a transaction, and the time for which its commit holds the writers' lock. */
    public static final int MAX_CURSORS = 10_000;

    private final WriteQueue queue;
    private final ExpiryClock clock;
    private final List<RangeWatch> watches = new ArrayList<>();

    // In epoch milliseconds.
    private long lastRead = Long.MIN_VALUE;
    private long firstExpiry = Long.MAX_VALUE;

    public RangeReads(WriteQueue queue, ExpiryClock clock) {
        this.queue = queue;
        this.clock = clock;
    }

    /** Starts to watch a range. Must be called before its cursor reads anything. */
    public RangeWatch watch(Bounds bounds) {
        if (watches.size() == MAX_CURSORS) {
            throw new IllegalArgumentException("a transaction may read at most " + MAX_CURSORS
                    + " ranges: read one larger range, or use a snapshot");
        }
        RangeWatch watch = new RangeWatch(bounds);
        watches.add(watch);
        queue.watch(watch);
        return watch;
    }

    /** Records that a cursor has just moved, and so may have skipped keys that have expired by now. */
    public void moved() {
        lastRead = Math.max(lastRead, clock.now());
    }

    /** Records the expiry of a key that was read, or {@link RecordFormat#NO_EXPIRY}. */
    public void expires(long expiry) {
        if (expiry != RecordFormat.NO_EXPIRY) {
            firstExpiry = Math.min(firstExpiry, expiry);
        }
    }

    public boolean isEmpty() {
        return watches.isEmpty();
    }

    /** Whether a write of this key would fall into what has been read, or into what an open cursor may yet read. */
    public boolean mayRead(byte[] key) {
        return watches.stream().anyMatch(watch -> watch.mayRead(key));
    }

    /** Returns what each cursor has read, or with {@code whole} what it could have read. */
    public List<Bounds> parts(boolean whole) {
        return watches.stream()
                .map(whole ? RangeWatch::bounds : RangeWatch::read)
                .toList();
    }

    List<RangeWatch> watches() {
        return watches;
    }

    /** Returns a watch whose read part has been written to, or null. Called under the lock. */
    @Nullable
    RangeWatch firstInvalid() {
        for (RangeWatch watch : watches) {
            if (!watch.isValid()) {
                return watch;
            }
        }
        return null;
    }

    /** Whether the same keys are unexpired at this time as when they were read. */
    boolean holdsAt(long now) {
        return lastRead <= now && now < firstExpiry;
    }

    /** Stops watching. */
    @Override
    public void close() {
        if (!watches.isEmpty()) {
            queue.unwatch(watches);
        }
    }
}
