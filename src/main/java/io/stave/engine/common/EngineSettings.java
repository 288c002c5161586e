package io.stave.engine.common;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a store that are not public options.
 *
 * @param scheduler null to run background work on the calling threads, which makes simulations deterministic
 * @param eagerKeys the maximum number of hint entries that an open loads before it returns
 */
public record EngineSettings(@Nullable Scheduler scheduler, long eagerKeys) {

    public static final EngineSettings DEFAULT = new EngineSettings(Scheduler.SHARED, 250_000);
    public static final EngineSettings INLINE = new EngineSettings(null, DEFAULT.eagerKeys);

    public static EngineSettings of(boolean inline) {
        return inline ? INLINE : DEFAULT;
    }

    public EngineSettings withEagerKeys(long keys) {
        return new EngineSettings(scheduler, keys);
    }

    public boolean inline() {
        return scheduler == null;
    }

    /** Creates a worker whose {@code duty} returns the delay in nanoseconds until its next run. */
    public Worker worker(String name, BackgroundErrorHandler errorHandler, LongSupplier duty) {
        return new Worker(name, errorHandler, scheduler, duty);
    }
}
