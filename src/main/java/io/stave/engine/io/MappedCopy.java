package io.stave.engine.io;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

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
     * Copies at least eight bytes to the start of {@code target}. The caller must still verify them.
     *
     * @throws InternalError if the disk failed or the file was truncated
     */
    @SuppressWarnings("ReachabilityFenceUsage") // only keeps the allocation
    public static void copy(ByteBuffer mapped, int offset, byte[] target, int length) {
        int tail = length - Long.BYTES;
        LONG.set(target, 0, UNWRITTEN);
        LONG.set(target, tail, UNWRITTEN);
        mapped.get(offset, target, 0, length);
        if ((long) LONG.get(target, 0) == UNWRITTEN || (long) LONG.get(target, tail) == UNWRITTEN) {
            // Even compiled code calls into the VM for a nested array of variable length.
            Reference.reachabilityFence(new byte[length & 1][0]);
        }
    }
}
