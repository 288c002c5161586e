package io.stave.engine.merge;

import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeyRange;
import io.stave.engine.keydir.Location;
import io.stave.engine.log.WriteContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.write.KeydirUpdater;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/**
 * Removes expired keys from the keydir, so that their records count as garbage and merges can reclaim them. Segments
 * and hints do not change; after a crash it is done again.
 *
 * <p>Keys have no timers. Each segment knows its earliest expiry. When that has come the hint is read, or the segment
 * if it has no hint; this also tells when the next sweep pays: when another sixteenth of the segment will have expired,
 * or all that is left. So a sealed segment is read about seventeen times, however many keys it has. More records may
 * still come to an unsealed one: it is read when something has expired, but for no more than a hundredth of a thread's
 * time.
 *
 * <p>Runs beside anything else. A key is removed only if the keydir still points at the expired record, so a newer put
 * stays. If a merge copies the record meanwhile, the copy is garbage in its new segment. One sweep at a time.
 */
public final class Sweeper {

    /** A sealed segment is swept each time this part of it has expired. */
    private static final int PARTS = 16;

    /** A segment that could not be read is tried again after this time. */
    private static final long RETRY_MILLIS = TimeUnit.HOURS.toMillis(1);

    /** The pause between two sweeps of unsealed segments, as a multiple of the time that the last one took. */
    private static final long UNSEALED_SHARE = 100;

    /** The least length of that pause. */
    private static final long UNSEALED_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final StoreDirectory directory;
    private final LiveSegments segments;
    private final KeyHash hash;
    private final ReadPath reads;
    private final KeydirUpdater keydirUpdater;
    private final ExpiryClock clock;
    private final LongSupplier nanos;

    private final ReentrantLock sweeping = new ReentrantLock();
    private volatile boolean closed;

    // When the last sweep of unsealed segments ended, and how long the next one has to wait. Guarded by the lock.
    private long unsealedSwept;
    private long unsealedPause;

    public Sweeper(WriteContext store, KeydirUpdater keydirUpdater, LongSupplier nanos) {
        this.directory = store.directory();
        this.segments = store.segments();
        this.hash = store.hash();
        this.reads = store.reads();
        this.keydirUpdater = keydirUpdater;
        this.clock = store.clock();
        this.nanos = nanos;
        this.unsealedSwept = nanos.getAsLong();
    }

    /**
     * Sweeps the segments for which it pays. Returns when to call again, in epoch milliseconds by the clock of the
     * store, or {@link Segment#NO_EXPIRY}; an earlier call does no harm.
     */
    public long sweep() {
        sweeping.lock();
        try {
            long now = clock.forDropping();
            List<Segment> unsealed = new ArrayList<>();
            for (Segment segment : segments.list()) {
                if (segment.state() != Segment.State.SEALED) {
                    unsealed.add(segment);
                } else if (segment.sweepDue() <= now) {
                    sweep(segment, now);
                }
            }
            sweepUnsealed(unsealed, now);
            return next(now);
        } finally {
            sweeping.unlock();
        }
    }

    private void sweepUnsealed(List<Segment> unsealed, long now) {
        long began = nanos.getAsLong();
        if (began - unsealedSwept < unsealedPause) {
            return;
        }
        for (Segment segment : unsealed) {
            if (segment.earliestExpiry() <= now) {
                sweep(segment, now);
                unsealedSwept = nanos.getAsLong();
                unsealedPause = Math.max(UNSEALED_NANOS, UNSEALED_SHARE * (unsealedSwept - began));
            }
        }
    }

    /** Sweeps everything that has expired by now, for a caller who needs exact figures. */
    void sweepAll() {
        sweeping.lock();
        try {
            long now = clock.forDropping();
            for (Segment segment : segments.list()) {
                if (segment.earliestExpiry() <= now) {
                    sweep(segment, now);
                }
            }
        } finally {
            sweeping.unlock();
        }
    }

    /** Ends a running sweep at its next record; later ones do nothing. */
    public void close() {
        closed = true;
        sweeping.lock();
        sweeping.unlock();
    }

    private long next(long now) {
        long next = Segment.NO_EXPIRY;
        long left = unsealedPause - (nanos.getAsLong() - unsealedSwept);
        long unsealedNext = left <= 0 ? now : now + 1 + TimeUnit.NANOSECONDS.toMillis(left);
        for (Segment segment : segments.list()) {
            if (segment.state() == Segment.State.SEALED) {
                next = Math.min(next, segment.sweepDue());
            } else if (segment.earliestExpiry() != Segment.NO_EXPIRY) {
                next = Math.min(next, Math.max(segment.earliestExpiry(), unsealedNext));
            }
        }
        return next;
    }

    private void sweep(Segment segment, long now) {
        if (closed) {
            return;
        }
        // First: nothing is added to a sealed segment, so a walk that begins now sees all of it.
        boolean sealed = segment.state() == Segment.State.SEALED;
        long earliest = segment.beginSweep(); // stands again if the walk fails, for whatever reason
        try {
            Walk walk = walk(segment, sealed, now);
            earliest = walk.earliest;
            if (sealed) {
                segment.sweepNotBefore(walk.due());
            }
        } catch (StoreClosedException e) {
            return;
        } catch (IOException | StaveException e) {
            // Readers notice expired values without a sweep; these only take up space. Or a merge has just deleted the
            // segment.
            new StoreLog(directory.path()).debug(segment.name() + " could not be swept", e);
            segment.sweepNotBefore(now + RETRY_MILLIS);
        } finally {
            segment.expires(earliest);
        }
    }

    private Walk walk(Segment segment, boolean sealed, long now) throws IOException {
        if (sealed) {
            Walk walk = new Walk(segment, now);
            if (walkedHint(segment, walk)) {
                return walk;
            }
        }
        Walk walk = new Walk(segment, now);
        scan(segment, walk);
        return walk;
    }

    private boolean walkedHint(Segment segment, Walk walk) {
        try (HintReader hint =
                HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest())) {
            hint.read(entry ->
                    walk.see(entry.expiry(), entry.offset(), entry.buffer(), entry.keyPosition(), entry.keyLength()));
            return true;
        } catch (BadHintException e) {
            return false;
        }
    }

    private void scan(Segment segment, Walk walk) throws IOException {
        long length = segment.length();
        try (ReadableFile file = directory.open(segment.name())) {
            SegmentHeader header = SegmentHeader.read(file, segment.storeId(), segment.id());
            ScanResult result = new SegmentScanner()
                    .scan(
                            file,
                            header,
                            length,
                            false,
                            record -> walk.see(
                                    record.expiry(),
                                    record.offset(),
                                    record.buffer(),
                                    record.keyPosition(),
                                    record.keyLength()));
            if (result.end() != length) {
                throw new IOException(
                        segment.name() + ": stopped at offset " + result.stoppedAt() + ": " + result.reason());
            }
        }
    }

    /** One pass over the records of a segment. */
    private final class Walk {
        private final Segment segment;
        private final long now;
        private final ExpiryHistogram later = new ExpiryHistogram();
        private final Fingerprint fingerprint = new Fingerprint();
        private final KeyRange key = new KeyRange();
        private final Location location = new Location();
        private long earliest = Segment.NO_EXPIRY;

        Walk(Segment segment, long now) {
            this.segment = segment;
            this.now = now;
        }

        void see(long expiry, long offset, ByteBuffer buffer, int keyPosition, int keyLength) {
            if (closed) {
                throw new StoreClosedException();
            }
            if (expiry == RecordFormat.NO_EXPIRY) {
                return;
            }
            hash.hash(buffer, keyPosition, keyLength, fingerprint);
            key.at(buffer, keyPosition, keyLength);
            boolean live = reads.findPublished(fingerprint.high, fingerprint.low, key, location)
                    && location.segment == segment.handle()
                    && location.offset == offset;
            if (!live) {
                return;
            }
            if (expiry <= now) {
                keydirUpdater.expire(fingerprint.high, fingerprint.low, key, location);
            } else {
                earliest = Math.min(earliest, expiry);
                later.add(saturated(expiry - now), location.length);
            }
        }

        /** The expiry is later than now, so a negative difference has overflowed. */
        private static long saturated(long difference) {
            return difference < 0 ? Long.MAX_VALUE : difference;
        }

        /** Returns when the next sweep pays. */
        long due() {
            return now + later.delayUntil(segment.length() / PARTS);
        }
    }
}
