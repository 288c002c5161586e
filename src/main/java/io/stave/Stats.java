package io.stave;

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
 * @since 0.1
 */
public record Stats(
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
     * Memory usage of the range index, which holds the keys of the ranges that are scanned often.
     *
     * @param bytes the estimated heap that this store's index takes
     * @param limit the heap that the indexes of all stores in the JVM may take together: a sixteenth of the maximum
     *     heap, and at most 1 GiB
     * @since 0.7
     */
    public record RangeIndex(long bytes, long limit) {}

    /**
     * The key spaces whose {@linkplain KeySpace#size() size} the store keeps up to date.
     *
     * @param spaces their number. The whole store counts as one
     * @param bytes the memory for the expiries of their keys. Beyond 16 KiB, it is off-heap
     * @since 0.8
     */
    public record Sizes(int spaces, long bytes) {}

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
            long commits, long conflicts, long queuedNanos, long timeouts, int open, long oldestNanos) {}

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
            long diskBytes,
            long liveBytes,
            long deadBytes,
            long expiredBytes,
            long tombstoneBytes,
            long mappedBytes,
            long pinnedBytes,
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
    public record Blobs(long count, long bytes, long pinnedBytes) {}

    /**
     * Memory usage of the keydir.
     *
     * @param bytes its off-heap memory, in bytes
     * @param load the fraction of its slots in use, 0 to 1
     * @since 0.1
     */
    public record Keydir(long bytes, double load) {}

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
     * @since 0.1
     */
    public record Operations(long puts, long deletes, long batches, long hits, long misses, long asyncBytesInFlight) {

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
    public record Commits(long bytesWritten, Distribution groupRecords, Distribution forceNanos) {

        /** {@return the number of groups committed} */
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
    public record Merges(long count, boolean running, long bytesRead, long bytesWritten, long slowestDeletionNanos) {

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
    public record Snapshots(int open, long oldestNanos, long undoBytes) {}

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
    public record BackPressure(long delayNanos, long totalNanos) {
        /** {@return whether writers are being throttled} */
        public boolean engaged() {
            return delayNanos > 0;
        }
    }

    /**
     * {@return the write amplification: bytes written to segments by writes and merges, per byte appended by writes} It
     * is 0 before the first write.
     */
    public double writeAmplification() {
        long appended = commits.bytesWritten;
        return appended == 0 ? 0 : (double) (appended + merges.bytesWritten) / appended;
    }
}
