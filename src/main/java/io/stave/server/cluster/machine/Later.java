package io.stave.server.cluster.machine;

import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** Runs what waits for its time. With up to two processors the JDK would start a thread for each step. */
final class Later {

    /** It grows, for a step may wait for the disk. */
    private static final Executor THREADS =
            Executors.newCachedThreadPool(new DefaultThreadFactory("stave-later", true));

    private Later() {}

    static void run(long millis, Runnable step) {
        CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS, THREADS)
                .execute(step);
    }
}
