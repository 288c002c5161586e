package io.stave.engine.repair;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.Provenance;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreId;
import org.jspecify.annotations.Nullable;

/**
 * What the files say about a segment without the MANIFEST.
 *
 * @param header null if it is damaged or the file is missing
 * @param length the length at which the segment was sealed, according to its hint or {@code MERGED}; 0 if unknown
 * @param digest the digest for that length
 */
record FoundSegment(StoreId storeId, long id, @Nullable SegmentHeader header, long length, long digest) {

    String name() {
        return SegmentNames.segment(id);
    }

    boolean isSealed() {
        return length > 0;
    }

    /** Whether it is known to have received writes directly. */
    boolean isLog() {
        return header != null && header.baseSequence() > 0;
    }

    /** Whether it is known to be the output of a merge or a repair. */
    boolean isOutput() {
        return header != null && header.baseSequence() == 0;
    }

    boolean allowsDrops() {
        return header != null && header.allowsDrops();
    }

    long baseSequence() {
        return header == null ? 0 : header.baseSequence();
    }

    Provenance provenance(Manifest manifest) {
        return new Provenance(manifest.history(), nonce());
    }

    long nonce() {
        return header == null ? 0 : header.nonce();
    }

    long predecessorId() {
        return header == null ? 0 : header.predecessorId();
    }

    /** Returns an entry with the known length and digest, but no sequences. */
    ListedSegment sealed() {
        return ListedSegment.sealed(storeId, id, length, digest, 0, 0);
    }

    /** Returns an entry whose length is still to be determined. */
    ListedSegment unsealed() {
        return ListedSegment.active(storeId, id, baseSequence());
    }
}
