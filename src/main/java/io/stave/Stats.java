package io.stave;

import static io.stave.internal.Statistic.BYTES;
import static io.stave.internal.Statistic.Kind.COUNTER;
import static io.stave.internal.Statistic.Kind.MAX;
import static io.stave.internal.Statistic.Kind.SUM;
import static io.stave.internal.Statistic.NANOS;
import static io.stave.internal.Statistic.OPERATIONS;

import io.stave.internal.Statistic;
import java.time.Instant;
import java.util.List;
import java.util.Objects;

/**
 * Statistics of an open store. Each value was exact at some point during the call to {@link StaveReader#stats()}, but
 * under concurrent writes not all at the same point. Counters start at 0 when the store is opened and count completed
 * operations.
 *
 * <p>For a read-only store, the statistics that concern writing are 0.
 *
 * @param time when the statistics were collected, by the system clock
 * @param uptimeNanos how long the store has been open, in nanoseconds
 * @param keys the number of keys, including expired and dropped ones that have not been removed yet
 * @param lastVersion the highest version assigned so far, or {@link Stave#NO_VERSION}
 * @param space disk usage of the segments
 * @param blobs disk usage of the blobs
 * @param keydir memory usage of the keydir
 * @param operations operation counters
 * @param commits group commit and fsync statistics
 * @param merges merge counters
 * @param snapshots the open snapshots
 * @param backPressure throttling of writers because merges cannot keep up
 * @param segments the live segments, ordered by id
 * @param recovery the same as {@link StaveReader#recoveryReport()}
 * @param rangeIndex memory usage of the range index; since 0.7
 * @param sizes the key spaces whose size is cached; since 0.8
 * @param transactions counters of transactions and updates; since 0.8
 * @param unfinishedDrops the {@linkplain Stave#dropRange(byte[], byte[]) drops} whose keys are still being removed in
 *     the background; since 0.8
 * @param damage the corruption that the store has found; since 0.10
 * @param cache reads from the disk, and the cache that avoids them; since 0.10
 * @since 0.1
 */
public record Stats(
        Instant time,

        @Statistic(kind = MAX, meter = "uptime", unit = NANOS, help = "How long the store has been open")
        long uptimeNanos,

        @Statistic(kind = SUM, meter = "keys", unit = "keys", help = "Keys in the store")
        long keys,

        @Statistic(kind = MAX, meter = "") long lastVersion,
        Space space,
        Blobs blobs,
        Keydir keydir,
        Operations operations,
        Commits commits,
        Merges merges,
        Snapshots snapshots,
        BackPressure backPressure,
        List<SegmentStats> segments,
        RecoveryReport recovery,
        RangeIndex rangeIndex,
        Sizes sizes,
        Transactions transactions,

        @Statistic(
                kind = SUM,
                meter = "drops.unfinished",
                unit = "drops",
                help = "Drops whose keys are still being removed")
        int unfinishedDrops,

        Damage damage,
        Cache cache) {

    /** Rejects null components and makes an immutable copy of the list. */
    public Stats {
        Objects.requireNonNull(time, "time");
        Objects.requireNonNull(space, "space");
        Objects.requireNonNull(blobs, "blobs");
        Objects.requireNonNull(keydir, "keydir");
        Objects.requireNonNull(operations, "operations");
        Objects.requireNonNull(commits, "commits");
        Objects.requireNonNull(merges, "merges");
        Objects.requireNonNull(snapshots, "snapshots");
        Objects.requireNonNull(backPressure, "backPressure");
        segments = List.copyOf(segments);
        Objects.requireNonNull(recovery, "recovery");
        Objects.requireNonNull(rangeIndex, "rangeIndex");
        Objects.requireNonNull(sizes, "sizes");
        Objects.requireNonNull(transactions, "transactions");
        Objects.requireNonNull(damage, "damage");
        Objects.requireNonNull(cache, "cache");
    }

    /** Creates the statistics of a store without a cache, whose only damage is that of its segments. */
    public Stats(
            Instant time,
            long uptimeNanos,
            long keys,
            long lastVersion,
            Space space,
            Blobs blobs,
            Keydir keydir,
            Operations operations,
            Commits commits,
            Merges merges,
            Snapshots snapshots,
            BackPressure backPressure,
            List<SegmentStats> segments,
            RecoveryReport recovery,
            RangeIndex rangeIndex,
            Sizes sizes,
            Transactions transactions,
            int unfinishedDrops) {
        this(
                time,
                uptimeNanos,
                keys,
                lastVersion,
                space,
                blobs,
                keydir,
                operations,
                commits,
                merges,
                snapshots,
                backPressure,
                segments,
                recovery,
                rangeIndex,
                sizes,
                transactions,
                unfinishedDrops,
                new Damage((int) segments.stream().filter(SegmentStats::damaged).count(), 0, 0, 0),
                new Cache(0, 0, 0, 0, 0));
    }

    /** Creates the statistics of a store without cached sizes, transactions and drops. */
    public Stats(
            Instant time,
            long uptimeNanos,
            long keys,
            long lastVersion,
            Space space,
            Blobs blobs,
            Keydir keydir,
            Operations operations,
            Commits commits,
            Merges merges,
            Snapshots snapshots,
            BackPressure backPressure,
            List<SegmentStats> segments,
            RecoveryReport recovery,
            RangeIndex rangeIndex) {
        this(
                time,
                uptimeNanos,
                keys,
                lastVersion,
                space,
                blobs,
                keydir,
                operations,
                commits,
                merges,
                snapshots,
                backPressure,
                segments,
                recovery,
                rangeIndex,
                new Sizes(0, 0),
                new Transactions(0, 0, 0, 0, 0, 0),
                0);
    }

    /** Creates the statistics of a store without a range index. */
    public Stats(
            Instant time,
            long uptimeNanos,
            long keys,
            long lastVersion,
            Space space,
            Blobs blobs,
            Keydir keydir,
            Operations operations,
            Commits commits,
            Merges merges,
            Snapshots snapshots,
            BackPressure backPressure,
            List<SegmentStats> segments,
            RecoveryReport recovery) {
        this(
                time,
                uptimeNanos,
                keys,
                lastVersion,
                space,
                blobs,
                keydir,
                operations,
                commits,
                merges,
                snapshots,
                backPressure,
                segments,
                recovery,
                new RangeIndex(0, 0));
    }

    /**
     * The corruption that reads, merges, checkpoints and the scrub have found. A file counts until its corrupt records
     * are dead and merged away, or it has been repaired or replaced. That includes restarts.
     *
     * @param segments the number of damaged segments
     * @param blobs the number of blobs that are damaged or missing
     * @param found the number of corrupt locations that were passed to {@link StoreListener#corrupted} since the open,
     *     including those that are gone
     * @param scrubAgeNanos the time since the last complete pass of the
     *     {@linkplain Options#scrubPeriod(java.time.Duration) scrub}, or until there is one, since the first began.
     *     Rounded down to whole hours. 0 in a read-only store
     * @since 0.10
     */
    public record Damage(
            @Statistic(
                    kind = SUM,
                    meter = "damaged.segments",
                    unit = "segments",
                    help = "Segments with a corrupt record")
            int segments,

            @Statistic(kind = SUM, meter = "damaged.blobs", unit = "blobs", help = "Blobs that are corrupt or missing")
            int blobs,

            @Statistic(kind = COUNTER, meter = "damage.found", unit = "locations", help = "Corrupt locations found")
            long found,

            @Statistic(kind = MAX, meter = "scrub.age", unit = NANOS, help = "Time since the last complete scrub")
            long scrubAgeNanos) {}

    /**
     * Reads of single records from the disk, and the {@linkplain Options#cacheBytes(long) cache} that avoids them. A
     * cache, or a larger one, helps if {@code diskReads} keeps rising and much of it is {@code repeatedDiskReads}.
     *
     * @param bytes the off-heap memory that the cache has taken, for all stores that share it
     * @param limit its maximum size, or 0 if the store has no cache
     * @param hits the records that this store has taken from the cache
     * @param diskReads the records that it has read from a file, because they were not in this cache and might not be
     *     in the page cache. Once a quarter of them are not, all count. Counted without a cache too
     * @param repeatedDiskReads an estimate of those that had already been among the last GiB of such reads. It is
     *     sampled in steps of 1,024
     * @since 0.10
     */
    public record Cache(
            @Statistic(kind = MAX, meter = "cache.memory", unit = BYTES, help = "Off-heap memory used by the cache")
            long bytes,

            @Statistic(kind = MAX, meter = "cache.limit", unit = BYTES, help = "Memory that the cache may use")
            long limit,

            @Statistic(kind = COUNTER, meter = "cache.hits", unit = "records", help = "Records taken from the cache")
            long hits,

            @Statistic(
                    kind = COUNTER,
                    meter = "disk.reads",
                    unit = "records",
                    help = "Records read from files while many reads miss the page cache")
            long diskReads,

            @Statistic(
                    kind = COUNTER,
                    meter = "disk.rereads",
                    unit = "records",
                    help = "Records read from the disk again within 1 GiB of such reads, estimated")
            long repeatedDiskReads) {}

    /**
     * Memory usage of the range index, which holds the keys of the ranges that are scanned often.
     *
     * @param bytes the estimated heap that this store's index takes
     * @param limit the heap that the indexes of all stores in the JVM may take together: a sixteenth of the maximum
     *     heap, and at most 1 GiB
     * @since 0.7
     */
    public record RangeIndex(
            @Statistic(kind = SUM, meter = "range.index.memory", unit = BYTES, help = "Heap used by the range index")
            long bytes,

            @Statistic(
                    kind = MAX,
                    meter = "range.index.limit",
                    unit = BYTES,
                    help = "Heap that the range indexes of all stores may use")
            long limit) {}

    /**
     * The key spaces whose {@linkplain KeySpace#size() size} the store keeps up to date.
     *
     * @param spaces their number. The whole store counts as one
     * @param bytes the memory for the expiries of their keys. Beyond 16 KiB, it is off-heap
     * @since 0.8
     */
    public record Sizes(
            @Statistic(kind = SUM, meter = "sizes.spaces", unit = "spaces", help = "Key spaces whose size is kept")
            int spaces,

            @Statistic(
                    kind = SUM,
                    meter = "sizes.memory",
                    unit = BYTES,
                    help = "Memory used to keep the sizes of key spaces")
            long bytes) {}

    /**
     * Counters of {@linkplain Transaction transactions}, including {@linkplain Stave#update updates} and increments.
     *
     * @param commits those that have committed, even without writes
     * @param conflicts attempts that were discarded because something that they had read changed
     * @param queuedNanos the total time that calls have waited for conflicting ones, in nanoseconds
     * @param timeouts how often a function lost its place in the queue because it kept others waiting for too long
     * @param open the number of open {@linkplain TransactionHandle handles}. Each also counts as an open snapshot
     * @param oldestNanos the age of the oldest handle in nanoseconds, or 0 if none is open
     * @since 0.8
     */
    public record Transactions(
            @Statistic(
                    kind = COUNTER,
                    meter = "transactions.commits",
                    unit = OPERATIONS,
                    help = "Transactions and updates that have committed")
            long commits,

            @Statistic(
                    kind = COUNTER,
                    meter = "transactions.conflicts",
                    unit = OPERATIONS,
                    help = "Attempts of transactions and updates that ended in a conflict")
            long conflicts,

            @Statistic(
                    kind = COUNTER,
                    meter = "transactions.queued",
                    unit = NANOS,
                    help = "Time that transactions and updates have waited for conflicting ones")
            long queuedNanos,

            @Statistic(
                    kind = COUNTER,
                    meter = "transactions.timeouts",
                    unit = OPERATIONS,
                    help = "Functions that lost their place in the queue because they kept others waiting")
            long timeouts,

            @Statistic(
                    kind = SUM,
                    meter = "transactions.open",
                    unit = "transactions",
                    help = "Transactions that were begun and have not ended")
            int open,

            @Statistic(
                    kind = MAX,
                    meter = "transactions.oldest",
                    unit = NANOS,
                    help = "How long the oldest transaction has been open")
            long oldestNanos) {}

    /**
     * Disk usage of all segments.
     *
     * @param diskBytes bytes used in segments, including their headers but not hints or the MANIFEST
     * @param liveBytes bytes of puts that are the latest record of their key and are not known to have expired
     * @param deadBytes bytes that a merge can reclaim: overwritten, deleted or expired puts, and 20-byte sync markers
     * @param expiredBytes the part of {@code deadBytes} that is expired puts, as found by background sweeps and by
     *     manual merges and their plans
     * @param tombstoneBytes bytes of tombstones
     * @param mappedBytes bytes of segments mapped for reading. This is address space; the operating system decides how
     *     much is resident
     * @param pinnedBytes bytes of merged segments that snapshots or reads still hold, or that are about to be deleted,
     *     in addition to {@code diskBytes}. It also includes the part of {@code diskBytes} that cannot be freed because
     *     a snapshot delays a drop
     * @param linkedBytes the part of {@code diskBytes} that has another hard link, as in a checkpoint, so that a merge
     *     cannot free it. Up to a second old, and 0 on Windows. Since 0.7
     * @since 0.1
     */
    public record Space(
            @Statistic(kind = SUM, meter = "space.disk", unit = BYTES, help = "Bytes in use in all segments")
            long diskBytes,

            @Statistic(kind = SUM, meter = "space.live", unit = BYTES, help = "Bytes of live records")
            long liveBytes,

            @Statistic(kind = SUM, meter = "space.dead", unit = BYTES, help = "Bytes that a merge can reclaim")
            long deadBytes,

            @Statistic(kind = SUM, meter = "space.expired", unit = BYTES, help = "Dead bytes from expired values")
            long expiredBytes,

            @Statistic(kind = SUM, meter = "space.tombstones", unit = BYTES, help = "Bytes of tombstones")
            long tombstoneBytes,

            @Statistic(kind = SUM, meter = "space.mapped", unit = BYTES, help = "Bytes of segments mapped for reading")
            long mappedBytes,

            @Statistic(
                    kind = SUM,
                    meter = "space.pinned",
                    unit = BYTES,
                    help = "Bytes of replaced segments that snapshots or reads still hold")
            long pinnedBytes,

            @Statistic(
                    kind = SUM,
                    meter = "space.linked",
                    unit = BYTES,
                    help = "Bytes of segments that hard links hold")
            long linkedBytes) {

        /** Creates statistics without linked bytes. */
        public Space(
                long diskBytes,
                long liveBytes,
                long deadBytes,
                long expiredBytes,
                long tombstoneBytes,
                long mappedBytes,
                long pinnedBytes) {
            this(diskBytes, liveBytes, deadBytes, expiredBytes, tombstoneBytes, mappedBytes, pinnedBytes, 0);
        }

        /** {@return the space amplification, {@code diskBytes / liveBytes}, or 0 if nothing is live} */
        @Statistic(kind = MAX, meter = "space.amplification", help = "Space amplification: bytes on disk per live byte")
        public double amplification() {
            return liveBytes == 0 ? 0 : (double) diskBytes / liveBytes;
        }
    }

    /**
     * Disk usage of blobs: values longer than {@link Options#blobThreshold()}, which are stored in separate files and
     * are not included in the segment totals.
     *
     * @param count the number of live blobs, including expired ones that have not been found yet
     * @param bytes their total length
     * @param pinnedBytes total length of obsolete blobs that snapshots or checkpoints still hold. Their files are
     *     deleted when the last holder finishes. Those of a drop that a snapshot delays also still count as live
     * @since 0.1
     */
    public record Blobs(
            @Statistic(kind = SUM, meter = "blobs", unit = "blobs", help = "Values stored in blob files")
            long count,

            @Statistic(kind = SUM, meter = "blobs.live", unit = BYTES, help = "Bytes of values stored in blob files")
            long bytes,

            @Statistic(
                    kind = SUM,
                    meter = "blobs.pinned",
                    unit = BYTES,
                    help = "Bytes of unreferenced blobs that snapshots or checkpoints still hold")
            long pinnedBytes) {}

    /**
     * Memory usage of the keydir.
     *
     * @param bytes its off-heap memory, in bytes
     * @param load the fraction of its slots in use, 0 to 1
     * @since 0.1
     */
    public record Keydir(
            @Statistic(kind = SUM, meter = "keydir.memory", unit = BYTES, help = "Off-heap memory used by the keydir")
            long bytes,

            @Statistic(kind = MAX, meter = "keydir.load", help = "Load factor of the keydir")
            double load) {}

    /**
     * Operation counters.
     *
     * @param puts puts applied, including conditional, asynchronous and batched ones
     * @param deletes deletes applied. A delete of an absent key counts only if it is in a batch or removes an expired
     *     value
     * @param batches batches applied
     * @param hits reads that found their key, including {@code contains} and the keys returned by a {@link Range}
     * @param misses reads of an absent or expired key, including {@code contains}
     * @param asyncBytesInFlight bytes of asynchronous writes accepted but not yet completed
     * @param warmUpBytes bytes that the {@linkplain Options#warmUp(boolean) warm-up} has read; since 0.9
     * @since 0.1
     */
    public record Operations(
            @Statistic(kind = COUNTER, meter = "puts", unit = OPERATIONS, help = "Puts applied")
            long puts,

            @Statistic(kind = COUNTER, meter = "deletes", unit = OPERATIONS, help = "Deletes applied")
            long deletes,

            @Statistic(kind = COUNTER, meter = "batches", unit = OPERATIONS, help = "Batches applied")
            long batches,

            @Statistic(
                    kind = COUNTER,
                    meter = "gets",
                    unit = OPERATIONS,
                    help = "Reads",
                    tags = {"result", "hit"})
            long hits,

            @Statistic(
                    kind = COUNTER,
                    meter = "gets",
                    unit = OPERATIONS,
                    help = "Reads",
                    tags = {"result", "miss"})
            long misses,

            @Statistic(
                    kind = SUM,
                    meter = "async.pending",
                    unit = BYTES,
                    help = "Bytes of asynchronous writes in flight")
            long asyncBytesInFlight,

            @Statistic(kind = COUNTER, meter = "warmup.read", unit = BYTES, help = "Bytes read to warm the page cache")
            long warmUpBytes) {

        /** Creates the counters of a store that has not warmed the page cache. */
        public Operations(long puts, long deletes, long batches, long hits, long misses, long asyncBytesInFlight) {
            this(puts, deletes, batches, hits, misses, asyncBytesInFlight, 0);
        }

        /** {@return the total number of reads: {@link #hits()} plus {@link #misses()}} */
        public long gets() {
            return hits + misses;
        }
    }

    /**
     * Group commit statistics. Concurrent writes are committed as a group, with one append and at most one fsync.
     *
     * @param bytesWritten bytes of records and sync markers appended by writes, excluding merges
     * @param groupRecords the number of records per group
     * @param forceNanos the latency of segment fsyncs, in nanoseconds
     * @since 0.1
     */
    public record Commits(
            @Statistic(kind = COUNTER, meter = "appended", unit = BYTES, help = "Bytes appended by writes")
            long bytesWritten,

            Distribution groupRecords,
            Distribution forceNanos) {

        /** {@return the number of groups committed} */
        @Statistic(kind = COUNTER, meter = "groups", unit = "groups", help = "Groups of writes committed together")
        public long groups() {
            return groupRecords.count();
        }

        /** {@return the number of segment fsyncs} */
        public long forces() {
            return forceNanos.count();
        }
    }

    /**
     * Merge counters.
     *
     * @param count merges completed, both manual and background
     * @param running whether a merge is in progress
     * @param bytesRead total size of the input segments
     * @param bytesWritten total size of the output segments
     * @param slowestDeletionNanos the slowest of the last five deletions of an input of 8 MiB or more, or 0; since 0.8
     * @since 0.1
     */
    public record Merges(
            @Statistic(kind = COUNTER, meter = "merges", unit = "merges", help = "Merges completed")
            long count,

            @Statistic(kind = MAX, meter = "merges.running", help = "Whether a merge is running, 0 or 1")
            boolean running,

            @Statistic(
                    kind = COUNTER,
                    meter = "merge.read",
                    unit = BYTES,
                    help = "Bytes of segments that merges replaced")
            long bytesRead,

            @Statistic(
                    kind = COUNTER,
                    meter = "merge.written",
                    unit = BYTES,
                    help = "Bytes of segments that merges wrote")
            long bytesWritten,

            @Statistic(
                    kind = MAX,
                    meter = "merge.deletion",
                    unit = NANOS,
                    help = "Slowest recent deletion of a merged segment")
            long slowestDeletionNanos) {

        /** Creates the counters of merges that have deleted nothing. */
        public Merges(long count, boolean running, long bytesRead, long bytesWritten) {
            this(count, running, bytesRead, bytesWritten, 0);
        }

        /** {@return the bytes reclaimed by merges: bytes read minus bytes written} */
        public long bytesReclaimed() {
            return bytesRead - bytesWritten;
        }
    }

    /**
     * Statistics of the open snapshots.
     *
     * @param open the number of open snapshots
     * @param oldestNanos the age of the oldest in nanoseconds, or 0 if none is open
     * @param undoBytes the memory used to track keys that have changed since they were opened
     * @since 0.1
     */
    public record Snapshots(
            @Statistic(kind = SUM, meter = "snapshots", unit = "snapshots", help = "Open snapshots")
            int open,

            @Statistic(
                    kind = MAX,
                    meter = "snapshots.oldest",
                    unit = NANOS,
                    help = "How long the oldest snapshot has been open")
            long oldestNanos,

            @Statistic(kind = SUM, meter = "snapshots.undo", unit = BYTES, help = "Off-heap memory used by snapshots")
            long undoBytes) {}

    /**
     * Write throttling, applied when writers create dead bytes faster than merges reclaim them or when the disk is
     * nearly full.
     *
     * @param delayNanos the delay of the most recently throttled group of writes in nanoseconds, or 0 once throttling
     *     has ended
     * @param totalNanos the total delay since the store was opened, in nanoseconds
     * @see MergePolicy
     * @since 0.1
     */
    public record BackPressure(
            @Statistic(
                    kind = MAX,
                    meter = "backpressure.delay",
                    unit = NANOS,
                    help = "How long the latest write group was stalled to let merges catch up")
            long delayNanos,

            @Statistic(
                    kind = COUNTER,
                    meter = "backpressure.delayed",
                    unit = NANOS,
                    help = "Total time that writes were stalled to let merges catch up")
            long totalNanos) {
        /** {@return whether writers are being throttled} */
        public boolean engaged() {
            return delayNanos > 0;
        }
    }

    /**
     * {@return the write amplification: bytes written to segments by writes and merges, per byte appended by writes} It
     * is 0 before the first write.
     */
    @Statistic(
            kind = MAX,
            meter = "write.amplification",
            help = "Write amplification: bytes written, including by merges, per byte appended")
    public double writeAmplification() {
        long appended = commits.bytesWritten;
        return appended == 0 ? 0 : (double) (appended + merges.bytesWritten) / appended;
    }
}
