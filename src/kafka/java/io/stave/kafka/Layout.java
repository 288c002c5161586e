package io.stave.kafka;

import io.stave.Range;
import io.stave.ReadView;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.apache.kafka.common.utils.Bytes;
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
 * @param format what Kafka stores with each value
 * @param retention how long an entry outlives its time, in milliseconds of stream time
 */
record Layout(Kind kind, Format format, long retention) {
    private static final byte DATA = 1;

    /** The encoding of keys. */
    enum Kind {
        KEY_VALUE("key-value", 0),
        WINDOW("window", Long.BYTES + Integer.BYTES),
        /** A window holds several values per key. */
        WINDOW_DUPLICATES("window-duplicates", Long.BYTES + Integer.BYTES),
        SESSION("session", Long.BYTES + Long.BYTES);

        private final String id;
        private final int suffixLength;

        Kind(String id, int suffixLength) {
            this.id = id;
            this.suffixLength = suffixLength;
        }
    }

    static Layout keyValue(Format format) {
        return new Layout(Kind.KEY_VALUE, format, Long.MAX_VALUE);
    }

    static Layout windows(Format format, long retention, boolean duplicates) {
        return new Layout(duplicates ? Kind.WINDOW_DUPLICATES : Kind.WINDOW, format, retention);
    }

    static Layout sessions(Format format, long retention) {
        return new Layout(Kind.SESSION, format == Format.TIMESTAMPED ? Format.PLAIN : format, retention);
    }

    /** Names the encoding of keys and values in the checkpoint. */
    String id() {
        return id(format);
    }

    private String id(Format of) {
        return kind.id + "/" + of.name();
    }

    /** Returns the format of a store with this {@link #id()} if it is this one or can be upgraded to it, else null. */
    @Nullable
    Format readableFormat(String id) {
        for (Format earlier : Format.values()) {
            if (earlier.compareTo(format) <= 0 && id(earlier).equals(id)) {
                return earlier;
            }
        }
        return null;
    }

    /** Whether keys have a time. */
    boolean timed() {
        return kind != Kind.KEY_VALUE;
    }

    boolean duplicates() {
        return kind == Kind.WINDOW_DUPLICATES;
    }

    static byte[] checkpointKey() {
        return new byte[] {0};
    }

    /** Returns all entries except the checkpoint. */
    static Range data(ReadView view) {
        return view.range(new byte[] {DATA}, null);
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
        return Bytes.wrap(Arrays.copyOfRange(stored, 1, 1 + keyLength(stored)));
    }

    int keyLength(byte[] stored) {
        return stored.length - 1 - kind.suffixLength;
    }

    long time(byte[] stored) {
        return ByteBuffer.wrap(stored).getLong(1 + keyLength(stored));
    }

    static long sessionStart(byte[] stored) {
        return ByteBuffer.wrap(stored).getLong(stored.length - Long.BYTES);
    }

    /** Whether the application's key is within these inclusive bounds, of which null is open. */
    boolean keyWithin(byte[] stored, @Nullable Bytes from, @Nullable Bytes to) {
        int end = 1 + keyLength(stored);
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
