package io.stave.engine.recovery;

import io.stave.engine.keydir.StripeFiller;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;

/**
 * Bounds the memory of a keydir load by reading the hints several times, each time for some of the stripes. A load then
 * needs at most 1.5 times the memory of the live keys, plus {@link #ALLOWANCE}.
 *
 * <p>An unfinished stripe also holds deleted keys, and only the number of hint entries is known in advance. Unless they
 * all fit, the first pass loads a single stripe. Fingerprints are uniform, so it shows how many keys the others have,
 * and how many of them are live. A second pass is enough unless many keys are deleted.
 */
final class PassPlanner {

    static final long ALLOWANCE = 32 << 20;

    /** Keeps the time linear. The allowance is exceeded beyond 26 million deleted keys that no merge has dropped. */
    private static final int MAX_PASSES = 32;

    /** At the highest load factor. */
    private static final int BYTES_PER_LIVE_KEY = 28;

    private final long[] entries;
    private final List<Integer> pending;
    private long maxKeys = Long.MAX_VALUE;
    private long liveKeys;
    private boolean sampled;

    /**
     * Plans the load of some stripes.
     *
     * @param entries the number of records to load, by stripe
     * @param liveKeys the expected number of live keys per stripe, or 0 if it is unknown
     */
    PassPlanner(List<Integer> stripes, long[] entries, long liveKeys) {
        this.entries = entries;
        this.pending = new ArrayList<>(stripes);
        this.liveKeys = liveKeys;
    }

    boolean hasNext() {
        return !pending.isEmpty();
    }

    /** Returns the stripes of the next pass. Those of earlier passes must have finished. */
    List<Integer> next() {
        int finished = entries.length - pending.size();
        long budget = ALLOWANCE + liveKeys * BYTES_PER_LIVE_KEY * (3L * entries.length / 2 - finished);
        int count = 0;
        for (int stripe : pending) {
            budget -= keys(stripe) * StripeFiller.BYTES_PER_KEY;
            count += budget >= 0 ? 1 : 0;
        }
        if (count < pending.size() && !sampled) {
            Integer largest = Collections.max(pending, Comparator.comparingLong(stripe -> entries[stripe]));
            pending.remove(/* element */ largest);
            return List.of(largest);
        }
        List<Integer> first =
                pending.subList(0, Math.min(pending.size(), Math.max(count, entries.length / MAX_PASSES)));
        List<Integer> pass = List.copyOf(first);
        first.clear();
        return pass;
    }

    /** The number of keys to make room for in a stripe of the current pass. A sample grows on demand. */
    long expectedKeys(int stripe) {
        return sampled || pending.isEmpty() ? keys(stripe) : 0;
    }

    private long keys(int stripe) {
        return Math.min(entries[stripe], maxKeys);
    }

    /** Records how many keys a stripe held before and after it finished. Only the first call counts. */
    void observe(long keysLoaded, long keysLive) {
        if (!sampled) {
            sampled = true;
            maxKeys = keysLoaded;
            liveKeys = keysLive;
        }
    }
}
