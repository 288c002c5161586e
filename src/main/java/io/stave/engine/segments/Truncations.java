package io.stave.engine.segments;

import io.stave.engine.common.NanoClock;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * The segments that a series of drops is emptying, as when a log is truncated in small steps. Merges wait for the rest
 * of their records to go too. Thread-safe.
 */
public final class Truncations {

    /** The longest pause within a series, and so the longest wait for the next drop. */
    public static final long MAX_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Drops in quick succession, such as those of a table and its index, are not yet a series. */
    private static final long MIN_SERIES_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** When the series first and last removed keys of a segment. */
    private record Hits(long first, long last) {}

    private final NanoClock clock;
    private final Map<Integer, Hits> byHandle = new ConcurrentHashMap<>();

    // Only the purge, of which one step runs at a time, uses these.
    private long lastDrop;
    private long lastDropAt;
    private long seriesStart;

    public Truncations(NanoClock clock) {
        this.clock = clock;
    }

    /** Records that the drop with this sequence is removing keys from the segments with these handles. */
    public void removing(long drop, IntStream handles) {
        long now = clock.nanos();
        if (drop > lastDrop) {
            seriesStart = lastDrop == 0 || now - lastDropAt >= MAX_PAUSE_NANOS ? now : seriesStart;
            lastDrop = drop;
            lastDropAt = now;
            byHandle.values().removeIf(hits -> now - hits.last >= MAX_PAUSE_NANOS);
        }
        if (lastDropAt - seriesStart >= MIN_SERIES_NANOS) {
            Hits hit = new Hits(lastDropAt, lastDropAt);
            handles.distinct()
                    .forEach(handle -> byHandle.merge(handle, hit, (old, next) -> new Hits(old.first, next.last)));
        }
    }

    /**
     * Returns how much longer a merge should wait for a segment, or 0. All its waits add up to {@code limit} at most.
     */
    public long remainingNanos(Segment segment, Duration limit) {
        Hits hits = byHandle.get(segment.handle());
        return hits == null
                ? 0
                : Math.max(0, Math.min(hits.last + MAX_PAUSE_NANOS, hits.first + limit.toNanos()) - clock.nanos());
    }
}
