package io.stave.crash.check;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.zip.CRC32;

/**
 * Generates keys and self-describing values, so that a misplaced, torn or foreign value can be detected without knowing
 * what was written.
 *
 * <pre>
 *   value = key number u32 | count u64 | length u32 | CRC-32 of all other bytes u32 | noise
 * </pre>
 *
 * <p>An empty value has no header and is identified by its version.
 */
public final class Values {

    /** The keys of writer <i>n</i> start at <i>n</i> times this number. */
    public static final int KEY_STRIDE = 1_000_000;

    /** Length of the self-describing header; a value is either empty or at least this long. */
    public static final int HEADER_LENGTH = 4 + 8 + 4 + 4;

    /** The count of an empty value. */
    public static final long UNKNOWN = -1;

    private static final int CRC_AT = 4 + 8 + 4;

    private Values() {}

    /** Returns the key for a number; keys have 8 to 71 bytes. */
    public static byte[] key(int number) {
        byte[] digits = String.format("%08d", number).getBytes(StandardCharsets.US_ASCII);
        byte[] key = Arrays.copyOf(digits, digits.length + Math.floorMod(number * 31, 64));
        Arrays.fill(key, digits.length, key.length, (byte) '.');
        return key;
    }

    /** The value that the {@code count}th write puts under a key. */
    public static byte[] value(int key, long count, int length) {
        byte[] value = new byte[length];
        if (length == 0) {
            return value;
        }
        ByteBuffer.wrap(value).putInt(key).putLong(count).putInt(length);
        long noise = count * 0x9E3779B97F4A7C15L + key;
        for (int i = HEADER_LENGTH; i < length; i++) {
            noise ^= noise << 13;
            noise ^= noise >>> 7;
            noise ^= noise << 17;
            value[i] = (byte) (count % 2 == 0 ? noise : noise & 0x0F); // every other value is compressible
        }
        ByteBuffer.wrap(value).putInt(CRC_AT, crc(value));
        return value;
    }

    /**
     * Returns the count of a value found under a key, or {@link #UNKNOWN} for an empty one.
     *
     * @throws IllegalArgumentException if the value is corrupt or belongs to another key
     */
    public static long count(int key, byte[] value) {
        if (value.length == 0) {
            return UNKNOWN;
        }
        if (value.length < HEADER_LENGTH) {
            throw new IllegalArgumentException("a value of " + value.length + " bytes was never written");
        }
        ByteBuffer fields = ByteBuffer.wrap(value);
        int ownKey = fields.getInt();
        long count = fields.getLong();
        int length = fields.getInt();
        if (ownKey != key || length != value.length || fields.getInt() != crc(value)) {
            throw new IllegalArgumentException("corrupt value: header has key " + ownKey + ", count " + count
                    + ", length " + length + "; actual length " + value.length + " under key " + key);
        }
        return count;
    }

    private static int crc(byte[] value) {
        CRC32 crc = new CRC32();
        crc.update(value, 0, CRC_AT);
        crc.update(value, CRC_AT + 4, value.length - CRC_AT - 4);
        return (int) crc.getValue();
    }
}
