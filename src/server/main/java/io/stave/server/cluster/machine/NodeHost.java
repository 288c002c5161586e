package io.stave.server.cluster.machine;

import io.stave.Options;
import io.stave.Stave;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A node's access to its host's clocks, timers and disk, which simulations replace. */
public interface NodeHost {

    /** The wall clock in epoch milliseconds. It may be wrong, and may jump. */
    long millis();

    /** The monotonic clock, like {@link System#nanoTime}. */
    default long nanos() {
        return System.nanoTime();
    }

    /** Runs a task on another thread after a delay. */
    default void schedule(long millis, Runnable step) {
        DelayScheduler.run(millis, step);
    }

    /** Completes a future with a fallback value if it times out. */
    default <T extends @Nullable Object> void completeOnTimeout(CompletableFuture<T> future, long millis, T otherwise) {
        var unused = future.completeOnTimeout(otherwise, millis, TimeUnit.MILLISECONDS);
    }

    /** The disk space available to this process. */
    long usableBytes() throws IOException;

    /** The size of the disk. */
    long totalBytes() throws IOException;

    default boolean exists(Path path) {
        return Files.exists(path);
    }

    default Stave open(Path directory, Options options) {
        return Stave.open(directory, options);
    }

    /** Opens a replica's data store. Logs and hand-offs use {@link #open}. */
    default Stave openReplica(Path directory, Options options) {
        return Stave.open(directory, options);
    }

    /** The real host, with the disk that holds {@code directory}. */
    static NodeHost of(Path directory) {
        return of(directory, Options.defaults().scrubPeriod(), 0);
    }

    /** The same, with the scrub period of all its stores, and the size of the cache that its replicas share. */
    static NodeHost of(Path directory, Duration scrubPeriod, long cacheBytes) {
        return new NodeHost() {
            @Override
            public Stave open(Path store, Options options) {
                return Stave.open(store, options.scrubPeriod(scrubPeriod));
            }

            @Override
            public Stave openReplica(Path store, Options options) {
                return open(store, options.cacheBytes(cacheBytes).cacheName(directory.toString()));
            }

            @Override
            public long millis() {
                return System.currentTimeMillis();
            }

            private volatile @Nullable FileStore disk;

            // Cached, because the lookup reads the mount table. The free space is still queried on each call.
            private FileStore disk() throws IOException {
                FileStore known = disk;
                if (known == null) {
                    known = Files.getFileStore(directory);
                    disk = known;
                }
                return known;
            }

            @Override
            public long usableBytes() throws IOException {
                return disk().getUsableSpace();
            }

            @Override
            public long totalBytes() throws IOException {
                return disk().getTotalSpace();
            }
        };
    }
}
