package io.stave.engine.range;

import io.stave.engine.read.Extent;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.read.ReadPath;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the records that an entry cursor is about to reach. The window grows with the length of the scan, so a short
 * scan wastes little, unless {@link ScanLengths} predicts a longer one. Not thread-safe.
 */
final class CursorReadAhead {

    /** Up to this many keys, the window doubles. Beyond that, it is a quarter of the keys reached so far. */
    private static final int MAX_DOUBLED_WINDOW = 32;

    private final ReadAhead reads;
    private List<@Nullable Extent> window = List.of();
    private int next;
    private long reached;
    private long predicted;
    private long warmed;

    CursorReadAhead(ReadAhead reads) {
        this.reads = reads;
    }

    /** Returns the extent of the current key, if any. After a retry it may be another key's, which the read ignores. */
    @Nullable
    Extent advance(CandidateKeys keys) {
        if (reached == 0) {
            predicted = keys.lengths().start();
        }
        keys.lengths().countEntry();
        if (next == window.size() && reads.isWorthwhile() && windowSize() > 1) {
            window = reads.fetch(keys.peek((int) Math.min(windowSize(), ReadAhead.MAX_KEYS)));
            next = 0;
        } else if (reached >= warmed && keys.located() == null && windowSize() > 1 && !reads.isWorthwhile()) {
            warmed = reached + reads.warm(keys.peek((int) Math.min(windowSize(), ReadPath.PREFETCH_BATCH)));
        }
        reached++;
        return next < window.size() ? window.get(next++) : null;
    }

    /** Passes a key that is not read, and so does not make the scan count as longer. */
    void skip() {
        next = Math.min(next + 1, window.size());
    }

    private long windowSize() {
        if (reached == 0 || reached < predicted) {
            return predicted - reached;
        }
        return Math.max(Math.min(reached + 3, MAX_DOUBLED_WINDOW), reached / 4); // 4, 8, 16, 32, 32, ...
    }
}
