package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel.MapMode;
import org.jspecify.annotations.Nullable;

/**
 * The part of a file that is just being overwritten, mapped, so that writing a few bytes costs no system call.
 *
 * <p>Unlike {@code write}, a store into a mapping cannot report a failure. So it is used only for bytes that were
 * written before and have disk space. Even then a copy-on-write file system may need new space, and a disk may fail to
 * read a page back. The store is dropped then, and the JDK throws an {@code InternalError}, on Java 17 perhaps much
 * later. So each page is checked after the store. After the first failure of a store or mapping everything is written
 * through the channel, which reports what is wrong.
 *
 * <p>The window is a block of the {@link PageCache}: one page fault serves for all of it, if it was written in one
 * piece.
 *
 * <p>Thread-safe: nothing is stored after it was closed, which would kill the JVM (I9).
 */
final class OverwriteWindow implements Closeable {

    private static final int PAGE = 4096; // the smallest there is; larger ones are looked at more often than needed

    /** Elsewhere it is not certain that a force of the file takes what was stored along. */
    private static final boolean FORCED_WITH_THE_FILE =
            System.getProperty("os.name", "").startsWith("Linux");

    private final NamedFile file;
    private final PositionalChannel channel;

    // Guarded by this.
    private @Nullable Mapping mapping;
    private long start;
    private boolean useless = !FORCED_WITH_THE_FILE;

    OverwriteWindow(NamedFile file, PositionalChannel channel) {
        this.file = file;
        this.channel = channel;
    }

    /** Writes all that remains in the buffer over bytes that are there. */
    synchronized void write(ByteBuffer source, long position) throws IOException {
        long at = position;
        while (source.hasRemaining() && !useless) {
            int stored = store(source, at);
            source.position(source.position() + stored);
            at += stored;
        }
        channel.write(source, at);
    }

    /**
     * Stores as much as lies in the window at this offset, and returns how much that is; 0 if it is of no use any more.
     */
    private int store(ByteBuffer source, long at) {
        try {
            ByteBuffer mapped = at(at);
            int to = (int) (at - start);
            int count = Math.min(source.remaining(), mapped.capacity() - to);
            mapped.put(to, source, source.position(), count);
            if (arrived(source, mapped, to, count)) {
                return count;
            }
            // The error may be still to come: at the latest a call into native code has it thrown, and better here than
            // anywhere else.
            long unused = channel.length();
        } catch (IOException | InternalError e) {
            // The channel will say what is wrong, if it still is.
        }
        release();
        useless = true;
        return 0;
    }

    /** The mapping that shows this offset. */
    private ByteBuffer at(long offset) throws IOException {
        Mapping present = mapping;
        if (present == null || offset < start || offset - start >= present.length()) {
            present = move(offset);
        }
        return present.buffer();
    }

    private Mapping move(long offset) throws IOException {
        release();
        long length = channel.length();
        if (offset >= length) {
            throw new IOException(
                    file.path() + ": there is nothing to write over at offset " + offset + " of " + length);
        }
        start = offset / PageCache.BLOCK * PageCache.BLOCK;
        Mapping moved = file.map(MapMode.READ_WRITE, start, Math.min(PageCache.BLOCK, length - start));
        mapping = moved;
        return moved;
    }

    /**
     * Whether no page has dropped what was stored: one byte of each is enough. Zeros may have been there before, and
     * then nothing is lost.
     */
    private static boolean arrived(ByteBuffer source, ByteBuffer mapped, int to, int count) {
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

    private void release() {
        Mapping held = mapping;
        mapping = null;
        if (held != null) {
            held.release();
        }
    }

    @Override
    public synchronized void close() {
        useless = true;
        release();
    }
}
