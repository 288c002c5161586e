package io.stave.engine.io;

import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Maps in a short-lived thread that is never interrupted. An interrupt during {@code FileChannel.map} can leak the new
 * mapping, which then holds its file's disk space until the process exits.
 *
 * <p>The handover would slow writers down, so it starts only once an interrupt has hit a mapping in this process. On
 * Windows it applies from the start, because a mapped file can be neither truncated nor deleted there.
 */
final class UninterruptibleMapper implements Mapper {

    private final Mapper mapper;

    private volatile boolean handOver;

    UninterruptibleMapper(Mapper mapper, boolean fromTheStart) {
        this.mapper = mapper;
        this.handOver = fromTheStart;
    }

    @Override
    public Mapping map(FileChannel channel, MapMode mode, long position, long length) throws IOException {
        if (handOver) {
            return mapInNewThread(channel, mode, position, length);
        }
        try {
            return mapper.map(channel, mode, position, length);
        } catch (ClosedByInterruptException e) {
            handOver = true;
            throw e;
        }
    }

    private Mapping mapInNewThread(FileChannel channel, MapMode mode, long position, long length) throws IOException {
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
