package io.stave.crashtest;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A digest of a store's keys and values that does not depend on the order in which they were written. It covers whether
 * a key expires but not when, since that differs in every run. Not thread-safe.
 */
final class ContentDigest {

    private static final int BUFFER_BYTES = 64 * 1024;

    private final MessageDigest hash;
    private final NavigableMap<byte[], Long> entries = new TreeMap<>(Arrays::compareUnsigned);
    private long sum;

    ContentDigest() {
        try {
            hash = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    void put(byte[] key, boolean expires, byte[] value) {
        begin(key, expires);
        hash.update(value);
        end(key);
    }

    /** Reads a value of the given length from a stream. */
    void put(byte[] key, boolean expires, InputStream value, long length) throws IOException {
        begin(key, expires);
        for (long left = length; left > 0; left -= BUFFER_BYTES) {
            hash.update(value.readNBytes((int) Math.min(left, BUFFER_BYTES)));
        }
        end(key);
    }

    void delete(byte[] key) {
        Long old = entries.remove(key);
        sum -= old == null ? 0 : old;
    }

    /** Deletes the keys from {@code from} on that are below {@code to}, or all of those if it is null. */
    void drop(byte[] from, byte @Nullable [] to) {
        Map<byte[], Long> dropped = to == null ? entries.tailMap(from) : entries.subMap(from, to);
        dropped.values().forEach(old -> sum -= old);
        dropped.clear();
    }

    /** The digest, which is 0 for an empty store. */
    long value() {
        return sum;
    }

    private void begin(byte[] key, boolean expires) {
        long id = id(key);
        hash.update(ByteBuffer.allocate(Long.BYTES + 1)
                .putLong(id)
                .put((byte) (expires ? 1 : 0))
                .flip());
    }

    private void end(byte[] key) {
        long entry = ByteBuffer.wrap(hash.digest()).getLong();
        Long old = entries.put(key, entry);
        sum += entry - (old == null ? 0 : old);
    }

    private long id(byte[] key) {
        return ByteBuffer.wrap(hash.digest(key)).getLong();
    }
}
