package io.stave.engine.merge;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.CorruptionException;
import io.stave.DiskRoom.Level;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFullException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.hint.HintBatch;
import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.WriteQueue;
import io.stave.engine.write.WriteRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Removes expired keys from the keydir, so that their records count as garbage and merges can reclaim them. Segments
 * and hints are not modified, so the work is repeated after a crash. Only a key with a blob gets a tombstone: its file
 * is deleted at once, and its record would be back without it if the clock is set back.
 *
 * <p>There are no per-key timers. Each segment tracks its earliest expiry, and once that passes, its hint is scanned,
 * or the segment itself if it has no hint. The scan also schedules the next sweep, for when another 1/16 of the
 * segment, or all that remains, will have expired. A sealed segment is thus scanned at most about 17 times, and only
 * once if its records expire within a second or two of each other. Each key is looked up once. An unsealed segment can
 * still grow, so it is scanned whenever something has expired, using at most 1% of a thread's time.
 *
 * <p>Sweeps run one at a time, concurrently with everything else. A key is removed only if the keydir still points to
 * the expired record, so a newer put survives. If a merge copies the record meanwhile, the copy is garbage in its new
 * segment.
 */
public final class Sweeper {

    /** A sealed segment is swept each time another 1/N of it has expired. */
    private static final int PARTS = 16;

    /** A sweep waits for the last expiry of its segment, by up to a millisecond for this many bytes. */
    private static final int GRACE_BYTES = 4 << 10;

    private static final long MAX_GRACE_MILLIS = 2000;

    /** The delay before an unreadable segment is retried. */
    private static final long RETRY_MILLIS = TimeUnit.HOURS.toMillis(1);

    /** The pause between sweeps of unsealed segments, as a multiple of the last sweep's duration. */
    private static final long UNSEALED_SHARE = 100;

    /** The minimum length of that pause. */
    private static final long UNSEALED_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The tombstones of this many blobs share one fsync. */
    private static final int MAX_TOMBSTONES = 256;

    private static final long TOMBSTONE_RETRY_MILLIS = 1000;

    /** How long refused tombstones are retried while the disk reports free space, as it may under a quota. */
    private static final long TOMBSTONE_TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Storage store;
    private final KeydirUpdater keydirUpdater;
    private final WriteQueue queue;

    private final Mutex sweeping = new Mutex(LockRank.JOB_STEP);
    private volatile boolean closed;

    // When the last sweep of unsealed segments ended, and the pause before the next.
    @GuardedBy("sweeping")
    private long unsealedSwept;

    @GuardedBy("sweeping")
    private long unsealedPause;

    /** When the disk began to refuse tombstones. Only sweeps access it. */
    private OptionalLong refusedSince = OptionalLong.empty();

    public Sweeper(Storage store, KeydirUpdater keydirUpdater, WriteQueue queue) {
        this.queue = queue;
        this.store = store;
        this.keydirUpdater = keydirUpdater;
        this.unsealedSwept = Platform.nanoTime();
    }

    /**
     * Sweeps the segments that are due. Returns the time of the next sweep in epoch milliseconds by the store's clock,
     * or {@link Segment#NO_EXPIRY}. Calling earlier is harmless.
     */
    public long sweep() {
        sweeping.lock();
        try {
            long now = store.clock.forDropping();
            List<Segment> unsealed = new ArrayList<>();
            for (Segment segment : store.segments.list()) {
                if (segment.state() != Segment.State.SEALED) {
                    unsealed.add(segment);
                } else if (due(segment) <= now) {
                    sweep(segment, now);
                }
            }
            sweepUnsealed(unsealed, now);
            return next(now);
        } finally {
            sweeping.unlock();
        }
    }

    @GuardedBy("sweeping")
    private void sweepUnsealed(List<Segment> unsealed, long now) {
        long began = Platform.nanoTime();
        if (began - unsealedSwept < unsealedPause) {
            return;
        }
        for (Segment segment : unsealed) {
            if (segment.earliestExpiry() <= now) {
                sweep(segment, now);
                unsealedSwept = Platform.nanoTime();
                unsealedPause = Math.max(UNSEALED_NANOS, UNSEALED_SHARE * (unsealedSwept - began));
            }
        }
    }

    /** Sweeps everything that has expired, for callers that need exact statistics. */
    void sweepAll() {
        sweeping.lock();
        try {
            long now = store.clock.forDropping();
            for (Segment segment : store.segments.list()) {
                if (segment.earliestExpiry() <= now) {
                    sweep(segment, now);
                }
            }
        } finally {
            sweeping.unlock();
        }
    }

    /** Cancels a running sweep at its next record, and disables further sweeps. */
    @SuppressWarnings("LockNotBeforeTry") // the lock is taken only to wait for its holder
    public void close() {
        closed = true;
        sweeping.lock();
        sweeping.unlock();
    }

    @GuardedBy("sweeping")
    private long next(long now) {
        long next = Segment.NO_EXPIRY;
        long left = unsealedPause - (Platform.nanoTime() - unsealedSwept);
        long unsealedNext = left <= 0 ? now : now + 1 + TimeUnit.NANOSECONDS.toMillis(left);
        for (Segment segment : store.segments.list()) {
            if (segment.state() == Segment.State.SEALED) {
                next = Math.min(next, due(segment));
            } else if (segment.earliestExpiry() != Segment.NO_EXPIRY) {
                next = Math.min(next, Math.max(segment.earliestExpiry(), unsealedNext));
            }
        }
        return next;
    }

    /** On a tight disk, garbage must be found at once. */
    private long due(Segment sealed) {
        return sealed.sweepDue(store.space.tight() ? 0 : Math.min(MAX_GRACE_MILLIS, sealed.length() / GRACE_BYTES));
    }

    private void sweep(Segment segment, long now) {
        if (closed) {
            return;
        }
        // Read the state first: a segment that is sealed now cannot grow, so the scan sees all of it.
        boolean sealed = segment.state() == Segment.State.SEALED;
        long earliest = segment.beginSweep(); // restored if the scan fails for any reason
        try {
            Walk walk = new Walk(segment, earliest, now);
            try {
                segment.hint().readOrScan(walk);
            } finally {
                walk.expired.flush(); // also for the readable part of a damaged segment
                walk.writeTombstones();
            }
            if (walk.incomplete) {
                return;
            }
            earliest = walk.earliest;
            if (sealed) {
                segment.sweepNotBefore(walk.due());
            }
        } catch (StoreClosedException e) {
            return;
        } catch (IOException | StaveException e) {
            // Harmless: reads detect expired values without a sweep, so they only waste space. A merge may also have
            // just deleted the segment.
            store.logger.debug(segment.name() + " could not be swept", e);
            segment.sweepNotBefore(now + RETRY_MILLIS);
        } finally {
            segment.registerExpiry(earliest);
        }
    }

    /** Whether blobs whose tombstones were refused must go without, because nothing else may free the disk. */
    private boolean mustFreeBlobs() {
        long now = store.settings.clock().nanos();
        long since = refusedSince.orElse(now);
        refusedSince = OptionalLong.of(since);
        try {
            return now - since >= TOMBSTONE_TIMEOUT_NANOS || store.space.pressure() != Level.AMPLE;
        } catch (IOException e) {
            return false;
        }
    }

    private record ExpiredBlob(long high, int low, KeyBytes key, Location at, long sequence) {}

    /** One pass over the records of a segment. It looks up only the keys that have expired since the previous pass. */
    private final class Walk implements HintVisitor {
        private final Segment segment;
        private final long from;
        private final long now;
        private final ExpiryHistogram later = new ExpiryHistogram();
        private final KeyLookups expired = new KeyLookups(store, this::remove);
        private final List<ExpiredBlob> blobs = new ArrayList<>();
        private long earliest = Segment.NO_EXPIRY;

        /** Whether a batch of tombstones was not written, so that the next sweep must repeat it. */
        private boolean incomplete;

        /** No live record of the segment expires before {@code from}. */
        Walk(Segment segment, long from, long now) {
            this.segment = segment;
            this.from = from;
            this.now = now;
        }

        @Override
        public void entry(KeyEntry entry) {
            long expiry = entry.expiry();
            if (closed) {
                throw new StoreClosedException();
            }
            if (expiry == RecordFormat.NO_EXPIRY || expiry < from) {
                return;
            }
            if (expiry <= now) {
                expired.add(entry, segment.handle());
            } else {
                earliest = Math.min(earliest, expiry);
                segment.noteLateExpiry(expiry);
                later.add(saturated(expiry - now), entry.length());
            }
        }

        private void remove(HintBatch entries, int index, KeySlice key, @Nullable Location current) {
            if (current != null
                    && current.segment == segment.handle()
                    && current.offset == entries.entry(index).offset()) {
                long sequence = entries.entry(index).sequence();
                if ((current.flags & Location.BLOB) == 0) {
                    keydirUpdater.expire(entries.high(index), entries.low(index), key, current, sequence);
                    return;
                }
                blobs.add(new ExpiredBlob(
                        entries.high(index),
                        entries.low(index),
                        KeyBytes.of(entries.entry(index).key()),
                        current.copy(),
                        sequence));
                if (blobs.size() == MAX_TOMBSTONES) {
                    writeTombstones();
                }
            }
        }

        private void writeTombstones() {
            if (blobs.isEmpty()) {
                return;
            }
            try {
                boolean applied = purge();
                if (!applied && blobs.removeIf(this::expireIfCorrupt)) {
                    applied = blobs.isEmpty() || purge();
                }
                incomplete |= !applied;
                refusedSince = OptionalLong.empty();
            } catch (StoreFullException e) {
                if (mustFreeBlobs()) {
                    blobs.forEach(this::expire);
                } else {
                    incomplete = true;
                    segment.sweepNotBefore(now + TOMBSTONE_RETRY_MILLIS);
                }
            } finally {
                blobs.clear();
            }
        }

        private boolean purge() {
            WriteRequest request =
                    WriteRequest.purge(blobs.stream().map(ExpiredBlob::key).toList(), store.reads);
            long unused = queue.write(request);
            return request.applied();
        }

        /** A corrupt record fails the condition of its tombstone, and would block its segment's merge (I23). */
        private boolean expireIfCorrupt(ExpiredBlob blob) {
            try {
                var unused = store.reads.points().observe(blob.high, blob.low, blob.key, false);
                return false;
            } catch (CorruptionException e) {
                expire(blob);
                return true;
            }
        }

        private void expire(ExpiredBlob blob) {
            keydirUpdater.expire(blob.high, blob.low, blob.key, blob.at, blob.sequence);
        }

        /** The expiry is in the future, so a negative difference means overflow. */
        private static long saturated(long difference) {
            return difference < 0 ? Long.MAX_VALUE : difference;
        }

        /** Returns when the next sweep is due. */
        long due() {
            return now + later.delayUntil(segment.length() / PARTS);
        }
    }
}
