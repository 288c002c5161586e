package io.stave.engine.common;

import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.ZoneId;
import org.jspecify.annotations.Nullable;

/**
 * Logs to the platform logger {@code io.stave}, prefixing each message with the store's directory. Messages say what
 * happened; warnings and errors also say what to do.
 */
public final class StoreLog {

    /**
     * Created eagerly at the first open, although that is slow, because it cannot be created once the process has run
     * out of file descriptors. The logging backend may block, which in a class initializer pins a virtual thread.
     */
    private static volatile System.@Nullable Logger shared;

    private final System.Logger logger = sharedLogger();
    private final Path store;

    public StoreLog(Path store) {
        this.store = store;
    }

    private static System.Logger sharedLogger() {
        System.Logger found = shared;
        if (found == null) {
            found = System.getLogger("io.stave");
            shared = found;
        }
        return found;
    }

    /**
     * Preloads what the first log line needs. Formatting its date opens the time zone database, which would fail once
     * file descriptors have run out. This takes about 20 ms, so it is kept off the open path.
     */
    public static void prepare() {
        boolean unused = sharedLogger().isLoggable(Level.WARNING)
                && ZoneId.systemDefault().getRules() != null;
    }

    /** Logs data loss, or a failure that needs operator action. */
    public void error(String message, @Nullable Throwable cause) {
        log(Level.ERROR, message, cause);
    }

    /** Logs a problem that the store can continue despite. */
    public void warn(String message, @Nullable Throwable cause) {
        log(Level.WARNING, message, cause);
    }

    public void info(String message) {
        log(Level.INFO, message, null);
    }

    public void debug(String message, @Nullable Throwable cause) {
        log(Level.DEBUG, message, cause);
    }

    private void log(Level level, String message, @Nullable Throwable cause) {
        try {
            if (logger.isLoggable(level)) {
                logger.log(level, store + ": " + message, cause);
            }
        } catch (Throwable e) {
            // Logging can fail for lack of memory or file descriptors. That must not affect the store.
        }
    }
}
