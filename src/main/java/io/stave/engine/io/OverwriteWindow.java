package io.stave.engine.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel.MapMode;
import org.jspecify.annotations.Nullable;

/**
 * A writable mapping of the part of a file being overwritten, which lets small writes skip the system call.
 *
 * <p>Unlike {@code write}, a store to a mapping cannot report an error, so this is used only for bytes that already
 * have disk space. Even then, a copy-on-write file system may need new space, or reading a page back may fail. The
 * store is then dropped and the JDK throws {@code InternalError}, possibly much later on Java 17. Each page is
 * therefore read back after the store. After the first failure, all writes go through the channel, which reports the
 * real error.
 *
 * <p>The window is one {@link PageCache} block, which takes a single page fault if it was written with one call.
 *
 * <p>Thread-safe, so that no store follows {@link #close}, which would crash the JVM (I9).
 */
final class OverwriteWindow implements Closeable {

    private static final int PAGE = 4096; // the minimum page size; larger pages are merely checked more than once

    /** On other systems, fsync is not guaranteed to cover writes made through a mapping. */
    private static final boolean FSYNC_COVERS_MAPPINGS =
            System.getProperty("os.name", "").startsWith("Linux");

    private final Mutex lock = new Mutex(LockRank.FILE);
    private final NamedFile file;
    private final PositionalChannel channel;

    @GuardedBy("lock")
    private @Nullable Mapping mapping;

    @GuardedBy("lock")
    private long start;

    @GuardedBy("lock")
    private boolean disabled = !FSYNC_COVERS_MAPPINGS;

    OverwriteWindow(NamedFile file, PositionalChannel channel) {
        this.file = file;
        this.channel = channel;
    }

    /** Overwrites existing bytes with the buffer's remaining content. */
    void write(ByteBuffer source, long position) throws IOException {
        lock.lock();
        try {
            long at = position;
            while (source.hasRemaining() && !disabled) {
                int stored = store(source, at);
                source.position(source.position() + stored);
                at += stored;
            }
            channel.write(source, at);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Writes as much as fits in the window at this offset, and returns the count. On failure, disables the window and
     * returns 0.
     */
    @GuardedBy("lock")
    private int store(ByteBuffer source, long at) {
        try {
            ByteBuffer mapped = mappingAt(at);
            int to = (int) (at - start);
            int count = Math.min(source.remaining(), mapped.capacity() - to);
            mapped.put(to, source, source.position(), count);
            if (verifyStored(source, mapped, to, count)) {
                return count;
            }
            // An InternalError may be pending. A native call forces it to be thrown here, where it is caught.
            long unused = channel.length();
        } catch (IOException | InternalError e) {
            // The channel write will report the error if it persists.
        }
        release();
        disabled = true;
        return 0;
    }

    /** Returns the mapping that covers this offset. */
    @GuardedBy("lock")
    private ByteBuffer mappingAt(long offset) throws IOException {
        Mapping present = mapping;
        if (present == null || offset < start || offset - start >= present.length()) {
            present = move(offset);
        }
        return present.buffer();
    }

    @GuardedBy("lock")
    private Mapping move(long offset) throws IOException {
        release();
        long length = channel.length();
        if (offset >= length) {
            throw new IOException(
                    file.path() + ": cannot overwrite at offset " + offset + " in a file of " + length + " bytes");
        }
        start = offset / PageCache.BLOCK * PageCache.BLOCK;
        Mapping moved = file.map(MapMode.READ_WRITE, start, Math.min(PageCache.BLOCK, length - start));
        mapping = moved;
        return moved;
    }

    /**
     * Checks that no page dropped the store, by reading back one nonzero byte per page. An all-zero range loses nothing
     * if the old bytes were zeros.
     */
    private static boolean verifyStored(ByteBuffer source, ByteBuffer mapped, int to, int count) {
        int shift = source.position() - to;
        for (int at = to; at < to + count; ) {
            int end = Math.min(to + count, (at / PAGE + 1) * PAGE);
            int seen = at;
            while (seen < end - 1 && source.get(seen + shift) == 0) {
                seen++;
            }
            if (mapped.get(seen) != source.get(seen + shift)) {
                return false;
            }
            at = end;
        }
        return true;
    }

    @GuardedBy("lock")
    private void release() {
        Mapping held = mapping;
        mapping = null;
        if (held != null) {
            held.release();
        }
    }

    @Override
    public void close() {
        lock.lock();
        try {
            disabled = true;
            release();
        } finally {
            lock.unlock();
        }
    }
}
