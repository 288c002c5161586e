package io.stave.server.migrate;

import io.stave.server.service.Hash;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Collects the fields of one hash. Once the hash is too large to store, its fields are discarded. */
final class HashFields {

    /** The expiry of a field that does not expire. */
    static final long NEVER = 0;

    /** Twice the limit for a hash, because {@code HSCAN} may return a field more than once. */
    private static final long MAX_BYTES = 2L * Value.CHUNK_LENGTH;

    private final long now;
    private final List<Field> fields = new ArrayList<>();
    private long bytes;
    private boolean expiring;

    /** Creates an empty collection that ignores fields expired at {@code now}, in epoch milliseconds. */
    HashFields(long now) {
        this.now = now;
    }

    /** Accounts for a name or value before it is read. Returns false if it should be skipped. */
    boolean accepts(long length) {
        bytes += length + 1;
        if (isTooLong()) {
            fields.clear();
        }
        return !isTooLong();
    }

    /** {@return the approximate number of bytes seen} */
    long bytes() {
        return bytes;
    }

    boolean isTooLong() {
        return bytes > MAX_BYTES;
    }

    /**
     * Adds a field.
     *
     * @param name null if it was skipped; the same applies to the value
     * @param expiry in epoch milliseconds, or {@link #NEVER}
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

    /** Records that some fields have their own expiry. */
    void expire() {
        expiring = true;
    }

    boolean isEmpty() {
        return fields.isEmpty();
    }

    /** {@return why the hash cannot be imported, phrased for {@link ImportSink#skipped}, or null if it can} */
    @Nullable
    String skipReason() {
        if (isTooLong() || hash().isTooLong()) {
            return "of type hash with more than 1 MiB";
        }
        return expiring ? "of type hash with fields that expire" : null;
    }

    Hash hash() {
        return Hash.of(fields);
    }
}
