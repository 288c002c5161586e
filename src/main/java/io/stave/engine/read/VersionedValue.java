package io.stave.engine.read;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.internal.Constants;
import org.jspecify.annotations.Nullable;

/**
 * The result of a read that may become the condition of a write.
 *
 * @param bytes the value, or null if the key is absent or the value was not asked for
 * @param version {@link Constants#NO_VERSION} if the key is absent
 * @param expiry in epoch milliseconds, or {@link RecordFormat#NO_EXPIRY}
 * @param published where the record is, unless it is absent or pending
 */
@SuppressWarnings("ArrayRecordComponent") // never compared or hashed
public record VersionedValue(
        byte @Nullable [] bytes,
        long version,
        long expiry,
        @Nullable ObservedVersion published) {

    public static final VersionedValue ABSENT =
            new VersionedValue(null, Constants.NO_VERSION, RecordFormat.NO_EXPIRY, null);

    public static VersionedValue of(byte @Nullable [] bytes, ObservedVersion record) {
        return new VersionedValue(bytes, record.version(), record.expiry(), record);
    }

    public VersionedValue withoutBytes() {
        return bytes == null ? this : new VersionedValue(null, version, expiry, published);
    }

    public boolean isPresent() {
        return version != Constants.NO_VERSION;
    }
}
