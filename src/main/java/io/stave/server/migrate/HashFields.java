package io.stave.server.migrate;

import io.stave.server.service.Hash;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The fields of one hash as they come. Of one that is too long for a key no more are kept. */
final class HashFields {

    /** The expiry of a field that stays. */
    static final long NEVER = 0;

    /** Twice what a key may have: while Redis scans a hash, fields may come more than once. */
    private static final long MOST_BYTES = 2L * Value.CHUNK_LENGTH;

    private final long now;
    private final List<Field> fields = new ArrayList<>();
    private long bytes;
    private boolean expiring;

    /** Begins without fields; those that have expired by now, in milliseconds since 1970, are passed over. */
    HashFields(long now) {
        this.now = now;
    }

    /** Whether a name or value of this length is still of use; to be asked before it is read. */
    boolean takes(long length) {
        bytes += length + 1;
        if (isTooLong()) {
            fields.clear();
        }
        return !isTooLong();
    }

    /** {@return about how many bytes have come} */
    long bytes() {
        return bytes;
    }

    boolean isTooLong() {
        return bytes > MOST_BYTES;
    }

    /**
     * Adds a field.
     *
     * @param name null, as the value, if it is of no use
     * @param expiry in milliseconds since 1970, or {@link #NEVER}
     */
    void add(byte @Nullable [] name, byte @Nullable [] value, long expiry) {
        if (name != null && value != null && (expiry == NEVER || expiry > now)) {
            fields.add(new Field(name, value));
            expiring |= expiry != NEVER;
        }
    }

    List<byte[]> names() {
        return fields.stream().map(Field::name).toList();
    }

    /** Notes that some of them expire by themselves. */
    void expire() {
        expiring = true;
    }

    boolean isEmpty() {
        return fields.isEmpty();
    }

    /** {@return why Stave cannot have it, as {@link Sink#leftOut} takes that; null if it can} */
    @Nullable
    String obstacle() {
        if (isTooLong() || hash().isTooLong()) {
            return "of type hash with more than 1 MiB";
        }
        return expiring ? "of type hash with fields that expire" : null;
    }

    Hash hash() {
        return Hash.of(fields);
    }
}
