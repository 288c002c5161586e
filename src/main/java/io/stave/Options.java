package io.stave;

import io.stave.internal.Constants;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Settings for opening a store. Immutable: each setter returns a modified copy, and one instance can open any number of
 * stores. Options are not persisted, so any of them can change from one open to the next.
 *
 * <pre>{@code
 * Options options = Options.defaults().durability(Durability.interval(Duration.ofMillis(50))).createIfMissing(false);
 * }</pre>
 *
 * @since 0.1
 */
public final class Options {
    private static final long KIB = 1024;
    private static final long MIB = 1024 * KIB;

    private static final long MIN_SEGMENT_LENGTH = 4 * KIB;
    private static final long MAX_SEGMENT_LENGTH = 1024 * MIB;
    private static final long MAX_BATCH_BYTES = 1024 * MIB;
    private static final int MIN_ASYNC_BYTES = (int) (64 * KIB);
    private static final long MIN_SNAPSHOT_BYTES = 64 * KIB;
    private static final long MIN_CACHE_BYTES = 4 * KIB;
    private static final long MAX_CACHE_BYTES = 1024 * 1024 * MIB;
    private static final long MIN_DISK_BYTES = 4 * MIB;
    private static final int MIN_CHUNK = 512;
    private static final int MAX_CHUNK = (int) (64 * MIB);

    @SuppressWarnings("UnnecessaryLambda") // a single instance, so that equal options compare equal
    private static final BooleanSupplier ALWAYS = () -> true;

    private static final Options DEFAULTS = new Options(new Builder());

    private final Durability durability;
    private final long segmentLength;
    private final int asyncBytes;
    private final long batchBytes;
    private final boolean createIfMissing;
    private final boolean warmUp;
    private final long maxDiskBytes;
    private final long cacheBytes;
    private final @Nullable String cacheName;
    private final RecoveryProgress recoveryProgress;
    private final InstantSource clock;
    private final MergePolicy mergePolicy;
    private final long snapshotBytes;
    private final StoreListener listener;
    private final int blobThreshold;
    private final int blobChunkLength;
    private final Duration uploadLifetime;
    private final Duration scrubPeriod;
    private final @Nullable Duration keepChanges;
    private final Keydir keydir;
    private final @Nullable Compression compression;
    private final BooleanSupplier compressionReady;

    private Options(Builder builder) {
        durability = builder.durability;
        segmentLength = builder.segmentLength;
        asyncBytes = builder.asyncBytes;
        batchBytes = builder.batchBytes;
        createIfMissing = builder.createIfMissing;
        warmUp = builder.warmUp;
        maxDiskBytes = builder.maxDiskBytes;
        cacheBytes = builder.cacheBytes;
        cacheName = builder.cacheName;
        recoveryProgress = builder.recoveryProgress;
        clock = builder.clock;
        mergePolicy = builder.mergePolicy;
        snapshotBytes = builder.snapshotBytes;
        listener = builder.listener;
        blobThreshold = builder.blobThreshold;
        blobChunkLength = builder.blobChunkLength;
        uploadLifetime = builder.uploadLifetime;
        scrubPeriod = builder.scrubPeriod;
        keepChanges = builder.keepChanges;
        keydir = builder.keydir;
        compression = builder.compression;
        compressionReady = builder.compressionReady;
    }

    /** Mutable settings, initialized to the defaults. */
    private static final class Builder {
        Durability durability = Durability.SYNC;
        long segmentLength = 256 * MIB;
        int asyncBytes = (int) (8 * MIB);
        long batchBytes = Constants.MAX_BATCH_BYTES;
        boolean createIfMissing = true;
        boolean warmUp = true;
        long maxDiskBytes;
        long cacheBytes;

        @Nullable
        String cacheName;

        RecoveryProgress recoveryProgress = RecoveryProgress.NONE;
        InstantSource clock = InstantSource.system();
        MergePolicy mergePolicy = MergePolicy.automatic();
        long snapshotBytes = 80 * MIB;
        StoreListener listener = StoreListener.NONE;
        int blobThreshold = Constants.MAX_VALUE_LENGTH;
        int blobChunkLength = (int) (8 * MIB);
        Duration uploadLifetime = Duration.ofDays(7);
        Duration scrubPeriod = Duration.ofDays(7);

        @Nullable
        Duration keepChanges;

        Keydir keydir = Keydir.COMPACT;

        @Nullable
        Compression compression;

        BooleanSupplier compressionReady = ALWAYS;

        Builder() {}

        Builder(Options from) {
            durability = from.durability;
            segmentLength = from.segmentLength;
            asyncBytes = from.asyncBytes;
            batchBytes = from.batchBytes;
            createIfMissing = from.createIfMissing;
            warmUp = from.warmUp;
            maxDiskBytes = from.maxDiskBytes;
            cacheBytes = from.cacheBytes;
            cacheName = from.cacheName;
            recoveryProgress = from.recoveryProgress;
            clock = from.clock;
            mergePolicy = from.mergePolicy;
            snapshotBytes = from.snapshotBytes;
            listener = from.listener;
            blobThreshold = from.blobThreshold;
            blobChunkLength = from.blobChunkLength;
            uploadLifetime = from.uploadLifetime;
            scrubPeriod = from.scrubPeriod;
            keepChanges = from.keepChanges;
            keydir = from.keydir;
            compression = from.compression;
            compressionReady = from.compressionReady;
        }
    }

    private Options with(Consumer<Builder> change) {
        Builder builder = new Builder(this);
        change.accept(builder);
        return new Options(builder);
    }

    /** {@return the default options, as used by {@link Stave#open(java.nio.file.Path)}} */
    public static Options defaults() {
        return DEFAULTS;
    }

    /** {@return the durability of writes that do not specify one; default {@link Durability#SYNC}} */
    public Durability durability() {
        return durability;
    }

    /**
     * Sets the default durability of writes. Weaker modes gain throughput but can lose the most recent writes if the
     * machine goes down. Individual writes can override it with {@link WriteOptions#durability(Durability)}.
     *
     * @param durability the mode; default {@link Durability#SYNC}
     * @return a copy with this setting
     */
    public Options durability(Durability durability) {
        return with(builder -> builder.durability = Objects.requireNonNull(durability, "durability"));
    }

    /** {@return the maximum length in bytes at which the log rolls to a new segment; default 256 MiB} */
    public long segmentLength() {
        return segmentLength;
    }

    /**
     * Sets the maximum length at which the active segment is sealed and a new one started. An existing segment that is
     * longer stays until it is merged, and is then split at this length or 4 MiB, whichever is more.
     *
     * <p>A small store uses shorter segments so that merging needs little extra space: 1/32 of the store's size, or 1/8
     * while it holds almost no garbage, but at least 4 MiB. The length is further capped at 1/32 of the volume, though
     * not below 64 KiB. Within the maximum set here, a segment may grow to twice that target while the next one is
     * still being created, and is extended to hold several large batches or values. A write that exceeds the segment
     * length gets a segment of its own.
     *
     * <p>Short segments let merges work in small steps with little spare disk space. Long segments need fewer files,
     * mappings and hints, and suit large data sets. Lengths below a few megabytes are meant for tests.
     *
     * @param bytes 4 KiB to 1 GiB; default 256 MiB
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public Options segmentLength(long bytes) {
        if (bytes < MIN_SEGMENT_LENGTH || bytes > MAX_SEGMENT_LENGTH) {
            throw outOfRange("segmentLength", bytes, MIN_SEGMENT_LENGTH, MAX_SEGMENT_LENGTH);
        }
        return with(builder -> builder.segmentLength = bytes);
    }

    /** {@return the implementation of the in-memory index; default {@link Keydir#COMPACT}} */
    public Keydir keydir() {
        return keydir;
    }

    /**
     * Selects the implementation of the in-memory index. If the store was last closed with a different one, the index
     * is rebuilt from the hint files. A read-only store always uses {@link Keydir#COMPACT}.
     *
     * @param keydir the implementation; default {@link Keydir#COMPACT}
     * @return a copy with this setting
     */
    public Options keydir(Keydir keydir) {
        return with(builder -> builder.keydir = Objects.requireNonNull(keydir, "keydir"));
    }

    /**
     * {@return how merges store values; default null, which compresses only if the store already has compressed
     * segments}
     *
     * @since 0.4
     */
    public @Nullable Compression compression() {
        return compression;
    }

    /**
     * Turns compression on or off. Writes are always appended uncompressed. Background merges then convert each sealed
     * segment that does not match this setting, and {@link Stave#merge()} converts all of them.
     *
     * <p>Without this option, a store that has compressed segments stays compressed, and any other stays uncompressed.
     * Reads, including those of a read-only store, do not depend on it.
     *
     * @param compression how merges store values
     * @return a copy with this setting
     * @since 0.4
     */
    public Options compression(Compression compression) {
        return compression(compression, ALWAYS);
    }

    /**
     * Like {@link #compression(Compression)}, but the setting applies only while {@code ready} returns true. During a
     * rolling upgrade, this defers compression until every process that reads the store's files supports it.
     *
     * @param compression how merges store values
     * @param ready called whenever a merge is planned or started, and once per second while it returns false; must be
     *     thread-safe and must not block
     * @return a copy with this setting
     * @since 0.4
     */
    public Options compression(Compression compression, BooleanSupplier ready) {
        return with(builder -> {
            builder.compression = Objects.requireNonNull(compression, "compression");
            builder.compressionReady = Objects.requireNonNull(ready, "ready");
        });
    }

    /**
     * {@return the condition under which {@link #compression()} applies; by default always true}
     *
     * @since 0.4
     */
    public BooleanSupplier compressionReady() {
        return compressionReady;
    }

    /**
     * {@return the maximum size of a batch or transaction; default 64 MiB}
     *
     * @since 0.9
     */
    public long batchBytes() {
        return batchBytes;
    }

    /**
     * Raises the size limit of batches and transactions, as measured by {@link Batch#bytes()}. A larger batch must also
     * be created with {@link Batch#Batch(long)}. Other writers wait while a commit is written. The limit applies only
     * to new commits, so it can be lowered again at any open.
     *
     * @param bytes 64 MiB, which is the default, to 1 GiB
     * @return the changed options
     * @throws IllegalArgumentException if it is out of range
     * @since 0.9
     */
    public Options batchBytes(long bytes) {
        checkBatchBytes("batchBytes", bytes);
        return with(builder -> builder.batchBytes = bytes);
    }

    static void checkBatchBytes(String name, long bytes) {
        if (bytes < Constants.MAX_BATCH_BYTES || bytes > MAX_BATCH_BYTES) {
            throw outOfRange(name, bytes, Constants.MAX_BATCH_BYTES, MAX_BATCH_BYTES);
        }
    }

    /** {@return the maximum bytes of asynchronous writes in flight; default 8 MiB} */
    public int asyncBytes() {
        return asyncBytes;
    }

    /**
     * Limits the bytes of asynchronous writes in flight, counting keys, values and bookkeeping. Further writes block or
     * are rejected, according to {@link WriteOptions#overflow(Overflow)}. A single write above the limit is accepted
     * when no other is in flight. The memory is allocated on the heap on demand, 1 MiB at a time.
     *
     * <p>A higher limit lets writers ride out a slow fsync for longer, at the cost of higher write latency.
     *
     * @param bytes 64 KiB to 2 GiB − 1; default 8 MiB
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public Options asyncBytes(int bytes) {
        if (bytes < MIN_ASYNC_BYTES) {
            throw outOfRange("asyncBytes", bytes, MIN_ASYNC_BYTES, Integer.MAX_VALUE);
        }
        return with(builder -> builder.asyncBytes = bytes);
    }

    /** {@return whether opening creates a store if the directory has none; default true} */
    public boolean createIfMissing() {
        return createIfMissing;
    }

    /**
     * Sets whether opening creates a store if the directory has none. If false, opening throws {@link StoreIOException}
     * instead, so that a mistyped path or an unmounted volume is not mistaken for an empty store.
     *
     * @param createIfMissing whether to create the store and any missing parent directories; default true
     * @return a copy with this setting
     */
    public Options createIfMissing(boolean createIfMissing) {
        return with(builder -> builder.createIfMissing = createIfMissing);
    }

    /**
     * {@return whether the store may warm the page cache; default true}
     *
     * @since 0.9
     */
    public boolean warmUp() {
        return warmUp;
    }

    /**
     * Sets whether the store may warm the page cache. After 1,000 reads have had to wait for the disk, as after a
     * reboot, a background thread reads their segments in order. It does so only on Linux, and only while the uncached
     * part of the store fits into half of the memory that is free or holds inactive cached files. Scans warm the hint
     * files likewise, if those fit. Turn it off if the disk charges for bytes, or to measure cold reads.
     *
     * @param warmUp whether to warm the page cache; default true
     * @return a copy with this setting
     * @see Stats.Operations#warmUpBytes()
     * @since 0.9
     */
    public Options warmUp(boolean warmUp) {
        return with(builder -> builder.warmUp = warmUp);
    }

    /**
     * {@return the maximum size of the store's directory; default 0, for no limit}
     *
     * @since 0.10
     */
    public long maxDiskBytes() {
        return maxDiskBytes;
    }

    /**
     * Keeps the store's files below a total length at all times, merges included. The store behaves as on a disk of
     * that size: puts throw {@link StoreFullException} while some space is still left, and deletes and merges use the
     * rest.
     *
     * <p>A store that is already too large opens, and refuses puts until it has shrunk. Until then its deletes and
     * merges may add to its size for a while.
     *
     * <p>The limit is not stored, so commands and other programs that open the store without it can exceed it.
     *
     * @param bytes at least 4 MiB, or 0 for no limit, which is the default
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     * @since 0.10
     */
    public Options maxDiskBytes(long bytes) {
        if (bytes != 0 && bytes < MIN_DISK_BYTES) {
            throw new IllegalArgumentException(
                    "maxDiskBytes must be 0, or at least " + MIN_DISK_BYTES + " (4 MiB): " + bytes);
        }
        return with(builder -> builder.maxDiskBytes = bytes);
    }

    /**
     * {@return the maximum size of the record cache; default 0, for none}
     *
     * @since 0.10
     */
    public long cacheBytes() {
        return cacheBytes;
    }

    /**
     * Keeps the records that are read often in a cache outside the heap. That helps a store that is larger than memory,
     * because the page cache keeps one or two whole pages for each of them. Records of up to 32 KiB enter the cache
     * when they are read from the disk, or outside Linux whenever they are read. It never changes the result of a read.
     *
     * <p>The cache grows as it is used, needs no JVM flag, and is freed when the store is closed. The kernel cannot
     * reclaim it. On Linux, it stops growing before the machine or the container has less than a tenth of its memory
     * left.
     *
     * @param bytes the limit for all its memory: 4 KiB to 1 TiB, or 0 for no cache, which is the default. Sizes below a
     *     few megabytes are meant for tests
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     * @see Stats#cache()
     * @since 0.10
     */
    public Options cacheBytes(long bytes) {
        if (bytes != 0 && (bytes < MIN_CACHE_BYTES || bytes > MAX_CACHE_BYTES)) {
            throw new IllegalArgumentException(
                    "the size of a cache must be 0, or from 4 KiB to 1 TiB: " + bytes + " bytes");
        }
        return with(builder -> builder.cacheBytes = bytes);
    }

    /**
     * {@return the name under which stores share their cache; default null, for a cache of the store's own}
     *
     * @since 0.10
     */
    public @Nullable String cacheName() {
        return cacheName;
    }

    /**
     * Makes all stores in this JVM that have this name and the same {@link #cacheBytes(long)} share one cache of that
     * size. It holds the hottest records of any of them, and is freed when the last one is closed.
     *
     * @param name any text, or null for a cache of the store's own, which is the default
     * @return a copy with this setting
     * @since 0.10
     */
    public Options cacheName(@Nullable String name) {
        return with(builder -> builder.cacheName = name);
    }

    /** {@return the progress callback for opening; default {@link RecoveryProgress#NONE}} */
    public RecoveryProgress recoveryProgress() {
        return recoveryProgress;
    }

    /**
     * Sets the progress callback for opening.
     *
     * @param progress called a few times per second while the store is being opened, and never afterwards
     * @return a copy with this setting
     */
    public Options recoveryProgress(RecoveryProgress progress) {
        return with(builder -> builder.recoveryProgress = Objects.requireNonNull(progress, "progress"));
    }

    /** {@return the clock used for expiry; default {@link InstantSource#system()}} */
    public InstantSource clock() {
        return clock;
    }

    /**
     * Sets the clock used for expiry and times to live, which is read with millisecond precision. The order of writes
     * never depends on it.
     *
     * <p>The system clock ({@link InstantSource#system()} or {@link java.time.Clock#system}) may safely jump forward
     * and back while the store is open. Values are hidden while the clock says they have expired, but are discarded
     * only if they have also expired by the time that has actually elapsed since the store was opened. Any other clock
     * is trusted: a value that has expired by it may be discarded permanently, or may reappear if the clock is set
     * back.
     *
     * @param clock called by any thread that reads or writes an expiring value or applies a batch, possibly while other
     *     writers are blocked. It must be fast, must not throw, and must not call the store
     * @return a copy with this setting
     */
    public Options clock(InstantSource clock) {
        return with(builder -> builder.clock = Objects.requireNonNull(clock, "clock"));
    }

    /** {@return the policy for background merges; default {@link MergePolicy#automatic()}} */
    public MergePolicy mergePolicy() {
        return mergePolicy;
    }

    /**
     * Sets when and how fast the store merges in the background.
     *
     * @param policy the policy; default {@link MergePolicy#automatic()}
     * @return a copy with this setting
     */
    public Options mergePolicy(MergePolicy policy) {
        return with(builder -> builder.mergePolicy = Objects.requireNonNull(policy, "policy"));
    }

    /** {@return the memory limit in bytes for each snapshot's tracking of changed keys; default 64 MiB} */
    public long snapshotBytes() {
        return snapshotBytes;
    }

    /**
     * Limits the memory that each open {@link Snapshot} may use to track keys that are overwritten, deleted or expired
     * after it was opened. This takes about 35 bytes per key, mostly off-heap and allocated on demand. A snapshot that
     * exceeds the limit fails with {@link SnapshotOverflowException}; writers are unaffected.
     *
     * <p>A higher limit lets a snapshot stay open longer under heavy writes. The default covers about 2.4 million keys.
     *
     * @param bytes at least 64 KiB; default 80 MiB
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public Options snapshotBytes(long bytes) {
        if (bytes < MIN_SNAPSHOT_BYTES) {
            throw outOfRange("snapshotBytes", bytes, MIN_SNAPSHOT_BYTES, Long.MAX_VALUE);
        }
        return with(builder -> builder.snapshotBytes = bytes);
    }

    /** {@return the listener for merges, rolls, corruption and low disk space; default {@link StoreListener#NONE}} */
    public StoreListener listener() {
        return listener;
    }

    /**
     * Sets the listener for events in the open store, and for corruption found while opening it.
     *
     * @param listener called on a dedicated thread, so it never blocks the store; see {@link StoreListener} for
     *     ordering and restrictions. Shared by all stores opened with these options; default {@link StoreListener#NONE}
     * @return a copy with this setting
     */
    public Options listener(StoreListener listener) {
        return with(builder -> builder.listener = Objects.requireNonNull(listener, "listener"));
    }

    /** {@return the length in bytes above which a value is stored as a blob; default 16 MiB} */
    public int blobThreshold() {
        return blobThreshold;
    }

    /**
     * Sets the maximum length of a value that is stored in a segment, next to its key. A longer value becomes a blob: a
     * separate file that merges never copy, and that is fsynced on every put regardless of durability. Existing values
     * are unaffected.
     *
     * <p>A lower threshold keeps merges from repeatedly copying large values. Writing a file is slower than appending a
     * record, but the difference is small from about 1 MiB on. Asynchronous puts and batches never create blobs: their
     * values are stored in segments regardless of the threshold.
     *
     * @param bytes 0 to 16 MiB ({@link Stave#MAX_VALUE_LENGTH}), which is the default. Values below 64 KiB are meant
     *     for tests
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public Options blobThreshold(int bytes) {
        if (bytes < 0 || bytes > Constants.MAX_VALUE_LENGTH) {
            throw outOfRange("blobThreshold", bytes, 0, Constants.MAX_VALUE_LENGTH);
        }
        return with(builder -> builder.blobThreshold = bytes);
    }

    /** {@return the chunk length of new blobs, in bytes; default 8 MiB} */
    public int blobChunkLength() {
        return blobChunkLength;
    }

    /**
     * Sets the chunk length of new blobs. Each chunk has its own checksum, which makes it the smallest unit that is
     * read, buffered by a reader or writer, or resent in an upload.
     *
     * @param bytes 512 bytes to 64 MiB; default 8 MiB
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public Options blobChunkLength(int bytes) {
        if (bytes < MIN_CHUNK || bytes > MAX_CHUNK) {
            throw outOfRange("blobChunkLength", bytes, MIN_CHUNK, MAX_CHUNK);
        }
        return with(builder -> builder.blobChunkLength = bytes);
    }

    /** {@return how long an upload remains resumable after it began; default 7 days} */
    public Duration uploadLifetime() {
        return uploadLifetime;
    }

    /**
     * Sets how long an upload remains resumable after it began, by {@link #clock()}. Older uploads that are not open
     * are discarded when the store is next opened or {@link Stave#beginUpload} is next called.
     *
     * @param lifetime the maximum age; default 7 days
     * @return a copy with this setting
     * @throws IllegalArgumentException if the lifetime is negative
     */
    public Options uploadLifetime(Duration lifetime) {
        if (lifetime.isNegative()) {
            throw new IllegalArgumentException("uploadLifetime must not be negative: " + lifetime);
        }
        return with(builder -> builder.uploadLifetime = lifetime);
    }

    /**
     * {@return the time that one pass of the background scrub takes, or zero if it is off; default 7 days}
     *
     * @since 0.10
     */
    public Duration scrubPeriod() {
        return scrubPeriod;
    }

    /**
     * Sets how often the background scrub verifies every sealed segment and blob. It finds damage in data that is
     * rarely read, and reports it to {@link Stave#health()}, {@link Stats#damage()} and
     * {@link StoreListener#corrupted}.
     *
     * <p>The reads are spread over the period, and bypass the page cache on Linux. The scrub starts one minute after
     * the open, where the previous process has stopped. A read-only store does not scrub.
     *
     * @param period the time for one pass, or zero to turn the scrub off; default 7 days
     * @return a copy with this setting
     * @throws IllegalArgumentException if the period is negative
     * @since 0.10
     */
    public Options scrubPeriod(Duration period) {
        if (period.isNegative()) {
            throw new IllegalArgumentException("scrubPeriod must not be negative: " + period);
        }
        return with(builder -> builder.scrubPeriod = period);
    }

    /**
     * {@return the tombstone retention for the change feed, or null for the default: one day while the feed is in use}
     */
    public @Nullable Duration keepChanges() {
        return keepChanges;
    }

    /**
     * Sets how long merges retain tombstones, including those of expired values, for the
     * {@linkplain Stave#changes(byte[]) change feed}. This is how long a consumer can be offline without losing
     * changes. Each tombstone takes 20 bytes plus its key.
     *
     * <p>By default retention is one day, but it is active only while the feed is used in this process and for one day
     * afterwards. Set it explicitly if all consumers are in other processes. Retention is suspended while the disk is
     * nearly full, and consumers are notified of the loss.
     *
     * @param time the retention period; zero to retain nothing
     * @return a copy with this setting
     * @throws IllegalArgumentException if the period is negative
     * @since 0.2
     */
    public Options keepChanges(Duration time) {
        if (time.isNegative()) {
            throw new IllegalArgumentException("keepChanges must not be negative: " + time);
        }
        return with(builder -> builder.keepChanges = time);
    }

    private static IllegalArgumentException outOfRange(String name, long bytes, long min, long max) {
        return new IllegalArgumentException(name + " must be from " + min + " to " + max + " bytes: " + bytes);
    }

    /** {@return whether all settings are equal; listeners and clocks are compared by their own {@code equals}} */
    @Override
    public boolean equals(Object other) {
        return other instanceof Options that
                && durability.equals(that.durability)
                && segmentLength == that.segmentLength
                && batchBytes == that.batchBytes
                && asyncBytes == that.asyncBytes
                && createIfMissing == that.createIfMissing
                && warmUp == that.warmUp
                && maxDiskBytes == that.maxDiskBytes
                && cacheBytes == that.cacheBytes
                && Objects.equals(cacheName, that.cacheName)
                && recoveryProgress.equals(that.recoveryProgress)
                && clock.equals(that.clock)
                && mergePolicy.equals(that.mergePolicy)
                && snapshotBytes == that.snapshotBytes
                && listener.equals(that.listener)
                && blobThreshold == that.blobThreshold
                && blobChunkLength == that.blobChunkLength
                && uploadLifetime.equals(that.uploadLifetime)
                && scrubPeriod.equals(that.scrubPeriod)
                && Objects.equals(keepChanges, that.keepChanges)
                && keydir == that.keydir
                && compression == that.compression
                && compressionReady.equals(that.compressionReady);
    }

    @Override
    public int hashCode() {
        return Objects.hash(
                durability,
                segmentLength,
                asyncBytes,
                batchBytes,
                createIfMissing,
                warmUp,
                maxDiskBytes,
                cacheBytes,
                cacheName,
                recoveryProgress,
                clock,
                mergePolicy,
                snapshotBytes,
                listener,
                blobThreshold,
                blobChunkLength,
                uploadLifetime,
                scrubPeriod,
                keepChanges,
                keydir,
                compression,
                compressionReady);
    }

    @Override
    public String toString() {
        return "Options[durability=" + durability + ", segmentLength=" + segmentLength + ", asyncBytes=" + asyncBytes
                + ", batchBytes=" + batchBytes
                + ", createIfMissing=" + createIfMissing + ", mergePolicy=" + mergePolicy + ", snapshotBytes="
                + snapshotBytes + ", blobThreshold=" + blobThreshold + "]";
    }
}
