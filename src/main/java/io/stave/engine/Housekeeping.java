package io.stave.engine;

import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.image.ImageSaver;
import io.stave.engine.io.LockLostException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import io.stave.engine.stats.StatsFile;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/**
 * Once per second, checks the process lock, whose loss appends would not notice, paces the keydir image, and updates
 * the STATS file.
 */
record Housekeeping(
        StoreDirectory directory, StatsFile statsFile, ImageSaver imageSaver, BackgroundErrorHandler errorHandler) {

    private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Returns the delay until the next whole second, so that all stores share one wake-up. */
    long run() {
        try {
            directory.keepLock();
            imageSaver.tick();
            if (statsFile.update()) {
                errorHandler.recoverable().succeeded(Work.STATS);
            }
        } catch (LockLostException e) {
            errorHandler.fail(e);
        } catch (IOException | RuntimeException | Error e) {
            errorHandler.recoverable().failed(Work.STATS, e);
        }
        return PERIOD_NANOS - Platform.nanoTime() % PERIOD_NANOS;
    }
}
