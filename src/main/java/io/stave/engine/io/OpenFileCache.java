package io.stave.engine.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a bounded number of files open for reading, and evicts the one that was opened first. Tracking use would gain
 * little: reopening a file is cheap compared with the disk read that follows.
 *
 * <p>Thread-safe. Descriptors are reference-counted, so closing one neither waits for a read nor fails it (I11).
 */
final class OpenFileCache {

    /** The cache of the process. It leaves most descriptors to writers and the application. */
    static final OpenFileCache SHARED = new OpenFileCache((int) Math.min(4096, FileHandles.limit() / 32));

    private final int capacity;
    private final Queue<Descriptor> oldestFirst = new ConcurrentLinkedQueue<>();
    private final AtomicInteger size = new AtomicInteger();

    /** Opens one particular file, as often as needed. */
    interface Opener {
        PositionalChannel open() throws IOException;
    }

    OpenFileCache(int capacity) {
        this.capacity = capacity;
    }

    /** Returns a file that is opened on its first read. The caller must close it. */
    CachedFile file(Opener opener) {
        return new CachedFile(opener);
    }

    private void trimTo(int maxSize) {
        while (size.get() > maxSize) {
            Descriptor oldest = oldestFirst.peek();
            if (oldest == null) {
                return;
            }
            evict(oldest);
        }
    }

    private void evict(@Nullable Descriptor descriptor) {
        if (descriptor != null && oldestFirst.remove(descriptor)) {
            size.decrementAndGet();
            descriptor.evicted = true;
            descriptor.release();
        }
    }

    /** A file that holds a descriptor while the cache has room for it. */
    final class CachedFile {
        private final Opener opener;
        private final AtomicReference<@Nullable Descriptor> current = new AtomicReference<>();
        private volatile boolean closed;

        private CachedFile(Opener opener) {
            this.opener = opener;
        }

        /** Like {@link ReadableFile#read}. */
        int read(ByteBuffer target, long position) throws IOException {
            Descriptor descriptor = current.get();
            if (descriptor == null || !descriptor.tryRetain()) {
                descriptor = open();
            }
            try {
                return descriptor.channel.read(target, position);
            } finally {
                descriptor.release();
            }
        }

        private Descriptor open() throws IOException {
            Descriptor opened;
            try {
                opened = new Descriptor(opener.open());
            } catch (NoSuchFileException | AccessDeniedException e) {
                throw e;
            } catch (IOException e) {
                // Probably out of descriptors; Java exposes no error code. Reads can do without them, writes cannot.
                trimTo(0);
                throw e;
            }
            oldestFirst.add(opened);
            size.incrementAndGet();
            evict(current.getAndSet(opened));
            if (closed) {
                evict(opened);
            }
            trimTo(capacity);
            return opened;
        }

        /** Closes the descriptor once the reads in flight have ended. A later read leaves nothing open. */
        void close() {
            closed = true;
            evict(current.get());
        }
    }

    private static final class Descriptor {
        final PositionalChannel channel;

        /** Keeps overlapping reads from holding the descriptor open indefinitely. */
        volatile boolean evicted;

        /** Initially one for the cache and one for the read that opened the file. */
        private final AtomicInteger references = new AtomicInteger(2);

        Descriptor(PositionalChannel channel) {
            this.channel = channel;
        }

        boolean tryRetain() {
            return !evicted && references.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
        }

        void release() {
            if (references.decrementAndGet() == 0) {
                try {
                    channel.close();
                } catch (IOException e) {
                    // Harmless, since the file was only read.
                }
            }
        }
    }
}
