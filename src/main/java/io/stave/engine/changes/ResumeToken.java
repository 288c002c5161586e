package io.stave.engine.changes;

import io.stave.engine.io.StoreId;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.zip.CRC32C;

/**
 * The cursor state behind {@link io.stave.Changes.Cursor#token()}. It is encoded in URL-safe Base64 as a u8 format, the
 * components in order as u64, and a CRC32C, so that a mistyped token cannot skip changes.
 *
 * @param epoch identifies the open of the store that wrote {@code witness}, to detect a diverged copy; see
 *     {@code History}
 * @param witness the highest sequence that the consumer's state depends on
 * @param position every change up to this sequence was returned or is superseded by a later one
 * @param version the value of {@link io.stave.Changes.Cursor#version()}
 * @param baseline for a consumer that started empty, deletes up to this sequence concern keys it never received;
 *     otherwise 0
 */
record ResumeToken(StoreId store, long epoch, long witness, long position, long version, long baseline) {

    private static final Base64.Encoder ENCODER = Base64.getUrlEncoder().withoutPadding();
    private static final byte FORMAT = 16;
    private static final int CHECKED_LENGTH = 1 + StoreId.LENGTH + 5 * Long.BYTES;
    private static final int LENGTH = CHECKED_LENGTH + Integer.BYTES;
    private static final int TEXT_LENGTH = (4 * LENGTH + 2) / 3;

    String encode() {
        ByteBuffer bytes = ByteBuffer.allocate(LENGTH).put(FORMAT);
        bytes.putLong(store.high()).putLong(store.low()).putLong(epoch);
        bytes.putLong(witness).putLong(position).putLong(version).putLong(baseline);
        bytes.putInt(checksum(bytes));
        return ENCODER.encodeToString(bytes.array());
    }

    /** Throws {@link IllegalArgumentException} unless the text was produced by {@link #encode}. */
    static ResumeToken decode(String text) {
        if (text.length() != TEXT_LENGTH) {
            throw new IllegalArgumentException(
                    "not a resume token: expected " + TEXT_LENGTH + " characters, got " + text.length());
        }
        ByteBuffer bytes;
        try {
            bytes = ByteBuffer.wrap(Base64.getUrlDecoder().decode(text));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("not a resume token: it is not URL-safe Base64", e);
        }
        // The decoder ignores the unused bits of the last character.
        boolean canonical = ENCODER.encodeToString(bytes.array()).equals(text);
        if (!canonical
                || bytes.limit() != LENGTH
                || bytes.get() != FORMAT
                || bytes.getInt(CHECKED_LENGTH) != checksum(bytes)) {
            throw new IllegalArgumentException("not a resume token: its format or checksum is wrong");
        }
        return new ResumeToken(
                new StoreId(bytes.getLong(), bytes.getLong()),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong());
    }

    @SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer, so its array offset is 0
    private static int checksum(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.array(), 0, CHECKED_LENGTH);
        return (int) crc.getValue();
    }
}
