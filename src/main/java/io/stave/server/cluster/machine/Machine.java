package io.stave.server.cluster.machine;

import io.stave.Options;
import io.stave.Stave;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** What a node asks of its machine: the time, what is to be done later, and what is about the disk. */
public interface Machine {

    /** What the machine's clock says, in milliseconds since 1970; may be wrong, and may jump. */
    long millis();

    /** Its monotonic clock, as {@link System#nanoTime} has it. */
    default long nanos() {
        return System.nanoTime();
    }

    /** Does something later, on another thread. */
    default void after(long millis, Runnable step) {
        Later.run(millis, step);
    }

    /** Completes an answer with something else if it is not there in time. */
    default <T extends @Nullable Object> void limit(CompletableFuture<T> answer, long millis, T otherwise) {
        var unused = answer.completeOnTimeout(otherwise, millis, TimeUnit.MILLISECONDS);
    }

    /** How many bytes this process may still write. */
    long usableBytes() throws IOException;

    /** How many bytes the disk has. */
    long totalBytes() throws IOException;

    /** Whether there is a store, or anything else. */
    default boolean has(Path path) {
        return Files.exists(path);
    }

    /** Opens a store. */
    default Stave open(Path directory, Options options) {
        return Stave.open(directory, options);
    }

    /** The real one. */
    static Machine of(Path directory) {
        return new Machine() {
            @Override
            public long millis() {
                return System.currentTimeMillis();
            }

            private volatile @Nullable FileStore disk;

            /** Finding it takes reading the table of mounts. It asks for the space of the directory each time. */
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
