package io.stave.engine.format.hint;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * The abbreviations of a sorted list of keys: for each key, one word with the eight bytes that follow the prefix common
 * to all. Keys with different words compare like their words, so a search reads the keys only on a tie. Immutable once
 * shared.
 */
public final class AbbreviatedKeys {

    /** Keeps a word within the part of a key that a fence retains. */
    private static final int MAX_PREFIX = HintIndex.MAX_FENCE_KEY - Long.BYTES;

    private static final VarHandle WORD = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    /** Adjacent cache lines load in parallel, so scanning this many words is faster than bisecting them. */
    private static final int GROUP = 32;

    private static final long[] NO_GROUPS = {};

    private final byte[] prefix;
    private final long[] words;

    /** The last word of each full group: few enough to stay in the processor's cache. */
    private final long[] groups;

    private AbbreviatedKeys(byte[] prefix, int count) {
        this.prefix = prefix;
        this.words = new long[count];
        this.groups = count < GROUP ? NO_GROUPS : new long[count / GROUP];
    }

    /** Makes room for {@code count} keys from {@code first} to {@code last}. */
    public static AbbreviatedKeys between(byte[] first, byte[] last, int count) {
        int common = commonPrefix(first, 0, last, 0, Math.min(first.length, last.length));
        return new AbbreviatedKeys(Arrays.copyOf(first, common), count);
    }

    /** Makes room for the keys of both lists. */
    public static AbbreviatedKeys forUnion(AbbreviatedKeys one, AbbreviatedKeys other) {
        return between(one.prefix, other.prefix, one.words.length + other.words.length);
    }

    static int commonPrefix(byte[] one, int at, byte[] other, int otherAt, int maxLength) {
        int length = Math.min(maxLength, MAX_PREFIX);
        int differs = Arrays.mismatch(one, at, at + length, other, otherAt, otherAt + length);
        return differs < 0 ? length : differs;
    }

    /** Returns up to eight bytes, padded with zeros, as a number whose signed order is that of the bytes. */
    public static long word(byte[] bytes, int at, int length) {
        long word = 0;
        if (length >= Long.BYTES) {
            word = (long) WORD.get(bytes, at);
        } else if (length > 0 && at + length >= Long.BYTES) {
            word = (long) WORD.get(bytes, at + length - Long.BYTES) << (Long.SIZE - Byte.SIZE * length);
        } else {
            for (int i = 0; i < length; i++) {
                word |= (bytes[at + i] & 0xFFL) << (Long.SIZE - Byte.SIZE * (i + 1));
            }
        }
        return word ^ Long.MIN_VALUE;
    }

    /** Abbreviates any key. One without the prefix gets the lowest or highest word. */
    static long abbreviate(byte[] prefix, int prefixAt, int prefixLength, byte[] key, int at, int length) {
        int order = Arrays.compareUnsigned(
                key, at, at + Math.min(length, prefixLength), prefix, prefixAt, prefixAt + prefixLength);
        if (order != 0) {
            return order < 0 ? Long.MIN_VALUE : Long.MAX_VALUE;
        }
        return word(key, at + prefixLength, length - prefixLength);
    }

    public long abbreviate(byte[] key, int at, int length) {
        return abbreviate(prefix, 0, prefix.length, key, at, length);
    }

    public long abbreviate(byte[] key) {
        return abbreviate(key, 0, key.length);
    }

    public long get(int index) {
        return words[index];
    }

    public void set(int index, long word) {
        words[index] = word;
        if (index % GROUP == GROUP - 1) {
            groups[index / GROUP] = word;
        }
    }

    /** Returns the word that a key of this list has in a list made by {@link #forUnion}. */
    public long getFor(AbbreviatedKeys union, int index) {
        int uncovered = prefix.length - union.prefix.length;
        if (uncovered == 0) {
            return words[index];
        }
        long rest = uncovered >= Long.BYTES ? 0 : (words[index] ^ Long.MIN_VALUE) >>> (Byte.SIZE * uncovered);
        return word(prefix, union.prefix.length, uncovered) | rest;
    }

    /** Returns the first {@code count} keys. */
    public AbbreviatedKeys truncate(int count) {
        AbbreviatedKeys fewer = new AbbreviatedKeys(prefix, count);
        System.arraycopy(words, 0, fewer.words, 0, count);
        System.arraycopy(groups, 0, fewer.groups, 0, fewer.groups.length);
        return fewer;
    }

    /** The number of keys with a smaller word. */
    public int countBelow(long word) {
        int low = 0;
        int high = groups.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (groups[middle] < word) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        int count = low * GROUP;
        while (count < words.length && words[count] < word) {
            count++;
        }
        return count;
    }

    /** The number of keys with a smaller or equal word, given the result of {@link #countBelow}. */
    public int countUpTo(long word, int below) {
        if (below == words.length || words[below] != word) {
            return below;
        }
        return word == Long.MAX_VALUE ? words.length : countBelow(word + 1);
    }
}
