package io.stave.engine.io;

import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A window that slides over a file and shows any range of it that fits in memory; for reading a file from front to
 * back, each byte once.
 *
 * <p>Reads go through {@link ReadableFile#read} and never through a mapping, so what is in the window is a copy that
 * may be passed to a checksum intrinsic (I9). The window is on the heap and no larger than the range being read, so it
 * may be abandoned without {@link #close}. Reusable for other files, to save the allocation; not thread-safe.
 */
public final class FileWindow {

    /**
     * The bytes visible at a time, unless a longer range is requested or kept. Small enough for the processor's cache,
     * and for G1 to allocate as an ordinary object.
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

    /** The bytes from this offset on stay in the window. */
    private long kept;

    /** Turns to the first {@code newLimit} bytes of a file; a shorter file ends where it ends. */
    public void open(ReadableFile newFile, long newLimit) {
        file = newFile;
        limit = newLimit;
        start = 0;
        filled = 0;
        kept = Long.MAX_VALUE;
        buffer = Objects.requireNonNullElse(reusable.get(), EMPTY);
    }

    /** Forgets the file, which stays open. The memory is reused unless it is garbage collected first. */
    public void close() {
        file = null;
        limit = 0;
        filled = 0;
        buffer = EMPTY;
    }

    /**
     * Makes {@code length} bytes from {@code offset} on visible, and more behind them.
     *
     * @return false if the limit or the end of the file comes first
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
     * Keeps the bytes from {@code offset} on in the window, as long as there is space for them beside what is loaded;
     * until the next call.
     */
    public void keep(long offset) {
        kept = offset;
    }

    /** Whether the window begins at {@code offset} or before it. */
    public boolean reachesBackTo(long offset) {
        return start <= offset;
    }

    /** The memory of the window, little-endian, for absolute access. Each {@link #load} may replace it. */
    public ByteBuffer buffer() {
        return buffer;
    }

    /** Where the byte at {@code offset} of the file lies in {@link #buffer()}. */
    public int position(long offset) {
        return (int) (offset - start);
    }

    /** The offset after the last visible byte. */
    public long end() {
        return start + filled;
    }

    private void slide(long offset, int length) throws IOException {
        ReadableFile source = Objects.requireNonNull(file, "open a file first");
        boolean keeps =
                kept >= start && kept < offset && offset + length - kept <= Math.max(MAX_KEPT, buffer.capacity());
        long from = keeps ? kept : offset;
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

    /** Returns the present buffer, or a larger one. Doubles, so that a growing file causes few allocations. */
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
