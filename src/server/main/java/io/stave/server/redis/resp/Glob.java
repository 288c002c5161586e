package io.stave.server.redis.resp;

import java.util.Arrays;

/**
 * A Redis glob pattern for keys and channels: {@code *}, {@code ?}, sets such as {@code [a-c]} or {@code [^a]}, and
 * backslash escapes.
 *
 * <p>Matching simulates an NFA with one bit per pattern position and makes a single pass over the text. Backtracking
 * would take exponential time on some patterns.
 */
public final class Glob {

    /** The maximum pattern length in bytes. */
    public static final int MAX_LENGTH = 16 << 10;

    private static final int ALPHABET_SIZE = 256;

    private final byte[] pattern;

    /** The number of characters that the pattern matches, not counting stars. */
    private final int length;

    /** A bit for each position at which a star accepts any run of characters. */
    private final long[] stars;

    /** For each byte value, the positions that accept it. Values that the pattern does not mention share one mask. */
    private final long[][] masks = new long[ALPHABET_SIZE][];

    private final long[] defaultMask;

    /**
     * Compiles a pattern.
     *
     * @throws ReplyException if it is longer than {@link #MAX_LENGTH}
     */
    public Glob(byte[] pattern) {
        this.pattern = check(pattern);
        this.stars = new long[(pattern.length >>> 6) + 1];
        this.defaultMask = new long[stars.length];
        Arrays.fill(masks, defaultMask);
        int place = 0;
        for (int at = 0; at < pattern.length; ) {
            if (pattern[at] == '*') {
                stars[place >>> 6] |= 1L << place;
                at++;
            } else {
                at = add(at, place);
                place++;
            }
        }
        this.length = place;
    }

    /** {@return the pattern, after checking its length} */
    public static byte[] check(byte[] pattern) {
        if (pattern.length > MAX_LENGTH) {
            throw new ReplyException("ERR pattern exceeds " + MAX_LENGTH + " bytes");
        }
        return pattern;
    }

    /** Compiles one single-character element, and returns the offset of the next. */
    private int add(int at, int place) {
        return switch (pattern[at]) {
            case '?' -> {
                invert(place);
                yield at + 1;
            }
            case '[' -> addSet(at + 1, place);
            case '\\' -> {
                int character = Math.min(at + 1, pattern.length - 1);
                allow(pattern[character], pattern[character], place);
                yield character + 1;
            }
            default -> {
                allow(pattern[at], pattern[at], place);
                yield at + 1;
            }
        };
    }

    private int addSet(int first, int place) {
        boolean not = first < pattern.length && pattern[first] == '^';
        int at = not ? first + 1 : first;
        while (at < pattern.length && pattern[at] != ']') {
            if (pattern[at] == '\\' && at + 1 < pattern.length) {
                allow(pattern[at + 1], pattern[at + 1], place);
                at += 2;
            } else if (at + 2 < pattern.length && pattern[at + 1] == '-') {
                allow(pattern[at], pattern[at + 2], place);
                at += 3;
            } else {
                allow(pattern[at], pattern[at], place);
                at++;
            }
        }
        if (not) {
            invert(place);
        }
        return Math.min(at + 1, pattern.length);
    }

    /** Complements the set of characters that a position accepts. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    private void invert(int place) {
        defaultMask[place >>> 6] ^= 1L << place;
        for (long[] places : masks) {
            if (places != defaultMask) {
                places[place >>> 6] ^= 1L << place;
            }
        }
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private void allow(int one, int other, int place) {
        int from = Math.min(one & 0xFF, other & 0xFF);
        int to = Math.max(one & 0xFF, other & 0xFF);
        for (int character = from; character <= to; character++) {
            if (masks[character] == defaultMask) {
                masks[character] = defaultMask.clone();
            }
            masks[character][place >>> 6] |= 1L << place;
        }
    }

    /** {@return the literal prefix shared by all matching keys} */
    public static byte[] prefix(byte[] pattern) {
        int end = 0;
        while (end < pattern.length && "*?[\\".indexOf(pattern[end]) < 0) {
            end++;
        }
        return Arrays.copyOf(pattern, end);
    }

    public boolean matches(byte[] text) {
        if (text.length < length) {
            return false;
        }
        long[] places = new long[stars.length];
        places[0] = 1;
        int first = 0;
        for (byte character : text) {
            first = step(places, first, masks[character & 0xFF]);
            if (first < 0) {
                return false;
            }
        }
        return (places[length >>> 6] & 1L << length) != 0;
    }

    /**
     * Advances the active positions by one character.
     *
     * @param first the index of the first word that may have a bit set
     * @return the same index for the next step, or -1 if no match is possible
     */
    private int step(long[] places, int first, long[] next) {
        long carry = 0;
        int star = -1;
        int min = -1;
        for (int i = first; i < places.length; i++) {
            long before = places[i];
            long passed = before & next[i];
            long now = (passed << 1) | carry | (before & stars[i]);
            carry = passed >>> 63;
            places[i] = now;
            if (now != 0) {
                min = min < 0 ? i : min;
                star = (now & stars[i]) != 0 ? i : star;
            }
        }
        // Anything that matches from a position before a star also matches from the star, so drop those positions.
        if (star >= 0) {
            places[star] &= -Long.highestOneBit(places[star] & stars[star]);
            return star;
        }
        return min;
    }
}
