package io.stave.kafka;

/**
 * A summary of all keys that a window or session store has had, which tells whether the entries of each key are
 * contiguous. Only then may a scan skip the rest of a key.
 *
 * <p>A key is followed directly by its time, whose first byte is zero for the next two million years. The entries of
 * two keys can therefore interleave only if one key is a prefix of the other, which continues with a zero. That is
 * ruled out for text, and for keys of one length.
 *
 * @param minLength the length of the shortest key
 * @param lastZero the highest index at which a key has a zero byte, or -1; the maximum if a time starts with another
 *     byte
 */
record KeyShape(int minLength, int lastZero) {
    static final KeyShape EMPTY = new KeyShape(Integer.MAX_VALUE, -1);

    boolean contiguous() {
        return lastZero < minLength;
    }

    /** Adds the application's key within a stored key. */
    KeyShape with(byte[] stored, Layout layout) {
        int length = layout.keyLength(stored);
        int zero = stored[1 + length] == 0 ? length - 1 : Integer.MAX_VALUE;
        while (zero > lastZero && zero < length && stored[1 + zero] != 0) {
            zero--;
        }
        return length >= minLength && zero <= lastZero
                ? this
                : new KeyShape(Math.min(length, minLength), Math.max(zero, lastZero));
    }
}
