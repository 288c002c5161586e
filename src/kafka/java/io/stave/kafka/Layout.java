package io.stave.kafka;

import java.nio.ByteBuffer;
import java.util.Arrays;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.DslStoreFormat;
import org.jspecify.annotations.Nullable;

/**
 * The kind of a state store, and how its keys are stored. Numbers are big-endian.
 *
 * <pre>
 * checkpoint   0
 * key-value    1 | key
 * window       1 | key | start (8) | sequence number (4)
 * session      1 | key | end (8)   | start (8)
 * </pre>
 *
 * <p>After the first byte, which also makes an empty key storable, this is the key of Kafka's changelog record. Kafka's
 * caches merge their entries with a store's and require this order. The first number of the suffix is the key's
 * <i>time</i>, which decides when it expires.
 *
 * @param id names the encoding of keys and values; it is stored in the checkpoint
 * @param suffixLength the number of bytes after the application's key
 * @param retention how long an entry outlives its time, in milliseconds of stream time
 * @param duplicates whether a window holds several values per key
 */
record Layout(String id, int suffixLength, long retention, boolean duplicates) {
    private static final byte DATA = 1;

    static Layout keyValue(DslStoreFormat format) {
        return new Layout("key-value/" + format.name(), 0, Long.MAX_VALUE, false);
    }

    static Layout windows(DslStoreFormat format, long retention, boolean duplicates) {
        String id = (duplicates ? "window-duplicates/" : "window/") + format.name();
        return new Layout(id, Long.BYTES + Integer.BYTES, retention, duplicates);
    }

    static Layout sessions(DslStoreFormat format, long retention) {
        DslStoreFormat stored = format == DslStoreFormat.TIMESTAMPED ? DslStoreFormat.PLAIN : format;
        return new Layout("session/" + stored.name(), Long.BYTES + Long.BYTES, retention, false);
    }

    /** Whether keys have a time. */
    boolean timed() {
        return suffixLength > 0;
    }

    static byte[] checkpointKey() {
        return new byte[] {0};
    }

    /** Returns the stored form of a changelog record's key. */
    static byte[] stored(byte[] changelogKey) {
        return start(changelogKey, 0).array();
    }

    static byte[] window(Bytes key, long start, int sequence) {
        return start(key.get(), Long.BYTES + Integer.BYTES)
                .putLong(start)
                .putInt(sequence)
                .array();
    }

    static byte[] session(Bytes key, long start, long end) {
        return start(key.get(), Long.BYTES + Long.BYTES)
                .putLong(end)
                .putLong(start)
                .array();
    }

    private static ByteBuffer start(byte[] key, int suffixLength) {
        return ByteBuffer.allocate(1 + key.length + suffixLength).put(DATA).put(key);
    }

    /** Returns the application's key within a stored key. */
    Bytes key(byte[] stored) {
        return Bytes.wrap(Arrays.copyOfRange(stored, 1, stored.length - suffixLength));
    }

    long time(byte[] stored) {
        return ByteBuffer.wrap(stored).getLong(stored.length - suffixLength);
    }

    static long sessionStart(byte[] stored) {
        return ByteBuffer.wrap(stored).getLong(stored.length - Long.BYTES);
    }

    /** Whether the application's key is within these inclusive bounds, of which null is open. */
    boolean keyWithin(byte[] stored, @Nullable Bytes from, @Nullable Bytes to) {
        int end = stored.length - suffixLength;
        return (from == null || Arrays.compareUnsigned(stored, 1, end, from.get(), 0, from.get().length) >= 0)
                && (to == null || Arrays.compareUnsigned(stored, 1, end, to.get(), 0, to.get().length) <= 0);
    }

    /** Returns the exclusive upper bound of the entries of a key that are before this time, read as unsigned. */
    static byte[] timeBound(byte[] key, long time) {
        return start(key, Long.BYTES).putLong(time).array();
    }

    /**
     * Returns a bound above all entries with a key up to {@code to} and a time up to {@code maxTime}. The entries of a
     * prefix of {@code to} sort after its own if their time compares greater than the rest of {@code to}.
     */
    static byte[] above(byte[] to, long maxTime) {
        byte[] time = ByteBuffer.allocate(Long.BYTES).putLong(maxTime + 1).array();
        byte[] bound = timeBound(to, maxTime + 1);
        for (int length = to.length - 1; length >= 0; length--) {
            if (Arrays.compareUnsigned(time, 0, time.length, bound, 1 + length, bound.length) > 0) {
                bound = timeBound(Arrays.copyOf(to, length), maxTime + 1);
            }
        }
        return bound;
    }
}
