package io.stave.engine.read;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.StoreClosedException;
import io.stave.StoreIOException;
import io.stave.ValueReader;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.ReadLatency;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.PerThread;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.RecordReader;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The read path: hashes the key, looks it up in the keydir, then copies one record out of a mapped segment and verifies
 * it. It takes no locks and never blocks (I11). The reader epoch keeps the keydir table and the mapping alive for the
 * duration of the read (I9).
 */
public final class ReadPath {

    /** The ideal number of keys per {@link #prefetch} call: about as many loads as a processor can have in flight. */
    public static final int PREFETCH_BATCH = 16;

    /** Each thread samples the latency of one get in 1,024, when these bits of its counter are zero. */
    private static final int SAMPLE_MASK = 1024 - 1;

    private static final PerThread<Scratch> SCRATCH = new PerThread<>(Scratch::new);

    private final StoreDirectory directory;
    private final KeyHash hash;
    private final ReaderEpoch epoch;
    private final Counters counters;
    private final ExpiryClock clock;
    private final ReadLatency latency;
    private final EventDispatcher events;
    private final BlobFiles blobs;
    private volatile View view;
    private volatile boolean closed;

    /**
     * The state that reads use. A reader loads it once, inside the epoch, so it never mixes two views.
     *
     * @param overlay changes to consult before the keydir, or null
     * @param keydir the latest location of each key
     * @param segments the segments that those locations point into
     */
    public record View(@Nullable Overlay overlay, KeyDirectory keydir, LiveSegments segments) {

        /** Looks up a key, filling {@code into} if it is present. */
        public boolean find(long high, int low, Key key, Location into) {
            if (overlay != null) {
                Overlay.Result result = overlay.find(high, low, into);
                if (result != Overlay.Result.UNKNOWN) {
                    return result == Overlay.Result.PRESENT;
                }
            }
            return keydir.find(high, low, key, into);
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

    /** Per-thread objects, reused so that a get allocates only the value. */
    private static final class Scratch {
        final Fingerprint fingerprint = new Fingerprint();
        final Location location = new Location();
        final RecordReader reader = new RecordReader();
        final ColdPageLoader cold = new ColdPageLoader();

        // The location of the last record that was found to have expired, if any.
        boolean expired;
        int expiredSegment;
        int expiredOffset;

        private int gets;

        /** Whether to sample the latency of this get. */
        boolean measured() {
            return (++gets & SAMPLE_MASK) == 0;
        }
    }

    public ReadPath(ReadContext store, Counters counters, ReadLatency latency) {
        this.directory = store.directory();
        this.hash = store.hash();
        this.epoch = store.epoch();
        this.counters = counters;
        this.clock = store.clock();
        this.latency = latency;
        this.events = store.events();
        this.blobs = store.blobs();
        this.view = new View(null, store.keydir(), store.segments());
    }

    /** Switches reads to {@code next}. Anything that only the previous view refers to can then be retired. */
    public void publish(View next) {
        view = next;
    }

    /** Returns the fingerprint of a key, valid until the calling thread hashes another. */
    public Fingerprint fingerprint(KeyBytes key) {
        return scratchFor(key).fingerprint;
    }

    public byte @Nullable [] get(KeyBytes key) {
        Scratch scratch = scratchFor(key);
        if (scratch.measured()) {
            long started = System.nanoTime();
            byte[] value = get(key, scratch);
            latency.add(System.nanoTime() - started);
            return value;
        }
        return get(key, scratch);
    }

    private byte @Nullable [] get(KeyBytes key, Scratch scratch) {
        BlobFile blob;
        int slot = epoch.enter();
        try {
            byte[] value = recordValue(key, scratch);
            if (value == null || !isBlob(scratch.location)) {
                return value;
            }
            blob = blobs.open(value); // inside the epoch, which keeps the file from being deleted
        } catch (CorruptionException e) {
            throw events.corruption(e);
        } finally {
            epoch.exit(slot);
        }
        return blobs.readAll(blob);
    }

    /** The content of a record, and the open blob if the record refers to one. */
    private record Found<T>(T content, @Nullable BlobFile blob) {}

    private @Nullable Found<byte[]> find(KeyBytes key, Scratch scratch) {
        int slot = epoch.enter();
        try {
            byte[] value = recordValue(key, scratch);
            return value == null ? null : new Found<>(value, isBlob(scratch.location) ? blobs.open(value) : null);
        } catch (CorruptionException e) {
            throw events.corruption(e);
        } finally {
            epoch.exit(slot);
        }
    }

    /** Returns the value or blob reference in a key's record, or null. The caller is inside the epoch. */
    private byte @Nullable [] recordValue(KeyBytes key, Scratch scratch) {
        for (Segment segment = locate(scratch, key); segment != null; segment = locate(scratch, key)) {
            byte[] value = value(scratch, segment, key);
            if (!expired(scratch)) {
                return value;
            }
        }
        return null;
    }

    private static boolean isBlob(Location at) {
        return (at.flags & Location.BLOB) != 0;
    }

    /**
     * The contents of a record.
     *
     * @param value the value, or a blob reference
     * @param blob whether it is a blob reference
     * @param version the record's sequence
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared or hashed
    public record Stored(byte[] value, boolean blob, long version) {}

    /** Returns the contents of a key's record without reading its blob, or null if the key is absent. */
    @Nullable
    public Stored stored(KeyBytes key) {
        Scratch scratch = scratchFor(key);
        Found<byte[]> found = find(key, scratch);
        if (found == null) {
            return null;
        }
        BlobFile blob = found.blob;
        if (blob != null) {
            BlobFiles.close(blob);
        }
        return new Stored(found.content, blob != null, scratch.reader.sequence());
    }

    /** Opens the value of a key for streaming, or returns null if the key is absent. */
    @Nullable
    public BlobReader openReader(KeyBytes key) {
        Scratch scratch = scratchFor(key);
        Found<byte[]> found = find(key, scratch);
        if (found == null) {
            return null;
        }
        BlobFile blob = found.blob;
        long version = scratch.reader.sequence();
        Instant expiry = ExpiryClock.instant(scratch.reader.expiry());
        return blob == null
                ? ValueChannel.of(found.content, version, expiry)
                : ValueChannel.of(blob, events, version, expiry);
    }

    @Nullable
    public Entry getEntry(KeyBytes key) {
        Scratch scratch = scratchFor(key);
        byte[] value = get(key, scratch);
        if (value == null) {
            return null;
        }
        byte[] keyCopy = Arrays.copyOfRange(key.array(), key.offset(), key.offset() + key.length());
        return new Entry(keyCopy, value, scratch.reader.sequence(), ExpiryClock.instant(scratch.reader.expiry()));
    }

    /**
     * Passes a view of the value to {@code reader}. The callback runs outside the epoch, so a slow one pins only the
     * mapping it reads.
     */
    public <R extends @Nullable Object> @Nullable R read(KeyBytes key, ValueReader<R> reader) {
        Scratch scratch = scratchFor(key);
        Found<RecordReader.Loan> found = borrow(key, scratch);
        if (found == null) {
            return null;
        }
        try (RecordReader.Loan loan = found.content) {
            BlobFile blob = found.blob;
            ByteBuffer value = blob == null
                    ? loan.value()
                    : ByteBuffer.wrap(blobs.readAll(blob)).asReadOnlyBuffer();
            return reader.read(value, loan.sequence());
        }
    }

    private @Nullable Found<RecordReader.Loan> borrow(KeyBytes key, Scratch scratch) {
        int slot = epoch.enter();
        try {
            for (Segment segment = locate(scratch, key); segment != null; segment = locate(scratch, key)) {
                Location at = scratch.location;
                scratch.cold.before(directory, segment, at.offset, at.length);
                RecordReader.Loan loan =
                        scratch.reader.lend(segment, at.offset, at.length, key.array(), key.offset(), key.length());
                if (expired(scratch)) {
                    loan.close();
                } else {
                    return new Found<>(loan, isBlob(at) ? openBlob(loan) : null);
                }
            }
            return null;
        } catch (CorruptionException e) {
            throw events.corruption(e);
        } finally {
            epoch.exit(slot);
        }
    }

    private BlobFile openBlob(RecordReader.Loan loan) {
        try {
            byte[] reference = new byte[loan.value().remaining()];
            loan.value().get(0, reference);
            return blobs.open(reference);
        } catch (RuntimeException e) {
            loan.close();
            throw e;
        }
    }

    public boolean contains(KeyBytes key) {
        Scratch scratch = scratchFor(key);
        int slot = epoch.enter();
        try {
            for (Segment segment = locate(scratch, key); segment != null; segment = locate(scratch, key)) {
                Location at = scratch.location;
                if (!expires(at)) {
                    return true;
                }
                scratch.cold.before(directory, segment, at.offset, at.length);
                scratch.reader.verify(segment, at.offset, at.length, key.array(), key.offset(), key.length());
                if (!expired(scratch)) {
                    return true;
                }
            }
            return false;
        } catch (CorruptionException e) {
            throw events.corruption(e);
        } finally {
            epoch.exit(slot);
        }
    }

    /** Removes the last miss from the statistics, because the key came from a dead record and not from a caller. */
    public void forgetMiss() {
        counters.misses.decrement();
    }

    /**
     * Reads the version and expiry of a key's record for a condition, even if it has expired. Returns null if there is
     * none.
     *
     * @param evenIfDamaged whether to treat an unreadable record as present instead of throwing
     */
    @Nullable
    public ObservedVersion observe(long high, int low, KeyBytes key, boolean evenIfDamaged) {
        Scratch scratch = SCRATCH.get();
        int slot = epoch.enter();
        try {
            ensureOpen();
            View now = view;
            Location at = scratch.location;
            if (!now.find(high, low, key, at)) {
                return null;
            }
            RecordReader reader = scratch.reader;
            Segment segment = now.segmentOf(at);
            scratch.cold.before(directory, segment, at.offset, at.length);
            try {
                reader.verify(segment, at.offset, at.length, key.array(), key.offset(), key.length());
            } catch (CorruptionException | StoreIOException e) {
                if (e instanceof CorruptionException damage) {
                    events.corruption(damage);
                }
                if (evenIfDamaged) {
                    // A damaged record can still be deleted.
                    return new ObservedVersion(at.segment, at.offset, 0, RecordFormat.NO_EXPIRY);
                }
                throw e;
            }
            return new ObservedVersion(at.segment, at.offset, reader.sequence(), reader.expiry());
        } finally {
            epoch.exit(slot);
        }
    }

    /**
     * Looks up a key's location in the keydir, in order to compare or replace it. The overlay is deliberately ignored:
     * while a batch is being published readers may see a newer record, but a merge must still repoint the keydir entry
     * because snapshots use it.
     */
    public boolean findPublished(long high, int low, Key key, Location into) {
        int slot = epoch.enter();
        try {
            return view.keydir.find(high, low, key, into);
        } finally {
            epoch.exit(slot);
        }
    }

    /**
     * Like {@link #findPublished}, for callers that closing the store does not wait for. Throws if the store is closed.
     */
    public boolean findWhileOpen(long high, int low, Key key, Location into) {
        int slot = epoch.enter();
        try {
            ensureOpen();
            return view.keydir.find(high, low, key, into);
        } finally {
            epoch.exit(slot);
        }
    }

    /** Returns a copy of the record at a location, live or not, or null if a merge has replaced the segment. */
    public @Nullable RecordCursor record(Segment segment, int offset, int length) {
        Scratch scratch = SCRATCH.get();
        int slot = epoch.enter();
        try {
            ensureOpen();
            Segment found = view.segments.unreplaced(segment.handle());
            if (found == null) {
                return null;
            }
            scratch.cold.before(directory, found, offset, length);
            return scratch.reader.copy(found, offset, length);
        } finally {
            epoch.exit(slot);
        }
    }

    public StoreDirectory directory() {
        return directory;
    }

    /** The segments currently visible to reads, ordered by id. */
    public List<Segment> segments() {
        ensureOpen();
        return view.segments.list();
    }

    /**
     * Copies bytes from a segment until {@code target} is full or the segment ends.
     *
     * @param segment the segment's handle
     * @return the number of bytes copied, or -1 if a merge has replaced the segment
     * @throws IOException if the file cannot be read
     */
    public int copy(int segment, ByteBuffer target, long position) throws IOException {
        int slot = epoch.enter();
        try {
            ensureOpen();
            Segment found = view.segments.unreplaced(segment);
            if (found == null) {
                return -1;
            }
            // The unwritten rest of an active segment is never cached, and must not count as cold.
            long written = Math.min(target.remaining(), found.length() - position);
            if (written > 0) {
                loadIfCold(found, (int) position, (int) written);
            }
            return new MappedFile(found.name(), found.mapping()).read(target, position);
        } finally {
            epoch.exit(slot);
        }
    }

    /**
     * Avoids the readahead that a page fault would cause for a random read. Code that reads a mapping directly must
     * call this first, inside the reader epoch.
     */
    public void loadIfCold(Segment segment, int offset, int length) {
        SCRATCH.get().cold.before(directory, segment, offset, length);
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

    /** Installs or removes the overlay. Write leader only. */
    public void overlay(@Nullable Overlay next) {
        View now = view;
        view = new View(next, now.keydir, now.segments);
    }

    /** Rejects new reads. Reads in progress continue. */
    public void close() {
        closed = true;
    }

    private Scratch scratchFor(KeyBytes key) {
        Scratch scratch = SCRATCH.get();
        scratch.expired = false;
        hash.hash(key.array(), key.offset(), key.length(), scratch.fingerprint);
        return scratch;
    }

    private @Nullable Segment locate(Scratch scratch, KeyBytes key) {
        ensureOpen();
        View now = view;
        Fingerprint fingerprint = scratch.fingerprint;
        Location at = scratch.location;
        if (!now.find(fingerprint.high, fingerprint.low, key, at)) {
            counters.misses.increment();
            return null;
        }
        if (!expires(at)) {
            counters.hits.increment();
        } else if (scratch.expired && scratch.expiredSegment == at.segment && scratch.expiredOffset == at.offset) {
            counters.misses.increment();
            return null;
        }
        return now.segmentOf(at);
    }

    private static boolean expires(Location at) {
        return (at.flags & Location.EXPIRY) != 0;
    }

    /**
     * Whether the record just read has expired. If so, the caller looks the key up again, since it may have been
     * overwritten before it expired. If the location is unchanged, the key was absent when the clock was read.
     */
    private boolean expired(Scratch scratch) {
        Location at = scratch.location;
        if (!expires(at)) {
            return false;
        }
        if (!clock.expired(scratch.reader.expiry())) {
            counters.hits.increment();
            return false;
        }
        scratch.expired = true;
        scratch.expiredSegment = at.segment;
        scratch.expiredOffset = at.offset;
        return true;
    }

    private byte[] value(Scratch scratch, Segment segment, KeyBytes key) {
        Location at = scratch.location;
        scratch.cold.before(directory, segment, at.offset, at.length);
        return scratch.reader.value(segment, at.offset, at.length, key.array(), key.offset(), key.length());
    }

    /** Throws if the store is closed. */
    public void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
    }
}
