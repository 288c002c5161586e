package io.stave.engine.readonly;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.UnsealedSegment;
import java.io.IOException;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;

/**
 * The mappings for the next view of a read-only store. A mapped file stays readable when a merge of the writer deletes
 * it.
 *
 * <p>No mapping is longer than what is sealed or synced, because a recovery by the writer may cut the rest off (I9).
 */
final class MappedSegments implements AutoCloseable {

    private final StoreDirectory directory;
    private final Map<Long, Mapping> sealed = new HashMap<>();
    private final Set<Mapping> made = Collections.newSetFromMap(new IdentityHashMap<>());

    MappedSegments(StoreDirectory directory) {
        this.directory = directory;
    }

    /**
     * Uses the mapping of a segment that is open already, if it is sealed and so mapped completely. It stays with its
     * owner.
     */
    void reuse(Segment segment) {
        if (segment.state() == Segment.State.SEALED) {
            sealed.put(segment.id(), segment.mapping());
        }
    }

    /**
     * Maps a sealed segment, unless it is mapped already.
     *
     * @throws java.nio.file.NoSuchFileException if it does not exist any more
     * @throws CorruptionException if it is shorter than listed, or another segment
     */
    Mapping pin(ListedSegment segment) throws IOException {
        Mapping known = sealed.get(segment.id());
        if (known != null) {
            return known;
        }
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            SegmentHeader.read(file, segment.storeId(), segment.id());
            long length = file.length();
            if (length < segment.length()) {
                throw new CorruptionException(file.name(), length, segment.length() + " bytes", length + " bytes");
            }
            Mapping mapping = own(file.map(segment.length()));
            sealed.put(segment.id(), mapping);
            return mapping;
        }
    }

    /** Maps the first {@code end} bytes of an unsealed segment; throws as {@link #pin(ListedSegment)}. */
    Mapping pin(UnsealedSegment unsealed, long end) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(unsealed.id()))) {
            long length = file.length();
            if (length < end) {
                throw new CorruptionException(file.name(), length, end + " synced bytes", length + " bytes");
            }
            return own(file.map(end));
        }
    }

    /** Returns a mapped sealed segment as a file. */
    ReadableFile open(ListedSegment segment) throws IOException {
        return new MappedFile(SegmentNames.segment(segment.id()), pin(segment));
    }

    private Mapping own(Mapping mapping) {
        made.add(mapping);
        return mapping;
    }

    /** Hands over those of {@code used} that were mapped here, so that {@link #close} leaves them. */
    void keepMapped(Collection<Mapping> used) {
        made.removeAll(used);
    }

    /** Releases the mappings that were not handed over. */
    @Override
    public void close() {
        made.forEach(Mapping::release);
        made.clear();
    }
}
