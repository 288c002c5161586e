package io.stave.engine.common;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a store that are not public options.
 *
 * @param scheduler null to run background work on the calling threads, which makes simulations deterministic
 * @param imageKeys the number of keys from which a store saves a keydir image
 * @param clock paces merges and writers
 */
public record EngineSettings(@Nullable Scheduler scheduler, long imageKeys, NanoClock clock, IndexSettings index) {

    public static final EngineSettings DEFAULT = new EngineSettings(Scheduler.SHARED, 250_000, NanoClock.SYSTEM);
    public static final EngineSettings INLINE = new EngineSettings(null, DEFAULT.imageKeys, NanoClock.SYSTEM);

    public EngineSettings(@Nullable Scheduler scheduler, long imageKeys, NanoClock clock) {
        this(scheduler, imageKeys, clock, scheduler == null ? IndexSettings.EAGER : IndexSettings.DEFAULT);
    }

    public static EngineSettings of(boolean inline) {
        return inline ? INLINE : DEFAULT;
    }

    public EngineSettings withImageKeys(long keys) {
        return new EngineSettings(scheduler, keys, clock, index);
    }

    public EngineSettings withIndex(IndexSettings other) {
        return new EngineSettings(scheduler, imageKeys, clock, other);
    }

    public boolean inline() {
        return scheduler == null;
    }

    /** Creates a worker whose {@code duty} returns the delay in nanoseconds until its next run. */
    public Worker worker(String name, BackgroundErrorHandler errorHandler, LongSupplier duty) {
        return new Worker(name, errorHandler, scheduler, duty);
    }
}
