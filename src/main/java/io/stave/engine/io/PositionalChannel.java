package io.stave.engine.io;

import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.LockOrder;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * Positional file I/O that interrupts cannot close (I13).
 *
 * <p>A {@code FileChannel} is closed for all threads when one of them is interrupted. An
 * {@code AsynchronousFileChannel} is not, and with a caller-runs executor it is fully synchronous: plain pread, pwrite
 * and fdatasync, as fast as a {@code FileChannel}. Results come from the future instead of a completion handler,
 * because the JDK clears the interrupt flag after calling a handler.
 */
final class PositionalChannel implements Closeable {

    private static final CallerRuns CALLER_RUNS = new CallerRuns();

    private final Path path;
    private final AsynchronousFileChannel channel;

    private PositionalChannel(Path path, AsynchronousFileChannel channel) {
        this.path = path;
        this.channel = channel;
    }

    static PositionalChannel open(Path path, OpenOption... options) throws IOException {
        return open(path, path, options);
    }

    /** Opens the file at {@code reached}, but reports it as {@code path} in messages. */
    static PositionalChannel open(Path path, Path reached, OpenOption... options) throws IOException {
        LockOrder.checkIo();
        try {
            // On Windows an executor gets a completion port and a thread per file; null selects the JDK's shared port.
            ExecutorService executor = WindowsFiles.IS_WINDOWS ? null : CALLER_RUNS;
            return new PositionalChannel(path, AsynchronousFileChannel.open(reached, Set.of(options), executor));
        } catch (IOException e) {
            throw FileErrors.named(path, e);
        }
    }

    /** Writes all remaining bytes, split into calls that suit the {@link PageCache}. */
    void write(ByteBuffer source, long position) throws IOException {
        LockOrder.checkIo();
        long at = position;
        boolean block = PageCache.isBlock(at, source.remaining());
        while (source.hasRemaining()) {
            int end = step(source, block ? source.remaining() : PageCache.next(at, source.remaining()));
            int written;
            try {
                written = writeOnce(source, at);
            } finally {
                source.limit(end);
            }
            if (written <= 0) {
                throw new IOException(path + ": wrote nothing at offset " + at);
            }
            at += written;
        }
    }

    /** Reads until the buffer is full or the file ends. */
    int read(ByteBuffer target, long position) throws IOException {
        LockOrder.checkIo();
        int total = 0;
        while (target.hasRemaining()) {
            int end = step(target, target.remaining());
            int read;
            try {
                read = readOnce(target, position + total);
            } finally {
                target.limit(end);
            }
            if (read < 0) {
                break;
            }
            total += read;
        }
        return total;
    }

    /** One system call. Heap bytes go through the shared pool, or the JDK would cache a buffer for each thread. */
    private int writeOnce(ByteBuffer source, long position) throws IOException {
        if (source.isDirect()) {
            return await(channel.write(source, position));
        }
        ByteBuffer copy = TransferBuffers.SHARED.acquire();
        try {
            int length = Math.min(source.remaining(), copy.capacity());
            copy.put(0, source, source.position(), length).limit(length);
            int written = await(channel.write(copy, position));
            source.position(source.position() + written);
            return written;
        } finally {
            TransferBuffers.SHARED.release(copy);
        }
    }

    /** One system call, as {@link #writeOnce}; returns -1 at the end of the file. */
    int readOnce(ByteBuffer target, long position) throws IOException {
        if (target.isDirect()) {
            return await(channel.read(target, position));
        }
        ByteBuffer copy = TransferBuffers.SHARED.acquire();
        try {
            int read = await(channel.read(copy.limit(Math.min(target.remaining(), copy.capacity())), position));
            target.put(copy.flip());
            return read;
        } finally {
            TransferBuffers.SHARED.release(copy);
        }
    }

    /** Lowers the limit to the size of one call. Returns the limit to restore. */
    private static int step(ByteBuffer buffer, int wanted) {
        int end = buffer.limit();
        buffer.limit(buffer.position() + wanted);
        return end;
    }

    /** Waits uninterruptibly. Only Windows completes I/O in another thread; elsewhere the future is already done. */
    private int await(Future<Integer> result) throws IOException {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return result.get();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw FileErrors.named(path, failure);
            }
            throw new IOException(path + ": " + e.getCause(), e.getCause());
        } finally {
            Interrupts.restore(interrupted);
        }
    }

    long length() throws IOException {
        try {
            return channel.size();
        } catch (IOException e) {
            throw FileErrors.named(path, e);
        }
    }

    void truncate(long length) throws IOException {
        LockOrder.checkIo();
        try {
            channel.truncate(length);
        } catch (IOException e) {
            throw FileErrors.named(path, e);
        }
    }

    /** Calls fdatasync, or fsync if {@code metadata} is set, as a directory requires. */
    void force(boolean metadata) throws IOException {
        LockOrder.checkIo();
        try {
            channel.force(metadata);
        } catch (IOException e) {
            throw new ForceFailedException(path.toString(), e);
        }
    }

    @Override
    public void close() throws IOException {
        try {
            channel.close();
        } catch (IOException e) {
            throw FileErrors.named(path, e);
        }
    }

    /** Runs each task in the submitting thread. */
    private static final class CallerRuns extends AbstractExecutorService {
        @Override
        public void execute(Runnable task) {
            task.run();
        }

        @Override
        public void shutdown() {
            // There are no threads to stop.
        }

        @Override
        public List<Runnable> shutdownNow() {
            return List.of();
        }

        @Override
        public boolean isShutdown() {
            return false;
        }

        @Override
        public boolean isTerminated() {
            return false;
        }

        @Override
        public boolean awaitTermination(long timeout, TimeUnit unit) {
            return false;
        }
    }
}
