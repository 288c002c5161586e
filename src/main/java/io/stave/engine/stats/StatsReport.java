package io.stave.engine.stats;

import io.stave.Distribution;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.disk.MergeController;
import io.stave.engine.format.scrub.ScrubState;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.lock.Platform;
import io.stave.engine.merge.Merger;
import io.stave.engine.query.Queries;
import io.stave.engine.query.snapshot.Snapshots;
import io.stave.engine.read.CachedRecords;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.PinnedFiles;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.WriteQueue;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Assembles {@link Stats} from the store's components. */
public final class StatsReport {

    private final long opened = Platform.nanoTime();
    private final Counters counters;
    private final CachedRecords cached;
    private final EventDispatcher events;
    private final Supplier<RecoveryReport> recovery;
    private final LongSupplier linkedBytes;

    /** Creates the report for a store that is being opened. */
    public StatsReport(
            Counters counters,
            CachedRecords cached,
            EventDispatcher events,
            Supplier<RecoveryReport> recovery,
            LongSupplier linkedBytes) {
        this.counters = counters;
        this.cached = cached;
        this.events = events;
        this.recovery = recovery;
        this.linkedBytes = linkedBytes;
    }

    /** Returns the statistics of a writable store. */
    public Stats of(
            Storage store,
            WriteQueue writeQueue,
            Merger merger,
            Queries queries,
            MergeController controller,
            ScrubState scrub) {
        PinnedFiles pinned = store.pinnedFiles;
        Snapshots snapshots = queries.snapshots();
        KeyDirectory keydir = store.reading.keydir();
        List<SegmentStats> list = store.segments.stats();
        long pinnedBytes = pinned.segmentBytes(segment -> true) + merger.undeletedBytes() + snapshots.delayedBytes();
        return new Stats(
                Platform.now(),
                Platform.nanoTime() - opened,
                keydir.count(),
                writeQueue.lastSequence(),
                space(store.segments, list, pinnedBytes),
                store.liveBlobs.stats(pinned.blobBytes() + snapshots.delayedBlobBytes()),
                new Stats.Keydir(keydir.bytes(), keydir.load()),
                operations(writeQueue.asyncBytes()),
                new Stats.Commits(
                        counters.bytesWritten.get(),
                        counters.groupRecords.distribution(),
                        counters.forceNanos.distribution()),
                new Stats.Merges(
                        counters.merges.get(),
                        merger.running(),
                        counters.mergeBytesRead.get(),
                        counters.mergeBytesWritten.get(),
                        store.sizing.deletions().slowestNanos()),
                snapshots.stats(),
                new Stats.BackPressure(controller.lastWaitNanos(), controller.totalWaitNanos()),
                list,
                recovery.get(),
                queries.indexStats(),
                queries.sizeStats(),
                snapshots.transactionStats(counters.transactions),
                store.reads.drops().list().size(),
                damage(list, store.damage.blobs().size(), scrubAgeNanos(scrub)),
                cached.stats());
    }

    /** Returns the statistics of a read-only store, without {@code absentKeys} of those in its keydir. */
    public Stats of(
            KeyDirectory keydir,
            LiveSegments segments,
            long version,
            Drops drops,
            List<SegmentStats> list,
            long absentKeys,
            int damagedBlobs) {
        return new Stats(
                Platform.now(),
                Platform.nanoTime() - opened,
                keydir.count() - absentKeys,
                version,
                space(segments, list, 0),
                new Stats.Blobs(0, 0, 0),
                new Stats.Keydir(keydir.bytes(), keydir.load()),
                operations(0),
                new Stats.Commits(0, Distribution.NONE, Distribution.NONE),
                new Stats.Merges(0, false, 0, 0),
                new Stats.Snapshots(0, 0, 0),
                new Stats.BackPressure(0, 0),
                list,
                recovery.get(),
                new Stats.RangeIndex(0, 0),
                new Stats.Sizes(0, 0),
                counters.transactions.stats(0, 0),
                drops.list().size(),
                damage(list, damagedBlobs, 0),
                cached.stats());
    }

    private Stats.Damage damage(List<SegmentStats> segments, int blobs, long scrubAgeNanos) {
        int damaged = (int) segments.stream().filter(SegmentStats::damaged).count();
        return new Stats.Damage(damaged, blobs, events.corruptions(), scrubAgeNanos);
    }

    /** In whole hours, or an idle store would keep rewriting its STATS file. */
    private static long scrubAgeNanos(ScrubState scrub) {
        Instant now = Platform.now();
        Duration age = Objects.requireNonNullElse(scrub.age(now), scrub.sinceStart(now));
        return TimeUnit.HOURS.toNanos(age.toHours());
    }

    private Stats.Operations operations(long asyncBytes) {
        return new Stats.Operations(
                counters.puts.get(),
                counters.deletes.get(),
                counters.batches.get(),
                counters.hits.sum(),
                counters.misses.sum(),
                asyncBytes,
                counters.warmUpBytes.get());
    }

    private Stats.Space space(LiveSegments segments, List<SegmentStats> list, long pinnedBySnapshots) {
        long live = 0;
        long dead = 0;
        long expired = 0;
        long tombstones = 0;
        long length = 0;
        for (SegmentStats segment : list) {
            live += segment.liveBytes();
            dead += segment.deadBytes();
            expired += segment.expiredBytes();
            tombstones += segment.tombstoneBytes();
            length += segment.length();
        }
        long mapped = 0;
        for (Segment segment : segments.all()) {
            mapped += segment.mapping().length();
        }
        long pinned = pinnedBySnapshots;
        for (Segment segment : segments.replaced()) {
            pinned += segment.length();
        }
        long linked = Math.min(length, linkedBytes.getAsLong());
        return new Stats.Space(length, live, dead, expired, tombstones, mapped, pinned, linked);
    }
}
