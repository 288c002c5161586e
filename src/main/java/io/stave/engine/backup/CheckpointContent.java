package io.stave.engine.backup;

import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import java.util.Collection;
import java.util.List;

/**
 * The files that make up a store at one point in time.
 *
 * @param segments the non-empty segments, all sealed
 * @param blobs the distinct blobs that live records refer to
 */
record CheckpointContent(List<ListedSegment> segments, List<BlobReference> blobs) {

    static CheckpointContent of(List<ListedSegment> segments, Collection<BlobReference> blobs) {
        return new CheckpointContent(
                List.copyOf(segments), blobs.stream().distinct().toList());
    }

    /** The total size of the files, excluding hints. */
    long bytes() {
        return segments.stream().mapToLong(ListedSegment::length).sum()
                + blobs.stream().mapToLong(BlobReference::fileLength).sum();
    }
}
