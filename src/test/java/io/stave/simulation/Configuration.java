package io.stave.simulation;

import io.stave.Compression;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.common.Delays;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.Scheduler;
import io.stave.engine.common.ScrubSettings;
import io.stave.engine.common.WarmUpQueue;
import io.stave.engine.common.WarmUpSettings;
import io.stave.engine.lock.Platform;
import java.time.Duration;

/**
 * What a run draws once. Small limits make their edges reachable with few keys.
 *
 * @param expiringPercent the share of puts with an expiry
 * @param volumeBytes the capacity of the disk, or {@link #LIMIT} for a limit on a large one
 * @param windows whether files that are in use cannot be replaced or truncated
 * @param observed whether another thread reads during each write
 */
record Configuration(
        KeyUniverse.Shape shape,
        int keys,
        Access access,
        Content content,
        int valueLength,
        int expiringPercent,
        boolean keepsChanges,
        boolean observed,
        boolean savesImage,
        boolean windows,
        long volumeBytes,
        int fsyncNanos,
        int coldPercent,
        boolean lendsMappings,
        double switchRate,
        double stallRate,
        int processors) {

    static final long LARGE_VOLUME = 1L << 40;

    /** The minimum of {@code Options.maxDiskBytes}. */
    static final long LIMIT = 4 << 20;

    enum Access {
        UNIFORM,
        HOT,
        /** Puts go through the keys in order, and deletes follow them, as in a queue. */
        SEQUENTIAL
    }

    enum Content {
        RANDOM,
        COMPRESSIBLE,
        /** Of one length, and equal except for four bytes. */
        SIMILAR
    }

    static Configuration draw(Dice dice) {
        int keys = dice.of(4, 12, 40, 40, 200, dice.of(1000, 1000, 3000));
        boolean large = keys == 4 && dice.oneIn(2);
        return new Configuration(
                dice.of(KeyUniverse.Shape.values()),
                keys,
                dice.of(Access.values()),
                large ? Content.SIMILAR : dice.of(Content.values()),
                large ? 80_000 : keys >= 1000 ? dice.of(20, 200) : dice.of(20, 200, 600, 3000),
                dice.of(0, 0, 10, 60),
                dice.oneIn(3),
                dice.oneIn(2),
                dice.oneIn(4),
                dice.oneIn(8),
                keys >= 40 && dice.oneIn(4) ? dice.of(512L << 10, 1L << 20, LIMIT) : LARGE_VOLUME,
                dice.of(20_000, 500_000, 8_000_000),
                dice.of(0, 0, 10, 100),
                dice.oneIn(2),
                dice.of(0.003, 0.03, 0.3),
                dice.of(0.0, 0.01, 0.1),
                dice.of(1, 2, 8));
    }

    boolean isLimited() {
        return volumeBytes == LIMIT;
    }

    /** Draws the options of one open. */
    Options options(Dice dice) {
        MergePolicy policy = dice.of(
                MergePolicy.manual(),
                MergePolicy.manual(),
                MergePolicy.automatic(),
                MergePolicy.automatic().deadRatio(0.1, 0.15).smallSegments(2),
                dice.of(
                        MergePolicy.automatic().deadBytes(16 << 10).bytesPerSecond(1 << 20),
                        MergePolicy.automatic().segmentDeadRatio(0.2).segmentDeadBytes(2 << 10)));
        return plainOptions()
                .durability(durability(dice))
                .segmentLength(
                        isLimited()
                                ? dice.of(16 << 10, 64 << 10, 256 << 20)
                                : dice.of(4 << 10, 4 << 10, 16 << 10, dice.of(64 << 10, 256 << 10)))
                .maxDiskBytes(isLimited() ? LIMIT : 0)
                .compression(content == Content.COMPRESSIBLE && dice.oneIn(2) ? Compression.ZSTD : Compression.NONE)
                .mergePolicy(policy)
                .warmUp(!dice.oneIn(8))
                .cacheBytes(cacheBytes(dice))
                .asyncBytes(64 << 10)
                .snapshotBytes(dice.oneIn(2) || (keys > 1000 && !dice.oneIn(4)) ? 64 << 10 : 64 << 20)
                .blobThreshold(dice.oneIn(3) ? 512 : 32 << 10)
                .blobChunkLength(512)
                .uploadLifetime(Duration.ofDays(10_000))
                .scrubPeriod(dice.of(
                        Duration.ZERO, Options.defaults().scrubPeriod(), Duration.ofSeconds(2), Duration.ofSeconds(10)))
                .keepChanges(Duration.ofDays(keepsChanges ? 1_000 : 0));
    }

    /** Except on Windows, only cold records enter a cache. The smallest holds a few of them. */
    long cacheBytes(Dice dice) {
        return coldPercent == 0 && !windows ? 0 : dice.of(0, 4 << 10, 16 << 10, 256 << 10);
    }

    /** The options of a process that only inspects the store. */
    static Options plainOptions() {
        return Options.defaults().clock(Platform::now);
    }

    static String describe(Options options, EngineSettings settings) {
        IndexSettings index = settings.index();
        return String.format(
                "%s, segments of %d, blobs above %d, compression %s, %s merges, image from %d keys, drop steps of %d,"
                        + " large commits from %d,"
                        + " index of %d, bulk fill %b, sorted view %b, dead ranges %b, locations %b, scrub every %s,"
                        + " cache of %d",
                options.durability(),
                options.segmentLength(),
                options.blobThreshold(),
                options.compression(),
                options.mergePolicy().isAutomatic() ? "automatic" : "manual",
                settings.imageKeys(),
                settings.dropStepKeys(),
                settings.largeBytes(),
                index.memory().limit(),
                index.fillMisses() < Integer.MAX_VALUE,
                index.viewSeeks() < Integer.MAX_VALUE,
                index.deadEntries() < Integer.MAX_VALUE,
                index.locations(),
                options.scrubPeriod(),
                options.cacheBytes());
    }

    static Durability durability(Dice dice) {
        return dice.of(Durability.SYNC, Durability.OS, Durability.interval(Duration.ofMillis(10)));
    }

    /** Draws the accelerators of one open. Each is off, or starts early. */
    EngineSettings settings(Dice dice, Scheduler scheduler) {
        IndexSettings index = new IndexSettings(
                new IndexMemory(dice.of(0, 16 << 10, 64 << 20, 64 << 20)),
                dice.of(4, 64),
                Platform::nanoTime,
                dice.of(3, 3, 16, Integer.MAX_VALUE),
                dice.of(16, Integer.MAX_VALUE),
                dice.of(2, 32, Integer.MAX_VALUE),
                !dice.oneIn(4));
        long imageKeys = savesImage && !dice.oneIn(8) ? 2 : EngineSettings.DEFAULT.imageKeys();
        return new EngineSettings(scheduler, imageKeys, NanoClock.SYSTEM, index)
                .withDropStepKeys(dice.of(2, 16, 2048))
                .withLargeBytes(
                        volumeBytes == LARGE_VOLUME && keys < 1000 && dice.oneIn(3)
                                ? dice.of(600, 5000)
                                : Stave.MAX_VALUE_LENGTH)
                .withDelays(new Delays(
                        Delays.DEFAULT.idleNanos(),
                        dice.of(0L, Delays.DEFAULT.hintCheckNanos()),
                        Delays.DEFAULT.deletionPauseFactor(),
                        Delays.DEFAULT.closeNanos()))
                .withScrub(dice.oneIn(4) ? ScrubSettings.DEFAULT : new ScrubSettings(0, dice.of(1 << 10, 64 << 10)))
                .withWarmUp(new WarmUpSettings(dice.of(0, 2, 20), 1 << 10, kept -> spareMemory(), new WarmUpQueue()));
    }

    /** A machine with few processors has little memory too, and Windows does not report it. */
    long spareMemory() {
        return windows ? 0 : 1L << (12 + 2 * processors);
    }
}
