package io.stave.engine.read;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.StoreIOException;
import io.stave.ValueReader;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.PerThread;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.RecordReader;
import io.stave.engine.segments.Segment;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Reads single records: hashes the key, looks it up in the keydir, then copies the record out of its segment or the
 * cache and verifies it, all inside the reader epoch (I9). Thread-safe; no read waits for another call (I11).
 */
public final class PointReads {

    private static final PerThread<Scratch> SCRATCH = new PerThread<>(Scratch::new);

    private final ReadPath path;
    private final ColdReads cold;
    private final CachedRecords cached;
    private final RecordHeads heads;
    private final KeyHash hash;
    private final ReaderEpoch epoch;
    private final Counters counters;
    private final ExpiryClock clock;
    private final EventDispatcher events;
    private final BlobFiles blobs;

    /** Per-thread objects, reused so that a get allocates only the value. */
    private static final class Scratch {
        final Fingerprint fingerprint = new Fingerprint();
        final Location location = new Location();
        final RecordReader reader = new RecordReader();

        @SuppressWarnings("UnusedVariable") // keeps the load from being optimized away
        long prefetched;

        // The location of the last record that was found to have expired, if any.
        boolean expired;
        int expiredSegment;
        int expiredOffset;
    }

    PointReads(ReadPath path, ReadContext store, ColdReads cold, Counters counters) {
        this.path = path;
        this.cold = cold;
        this.cached = path.cached();
        this.heads = new RecordHeads(cold, store.clock());
        this.hash = store.hash();
        this.epoch = store.epoch();
        this.counters = counters;
        this.clock = store.clock();
        this.events = store.events();
        this.blobs = store.blobs();
    }

    Fingerprint fingerprint(KeyBytes key) {
        return scratchFor(key).fingerprint;
    }

    public byte @Nullable [] get(KeyBytes key) {
        return get(key, scratchFor(key), null);
    }

    /** A get that takes the record from {@code ahead} if it is there. */
    public byte @Nullable [] get(KeyBytes key, @Nullable Extent ahead) {
        return get(key, scratchFor(key), ahead);
    }

    private byte @Nullable [] get(KeyBytes key, Scratch scratch, @Nullable Extent ahead) {
        BlobFile blob;
        int slot = epoch.enterCall();
        try {
            byte[] value = recordValue(key, scratch, ahead);
            if (value == null || !isBlob(scratch.location)) {
                return value;
            }
            blob = blobs.open(value); // inside the epoch, which keeps the file from being deleted
        } catch (CorruptionException e) {
            throw events.corruption(e.withKey(copy(key)));
        } finally {
            epoch.exit(slot);
        }
        return readBlob(blob, key);
    }

    private byte[] readBlob(BlobFile blob, KeyBytes key) {
        try {
            return blobs.readAll(blob);
        } catch (CorruptionException e) {
            throw e.withKey(copy(key));
        }
    }

    private static byte[] copy(KeyBytes key) {
        return Arrays.copyOfRange(key.array(), key.offset(), key.offset() + key.length());
    }

    /** The content of a record, and the open blob if the record refers to one. */
    private record Found<T>(T content, @Nullable BlobFile blob) {}

    private @Nullable Found<byte[]> find(KeyBytes key, Scratch scratch) {
        int slot = epoch.enterCall();
        try {
            byte[] value = recordValue(key, scratch, null);
            return value == null ? null : new Found<>(value, isBlob(scratch.location) ? blobs.open(value) : null);
        } catch (CorruptionException e) {
            throw events.corruption(e.withKey(copy(key)));
        } finally {
            epoch.exit(slot);
        }
    }

    /** Returns the value or blob reference in a key's record, or null. The caller is inside the epoch. */
    private byte @Nullable [] recordValue(KeyBytes key, Scratch scratch, @Nullable Extent ahead) {
        for (Segment segment = locate(scratch, key); segment != null; segment = locate(scratch, key)) {
            byte[] value = value(scratch, segment, key, ahead);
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
        return getEntry(key, null);
    }

    @Nullable
    public Entry getEntry(KeyBytes key, @Nullable Extent ahead) {
        Scratch scratch = scratchFor(key);
        byte[] value = get(key, scratch, ahead);
        if (value == null) {
            return null;
        }
        return new Entry(copy(key), value, scratch.reader.sequence(), ExpiryClock.instant(scratch.reader.expiry()));
    }

    /** Reads a key's value with its version and location. */
    public VersionedValue versioned(KeyBytes key) {
        Scratch scratch = scratchFor(key);
        byte[] value = get(key, scratch, null);
        return value == null ? VersionedValue.ABSENT : VersionedValue.of(value, lastRecord(scratch));
    }

    /** Like {@link #versioned}, without the value, which is not read if it is long. */
    public VersionedValue version(KeyBytes key) {
        Scratch scratch = scratchFor(key);
        int slot = epoch.enterCall();
        try {
            for (Segment segment = locate(scratch, key); segment != null; segment = locate(scratch, key)) {
                ObservedVersion record = peek(scratch, scratch.fingerprint.high, segment, key);
                if (!expired(scratch, record.expiry())) {
                    return VersionedValue.of(null, record);
                }
            }
            return VersionedValue.ABSENT;
        } catch (CorruptionException e) {
            throw events.corruption(e.withKey(copy(key)));
        } finally {
            epoch.exit(slot);
        }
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
                    : ByteBuffer.wrap(readBlob(blob, key)).asReadOnlyBuffer();
            return reader.read(value, loan.sequence());
        }
    }

    private @Nullable Found<RecordReader.Loan> borrow(KeyBytes key, Scratch scratch) {
        int slot = epoch.enterCall();
        try {
            for (Segment segment = locate(scratch, key); segment != null; segment = locate(scratch, key)) {
                Location at = scratch.location;
                byte[] fetched = fetch(scratch, scratch.fingerprint.high, segment, at.offset, at.length);
                RecordReader.Loan loan = scratch.reader.lend(segment, at, fetched, key);
                if (expired(scratch)) {
                    loan.close();
                } else {
                    return new Found<>(loan, isBlob(at) ? openBlob(loan) : null);
                }
            }
            return null;
        } catch (CorruptionException e) {
            throw events.corruption(e.withKey(copy(key)));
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
        return contains(key, null);
    }

    /** {@code known} describes a record of the key, which need not be read if it is still the latest. */
    public boolean contains(KeyBytes key, @Nullable ObservedVersion known) {
        Scratch scratch = scratchFor(key);
        int slot = epoch.enterCall();
        try {
            for (Segment segment = locate(scratch, key); segment != null; segment = locate(scratch, key)) {
                Location at = scratch.location;
                if (!expires(at)) {
                    return true;
                }
                ObservedVersion record =
                        known != null && known.isAt(at) ? known : peek(scratch, scratch.fingerprint.high, segment, key);
                if (!expired(scratch, record.expiry())) {
                    return true;
                }
            }
            return false;
        } catch (CorruptionException e) {
            throw events.corruption(e.withKey(copy(key)));
        } finally {
            epoch.exit(slot);
        }
    }

    /** Reads the version and expiry of the record that was located, without its value if that is long. */
    private ObservedVersion peek(Scratch scratch, long high, Segment segment, KeyBytes key) {
        ObservedVersion head = heads.read(segment, scratch.location.offset, scratch.location.length, key);
        return head == null ? verify(scratch, high, segment, key) : head;
    }

    private ObservedVersion verify(Scratch scratch, long high, Segment segment, KeyBytes key) {
        Location at = scratch.location;
        scratch.reader.verify(segment, at, fetch(scratch, high, segment, at.offset, at.length), key);
        return lastRecord(scratch);
    }

    private static ObservedVersion lastRecord(Scratch scratch) {
        Location at = scratch.location;
        return new ObservedVersion(at.segment, at.offset, scratch.reader.sequence(), scratch.reader.expiry());
    }

    /** Counts a read that a pending write has served. */
    public void count(boolean hit) {
        (hit ? counters.hits : counters.misses).increment();
    }

    /** Removes the last miss from the statistics, because the key came from a dead record and not from a caller. */
    public void forgetMiss() {
        counters.misses.decrement();
    }

    /**
     * Reads the version and expiry of a key's record for a condition, even if it has expired. Returns null if there is
     * none.
     *
     * @param evenIfDamaged whether to treat an unreadable record as present instead of throwing. A long value is then
     *     not read
     */
    @Nullable
    public ObservedVersion observe(long high, int low, KeyBytes key, boolean evenIfDamaged) {
        Scratch scratch = SCRATCH.get();
        int slot = epoch.enter();
        try {
            ReadPath.View now = path.view();
            Location at = scratch.location;
            if (!now.find(high, low, key, at)) {
                return null;
            }
            Segment segment = now.segmentOf(at);
            try {
                return evenIfDamaged ? peek(scratch, high, segment, key) : verify(scratch, high, segment, key);
            } catch (CorruptionException | StoreIOException e) {
                RuntimeException failure =
                        e instanceof CorruptionException damage ? events.corruption(damage.withKey(copy(key))) : e;
                if (evenIfDamaged) {
                    // A damaged record can still be deleted. Its version matches no condition.
                    return new ObservedVersion(at.segment, at.offset, -1, RecordFormat.NO_EXPIRY);
                }
                throw failure;
            }
        } finally {
            epoch.exit(slot);
        }
    }

    /** Returns a copy of the record at a location, live or not, or null if a merge has replaced the segment. */
    public @Nullable RecordCursor record(Segment segment, int offset, int length) {
        return record(segment, offset, length, null);
    }

    /** The same for a lookup of {@code key}, which uses the cache unless that is null. */
    public @Nullable RecordCursor record(Segment segment, int offset, int length, byte @Nullable [] key) {
        Scratch scratch = SCRATCH.get();
        int slot = epoch.enter();
        try {
            if (!path.view().segments().isUnreplaced(segment)) {
                return null;
            }
            byte[] fetched = key == null || !cached.isOn()
                    ? fetch(segment, offset, length)
                    : fetch(scratch, fingerprint(KeyBytes.of(key)).high, segment, offset, length);
            return scratch.reader.copy(segment, offset, length, fetched);
        } finally {
            epoch.exit(slot);
        }
    }

    /** Like {@link #record}, but reads only the head of a long record. Returns null if that is not enough. */
    public @Nullable ObservedVersion head(Segment segment, int offset, int length, KeyBytes key) {
        int slot = epoch.enter();
        try {
            return path.view().segments().isUnreplaced(segment) ? heads.read(segment, offset, length, key) : null;
        } finally {
            epoch.exit(slot);
        }
    }

    private Scratch scratchFor(KeyBytes key) {
        Scratch scratch = SCRATCH.get();
        scratch.expired = false;
        hash.hash(key.array(), key.offset(), key.length(), scratch.fingerprint);
        return scratch;
    }

    private @Nullable Segment locate(Scratch scratch, KeyBytes key) {
        ReadPath.View now = path.view();
        Fingerprint fingerprint = scratch.fingerprint;
        Location at = scratch.location;
        scratch.prefetched = cached.prefetch(fingerprint.high); // overlaps with the wait for the keydir's slot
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
        return expired(scratch, scratch.reader.expiry());
    }

    private boolean expired(Scratch scratch, long expiry) {
        Location at = scratch.location;
        if (!expires(at)) {
            return false;
        }
        if (!clock.expired(expiry)) {
            counters.hits.increment();
            return false;
        }
        scratch.expired = true;
        scratch.expiredSegment = at.segment;
        scratch.expiredOffset = at.offset;
        return true;
    }

    private byte[] value(Scratch scratch, Segment segment, KeyBytes key, @Nullable Extent ahead) {
        Location at = scratch.location;
        long high = scratch.fingerprint.high;
        if (ahead == null || !ahead.contains(segment.mapping(), at.offset, at.length)) {
            return scratch.reader.value(segment, at, fetch(scratch, high, segment, at.offset, at.length), key);
        }
        byte[] fetched = ahead.record(at.offset, at.length);
        if (fetched != null) {
            cached.countDiskRead(segment, at.offset, at.length);
            cached.add(high, segment, at.offset, fetched);
        }
        return scratch.reader.value(segment, at, fetched, key);
    }

    /** Like the next method, but tries the cache first. {@code high} is from the key's fingerprint. */
    private byte @Nullable [] fetch(Scratch scratch, long high, Segment segment, int offset, int length) {
        byte[] record = cached.get(high, segment, offset, length, scratch.reader);
        if (record != null) {
            return record;
        }
        record = fetch(segment, offset, length);
        if (record == null) {
            return cached.addMapped(high, segment, offset, length);
        }
        cached.add(high, segment, offset, record);
        return record;
    }

    /** Returns the bytes of a cold record, or null if it should be read through the mapping. */
    private byte @Nullable [] fetch(Segment segment, int offset, int length) {
        Mapping mapping = segment.mapping();
        if (!cold.isCold(mapping, offset, length)) {
            return null;
        }
        cached.countDiskRead(segment, offset, length);
        path.warmUp.missed(mapping);
        return cold.fetch(mapping, offset, length);
    }
}
