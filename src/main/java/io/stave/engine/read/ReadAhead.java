package io.stave.engine.read;

import io.stave.StaveException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.io.MappedCopy;
import io.stave.engine.io.Mapping;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.ReaderEpoch;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Locates keys that are about to be read, and overlaps the waits for their records: for the disk ({@link #fetch}), or
 * for main memory ({@link #warm}). Thread-safe.
 *
 * <p>This never affects a result. Each key is looked up again when its turn comes, and the fetched bytes are used only
 * if it still has the same location. Errors, too, are left for that read to report.
 */
public final class ReadAhead {

    /** The maximum number of keys per {@link #fetch}. */
    public static final int MAX_KEYS = 256;

    /** A fetch ends once it spans this many bytes, which limits the heap that an idle cursor holds. */
    private static final int MAX_BYTES = 1 << 20;

    /** The processor's own prefetcher finds the rest of a longer record. */
    private static final int MAX_WARM_BYTES = 256;

    private final ReadPath path;
    private final ReaderEpoch epoch;
    private final ColdReads cold;

    @SuppressWarnings("unused") // keeps the loads of warm from being optimized away
    private static long touched;

    ReadAhead(ReadPath path, ReaderEpoch epoch, ColdReads cold) {
        this.path = path;
        this.epoch = epoch;
        this.cold = cold;
    }

    /** Whether the calling thread has recently read a cold record. Otherwise, the second lookup is not worth it. */
    public boolean isWorthwhile() {
        return cold.recentlyCold();
    }

    /**
     * Starts to read ahead of a caller that gets these keys in order.
     *
     * @param keys a list with random access
     * @param fetcher calls {@link #fetch}, and may time it
     */
    public Window over(List<byte[]> keys, Function<List<byte[]>, List<@Nullable Extent>> fetcher) {
        return new Window(keys, fetcher);
    }

    /** Fetches the next records while reads are cold, and warms them otherwise. Not thread-safe. */
    public final class Window {
        private final List<byte[]> keys;
        private final Function<List<byte[]>, List<@Nullable Extent>> fetcher;
        private Iterator<@Nullable Extent> fetched = Collections.emptyIterator();
        private int warmed;

        private Window(List<byte[]> keys, Function<List<byte[]>, List<@Nullable Extent>> fetcher) {
            this.keys = keys;
            this.fetcher = fetcher;
        }

        /** Called before the get of each key in turn. Returns the extent that may hold its record. */
        public @Nullable Extent advanceTo(int index) {
            if (!fetched.hasNext() && isWorthwhile()) {
                fetched = fetcher.apply(keys.subList(index, keys.size())).iterator();
            }
            if (fetched.hasNext()) {
                return fetched.next();
            }
            if (index >= warmed) {
                warmed = index + warm(keys.subList(index, keys.size()));
            }
            return null;
        }
    }

    /**
     * Fetches the records of the first few keys, at least one. No read is in flight on return.
     *
     * @return the extent of each of those keys, or null for one that was not found
     */
    public List<@Nullable Extent> fetch(List<byte[]> keys) {
        List<@Nullable Extent> byKey = new ArrayList<>();
        List<Extent> extents = new ArrayList<>();
        Location at = new Location();
        int slot = epoch.enter();
        try {
            Extent last = null;
            int bytes = 0;
            for (int i = 0; i < Math.min(keys.size(), MAX_KEYS) && bytes < MAX_BYTES; i++) {
                Mapping mapping = locate(KeyBytes.of(keys.get(i)), at);
                if (mapping == null) {
                    byKey.add(null);
                    continue;
                }
                int counted = last == null ? 0 : last.length();
                if (last == null || !last.tryExtend(mapping, at.offset, at.length)) {
                    last = new Extent(mapping, at.offset, at.length);
                    extents.add(last);
                    counted = 0;
                }
                bytes += last.length() - counted;
                byKey.add(last);
            }
            extents.removeIf(extent -> !extent.isCold(cold));
        } finally {
            epoch.exit(slot);
        }
        // File reads need no epoch, so a slow disk delays neither reclamation nor a close.
        ParallelReads.run(extents.size(), i -> extents.get(i).fetch(cold));
        return byKey;
    }

    /**
     * Loads the keydir slots and the records of the first few keys into the CPU cache. In a large store, these two
     * cache misses are most of the time of a get.
     *
     * @return how many keys that covers, at least one
     */
    public int warm(List<byte[]> keys) {
        int count = Math.min(keys.size(), ReadPath.PREFETCH_BATCH);
        if (count == 1) {
            return 1;
        }
        long[] highs = new long[count];
        int[] lows = new int[count];
        for (int i = 0; i < count; i++) {
            Fingerprint fingerprint = path.fingerprint(KeyBytes.of(keys.get(i)));
            highs[i] = fingerprint.high;
            lows[i] = fingerprint.low;
        }
        ByteBuffer[] buffers = new ByteBuffer[count];
        int[] starts = new int[count];
        int[] ends = new int[count];
        Location at = new Location();
        int slot = epoch.enter();
        try {
            long sum = path.prefetch(count, i -> highs[i]);
            int found = 0;
            for (int i = 0; i < count && !cold.mayHaveMisses(); i++) {
                Mapping mapping = locate(highs[i], lows[i], KeyBytes.of(keys.get(i)), at);
                if (mapping != null
                        && (long) at.offset + at.length <= mapping.length()
                        && !cold.isCold(mapping, at.offset, at.length)) {
                    buffers[found] = mapping.buffer();
                    starts[found] = at.offset;
                    ends[found++] = at.offset + Math.min(at.length, MAX_WARM_BYTES);
                }
            }
            if (sum + MappedCopy.touch(buffers, starts, ends, cold.mayHaveMisses() ? 0 : found) == Long.MIN_VALUE) {
                touched++;
            }
        } finally {
            epoch.exit(slot);
        }
        return count;
    }

    private @Nullable Mapping locate(KeyBytes key, Location at) {
        Fingerprint fingerprint = path.fingerprint(key);
        return locate(fingerprint.high, fingerprint.low, key, at);
    }

    private @Nullable Mapping locate(long high, int low, KeyBytes key, Location at) {
        try {
            ReadPath.View view = path.view();
            return view.find(high, low, key, at) ? view.segmentOf(at).mapping() : null;
        } catch (StaveException e) {
            return null;
        }
    }
}
