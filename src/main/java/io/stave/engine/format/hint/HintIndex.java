package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The block index of a sorted hint file, and its on-disk layout. The blocks form one or more sorted runs. Each run has
 * one fence per block, plus a final fence:
 *
 * <pre>
 *   Index --> Run*, length u32, crc u32
 *   Run   --> number of blocks u32, Fence for each, Fence
 *   Fence --> offset u32, key length u16, key
 * </pre>
 *
 * <p>A run's first and last fences hold its first and last keys. Every other fence holds the shortest prefix of its
 * block's first key that is greater than the previous block's last key.
 *
 * <p>Fence keys are truncated to {@value #MAX_FENCE_KEY} bytes, both when written and when loaded from files of older
 * releases. Otherwise the index could be as large as all keys together. Where truncated fences are equal, a lookup must
 * read the blocks. Immutable.
 */
@SuppressWarnings("ByteBufferBackingArray") // whole heap buffers, so their array offset is 0
final class HintIndex {

    /** The trailer after the runs: their length, and a checksum over the runs and that length. */
    static final int TAIL_LENGTH = 4 + 4;

    /** The maximum key length in a fence. */
    static final int MAX_FENCE_KEY = 256;

    private static final int FENCE_LENGTH = 4 + 2;

    /** The longest fence that any release writes. */
    static final int MAX_FENCE = FENCE_LENGTH + HintFormat.MAX_KEY;

    /** The concatenated fence keys. */
    private final ByteBuffer bytes;

    /** The position of each fence's key, followed by the end of the last. */
    private final int[] fences;

    private final int[] offsets;

    /** The number of each run's first fence, followed by the total fence count. */
    private final int[] firstFences;

    /** The fence keys of each run. */
    private final AbbreviatedKeys[] abbreviated;

    private HintIndex(ByteBuffer bytes, int[] fences, int[] offsets, int[] firstFences) {
        this.bytes = bytes;
        this.fences = fences;
        this.offsets = offsets;
        this.firstFences = firstFences;
        this.abbreviated = new AbbreviatedKeys[runs()];
        Arrays.setAll(abbreviated, run -> abbreviate(firstFences[run], firstFences[run + 1] - 1));
    }

    private AbbreviatedKeys abbreviate(int first, int last) {
        AbbreviatedKeys keys = AbbreviatedKeys.between(key(first), key(last), last - first + 1);
        for (int fence = first; fence <= last; fence++) {
            keys.set(fence - first, keys.abbreviate(bytes.array(), keyAt(fence), keyLength(fence)));
        }
        return keys;
    }

    /** Returns a buffer with the same content and room for {@code length} more bytes. */
    private static ByteBuffer reserve(ByteBuffer bytes, int length) {
        return bytes.remaining() >= length
                ? bytes
                : HintFormat.allocate(Math.max(2 * bytes.capacity(), bytes.position() + length))
                        .put(bytes.flip());
    }

    /** Collects fences while blocks are written. */
    static final class Builder {
        private ByteBuffer bytes = HintFormat.allocate(1 << 10);
        private int run;
        private int blocks;
        private boolean shortened;

        void beginRun() {
            run = bytes.position();
            blocks = 0;
            bytes = reserve(bytes, 4).putInt(0);
        }

        /** Adds the fence for a block that starts at {@code offset}. */
        void block(long offset, ByteBuffer key, int keyPosition, int keyLength) {
            fence(offset, key, keyPosition, keyLength);
            bytes.putInt(run, ++blocks);
        }

        /** Adds the run's final fence, with its end offset and last key. */
        void endRun(long offset, ByteBuffer key, int keyPosition, int keyLength) {
            fence(offset, key, keyPosition, keyLength);
        }

        private void fence(long offset, ByteBuffer key, int keyPosition, int keyLength) {
            int fenceLength = Math.min(keyLength, MAX_FENCE_KEY);
            shortened |= fenceLength < keyLength;
            bytes = reserve(bytes, FENCE_LENGTH + fenceLength)
                    .putInt((int) offset)
                    .putShort((short) fenceLength);
            bytes.put(bytes.position(), key, keyPosition, fenceLength).position(bytes.position() + fenceLength);
        }

        /** Whether any fence key was truncated. */
        boolean isShortened() {
            return shortened;
        }

        /** Returns the encoded index, with the checksum left blank. */
        ByteBuffer finish() {
            int length = bytes.position();
            return reserve(bytes, TAIL_LENGTH).putInt(length).putInt(0).flip();
        }
    }

    /** Parses the runs of an index incrementally. */
    static final class Parser {
        private ByteBuffer bytes = HintFormat.allocate(1 << 10);
        private int[] fences = new int[16];
        private int[] offsets = new int[16];
        private int[] firstFences = new int[2];
        private int fence;
        private int run;

        /** Fences remaining in the current run. */
        private long left;

        /** Consumes every complete item in the buffer. Returns false if the data is malformed. */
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
            int fenceLength = Math.min(keyLength, MAX_FENCE_KEY);
            if (fence + 1 == fences.length) {
                fences = Arrays.copyOf(fences, 2 * fence);
                offsets = Arrays.copyOf(offsets, 2 * fence);
            }
            bytes = reserve(bytes, fenceLength).put(runs.array(), at + FENCE_LENGTH, fenceLength);
            offsets[fence] = runs.getInt(at);
            fences[++fence] = bytes.position();
            runs.position(at + FENCE_LENGTH + keyLength);
            if (--left == 0) {
                if (++run == firstFences.length) {
                    firstFences = Arrays.copyOf(firstFences, 2 * run);
                }
                firstFences[run] = fence;
            }
        }

        /** Whether the last run is complete. */
        boolean isComplete() {
            return left == 0;
        }

        HintIndex finish() {
            return new HintIndex(
                    HintFormat.allocate(bytes.position()).put(bytes.flip()),
                    Arrays.copyOf(fences, fence + 1),
                    Arrays.copyOf(offsets, fence),
                    Arrays.copyOf(firstFences, run + 1));
        }
    }

    private static int keyLength(ByteBuffer runs, int fence) {
        return Short.toUnsignedInt(runs.getShort(fence + 4));
    }

    private int keyLength(int fence) {
        return fences[fence + 1] - fences[fence];
    }

    private int keyAt(int fence) {
        return fences[fence];
    }

    private byte[] key(int fence) {
        return Arrays.copyOfRange(bytes.array(), keyAt(fence), keyAt(fence) + keyLength(fence));
    }

    /** The memory footprint in bytes. */
    int length() {
        return bytes.capacity()
                + Integer.BYTES * (fences.length + offsets.length + firstFences.length)
                + Long.BYTES * fences.length;
    }

    int runs() {
        return firstFences.length - 1;
    }

    /** The number of a run's first fence. Its last fence is {@code firstFence(run + 1) - 1}. */
    int firstFence(int run) {
        return firstFences[run];
    }

    /** The start offset of a fence's block, or the end of the run for a final fence. */
    long offset(int fence) {
        return Integer.toUnsignedLong(offsets[fence]);
    }

    /** Compares a fence key with {@code key} truncated to the maximum fence length. */
    int compare(int fence, byte[] key) {
        int at = keyAt(fence);
        int end = at + keyLength(fence);
        return Arrays.compareUnsigned(bytes.array(), at, end, key, 0, Math.min(key.length, MAX_FENCE_KEY));
    }

    /** Whether the fence equals the truncated key, so that the key could be on either side of it. */
    boolean isAmbiguous(int fence, byte[] key) {
        return key.length >= MAX_FENCE_KEY && compare(fence, key) == 0;
    }

    /** Returns the last fence of a run that is at most {@code key}, or its first fence if none is. */
    int find(int run, byte[] key) {
        AbbreviatedKeys keys = abbreviated[run];
        long word = keys.abbreviate(key);
        int below = keys.countBelow(word);
        int first = firstFences[run];
        return find(first + Math.max(0, below - 1), first + keys.countUpTo(word, below) - 1, key, 0);
    }

    /**
     * Returns the last fence in [{@code first}, {@code last}] that is definitely less than {@code key}, or
     * {@code first} if none is.
     */
    int findSmaller(int first, int last, byte[] key) {
        return find(first, last, key, -1);
    }

    private int find(int first, int last, byte[] key, int maxOrder) {
        int low = first;
        int high = last;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (Integer.signum(compare(middle, key)) <= maxOrder) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return low;
    }

    /**
     * Places a key between a fence and the next one, on a scale of {@link BlockOutline#RANK_BITS} bits. A larger key
     * never has a lower rank.
     */
    int rank(int run, int fence, byte[] key, int at, int length) {
        AbbreviatedKeys keys = abbreviated[run];
        long low = keys.get(fence - firstFences[run]);
        long high = keys.get(fence - firstFences[run] + 1);
        if ((high - low) >>> BlockOutline.RANK_BITS != 0) {
            return scale(keys.abbreviate(key, at, length), low, high);
        }
        // The run's words hardly differ here, so abbreviate after the prefix that these two fences share.
        byte[] all = bytes.array();
        int common = AbbreviatedKeys.commonPrefix(
                all, keyAt(fence), all, keyAt(fence + 1), Math.min(keyLength(fence), keyLength(fence + 1)));
        return scale(
                AbbreviatedKeys.abbreviate(all, keyAt(fence), common, key, at, length),
                AbbreviatedKeys.word(all, keyAt(fence) + common, keyLength(fence) - common),
                AbbreviatedKeys.word(all, keyAt(fence + 1) + common, keyLength(fence + 1) - common));
    }

    private static int scale(long word, long low, long high) {
        long distance = Math.max(low, Math.min(high, word)) - low;
        return (int) ((distance << Long.numberOfLeadingZeros(high - low)) >>> (Long.SIZE - BlockOutline.RANK_BITS));
    }
}
