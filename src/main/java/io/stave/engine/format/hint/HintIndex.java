package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Tells which keys are in which block of a sorted hint, and is the only class that knows its layout. The blocks form
 * one or more runs of sorted entries. Each run has a fence for each of its blocks, and one behind the last:
 *
 * <pre>
 *   Index --> Run*, length u32, crc u32
 *   Run   --> number of blocks u32, Fence for each, Fence
 *   Fence --> offset u32, key length u16, key
 * </pre>
 *
 * <p>The first fence of a run has its first key, the last fence its last key. Any other has the shortest beginning of
 * its block's first key that is larger than the last key of the block before.
 *
 * <p>Of each such key only the first {@value #MOST_KEY} bytes are written, and kept in memory of what older releases
 * have written: with whole keys the index could be as long as all keys together. Where fences are equal therefore, only
 * the blocks tell which of them has a key. Immutable.
 */
final class HintIndex {

    /** Behind the runs: their length in bytes, and the checksum of both. */
    static final int TAIL_LENGTH = 4 + 4;

    /** The most bytes of a key in a fence. */
    static final int MOST_KEY = 256;

    private static final int FENCE_LENGTH = 4 + 2;

    /** The longest fence that any release writes. */
    static final int MAX_FENCE = FENCE_LENGTH + HintFormat.MAX_KEY;

    /** The fences, one after the other. */
    private final ByteBuffer bytes;

    /**
     * Where each fence begins. Below, the number of the first fence of each run, and behind the last run the number of
     * all fences.
     */
    private final int[] fences;

    private final int[] firstFences;

    private HintIndex(ByteBuffer bytes, int[] fences, int[] firstFences) {
        this.bytes = bytes;
        this.fences = fences;
        this.firstFences = firstFences;
    }

    private static ByteBuffer allocate(int length) {
        return ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Returns a buffer with the same bytes and space for {@code length} more. */
    private static ByteBuffer reserve(ByteBuffer bytes, int length) {
        return bytes.remaining() >= length
                ? bytes
                : allocate(Math.max(2 * bytes.capacity(), bytes.position() + length))
                        .put(bytes.flip());
    }

    /** Collects fences while blocks are written. */
    static final class Builder {
        private ByteBuffer bytes = allocate(1 << 10);
        private int run;
        private int blocks;
        private boolean shortened;

        void beginRun() {
            run = bytes.position();
            blocks = 0;
            bytes = reserve(bytes, 4).putInt(0);
        }

        /** The next block of the run begins at {@code offset}. */
        void block(long offset, ByteBuffer key, int keyPosition, int keyLength) {
            fence(offset, key, keyPosition, keyLength);
            bytes.putInt(run, ++blocks);
        }

        /** The run ends at {@code offset}, with this key. */
        void endRun(long offset, ByteBuffer key, int keyPosition, int keyLength) {
            fence(offset, key, keyPosition, keyLength);
        }

        private void fence(long offset, ByteBuffer key, int keyPosition, int keyLength) {
            int kept = Math.min(keyLength, MOST_KEY);
            shortened |= kept < keyLength;
            bytes = reserve(bytes, FENCE_LENGTH + kept).putInt((int) offset).putShort((short) kept);
            bytes.put(bytes.position(), key, keyPosition, kept).position(bytes.position() + kept);
        }

        /** Whether a key was too long for its fence. */
        boolean isShortened() {
            return shortened;
        }

        /** The whole index, from position to limit, but for its checksum. */
        ByteBuffer finish() {
            int length = bytes.position();
            return reserve(bytes, TAIL_LENGTH).putInt(length).putInt(0).flip();
        }
    }

    /** Takes the runs of an index as they are read, piece by piece. */
    static final class Parser {
        private ByteBuffer bytes = allocate(1 << 10);
        private int[] fences = new int[16];
        private int[] firstFences = new int[2];
        private int fence;
        private int run;

        /** How many fences of the present run are still to come. */
        private long left;

        /** Takes all that is whole from the position on; returns false if it makes no sense. */
        boolean take(ByteBuffer runs) {
            while (true) {
                if (left > 0) {
                    if (runs.remaining() < FENCE_LENGTH
                            || runs.remaining() < FENCE_LENGTH + keyLength(runs, runs.position())) {
                        return true;
                    }
                    takeFence(runs);
                } else if (runs.remaining() < 4) {
                    return true;
                } else {
                    int blocks = runs.getInt();
                    if (blocks <= 0) {
                        return false;
                    }
                    left = blocks + 1L;
                }
            }
        }

        private void takeFence(ByteBuffer runs) {
            int at = runs.position();
            int keyLength = keyLength(runs, at);
            int kept = Math.min(keyLength, MOST_KEY);
            if (fence == fences.length) {
                fences = Arrays.copyOf(fences, 2 * fence);
            }
            fences[fence++] = bytes.position();
            bytes = reserve(bytes, FENCE_LENGTH + kept).putInt(runs.getInt(at)).putShort((short) kept);
            bytes.put(runs.array(), at + FENCE_LENGTH, kept);
            runs.position(at + FENCE_LENGTH + keyLength);
            if (--left == 0) {
                if (++run == firstFences.length) {
                    firstFences = Arrays.copyOf(firstFences, 2 * run);
                }
                firstFences[run] = fence;
            }
        }

        /** Whether the last run is whole. */
        boolean isComplete() {
            return left == 0;
        }

        HintIndex finish() {
            return new HintIndex(
                    allocate(bytes.position()).put(bytes.flip()),
                    Arrays.copyOf(fences, fence),
                    Arrays.copyOf(firstFences, run + 1));
        }
    }

    private static int keyLength(ByteBuffer runs, int fence) {
        return Short.toUnsignedInt(runs.getShort(fence + 4));
    }

    /** The memory it takes, in bytes. */
    int length() {
        return bytes.capacity() + Integer.BYTES * (fences.length + firstFences.length);
    }

    /** How many runs there are. */
    int runs() {
        return firstFences.length - 1;
    }

    /** The number of the first fence of a run; {@code firstFence(run + 1) - 1} is that of the last one. */
    int firstFence(int run) {
        return firstFences[run];
    }

    /** Where the block of a fence begins, or the run ends. */
    long offset(int fence) {
        return Integer.toUnsignedLong(bytes.getInt(fences[fence]));
    }

    /** Compares the key of a fence with as much of another one as a fence would have of it. */
    int compare(int fence, byte[] key) {
        int at = fences[fence] + FENCE_LENGTH;
        int end = at + keyLength(bytes, fences[fence]);
        return Arrays.compareUnsigned(bytes.array(), at, end, key, 0, Math.min(key.length, MOST_KEY));
    }

    /** Whether keys that begin like this one may lie on both sides of the fence, which has no more of them. */
    boolean isUnsure(int fence, byte[] key) {
        return key.length >= MOST_KEY && compare(fence, key) == 0;
    }

    /**
     * The last of the fences from {@code first} to {@code last} whose key is not larger than {@code key}, or the first.
     */
    int find(int first, int last, byte[] key) {
        return find(first, last, key, 0);
    }

    /** The last of the fences from {@code first} to {@code last} whose key is surely smaller, or the first. */
    int findSmaller(int first, int last, byte[] key) {
        return find(first, last, key, -1);
    }

    private int find(int first, int last, byte[] key, int mostOrder) {
        int low = first;
        int high = last;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (Integer.signum(compare(middle, key)) <= mostOrder) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return low;
    }
}
