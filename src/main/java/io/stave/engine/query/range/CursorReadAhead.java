package io.stave.engine.query.range;

import io.stave.Entry;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.read.Extent;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.read.ReadPath;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the records that an entry cursor is about to reach. The window grows with the length of the scan, so a short
 * scan wastes little, unless {@link ScanLengths} predicts a longer one. Not thread-safe.
 */
final class CursorReadAhead implements RangeCursor.Lookup<Entry> {

    /** Up to this many keys, the window doubles. Beyond that, it is a quarter of the keys reached so far. */
    private static final int MAX_DOUBLED_WINDOW = 32;

    private static final @Nullable Entry[] NONE = {};

    private final RangeSource source;
    private final Predicate<byte[]> skipped;
    private final ReadAhead reads;
    private long reached;
    private long predicted;

    // Cold records.
    private List<@Nullable Extent> window = List.of();
    private int next;

    // Cached records of the current leaf.
    private @Nullable Entry[] early = NONE;
    private int nextEarly;

    CursorReadAhead(RangeSource source, Predicate<byte[]> skipped) {
        this.skipped = skipped;
        this.source = source;
        this.reads = source.readAhead();
    }

    @Override
    public void reset() {
        reached = 0;
        next = window.size();
        nextEarly = early.length;
    }

    @Override
    public @Nullable Entry at(CandidateKeys keys) throws IOException {
        if (skipped.test(keys.key())) {
            skip();
            return null;
        }
        if (reached == 0) {
            predicted = keys.lengths().start();
        }
        keys.lengths().countEntry();
        if (next == window.size() && nextEarly == early.length && windowSize() > 1) {
            readAhead(keys);
        }
        reached++;
        Entry entry = nextEarly < early.length ? early[nextEarly] : null;
        Extent extent = next < window.size() ? window.get(next) : null;
        skip();
        if (entry != null && Arrays.equals(entry.key(), keys.key()) && source.accepts(keys, entry)) {
            return entry;
        }
        try {
            return source.entry(keys, extent); // after a retry the extent may be another key's, which the read ignores
        } catch (IOException | RuntimeException e) {
            nextEarly = early.length; // the cursor may continue in another leaf
            throw e;
        }
    }

    private void readAhead(CandidateKeys keys) {
        StackGuard.ensureRoom();
        if (reads.isWorthwhile()) {
            window = reads.fetch(keys.peek((int) Math.min(windowSize(), ReadAhead.MAX_KEYS)));
            next = 0;
        } else if (keys instanceof IndexedKeys indexed && keys.isExact()) {
            List<byte[]> coming = keys.peek((int) Math.min(windowSize(), ReadPath.PREFETCH_BATCH));
            early = reads.read(coming, indexed);
            nextEarly = 0;
        }
    }

    /** Passes a key that is not read, and so does not make the scan count as longer. */
    private void skip() {
        next = Math.min(next + 1, window.size());
        nextEarly = Math.min(nextEarly + 1, early.length);
    }

    private long windowSize() {
        if (reached == 0 || reached < predicted) {
            return predicted - reached;
        }
        return Math.max(Math.min(reached + 3, MAX_DOUBLED_WINDOW), reached / 4); // 4, 8, 16, 32, 32, ...
    }
}
