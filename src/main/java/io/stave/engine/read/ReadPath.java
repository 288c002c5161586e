package io.stave.engine.read;

import io.stave.Options;
import io.stave.SnapshotClosedException;
import io.stave.StoreClosedException;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.io.ColdReader;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.LockOrder;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import io.stave.engine.spi.NonBlockingReads;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Lock-free access to the keydir and the segments (I11). The reader epoch keeps the keydir table and the mappings alive
 * for the duration of a call (I9). {@link PointReads} builds on it to read single records.
 */
public final class ReadPath {

    /** The ideal number of keys per {@link #prefetch} call: about as many loads as a processor can have in flight. */
    public static final int PREFETCH_BATCH = 16;

    private final ReadContext context;
    private final Counters counters;

    /** For a snapshot of a read-only store, the store's own instance. */
    private final @Nullable ReadPath parent;

    private final StoreDirectory directory;
    private final ReaderEpoch epoch;
    final ColdReads cold;
    private final CachedRecords cached;
    private final PointReads points;
    private final ReadAhead ahead;
    private final NonBlockingReads deferred;
    final WarmUpTrigger warmUp;
    private final WarmUpTrigger hintWarmUp;

    /** Whether a read of a record or a hint has waited for the disk since a warm-up last paused. */
    final AtomicBoolean missedRecently = new AtomicBoolean();

    private volatile View view;
    private volatile boolean closed;

    /**
     * The state that reads use. A reader loads it once, inside the epoch, so it never mixes two views.
     *
     * @param overlay changes to consult before the keydir, or null
     * @param keydir the latest location of each key
     * @param segments the segments that those locations point into
     * @param drops hide some of those locations
     */
    public record View(@Nullable Overlay overlay, KeyDirectory keydir, LiveSegments segments, Drops drops) {

        /** Looks up a key, filling {@code into} if it is present. */
        public boolean find(long high, int low, Key key, Location into) {
            if (overlay != null) {
                Overlay.Result result = overlay.find(high, low, into);
                if (result != Overlay.Result.UNKNOWN) {
                    return result == Overlay.Result.PRESENT && !drops.hide(key, into, segments);
                }
            }
            return findInKeydir(high, low, key, into);
        }

        private boolean findInKeydir(long high, int low, Key key, Location into) {
            return keydir.find(high, low, key, into) && !drops.hide(key, into, segments);
        }

        /**
         * Returns the segment of a location found in this view. It stays mapped at least until the reader leaves the
         * epoch.
         */
        Segment segmentOf(Location location) {
            Segment segment = segments.get(location.segment);
            if (segment == null) {
                throw new IllegalStateException("the keydir points into segment "
                        + Integer.toUnsignedString(location.segment) + ", which is not open");
            }
            return segment;
        }
    }

    public ReadPath(
            ReadContext store,
            Counters counters,
            Options options,
            EngineSettings engine,
            BooleanSupplier keydirLoading) {
        EngineSettings settings = engine.limitedBy(options);
        this.context = store;
        this.counters = counters;
        this.parent = null;
        this.directory = store.directory();
        this.epoch = store.epoch();
        this.cold = new ColdReads();
        this.view = new View(null, store.keydir(), store.segments(), Drops.NONE);
        this.warmUp = new WarmUpTrigger(WarmUpTarget.RECORDS, this, epoch, counters, settings, keydirLoading);
        this.hintWarmUp = new WarmUpTrigger(WarmUpTarget.HINTS, this, epoch, counters, settings, keydirLoading);
        this.cached = new CachedRecords(directory, options, cold);
        this.points = new PointReads(this, store, cold, counters);
        this.ahead = new ReadAhead(this, epoch, cold);
        this.deferred = new DeferredReads(this, store, counters);
    }

    /** Creates the reads of a view that never changes, at a fixed time. They end when either instance is closed. */
    public ReadPath(ReadPath parent, View frozen, ExpiryClock time) {
        ReadContext store = parent.context;
        this.context = new ReadContext(
                store.directory(),
                store.hash(),
                frozen.keydir,
                frozen.segments,
                store.epoch(),
                time,
                store.events(),
                store.blobs());
        this.counters = parent.counters;
        this.parent = parent;
        this.directory = parent.directory;
        this.epoch = parent.epoch;
        this.cold = parent.cold;
        this.view = frozen;
        this.warmUp = parent.warmUp;
        this.hintWarmUp = parent.hintWarmUp;
        this.cached = parent.cached;
        this.points = new PointReads(this, context, cold, counters);
        this.ahead = new ReadAhead(this, epoch, cold);
        this.deferred = new DeferredReads(this, context, counters);
    }

    public ReadContext context() {
        return context;
    }

    public PointReads points() {
        return points;
    }

    public CachedRecords cached() {
        return cached;
    }

    public ReadAhead ahead() {
        return ahead;
    }

    public NonBlockingReads nonBlocking() {
        return deferred;
    }

    /** Returns the current view, or throws if the store is closed. The caller is inside the epoch. */
    View view() {
        ensureOpen();
        return view;
    }

    /** Switches reads to {@code next}. Anything that only the previous view refers to can then be retired. */
    public void publish(View next) {
        view = next;
    }

    /** Returns the fingerprint of a key, valid until the calling thread hashes another. */
    public Fingerprint fingerprint(KeyBytes key) {
        return points.fingerprint(key);
    }

    /**
     * Looks up a key's location in the keydir, in order to compare or replace it. The overlay is deliberately ignored:
     * while a batch is being published readers may see a newer record, but a merge must still repoint the keydir entry
     * because snapshots use it. So are drops.
     */
    public boolean findPublished(long high, int low, Key key, Location into) {
        int slot = epoch.enter();
        try {
            return view.keydir.find(high, low, key, into);
        } finally {
            epoch.exit(slot);
        }
    }

    /** Like {@link #findPublished}, but a key that a drop hides is absent. */
    public boolean findVisible(long high, int low, Key key, Location into) {
        int slot = epoch.enter();
        try {
            return view.findInKeydir(high, low, key, into);
        } finally {
            epoch.exit(slot);
        }
    }

    /** Like {@link #findVisible}, for callers that closing the store does not wait for. Throws if it is closed. */
    public boolean findWhileOpen(long high, int low, Key key, Location into) {
        int slot = epoch.enter();
        try {
            return view().findInKeydir(high, low, key, into);
        } finally {
            epoch.exit(slot);
        }
    }

    /** Whether a get of the key would read the record at this position. */
    public boolean isLatest(KeyBytes key, Segment segment, long offset) {
        Fingerprint fingerprint = fingerprint(key);
        Location at = new Location();
        int slot = epoch.enter();
        try {
            return view().find(fingerprint.high, fingerprint.low, key, at)
                    && at.segment == segment.handle()
                    && at.offset == offset;
        } finally {
            epoch.exit(slot);
        }
    }

    /** The unfinished drops that reads see. */
    public Drops drops() {
        return view.drops;
    }

    public StoreDirectory directory() {
        return directory;
    }

    /** The segments currently visible to reads, ordered by id. */
    public List<Segment> segments() {
        return view().segments.list();
    }

    /** The set behind {@link #segments}. A full refresh of a read-only store replaces it. */
    public LiveSegments liveSegments() {
        return view().segments;
    }

    /**
     * Copies bytes from a segment until {@code target} is full or the segment ends.
     *
     * @return the number of bytes copied, or -1 if a merge or a full refresh has replaced the segment
     * @throws IOException if the file cannot be read
     */
    public int copy(Segment segment, ByteBuffer target, long position) throws IOException {
        LockOrder.checkIo();
        int slot = epoch.enter();
        try {
            if (!view().segments.isUnreplaced(segment)) {
                return -1;
            }
            // The rest of an active segment is a hole. Reading it allocates a page on tmpfs, which may be full.
            int length = (int) Math.min(target.remaining(), segment.length() - position);
            if (length <= 0) {
                return 0;
            }
            Mapping mapping = segment.mapping();
            if (cold.isCold(mapping, (int) position, length)
                    && cold.read(mapping, target.slice(target.position(), length), (int) position)) {
                target.position(target.position() + length);
                return length;
            }
            int limit = target.limit();
            try {
                return new MappedFile(segment.name(), mapping).read(target.limit(target.position() + length), position);
            } finally {
                target.limit(limit);
            }
        } finally {
            epoch.exit(slot);
        }
    }

    /**
     * Avoids the readahead that a page fault would cause for a random read. Code that reads a mapping directly must
     * call this first, inside the reader epoch.
     */
    public void loadIfCold(Segment segment, int offset, int length) {
        LockOrder.checkIo();
        assert ReaderEpoch.isEntered();
        Mapping mapping = segment.mapping();
        if (cold.isCold(mapping, offset, length)) {
            cold.load(mapping, offset, length);
        }
    }

    /**
     * Prefetches the keydir slots of keys that are about to be looked up. The caller must consume the result; see
     * {@link KeyDirectory#prefetch}.
     */
    public long prefetch(int count, IntToLongFunction highs) {
        long read = 0;
        int slot = epoch.enter();
        try {
            KeyDirectory keydir = view.keydir;
            for (int i = 0; i < count; i++) {
                read += keydir.prefetch(highs.applyAsLong(i));
            }
        } finally {
            epoch.exit(slot);
        }
        return read;
    }

    /** The current overlay, or null. */
    @Nullable
    public Overlay overlay() {
        return view.overlay;
    }

    /** Installs or removes the overlay, and replaces the drops at the same instant. Write leader only. */
    public void publish(@Nullable Overlay overlay, Drops drops) {
        View now = view;
        view = new View(overlay, now.keydir, now.segments, drops);
    }

    /** Rejects new reads. Reads in progress continue. */
    public void close() {
        closed = true;
    }

    boolean isClosed() {
        return closed;
    }

    /** Throws if the store is closed. */
    public void ensureOpen() {
        if (closed) {
            throw parent == null ? new StoreClosedException() : new SnapshotClosedException();
        }
        if (parent != null && parent.closed) {
            throw new StoreClosedException();
        }
    }

    /** Returns a reader for the scans of this store, whose misses start a warm-up of the hints. */
    public ColdReader newHintReader() {
        ColdReader files = new ColdFileReader();
        return (mapping, target, offset) -> {
            boolean missed = files.read(mapping, target, offset);
            if (missed) {
                hintWarmUp.missed(mapping);
            }
            return missed;
        };
    }
}
