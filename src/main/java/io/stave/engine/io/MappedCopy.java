package io.stave.engine.io;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Copies out of a file mapping so that a failed page is reported by the copy itself.
 *
 * <p>Java 17 abandons such a copy silently, and throws the {@link InternalError} only when the thread next calls into
 * the VM, which may be in the application. That is too late to fall back to another file.
 */
public final class MappedCopy {

    /** Marks both ends of the target, since a copy may run in either direction. Data that equals it only costs time. */
    private static final long UNWRITTEN = 0x9D3C_51E7_A6F0_482BL;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.nativeOrder());

    private MappedCopy() {}

    /**
     * Copies to the start of {@code target}. The caller must still verify the bytes.
     *
     * @throws InternalError if the disk failed or the file was truncated
     */
    public static void copy(ByteBuffer mapped, int offset, byte[] target, int length) {
        copy(mapped, offset, target, 0, length);
    }

    /** The same for the position of a buffer, which does not advance. */
    public static void copy(ByteBuffer mapped, int offset, ByteBuffer target, int length) {
        if (target.hasArray()) {
            copy(mapped, offset, target.array(), target.arrayOffset() + target.position(), length);
        } else {
            target.put(target.position(), mapped, offset, length);
            throwPendingError(length);
        }
    }

    /** Returns null if the range is outside the mapping or cannot be read. An ordinary read then reports that. */
    public static byte @Nullable [] tryCopy(Mapping mapping, int offset, int length) {
        if (offset < 0 || length > mapping.length() - offset) {
            return null;
        }
        try {
            byte[] bytes = new byte[length];
            copy(mapping.buffer(), offset, bytes, length);
            return bytes;
        } catch (InternalError e) {
            return null;
        }
    }

    private static void copy(ByteBuffer mapped, int offset, byte[] target, int at, int length) {
        boolean marked = length >= 2 * Long.BYTES;
        int tail = at + length - Long.BYTES;
        if (marked) {
            LONG.set(target, at, UNWRITTEN);
            LONG.set(target, tail, UNWRITTEN);
        }
        mapped.get(offset, target, at, length);
        if (!marked || (long) LONG.get(target, at) == UNWRITTEN || (long) LONG.get(target, tail) == UNWRITTEN) {
            throwPendingError(length);
        }
    }

    /**
     * Loads the first, middle and last byte of several ranges into the CPU cache, so that the misses overlap. A failed
     * page is left for the read that follows. The caller must consume the result, or the loads are optimized away.
     */
    public static int touch(ByteBuffer[] mapped, int[] starts, int[] ends, int count) {
        int sum = 0;
        try {
            for (int i = 0; i < count; i++) {
                sum += mapped[i].get(starts[i])
                        + mapped[i].get((starts[i] + ends[i]) >>> 1)
                        + mapped[i].get(ends[i] - 1);
            }
            throwPendingError(count);
        } catch (InternalError e) {
            return 0;
        }
        return sum;
    }

    /** Even compiled code calls into the VM for a nested array of variable length. */
    @SuppressWarnings("ReachabilityFenceUsage") // only keeps the allocation
    static void throwPendingError(int variable) {
        Reference.reachabilityFence(new byte[variable & 1][0]);
    }
}
