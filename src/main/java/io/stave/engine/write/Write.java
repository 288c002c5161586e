package io.stave.engine.write;

import io.stave.Durability;
import io.stave.Options;
import io.stave.WriteOptions;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.log.NewRecord;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.VersionedValue;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A single write before it joins a group: its record, its condition and its requested durability. */
public final class Write extends NewRecord {

    /** The precondition of a write. */
    public enum Condition {
        /** Unconditional. */
        ALWAYS,
        /** The key must be present. */
        PRESENT,
        /** The key must have the expected version, where 0 means absent. */
        VERSION
    }

    final Condition condition;
    final long expectedVersion;
    final Durability durability;

    // State used to evaluate the condition.

    /** Whether the key's record must be read before the condition can be evaluated. */
    boolean toRead;

    /** Whether that read verifies the whole record, and fails if it is damaged. */
    boolean verifies;

    /** The record that was found, or null if there was none or it has not been read yet. */
    @Nullable
    ObservedVersion observed;

    /** The condition also fails if a drop with a higher sequence than this covers the key. */
    long lastDropAllowed = Long.MAX_VALUE;

    private Write(
            RecordKind kind,
            Condition condition,
            long expectedVersion,
            KeyBytes key,
            Fingerprint fingerprint,
            @Nullable ByteBuffer value,
            long expiry,
            Durability durability) {
        super(kind, key, fingerprint, value, expiry);
        checkVersion(expectedVersion);
        this.condition = condition;
        this.expectedVersion = expectedVersion;
        this.durability = durability;
        this.toRead = condition == Condition.VERSION;
        this.verifies = condition == Condition.VERSION;
    }

    /**
     * Validates an expected version.
     *
     * @throws IllegalArgumentException if it is negative
     */
    public static void checkVersion(long expected) {
        if (expected < 0) {
            throw new IllegalArgumentException("version must not be negative: " + expected);
        }
    }

    /** Returns the durability requested by the write options, falling back to the store's default. */
    public static Durability durability(WriteOptions writeOptions, Options options) {
        Durability asked = writeOptions.durability();
        return asked == null ? options.durability() : asked;
    }

    /** Creates a put. {@code value} is read from position to limit and is not modified. */
    public static Write put(
            KeyBytes key,
            Fingerprint fingerprint,
            ByteBuffer value,
            long expiry,
            Condition condition,
            long expectedVersion,
            Durability durability) {
        return new Write(RecordKind.PUT, condition, expectedVersion, key, fingerprint, value, expiry, durability);
    }

    /** Creates a put of a blob, with the encoded {@code reference} as the record's value. */
    public static Write blob(
            KeyBytes key,
            Fingerprint fingerprint,
            ByteBuffer reference,
            long expiry,
            Condition condition,
            long expectedVersion,
            Durability durability) {
        return new Write(RecordKind.BLOB, condition, expectedVersion, key, fingerprint, reference, expiry, durability);
    }

    /** Creates an unconditional put: of the blob if there is a {@code reference}, or else of the value. */
    public static Write of(
            KeyBytes key,
            Fingerprint fingerprint,
            ByteBuffer value,
            @Nullable ByteBuffer reference,
            long expiry,
            Durability durability) {
        return reference == null
                ? put(key, fingerprint, value, expiry, Condition.ALWAYS, 0, durability)
                : blob(key, fingerprint, reference, expiry, Condition.ALWAYS, 0, durability);
    }

    public static Write delete(
            KeyBytes key, Fingerprint fingerprint, Condition condition, long expectedVersion, Durability durability) {
        return new Write(
                RecordKind.TOMBSTONE,
                condition,
                expectedVersion,
                key,
                fingerprint,
                null,
                RecordFormat.NO_EXPIRY,
                durability);
    }

    /** Creates the record that begins a drop. The range is retained, and must not be empty. */
    public static Write drop(Bounds range, boolean silent, Durability durability) {
        Write drop = ofDrop(RecordKind.DROP, range.from(), Drop.value(range, silent), durability);
        drop.dropped = range;
        return drop;
    }

    /** Creates the record that ends a drop. */
    public static Write end(Drop drop) {
        return ofDrop(RecordKind.DROP_END, new byte[0], drop.endValue(), Durability.OS);
    }

    private static Write ofDrop(RecordKind kind, byte[] key, ByteBuffer value, Durability durability) {
        KeyBytes bytes = new KeyBytes(key, 0, key.length);
        return new Write(
                kind, Condition.ALWAYS, 0, bytes, new Fingerprint(), value, RecordFormat.NO_EXPIRY, durability);
    }

    /** Creates the tombstone of a key that a drop hides, or that has expired. */
    static Write purge(KeyBytes key, Fingerprint fingerprint) {
        Write tombstone = delete(key, fingerprint, Condition.ALWAYS, 0, Durability.OS);
        tombstone.purges = true;
        return tombstone;
    }

    /** Creates the condition that a key is still as it was read. The record is read again only if it has moved. */
    static Write unchanged(KeyBytes key, Fingerprint fingerprint, VersionedValue read) {
        Write condition = condition(key, fingerprint, read.version(), Durability.OS);
        condition.observed = read.published();
        condition.toRead = false;
        condition.verifies = false;
        return condition;
    }

    /** Creates the state of a lookup whose record is read only on request. */
    static Write lookup(KeyBytes key, Fingerprint fingerprint) {
        Write lookup = condition(key, fingerprint, 0, Durability.OS);
        lookup.toRead = false;
        return lookup;
    }

    /** Creates a batch condition, which is evaluated like a conditional put but never written. */
    static Write condition(KeyBytes key, Fingerprint fingerprint, long expectedVersion, Durability durability) {
        return new Write(
                RecordKind.PUT,
                Condition.VERSION,
                expectedVersion,
                key,
                fingerprint,
                null,
                RecordFormat.NO_EXPIRY,
                durability);
    }
}
