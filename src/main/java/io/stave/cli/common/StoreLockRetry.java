package io.stave.cli.common;

import io.stave.StoreLockedException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * Retries opening a locked store, so that concurrent commands run one after another.
 *
 * <p>A command holds the lock for about a second, or a few on a busy machine. A process that has held it for longer is
 * assumed to be a long-running application, which is not worth waiting for.
 */
final class StoreLockRetry {

    private static final Duration MAX_HOLD_TIME = Duration.ofSeconds(10);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private StoreLockRetry() {}

    /** Opens the store as soon as it is unlocked. Calls {@code refused} before each retry. */
    static <T> T await(Supplier<T> open, Runnable refused) {
        Instant began = Instant.now();
        Instant lastNamed = began;
        while (true) {
            try {
                return open.get();
            } catch (StoreLockedException e) {
                Instant now = Instant.now();
                lastNamed = e.since().isPresent() ? now : lastNamed;
                Instant since = e.since().orElse(lastNamed);
                boolean ownProcess =
                        e.pid().orElse(0) == ProcessHandle.current().pid();
                if (ownProcess || now.isAfter(since.plus(MAX_HOLD_TIME)) || now.isAfter(began.plus(TIMEOUT))) {
                    throw e;
                }
                refused.run();
                LockSupport.parkNanos(RETRY_DELAY_NANOS);
            }
        }
    }
}
