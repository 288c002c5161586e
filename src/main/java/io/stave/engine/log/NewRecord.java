package io.stave.engine.log;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A record that is still to be written: a put, of a value or of a reference to a blob, or a tombstone. */
public abstract class NewRecord {

    public final KeyBytes key;

    /** The first 64 bits of the key's fingerprint. */
    public final long high;

    /** The last 32 bits of the key's fingerprint. */
    public final int low;

    final byte kind;

    /** When the value expires, in epoch milliseconds; {@link RecordFormat#NO_EXPIRY} if never. */
    final long expiry;

    /** Belongs to the caller, who may move its position: the value begins at {@link #valuePosition}. */
    final @Nullable ByteBuffer value;

    final int valuePosition;
    final int valueLength;

    protected NewRecord(int kind, KeyBytes key, Fingerprint fingerprint, @Nullable ByteBuffer value, long expiry) {
        this.kind = (byte) kind;
        this.key = key;
        this.high = fingerprint.high;
        this.low = fingerprint.low;
        this.value = value;
        this.valuePosition = value == null ? 0 : value.position();
        this.valueLength = value == null ? 0 : value.remaining();
        this.expiry = expiry;
    }

    /** Whether the record gives the key a value, in itself or in a blob. */
    public final boolean isPut() {
        return kind != RecordFormat.TOMBSTONE;
    }

    /** The bytes of the record in a segment. */
    public final int recordLength() {
        return RecordFormat.length(key.length(), valueLength, expires());
    }

    final boolean expires() {
        return expiry != RecordFormat.NO_EXPIRY;
    }

    /** The flags that the keydir keeps with the location. */
    final int locationFlags() {
        return Location.flags(expires(), kind == RecordFormat.BLOB);
    }

    /** The flags of the record, without those of a batch. */
    final int flags() {
        return expires() ? RecordFormat.EXPIRY : 0;
    }
}
