package io.stave;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A record as stored in a segment, with its current status. One instance is reused for all records, so it is valid only
 * during the call to the {@link Visitor}.
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @since 0.1
 */
public interface StoredRecord {

    /** The status of a record. */
    enum Fate {
        /** The latest record of its key, which reads return. */
        LIVE,
        /** The latest record of its key, but expired, so the key is absent. */
        EXPIRED,
        /** Superseded by a newer record of its key, or by a drop. A merge will reclaim it. */
        DEAD,
        /** A tombstone, which hides older records of its key. */
        TOMBSTONE
    }

    /** Receives records in disk order from {@link ReadOnlyStave#walk(Visitor)}. */
    @FunctionalInterface
    interface Visitor {

        /**
         * Called for each record.
         *
         * @param record the record, valid during the call
         */
        void record(StoredRecord record);

        /**
         * Called for corrupt data, after which the walk continues. The default implementation throws {@code damage}.
         *
         * @param damage what was found, and where
         * @param bytesLeftOut the number of segment bytes skipped: up to the next record listed in the hint, or to the
         *     end of the segment
         */
        default void damaged(CorruptionException damage, long bytesLeftOut) {
            throw damage;
        }
    }

    /** {@return the {@linkplain SegmentStats#id() id} of the segment that holds this record} */
    long segmentId();

    /** {@return the byte offset of this record in its segment} */
    long offset();

    /** {@return the length of the whole record in bytes} */
    int length();

    /** {@return the version of the write} */
    long version();

    /** {@return the status of this record in the state being read} */
    Fate fate();

    /** {@return the length of the key in bytes} */
    int keyLength();

    /** {@return the length of the value in bytes, even if it is a blob; 0 for a tombstone} */
    long valueLength();

    /** {@return whether this record is a reference to a blob} */
    boolean inBlob();

    /** {@return the name of the blob's file, or null if the value is not a blob} */
    @Nullable
    String blobFile();

    /** {@return a copy of the key} */
    byte[] key();

    /**
     * {@return a copy of the value; empty for a tombstone} A blob is read from its file, which exists as long as the
     * record is live.
     *
     * @throws ValueTooLargeException if the value is too long for an array
     * @throws CorruptionException if a blob fails verification
     * @throws StoreIOException if a blob cannot be read or has since been deleted
     */
    byte[] value();

    /** {@return the instant at which the value expires, or null if it never does} */
    @Nullable
    Instant expiry();
}
