package io.stave.crash.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.Arrays;
import java.util.SplittableRandom;

/** Encodes a test value, which is a number, as bytes: from a few bytes up to several chunks. */
final class ScenarioValues {

    static final int MAX_TRANSACTION_VALUE_LENGTH = 1 << 20;

    /** One value in this many is large enough to be sent in chunks. */
    private static final int LONG_VALUE = 300;

    private static final int MAX_LENGTH = 3_000_000;

    /** Negative values denote uploads. */
    private static final int MAX_UPLOAD_LENGTH = 40_000_000;

    private static final int MIN_LENGTH = 20;

    private ScenarioValues() {}

    static byte[] bytes(long value) {
        SplittableRandom random = new SplittableRandom(value);
        int length = random.nextInt(value < 0 ? MAX_UPLOAD_LENGTH : isLong(value) ? MAX_LENGTH : 1_000);
        byte[] bytes = new byte[MIN_LENGTH + length];
        random.nextBytes(bytes);
        byte[] number = String.format("%020d", value).getBytes(ISO_8859_1);
        System.arraycopy(number, 0, bytes, 0, MIN_LENGTH);
        return bytes;
    }

    static boolean isLong(long value) {
        return new SplittableRandom(~value).nextInt(LONG_VALUE) == 0;
    }

    /** Decodes the number from a value, verifying all its bytes. */
    static long value(byte[] bytes) {
        long value = Long.parseLong(new String(bytes, 0, Math.min(MIN_LENGTH, bytes.length), ISO_8859_1));
        if (!Arrays.equals(bytes, bytes(value))) {
            throw new AssertionError("value " + value + " differs from what was written");
        }
        return value;
    }
}
