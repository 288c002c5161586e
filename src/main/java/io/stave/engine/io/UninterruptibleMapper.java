package io.stave.engine.io;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Maps in a short-lived thread that is never interrupted. An interrupt during {@code FileChannel.map} can leak the new
 * mapping, and on Windows its file could then be neither truncated nor deleted until the process exits.
 */
final class UninterruptibleMapper implements Mapper {

    private final Mapper mapper;

    UninterruptibleMapper(Mapper mapper) {
        this.mapper = mapper;
    }

    @Override
    public Mapping map(FileChannel channel, MapMode mode, long position, long length) throws IOException {
        CompletableFuture<Mapping> result = new CompletableFuture<>();
        Runnable task = () -> {
            try {
                result.complete(mapper.map(channel, mode, position, length));
            } catch (IOException | RuntimeException | Error e) {
                result.completeExceptionally(e);
            }
        };
        Thread thread = new Thread(task, "stave-map");
        thread.setDaemon(true);
        thread.start();
        try {
            return result.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw failure;
            }
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw e.getCause() instanceof RuntimeException failure ? failure : e;
        }
    }
}
