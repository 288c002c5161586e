package io.stave.engine.format.segment;

import java.nio.ByteBuffer;

/**
 * A record without its value, as read from a segment or from a hint. Implementations are flyweights: an entry and its
 * buffer are valid only until its source advances.
 */
public interface KeyEntry {

    /** {@link RecordKind#PUT}, {@link RecordKind#TOMBSTONE} or {@link RecordKind#BLOB}. */
    RecordKind kind();

    /** The flags as stored. A hint has only {@link RecordFormat#EXPIRY}. */
    int flags();

    long sequence();

    /** The record's offset in its segment. */
    long offset();

    /** The length of the whole record, including its header. */
    int length();

    /** The expiry in epoch milliseconds, or {@link RecordFormat#NO_EXPIRY}. */
    long expiry();

    /** The little-endian buffer that holds the key. For absolute reads by the visiting thread only. */
    ByteBuffer buffer();

    /** Where in {@link #buffer()} the key starts. */
    int keyPosition();

    int keyLength();

    /** Whether it sets a value, inline or as a blob. */
    default boolean isPut() {
        return kind().isPut();
    }

    /** The opposite of {@link #isPut}. */
    default boolean tombstone() {
        return !isPut();
    }

    default boolean hasExpiry() {
        return (flags() & RecordFormat.EXPIRY) != 0;
    }

    /** Returns a copy of the key. */
    default byte[] key() {
        byte[] key = new byte[keyLength()];
        buffer().get(keyPosition(), key);
        return key;
    }

    default boolean hasPrefix(byte[] prefix) {
        if (prefix.length > keyLength()) {
            return false;
        }
        for (int i = 0; i < prefix.length; i++) {
            if (buffer().get(keyPosition() + i) != prefix[i]) {
                return false;
            }
        }
        return true;
    }
}
