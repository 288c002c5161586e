package io.stave.engine.readonly;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentIdentity;
import java.io.IOException;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;

/**
 * Memory-maps the segments that a read-only store needs when it opens or refreshes, reusing existing mappings of sealed
 * segments. Mapping a file keeps it readable even if a merge in the writing process then deletes it.
 *
 * <p>Mappings never extend past the sealed or synced length, because the writer's recovery may truncate the rest (I9).
 */
final class MappedSegments implements AutoCloseable {

    private final StoreDirectory directory;
    private final Map<Long, Mapping> sealed = new HashMap<>();
    private final Set<Mapping> owned = Collections.newSetFromMap(new IdentityHashMap<>());

    MappedSegments(StoreDirectory directory) {
        this.directory = directory;
    }

    /** Reuses a sealed segment's mapping, without taking ownership. The store must descend from the segment's view. */
    void reuse(Segment segment) {
        if (segment.state() == Segment.State.SEALED) {
            sealed.put(segment.id(), segment.mapping());
        }
    }

    /**
     * Maps a sealed segment, unless it is already mapped.
     *
     * @throws java.nio.file.NoSuchFileException if it has been deleted
     * @throws CorruptionException if it is shorter than listed or has the wrong header
     */
    Mapping pin(ListedSegment segment) throws IOException {
        Mapping known = sealed.get(segment.id());
        if (known != null) {
            return known;
        }
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            SegmentIdentity.check(directory, file, segment);
            long length = file.length();
            if (length < segment.length()) {
                throw new CorruptionException(file.name(), length, segment.length() + " bytes", length + " bytes");
            }
            Mapping mapping = own(file.map(segment.length()));
            sealed.put(segment.id(), mapping);
            return mapping;
        }
    }

    /** Maps the first {@code end} bytes of an unsealed segment. Throws like {@link #pin(ListedSegment)}. */
    Mapping pin(UnsealedSegment unsealed, long end) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(unsealed.id()))) {
            long length = file.length();
            if (length < end) {
                throw new CorruptionException(file.name(), length, end + " synced bytes", length + " bytes");
            }
            return own(file.map(end));
        }
    }

    /** Returns a sealed segment as a file backed by its mapping. */
    ReadableFile open(ListedSegment segment) throws IOException {
        return new MappedFile(SegmentNames.segment(segment.id()), pin(segment));
    }

    private Mapping own(Mapping mapping) {
        owned.add(mapping);
        return mapping;
    }

    /** Transfers ownership of the mappings in {@code used} to the caller, so that {@link #close} skips them. */
    void keepMapped(Collection<Mapping> used) {
        owned.removeAll(used);
    }

    /** Releases the mappings that are still owned. */
    @Override
    public void close() {
        owned.forEach(Mapping::release);
        owned.clear();
    }
}
