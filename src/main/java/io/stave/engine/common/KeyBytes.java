package io.stave.engine.common;

import io.stave.engine.keydir.Key;
import io.stave.internal.Constants;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** A key as a slice of an array, with its length validated. */
@SuppressWarnings("ArrayRecordComponent") // never compared or hashed
public record KeyBytes(byte[] array, int offset, int length) implements Key {

    /** Wraps a whole array. */
    public static KeyBytes of(byte[] key) {
        checkLength(key.length);
        return new KeyBytes(key, 0, key.length);
    }

    /** Wraps the bytes from position to limit, copying them only if the buffer has no accessible array. */
    public static KeyBytes of(ByteBuffer key) {
        int length = key.remaining();
        checkLength(length);
        if (key.hasArray()) {
            return new KeyBytes(key.array(), key.arrayOffset() + key.position(), length);
        }
        byte[] copy = new byte[length];
        key.get(key.position(), copy);
        return new KeyBytes(copy, 0, length);
    }

    /** Copies a key so that it can be retained. */
    public static KeyBytes copyOf(KeyBytes key) {
        return of(Arrays.copyOfRange(key.array, key.offset, key.offset + key.length));
    }

    @Override
    public void copyTo(byte[] target) {
        System.arraycopy(array, offset, target, 0, length);
    }

    private static void checkLength(int length) {
        if (length < 1 || length > Constants.MAX_KEY_LENGTH) {
            throw new IllegalArgumentException(
                    "key must be 1 to " + Constants.MAX_KEY_LENGTH + " bytes, got " + length);
        }
    }
}
