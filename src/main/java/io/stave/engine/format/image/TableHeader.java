package io.stave.engine.format.image;

import io.stave.engine.io.StoreId;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.TableShape;
import java.util.List;

/**
 * Describes one table of the keydir image, and the state of the store when it was copied.
 *
 * @param storeId the store that saved it
 * @param index the stripe
 * @param watermark the table reflects every write up to this sequence
 * @param lastSequence the table reflects no write after this sequence, and all up to it are durable
 * @param epoch the id of the epoch that covers {@code lastSequence}
 * @param hashCheck identifies the secret that the fingerprints were computed with
 * @param shape the dimensions
 * @param segments the segments of the store, without the outputs of a merge that was still repointing keys
 */
public record TableHeader(
        StoreId storeId,
        int index,
        long watermark,
        long lastSequence,
        long epoch,
        long hashCheck,
        TableShape shape,
        List<SegmentEntry> segments) {

    /**
     * A segment, with the statistics that an open would otherwise take from its hint.
     *
     * @param id the segment id
     * @param sealed whether the remaining fields are valid
     * @param digest the digest of its records
     * @param tombstoneBytes the total size of its tombstones
     * @param expiredBytes the total size of its records that were swept
     * @param minExpiry the earliest expiry of any record, or {@link Long#MAX_VALUE}
     */
    public record SegmentEntry(
            long id, boolean sealed, long digest, int tombstoneBytes, int expiredBytes, long minExpiry) {}

    /** Returns the first 64 bits of the empty key's fingerprint. */
    public static long hashCheck(KeyHash hash) {
        Fingerprint fingerprint = new Fingerprint();
        hash.hash(new byte[0], 0, 0, fingerprint);
        return fingerprint.high;
    }
}
