package io.stave.engine.stats;

import io.stave.Distribution;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.engine.common.Counters;
import io.stave.engine.disk.MergeController;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.lock.Platform;
import io.stave.engine.merge.Merger;
import io.stave.engine.query.Queries;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.PinnedFiles;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.WriteQueue;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Assembles {@link Stats} from the store's components. */
public final class StatsReport {

    private static final Stats.Blobs NO_BLOBS = new Stats.Blobs(0, 0, 0);
    private static final Stats.Commits NO_COMMITS = new Stats.Commits(0, Distribution.NONE, Distribution.NONE);
    private static final Stats.Merges NO_MERGES = new Stats.Merges(0, false, 0, 0);
    private static final Stats.Snapshots NO_SNAPSHOTS = new Stats.Snapshots(0, 0, 0);
    private static final Stats.RangeIndex NO_INDEX = new Stats.RangeIndex(0, 0);
    private static final Stats.Sizes NO_SIZES = new Stats.Sizes(0, 0);
    private static final Stats.BackPressure NO_PRESSURE = new Stats.BackPressure(0, 0);

    private final long opened = Platform.nanoTime();
    private final Counters counters;
    private final Supplier<RecoveryReport> recovery;
    private final LongSupplier linkedBytes;

    /** Creates the report for a store that is being opened. */
    public StatsReport(Counters counters, Supplier<RecoveryReport> recovery, LongSupplier linkedBytes) {
        this.counters = counters;
        this.recovery = recovery;
        this.linkedBytes = linkedBytes;
    }

    /** Returns the statistics of a writable store. */
    public Stats of(Storage store, WriteQueue writeQueue, Merger merger, Queries queries, MergeController controller) {
        PinnedFiles pinned = store.pinnedFiles;
        return of(
                store.reading.keydir(),
                store.segments,
                pinned.segmentBytes(segment -> true)
                        + merger.undeletedBytes()
                        + queries.snapshots().delayedBytes(),
                store.liveBlobs.stats(pinned.blobBytes() + queries.snapshots().delayedBlobBytes()),
                writeQueue.lastSequence(),
                writeQueue.asyncBytes(),
                new Stats.Commits(
                        counters.bytesWritten.get(),
                        counters.groupRecords.distribution(),
                        counters.forceNanos.distribution()),
                new Stats.Merges(
                        counters.merges.get(),
                        merger.running(),
                        counters.mergeBytesRead.get(),
                        counters.mergeBytesWritten.get(),
                        merger.slowestDeletionNanos()),
                queries.snapshots().stats(),
                queries.indexStats(),
                queries.sizeStats(),
                queries.snapshots().transactionStats(counters.transactions),
                new Stats.BackPressure(controller.lastWaitNanos(), controller.totalWaitNanos()),
                store.reads.drops());
    }

    /** Returns the statistics of a read-only store. */
    public Stats of(KeyDirectory keydir, LiveSegments segments, long version, Drops drops) {
        return of(
                keydir,
                segments,
                0,
                NO_BLOBS,
                version,
                0,
                NO_COMMITS,
                NO_MERGES,
                NO_SNAPSHOTS,
                NO_INDEX,
                NO_SIZES,
                counters.transactions.stats(0, 0),
                NO_PRESSURE,
                drops);
    }

    private Stats of(
            KeyDirectory keydir,
            LiveSegments segments,
            long pinnedBySnapshots,
            Stats.Blobs blobs,
            long lastVersion,
            long asyncBytes,
            Stats.Commits commits,
            Stats.Merges merges,
            Stats.Snapshots snapshots,
            Stats.RangeIndex index,
            Stats.Sizes sizes,
            Stats.Transactions transactions,
            Stats.BackPressure backPressure,
            Drops drops) {
        List<SegmentStats> list = segments.list().stream().map(Segment::stats).toList();
        return new Stats(
                Platform.now(),
                Platform.nanoTime() - opened,
                keydir.count(),
                lastVersion,
                space(segments, list, pinnedBySnapshots),
                blobs,
                new Stats.Keydir(keydir.bytes(), keydir.load()),
                new Stats.Operations(
                        counters.puts.get(),
                        counters.deletes.get(),
                        counters.batches.get(),
                        counters.hits.sum(),
                        counters.misses.sum(),
                        asyncBytes),
                commits,
                merges,
                snapshots,
                backPressure,
                list,
                recovery.get(),
                index,
                sizes,
                transactions,
                drops.list().size());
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
