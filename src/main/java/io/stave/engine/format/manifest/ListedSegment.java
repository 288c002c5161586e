package io.stave.engine.format.manifest;

import io.stave.engine.format.segment.SegmentCompression;
import io.stave.engine.io.StoreId;

/**
 * A segment's entry in the MANIFEST.
 *
 * @param storeId the store id in the file header: this store's, or that of the source of a checkpoint
 * @param id the segment id, which determines the file name
 * @param state whether the remaining fields are final
 * @param damaged whether corruption was found in it (I23). Only a sealed segment is marked
 * @param length if sealed, the length in bytes including the header. If active, 0 or a length that is known to be
 *     fsynced, which counts like a sync marker for that offset (I4). A merge records it when it commits
 * @param digest the digest, or 0 if active
 * @param minSequence a lower bound on the segment's sequences
 * @param maxSequence an upper bound on the segment's sequences, or 0 if active
 * @param compression the effect of compression on the length
 * @param stamp the {@link Stamp} of its nonce
 */
public record ListedSegment(
        StoreId storeId,
        long id,
        State state,
        boolean damaged,
        long length,
        long digest,
        long minSequence,
        long maxSequence,
        SegmentCompression compression,
        int stamp) {

    public enum State {
        /** Being appended to, or waiting to be sealed. Recovery determines its length. */
        ACTIVE,
        /** Synced, with a recorded length and digest. Any mismatch is corruption. */
        SEALED
    }

    /**
     * Validates the fields.
     *
     * @throws IllegalArgumentException if the id is not positive, or a sealed segment has no length
     */
    public ListedSegment {
        if (id <= 0) {
            throw new IllegalArgumentException("segment id " + id + " is not positive");
        }
        if (length < 0 || (state == State.SEALED && length == 0)) {
            throw new IllegalArgumentException(
                    "segment " + id + " is " + state + " with a length of " + length + " bytes");
        }
    }

    public static ListedSegment active(StoreId storeId, long id, long baseSequence) {
        return new ListedSegment(
                storeId, id, State.ACTIVE, false, 0, 0, baseSequence, 0, SegmentCompression.NONE, Stamp.NONE);
    }

    /** Returns a sealed segment without known damage. */
    public static ListedSegment sealed(
            StoreId storeId, long id, long length, long digest, long minSequence, long maxSequence) {
        return new ListedSegment(
                storeId,
                id,
                State.SEALED,
                false,
                length,
                digest,
                minSequence,
                maxSequence,
                SegmentCompression.NONE,
                Stamp.NONE);
    }

    public boolean isSealed() {
        return state == State.SEALED;
    }

    /** Returns a copy of this active segment with a synced length of {@code bytes}. */
    public ListedSegment withForced(long bytes) {
        return new ListedSegment(
                storeId, id, state, damaged, bytes, digest, minSequence, maxSequence, compression, stamp);
    }

    public ListedSegment withDamage(boolean found) {
        return new ListedSegment(
                storeId, id, state, found, length, digest, minSequence, maxSequence, compression, stamp);
    }

    /** Returns a copy of this sealed segment with the given compression. */
    public ListedSegment with(SegmentCompression newCompression) {
        return new ListedSegment(
                storeId, id, state, damaged, length, digest, minSequence, maxSequence, newCompression, stamp);
    }

    public ListedSegment withStamp(int newStamp) {
        return new ListedSegment(
                storeId, id, state, damaged, length, digest, minSequence, maxSequence, compression, newStamp);
    }
}
