package io.stave.engine.common;

import io.stave.Options;
import io.stave.internal.Constants;
import java.util.function.LongSupplier;

/**
 * The settings of a store that are not public options.
 *
 * @param imageKeys the number of keys from which a store saves a keydir image
 * @param clock paces merges and writers, and times the queue of transactions
 * @param dropStepKeys the number of keys in one step of finishing a drop
 * @param largeBytes in a batch or transaction, longer values become blobs. Records that are an eighth longer together
 *     are copied off-heap
 */
public record EngineSettings(
        Scheduler scheduler,
        long imageKeys,
        NanoClock clock,
        IndexSettings index,
        int dropStepKeys,
        int largeBytes,
        WarmUpSettings warmUp,
        Delays delays,
        ScrubSettings scrub) {

    public static final EngineSettings DEFAULT =
            new EngineSettings(Scheduler.SHARED, 250_000, NanoClock.SYSTEM, IndexSettings.DEFAULT);

    /** The conditions of a step of this size hold the writers' lock for under 1 ms. */
    public EngineSettings(Scheduler scheduler, long imageKeys, NanoClock clock, IndexSettings index) {
        this(
                scheduler,
                imageKeys,
                clock,
                index,
                2048,
                Constants.MAX_VALUE_LENGTH,
                WarmUpSettings.DEFAULT,
                Delays.DEFAULT,
                ScrubSettings.DEFAULT);
    }

    public EngineSettings withImageKeys(long keys) {
        return new EngineSettings(scheduler, keys, clock, index, dropStepKeys, largeBytes, warmUp, delays, scrub);
    }

    public EngineSettings withIndex(IndexSettings other) {
        return new EngineSettings(scheduler, imageKeys, clock, other, dropStepKeys, largeBytes, warmUp, delays, scrub);
    }

    public EngineSettings withDropStepKeys(int keys) {
        return new EngineSettings(scheduler, imageKeys, clock, index, keys, largeBytes, warmUp, delays, scrub);
    }

    public EngineSettings withLargeBytes(int bytes) {
        return new EngineSettings(scheduler, imageKeys, clock, index, dropStepKeys, bytes, warmUp, delays, scrub);
    }

    public EngineSettings withWarmUp(WarmUpSettings other) {
        return new EngineSettings(scheduler, imageKeys, clock, index, dropStepKeys, largeBytes, other, delays, scrub);
    }

    public EngineSettings withDelays(Delays other) {
        return new EngineSettings(scheduler, imageKeys, clock, index, dropStepKeys, largeBytes, warmUp, other, scrub);
    }

    public EngineSettings withScrub(ScrubSettings other) {
        return new EngineSettings(scheduler, imageKeys, clock, index, dropStepKeys, largeBytes, warmUp, delays, other);
    }

    /** Turns off what the options do not allow. */
    public EngineSettings limitedBy(Options options) {
        return options.warmUp() ? this : withWarmUp(WarmUpSettings.OFF);
    }

    /** Creates a worker whose {@code duty} returns the delay in nanoseconds until its next run. */
    public Worker worker(String name, BackgroundErrorHandler errorHandler, LongSupplier duty) {
        return scheduler.worker(name, errorHandler, duty);
    }
}
