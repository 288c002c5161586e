package io.stave.engine.write;

import io.stave.Durability;
import io.stave.Options;
import io.stave.WriteOptions;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.log.NewRecord;
import io.stave.engine.read.ObservedVersion;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * One write on its way into a group: the record, the condition that it depends on, and the durability that it asks for.
 */
public final class Write extends NewRecord {

    /** What must hold for the write to be applied. */
    public enum Condition {
        /** Nothing. */
        ALWAYS,
        /** The key is there. */
        PRESENT,
        /** The key has exactly the expected version; version 0 means that it is not there. */
        VERSION
    }

    final Condition condition;
    final long expectedVersion;
    final Durability durability;

    // What is known of its key when the condition is decided.

    /** Whether the record of the key must be read before the condition can be decided. */
    boolean toRead;

    /** The record that was found; null if there was none, or it was not read yet. */
    @Nullable
    ObservedVersion observed;

    private Write(
            int kind,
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
    }

    /**
     * Checks a version that a write expects.
     *
     * @throws IllegalArgumentException if it is negative
     */
    public static void checkVersion(long expected) {
        if (expected < 0) {
            throw new IllegalArgumentException("a version is never negative: " + expected);
        }
    }

    /** The durability that write options ask for; where they do not say, that of the store. */
    public static Durability durability(WriteOptions how, Options options) {
        Durability asked = how.durability();
        return asked == null ? options.durability() : asked;
    }

    /** A put; {@code value} is read from position to limit and left as it is. */
    public static Write put(
            KeyBytes key,
            Fingerprint fingerprint,
            ByteBuffer value,
            long expiry,
            Condition condition,
            long expectedVersion,
            Durability durability) {
        return new Write(RecordFormat.PUT, condition, expectedVersion, key, fingerprint, value, expiry, durability);
    }

    /** A put whose value lies in a blob; {@code reference} refers to it and is read as the value of {@link #put}. */
    public static Write blob(
            KeyBytes key,
            Fingerprint fingerprint,
            ByteBuffer reference,
            long expiry,
            Condition condition,
            long expectedVersion,
            Durability durability) {
        return new Write(
                RecordFormat.BLOB, condition, expectedVersion, key, fingerprint, reference, expiry, durability);
    }

    /** A delete. */
    public static Write delete(
            KeyBytes key, Fingerprint fingerprint, Condition condition, long expectedVersion, Durability durability) {
        return new Write(
                RecordFormat.TOMBSTONE,
                condition,
                expectedVersion,
                key,
                fingerprint,
                null,
                RecordFormat.NO_EXPIRY,
                durability);
    }

    /** A condition of a batch: what would be written if it held, and is not. */
    static Write condition(KeyBytes key, Fingerprint fingerprint, long expectedVersion, Durability durability) {
        return new Write(
                RecordFormat.PUT,
                Condition.VERSION,
                expectedVersion,
                key,
                fingerprint,
                null,
                RecordFormat.NO_EXPIRY,
                durability);
    }
}
