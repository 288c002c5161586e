package io.stave.simulation;

import io.stave.StaveException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.lock.ControlledThread;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/** Silences the store's log, and keeps the first exception in it that no fault of the disk explains. */
final class LoggedBugs extends Handler implements AutoCloseable {

    private final Simulation run;
    private final Logger logger = Logger.getLogger("io.stave");
    private final @Nullable Level level = logger.getLevel();
    private final boolean usedParents = logger.getUseParentHandlers();
    private @Nullable Throwable first;

    LoggedBugs(Simulation run) {
        this.run = run;
        logger.setLevel(Level.ALL);
        logger.setUseParentHandlers(false);
        logger.addHandler(this);
    }

    @Nullable
    Throwable first() {
        return first;
    }

    @Override
    public void publish(LogRecord record) {
        run.trace(() -> record.getMessage() + (record.getThrown() == null ? "" : ": " + record.getThrown()));
        if (record.getLevel() == Level.WARNING && Thread.currentThread() instanceof ControlledThread) {
            run.warnings.add(record.getMessage());
        }
        if (first == null && Thread.currentThread() instanceof ControlledThread && isBug(record.getThrown())) {
            first = record.getThrown();
        }
    }

    private boolean isInjected(@Nullable String message) {
        return ErrorDrill.INJECTED.equals(message)
                || (run.scheduler.refusedThreads > 0 && "unable to create a thread".equals(message));
    }

    private boolean isBug(@Nullable Throwable thrown) {
        boolean expected = thrown instanceof IOException
                || thrown instanceof UncheckedIOException
                || thrown instanceof StaveException
                || thrown instanceof BadHintException
                || (thrown instanceof OutOfMemoryError && isInjected(thrown.getMessage()));
        return thrown != null && (!expected || isBug(thrown.getCause()));
    }

    @Override
    public void flush() {}

    @Override
    public void close() {
        logger.removeHandler(this);
        logger.setUseParentHandlers(usedParents);
        logger.setLevel(level);
    }
}
