package io.stave.engine.model;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Entry;
import io.stave.StaveReader;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/** The small set of edge-case keys that the models use, and a generator of unique values. */
public final class Keys {

    public static final int COUNT = 12;

    private static final byte[][] KEYS = new byte[COUNT][];

    static {
        byte[][] awkward = {{0}, {1}, {0, 0}, {(byte) 0xFF}, "key".getBytes(), "key1".getBytes(), "TOMBSTONE".getBytes()
        };
        for (int i = 0; i < COUNT; i++) {
            KEYS[i] = i < awkward.length ? awkward[i] : filled(i, i == COUNT - 1 ? 700 : 16);
        }
    }

    private static final int WORD_LENGTH = 16;
    private static final byte[] VOCABULARY = filled(-1, 12 * WORD_LENGTH);

    private Keys() {}

    public static byte[] key(int i) {
        return KEYS[i].clone();
    }

    /** Returns a value that is unique to {@code number} if it has at least eight bytes. */
    public static byte[] value(int number, int length) {
        byte[] value = filled(number, length);
        if (length >= Long.BYTES) {
            ByteBuffer.wrap(value).putLong(0, number);
        }
        return value;
    }

    /** Like {@link #value}, but compressible, and more so with a dictionary. */
    public static byte[] text(int number, int length) {
        Random words = new Random(number);
        ByteBuffer text = ByteBuffer.allocate(length + WORD_LENGTH);
        while (text.position() < length) {
            text.put(VOCABULARY, WORD_LENGTH * words.nextInt(VOCABULARY.length / WORD_LENGTH), WORD_LENGTH);
        }
        if (length >= Long.BYTES) {
            text.putLong(0, number);
        }
        return Arrays.copyOf(text.array(), length);
    }

    private static byte[] filled(int seed, int length) {
        byte[] bytes = new byte[length];
        new Random(seed).nextBytes(bytes);
        return bytes;
    }

    /** Abbreviates a value for messages. */
    static String show(byte[] value) {
        return value.length + " bytes " + HexFormat.of().formatHex(Arrays.copyOf(value, Math.min(8, value.length)));
    }

    /** Reads all of these keys, by their number. */
    public static Map<Integer, ModelValue> contents(StaveReader store) {
        Map<Integer, ModelValue> contents = new TreeMap<>();
        for (int i = 0; i < COUNT; i++) {
            Entry entry = store.getEntry(key(i));
            if (entry != null) {
                Instant expiry = entry.expiry();
                long millis = expiry == null ? 0 : expiry.toEpochMilli();
                contents.put(i, new ModelValue(entry.version(), entry.value(), millis));
                ModelValue lent = store.read(key(i), (value, version) -> {
                    byte[] copy = new byte[value.remaining()];
                    value.get(copy);
                    return new ModelValue(version, copy, millis);
                });
                assertEquals(contents.get(i), lent);
            }
        }
        return contents;
    }
}
