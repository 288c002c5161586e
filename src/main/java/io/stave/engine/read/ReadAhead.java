package io.stave.engine.read;

import io.stave.Entry;
import io.stave.StaveException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.io.Mapping;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Locates keys that are about to be read, and overlaps the waits for their records: for the disk ({@link #fetch}), or
 * for main memory ({@link #read}). Thread-safe.
 *
 * <p>Neither affects a result. Each key is looked up again when its turn comes, and the fetched bytes are used only if
 * it still has the same location. Only {@link #read} returns entries, and its caller must check that they are current.
 * Errors are always left for an ordinary read to report.
 */
public final class ReadAhead {

    /** The maximum number of keys per {@link #fetch}. */
    public static final int MAX_KEYS = 256;

    /** A fetch ends once it spans this many bytes, which limits the heap that an idle cursor holds. */
    private static final int MAX_BYTES = 1 << 20;

    private final ReadPath path;
    private final ReaderEpoch epoch;
    private final ColdReads cold;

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
        return new Window(keys, fetcher, false);
    }

    /** Like {@link #over}, but {@linkplain #read reads} cached records for {@link Window#entry}. */
    public Window reading(List<byte[]> keys) {
        return new Window(keys, this::fetch, true);
    }

    /** Fetches the next records while reads are cold, and may read cached ones otherwise. Not thread-safe. */
    public final class Window {
        private final List<byte[]> keys;
        private final Function<List<byte[]>, List<@Nullable Extent>> fetcher;
        private Iterator<@Nullable Extent> fetched = Collections.emptyIterator();
        private final boolean reads;

        // The cached records of the keys before this position.
        private int readUntil;
        private @Nullable Entry[] entries = {};

        private Window(List<byte[]> keys, Function<List<byte[]>, List<@Nullable Extent>> fetcher, boolean reads) {
            this.keys = keys;
            this.fetcher = fetcher;
            this.reads = reads;
        }

        /** Called before the get of each key in turn. Returns the extent that may hold its record. */
        public @Nullable Extent advanceTo(int index) {
            if (!fetched.hasNext() && isWorthwhile()) {
                fetched = fetcher.apply(keys.subList(index, keys.size())).iterator();
            }
            if (fetched.hasNext()) {
                return fetched.next();
            }
            if (reads && index >= readUntil) {
                entries = read(keys.subList(index, keys.size()), null);
                readUntil = index + entries.length;
            }
            return null;
        }

        /** Returns the entry that was read ahead for the key that the window has just advanced to, or null. */
        public @Nullable Entry entry(int index) {
            return index < readUntil ? entries[entries.length - (readUntil - index)] : null;
        }
    }

    /**
     * Fetches the records of the first few keys, at least one. No read is in flight on return.
     *
     * @return the extent of each of those keys, or null for one that was not found or is in the record cache
     */
    public List<@Nullable Extent> fetch(List<byte[]> keys) {
        List<@Nullable Extent> byKey = new ArrayList<>();
        List<Extent> extents = new ArrayList<>();
        Location at = new Location();
        int slot = epoch.enter();
        try {

            int bytes = 0;
            for (int i = 0; i < Math.min(keys.size(), MAX_KEYS) && bytes < MAX_BYTES; i++) {
                Mapping mapping = locate(KeyBytes.of(keys.get(i)), at);
                if (mapping == null) {
                    byKey.add(null);
                    continue;
                }
                Extent extent = nearest(extents, mapping, at);
                if (extent == null) {
                    extent = new Extent(mapping, at.offset);
                    extents.add(extent);
                }
                bytes += extent.extend(at.offset, at.length);
                byKey.add(extent);
            }
            extents.removeIf(extent -> !extent.isCold(cold));
        } finally {
            epoch.exit(slot);
        }
        path.warmUp.missed(extents, Extent::mapping);
        // File reads need no epoch, so a slow disk delays neither reclamation nor a close.
        ParallelReads.run(extents.size(), i -> extents.get(i).fetch(cold));
        return byKey;
    }

    /**
     * Any earlier extent will do: keys that were written in order stay neighbors when one between them is overwritten.
     */
    private static @Nullable Extent nearest(List<Extent> extents, Mapping mapping, Location at) {
        for (int i = extents.size() - 1; i >= 0; i--) {
            if (extents.get(i).isNear(mapping, at.offset, at.length)) {
                return extents.get(i);
            }
        }
        return null;
    }

    /** Remembers the locations of the keys that are passed to {@link #read}, by their position in its list. */
    public interface KnownLocations {

        /** Fills in a key's location, or returns false if it is unknown. A merge may have replaced its segment. */
        boolean get(int i, Location into);

        /** Receives locations from the keydir. {@code found} has bit i set if {@code at[i]} is one of them. */
        void learn(Location[] at, int found);
    }

    /**
     * Reads the records of the first few keys, if they are short and cached. Their entries may have expired, are not
     * counted in the statistics, and share their arrays with {@code keys}.
     *
     * @return an element for each key that this covers, null unless its record was read
     */
    public @Nullable Entry[] read(List<byte[]> keys, @Nullable KnownLocations known) {
        @Nullable Entry[] entries = new Entry[Math.min(keys.size(), ReadPath.PREFETCH_BATCH)];
        OverlappedReads.ofThread().read(path, epoch, cold, keys, known, entries);
        return entries;
    }

    private @Nullable Mapping locate(KeyBytes key, Location at) {
        Fingerprint fingerprint = path.fingerprint(key);
        try {
            ReadPath.View view = path.view();
            if (!view.find(fingerprint.high, fingerprint.low, key, at)) {
                return null;
            }
            Segment segment = view.segmentOf(at);
            return path.cached().contains(fingerprint.high, segment, at.offset) ? null : segment.mapping();
        } catch (StaveException e) {
            return null;
        }
    }
}
