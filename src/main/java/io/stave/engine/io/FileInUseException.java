package io.stave.engine.io;

import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.io.Serial;
import java.nio.file.FileSystemException;
import java.util.concurrent.TimeUnit;

/**
 * Windows refused to replace, delete or truncate a file because it is open or mapped elsewhere. The operation had no
 * effect and may be retried.
 */
public final class FileInUseException extends FileSystemException {

    @Serial
    private static final long serialVersionUID = 1L;

    /** Virus scanners, indexers and read-only stores hold a file for much less. */
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(32);

    /** A file operation that can be repeated. */
    @FunctionalInterface
    public interface Attempt {
        void run() throws IOException;
    }

    /**
     * Creates the exception.
     *
     * @param file the file that could not be changed
     * @param reason the operating system's message
     */
    public FileInUseException(String file, String reason) {
        super(file, null, reason + "; another program may have the file open");
    }

    /**
     * Runs an operation, and retries it for up to five seconds while its file is in use. An interrupt does not end the
     * wait, and the flag is preserved (I13).
     *
     * @throws FileInUseException if the file is still in use after the timeout
     */
    public static void retry(Attempt attempt) throws IOException {
        long start = Platform.nanoTime();
        for (long pause = MIN_PAUSE_NANOS; ; pause = Math.min(2 * pause, MAX_PAUSE_NANOS)) {
            try {
                attempt.run();
                return;
            } catch (FileInUseException e) {
                if (Platform.nanoTime() - start >= TIMEOUT_NANOS) {
                    throw e;
                }
            }
            Interrupts.sleepThrough(pause);
        }
    }
}
