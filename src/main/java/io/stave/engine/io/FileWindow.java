package io.stave.engine.io;

import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A sliding read buffer for sequential file scans, which reads each byte once.
 *
 * <p>It copies with {@link ReadableFile#read} instead of exposing a mapping, because an I/O error while checksumming a
 * mapped page would crash the JVM (I9). The buffer is on the heap and no larger than the range being read, so
 * {@link #close} is optional. Reusable across files to avoid reallocation. Not thread-safe.
 */
public final class FileWindow {

    /**
     * The window size, unless a longer range is loaded or retained. Small enough to fit in the CPU cache and to avoid a
     * G1 humongous allocation.
     */
    public static final int CAPACITY = 256 * 1024;

    /** The window grows up to this size to hold on to the bytes that were passed to {@link #keep}. */
    private static final int MAX_KEPT = 1024 * 1024;

    private static final ByteBuffer EMPTY = allocate(0);

    private ByteBuffer buffer = EMPTY;

    /** The last buffer that was allocated, so that a closed window can reuse it without keeping it alive. */
    private WeakReference<ByteBuffer> reusable = new WeakReference<>(EMPTY);

    private @Nullable ReadableFile file;
    private long limit;
    private long start;
    private int filled;

    /** Bytes from this offset onward are retained when the window slides. */
    private long retainFrom;

    /** Switches to the first {@code newLimit} bytes of a file, which may be shorter than that. */
    public void open(ReadableFile newFile, long newLimit) {
        file = newFile;
        limit = newLimit;
        start = 0;
        filled = 0;
        retainFrom = Long.MAX_VALUE;
        buffer = Objects.requireNonNullElse(reusable.get(), EMPTY);
    }

    /**
     * Drops the reference to the file without closing it. The buffer is reused unless it is garbage collected first.
     */
    public void close() {
        file = null;
        limit = 0;
        filled = 0;
        buffer = EMPTY;
    }

    /**
     * Loads {@code length} bytes at {@code offset}, and reads ahead.
     *
     * @return false if the range extends past the limit or the end of the file
     */
    public boolean load(long offset, int length) throws IOException {
        if (offset >= start && offset + length <= start + filled) {
            return true;
        }
        if (offset + length > limit) {
            return false;
        }
        slide(offset, length);
        return offset + length <= end();
    }

    /**
     * Retains the bytes from {@code offset} onward during later loads, as long as they fit. Replaces the previous
     * call's offset.
     */
    public void keep(long offset) {
        retainFrom = offset;
    }

    /** Whether the window starts at or before {@code offset}. */
    public boolean reachesBackTo(long offset) {
        return start <= offset;
    }

    /** The window's little-endian buffer, for absolute access. Any {@link #load} may replace it. */
    public ByteBuffer buffer() {
        return buffer;
    }

    /** Translates a file offset to a position in {@link #buffer()}. */
    public int position(long offset) {
        return (int) (offset - start);
    }

    /** The file offset just past the last loaded byte. */
    public long end() {
        return start + filled;
    }

    private void slide(long offset, int length) throws IOException {
        ReadableFile source = Objects.requireNonNull(file, "open a file first");
        boolean keeps = retainFrom >= start
                && retainFrom < offset
                && offset + length - retainFrom <= Math.max(MAX_KEPT, buffer.capacity());
        long from = keeps ? retainFrom : offset;
        ByteBuffer target = bufferFor((int) (offset + length - from), limit - from);
        int stays = from >= start && from < end() ? (int) (end() - from) : 0;
        if (stays > 0) {
            target.put(0, buffer, position(from), stays);
        }
        buffer = target;
        start = from;
        filled = stays;
        long wanted = Math.min(target.capacity(), limit - from);
        target.limit((int) wanted).position(stays);
        try {
            filled = stays + Math.max(0, source.read(target, from + stays));
        } finally {
            target.clear();
        }
    }

    /** Returns the current buffer or a larger one. The size doubles, so that a growing file causes few allocations. */
    private ByteBuffer bufferFor(int needed, long remaining) {
        int capacity = buffer.capacity();
        if (capacity >= Math.max(needed, Math.min(CAPACITY, remaining))) {
            return buffer;
        }
        long size = needed <= CAPACITY
                ? Math.min(CAPACITY, Math.max(remaining, 2L * capacity))
                : Math.max(needed, Math.min(remaining, capacity + Math.min(capacity, MAX_KEPT)));
        ByteBuffer larger = allocate((int) size);
        reusable = new WeakReference<>(larger);
        return larger;
    }

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
