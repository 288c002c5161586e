package io.stave.server.cluster.machine;

import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * Shared scheduler for delayed tasks. With two or fewer processors, the JDK's default would start a thread per task.
 */
final class DelayScheduler {

    /** Unbounded, because a task may block on disk I/O. */
    private static final Executor THREADS =
            Executors.newCachedThreadPool(new DefaultThreadFactory("stave-later", true));

    private DelayScheduler() {}

    static void run(long millis, Runnable step) {
        CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS, THREADS)
                .execute(step);
    }
}
