package io.stave.engine.log;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A record that has not been written yet: a put, a blob reference, a tombstone, or the beginning or end of a drop. */
public abstract class NewRecord {

    public final KeyBytes key;

    /** The first 64 bits of the key's fingerprint. */
    public final long high;

    /** The last 32 bits of the key's fingerprint. */
    public final int low;

    final RecordKind kind;

    /** The expiry in epoch milliseconds, or {@link RecordFormat#NO_EXPIRY}. */
    final long expiry;

    /** Owned by the caller, which may move its position. The value starts at {@link #valuePosition}. */
    final @Nullable ByteBuffer value;

    final int valuePosition;
    final int valueLength;

    /** The range of a drop that this record begins, or null. */
    public @Nullable Bounds dropped;

    /** Whether this is a tombstone for a key that is absent already, because of a drop or its expiry. */
    protected boolean purges;

    protected NewRecord(
            RecordKind kind, KeyBytes key, Fingerprint fingerprint, @Nullable ByteBuffer value, long expiry) {
        this.kind = kind;
        this.key = key;
        this.high = fingerprint.high;
        this.low = fingerprint.low;
        this.value = value;
        this.valuePosition = value == null ? 0 : value.position();
        this.valueLength = value == null ? 0 : value.remaining();
        this.expiry = expiry;
    }

    /** Whether the record sets a value, inline or as a blob. */
    public final boolean isPut() {
        return kind.isPut();
    }

    public final boolean isBlob() {
        return kind == RecordKind.BLOB;
    }

    /** The encoded length of the record. */
    public final int recordLength() {
        return RecordFormat.length(key.length(), valueLength, expires());
    }

    final boolean expires() {
        return expiry != RecordFormat.NO_EXPIRY;
    }

    /** The flags that the keydir stores with the location. */
    final int locationFlags() {
        return Location.flags(expires(), isBlob());
    }

    /** The record's flags, excluding the batch flag. */
    final int flags() {
        return expires() ? RecordFormat.EXPIRY : 0;
    }

    /** The bytes that the record adds to its segment's hint. */
    public final int hintBytes() {
        return kind == RecordKind.DROP || kind == RecordKind.DROP_END
                ? 0
                : HintWriter.bytesFor(key.length(), expires());
    }
}
