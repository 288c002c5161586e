package io.stave.engine.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The fsync of a directory, which several threads change. The kernel reports an error to only one fsync, so another
 * that overlaps or follows it may succeed although its own change is lost (I8). Here they run one at a time, and all
 * fail after the first failure. Callers that have waited together share one. Thread-safe.
 */
public final class SharedSync {

    /** The system call. */
    public interface Sync {
        void run() throws IOException;
    }

    private final Sync sync;
    private final Mutex mutex = new Mutex(LockRank.FILE);
    private final AtomicLong started = new AtomicLong();

    /** The number of the last fsync that has succeeded. */
    @GuardedBy("mutex")
    private long succeeded;

    @GuardedBy("mutex")
    private @Nullable ForceFailedException failure;

    public SharedSync(Sync sync) {
        this.sync = sync;
    }

    /** Returns once an fsync has succeeded that started after this call. */
    public void force() throws IOException {
        long earlier = started.get();
        mutex.lock();
        try {
            if (failure != null) {
                // Not the same instance, which a caller may add to itself as suppressed.
                throw new ForceFailedException("the directory", failure);
            }
            if (succeeded <= earlier) {
                long number = started.incrementAndGet();
                sync.run();
                succeeded = number;
            }
        } catch (ForceFailedException e) {
            failure = failure == null ? e : failure;
            throw e;
        } finally {
            mutex.unlock();
        }
    }
}
