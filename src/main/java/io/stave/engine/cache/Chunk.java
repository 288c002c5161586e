package io.stave.engine.cache;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The unit in which the cache uses and reuses memory. It holds either a page of a {@link CacheIndex}, or a sequence of
 * entries, each padded to a multiple of 8 bytes:
 *
 * <pre>
 *  +----------------+------------------+-----------------+--------
 *  |  hash, 40 bits |  length, 24 bits |  label, 64 bits | record ...
 *  +----------------+------------------+-----------------+--------
 * </pre>
 *
 * <p>Only the writer of its shard changes it, except for {@link #compareAndSet}. Readers may race with that.
 */
final class Chunk {

    static final int MAX_BYTES = 128 << 10;
    static final int ENTRY_HEADER = 2 * Long.BYTES;

    private static final long LENGTH_MASK = (1L << CacheIndex.HASH_SHIFT) - 1;
    private static final VarHandle LONG = MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    private final ByteBuffer block;
    private final int start;

    /** Its number in its shard. */
    final int number;

    /** Where its entries end. */
    int used;

    /** Whether it is in the main queue. */
    boolean isMain;

    Chunk(ByteBuffer block, int start, int number) {
        this.block = block;
        this.start = start;
        this.number = number;
    }

    /** The size of the entry for a record. */
    static int size(int recordLength) {
        return ENTRY_HEADER + ((recordLength + Long.BYTES - 1) & -Long.BYTES);
    }

    /** Clears the bit that every slot has, so that a late {@link CacheIndex#touch} cannot take a header for a slot. */
    private static long header(long hash, int length) {
        return (hash & ~LENGTH_MASK & ~(1L << CacheIndex.HASH_SHIFT)) | length;
    }

    /** The hash of an entry, as far as the index uses it. */
    long hash(int offset) {
        return block.getLong(start + offset) & ~LENGTH_MASK;
    }

    int entrySize(int offset) {
        return size((int) (block.getLong(start + offset) & LENGTH_MASK));
    }

    long label(int offset) {
        return block.getLong(start + offset + Long.BYTES);
    }

    /** Copies the record of an entry, and returns true, if that is the expected one. */
    boolean read(int offset, long hash, long label, byte[] into, int length) {
        if (block.getLong(start + offset) != header(hash, length) || label(offset) != label) {
            return false;
        }
        block.get(start + offset + ENTRY_HEADER, into, 0, length);
        return true;
    }

    void write(int offset, long hash, long label, byte[] record) {
        block.putLong(start + offset, header(hash, record.length));
        block.putLong(start + offset + Long.BYTES, label);
        block.put(start + offset + ENTRY_HEADER, record);
    }

    void copy(int offset, Chunk target, int targetOffset) {
        target.block.put(target.start + targetOffset, block, start + offset, entrySize(offset));
    }

    // As a page of the index.

    long word(int offset) {
        return (long) LONG.getAcquire(block, start + offset);
    }

    void setWord(int offset, long word) {
        LONG.setRelease(block, start + offset, word);
    }

    void compareAndSet(int offset, long expected, long word) {
        boolean unused = LONG.compareAndSet(block, start + offset, expected, word);
    }
}
