package io.stave.server.redis.resp;

import java.util.Arrays;

/**
 * A pattern for keys and channels: {@code *}, {@code ?}, sets like {@code [a-c]} or {@code [^a]}, and a backslash
 * before these. It goes through a text once and keeps all places of the pattern where it may be, a bit for each, for to
 * try one after the other takes for ever with some patterns.
 */
public final class Glob {

    /** The longest pattern, in bytes. */
    public static final int LONGEST = 16 << 10;

    private static final int CHARACTERS = 256;

    private final byte[] pattern;

    /** How many characters the pattern stands for beside those of its stars. */
    private final int length;

    /** A bit for each place between two of them where any others may come: where there is a star. */
    private final long[] stars;

    /** For each character the places behind which it may come. Those that the pattern does not name share one array. */
    private final long[][] wanted = new long[CHARACTERS][];

    private final long[] others;

    /**
     * Creates it.
     *
     * @throws ReplyException if it is longer than {@link #LONGEST}
     */
    public Glob(byte[] pattern) {
        this.pattern = check(pattern);
        this.stars = new long[(pattern.length >>> 6) + 1];
        this.others = new long[stars.length];
        Arrays.fill(wanted, others);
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

    /** {@return the same pattern, if it is not too long} */
    public static byte[] check(byte[] pattern) {
        if (pattern.length > LONGEST) {
            throw new ReplyException("ERR a pattern has at most " + LONGEST + " bytes");
        }
        return pattern;
    }

    /** Adds what stands for one character; returns where the pattern goes on. */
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

    /** Has a place take those characters that it did not take. */
    private void invert(int place) {
        others[place >>> 6] ^= 1L << place;
        for (long[] places : wanted) {
            if (places != others) {
                places[place >>> 6] ^= 1L << place;
            }
        }
    }

    private void allow(int one, int other, int place) {
        int from = Math.min(one & 0xFF, other & 0xFF);
        int to = Math.max(one & 0xFF, other & 0xFF);
        for (int character = from; character <= to; character++) {
            if (wanted[character] == others) {
                wanted[character] = others.clone();
            }
            wanted[character][place >>> 6] |= 1L << place;
        }
    }

    /** {@return what all keys begin with that match} */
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
            first = step(places, first, wanted[character & 0xFF]);
            if (first < 0) {
                return false;
            }
        }
        return (places[length >>> 6] & 1L << length) != 0;
    }

    /**
     * Goes on behind one character.
     *
     * @param first before which word of bits there are none
     * @return the same for the next one; -1 if the text does not match
     */
    private int step(long[] places, int first, long[] next) {
        long carry = 0;
        int star = -1;
        int least = -1;
        for (int i = first; i < places.length; i++) {
            long before = places[i];
            long passed = before & next[i];
            long now = passed << 1 | carry | before & stars[i];
            carry = passed >>> 63;
            places[i] = now;
            if (now != 0) {
                least = least < 0 ? i : least;
                star = (now & stars[i]) != 0 ? i : star;
            }
        }
        // Whatever matches from a place before a star also matches from the star.
        if (star >= 0) {
            places[star] &= -Long.highestOneBit(places[star] & stars[star]);
            return star;
        }
        return least;
    }
}
