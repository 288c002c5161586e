package io.stave.engine.format.compression;

import java.nio.ByteBuffer;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * The direct buffers through which values are copied to and from zstd.
 *
 * <p>zstd-jni's array methods run in a JNI critical region. Before JDK 22 that blocks G1, and a thread that needs a
 * collection meanwhile can get an {@link OutOfMemoryError} in a half-empty heap. The buffers are reused, never left to
 * the collector, and small, so long values are streamed. The pool is lock-free (I11).
 */
final class StagingBuffers {

    /** The capacity of each buffer, in bytes. */
    static final int LENGTH = 16 << 10;

    private static final Queue<StagingBuffers> FREE = new ConcurrentLinkedQueue<>();

    final ByteBuffer input = ByteBuffer.allocateDirect(LENGTH);
    final ByteBuffer output = ByteBuffer.allocateDirect(LENGTH);

    private StagingBuffers() {}

    /** Returns buffers with arbitrary content, to be released at most once. */
    static StagingBuffers acquire() {
        StagingBuffers free = FREE.poll();
        return free == null ? new StagingBuffers() : free;
    }

    /** Replaces the input with as much of a range as fits, and returns the offset of the remainder. */
    int fill(byte[] source, int from, int to) {
        int length = Math.min(LENGTH, to - from);
        input.clear().put(source, from, length).flip();
        return from + length;
    }

    void release() {
        FREE.add(this);
    }
}
