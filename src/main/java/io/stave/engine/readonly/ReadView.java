package io.stave.engine.readonly;

import io.stave.engine.common.KeydirMemory;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.io.Mapping;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.UnsealedSegment;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;

/**
 * What a read-only store shows: the state of the store when some write had just been forced. It consists of the sealed
 * segments of one MANIFEST, and of the unsealed ones as far as they were synced, without a gap.
 *
 * <p>While the writer only appends, an {@link IncrementalRefresh} turns a view into the next one, with the same keydir
 * and segments. When a merge has deleted segments, a {@link FullRefresh} loads new ones.
 *
 * @param manifest the MANIFEST of the view
 * @param memory allocates and frees the tables of the keydir
 * @param load fills the keydir, possibly in the background
 * @param segments the segments that the keydir points into
 * @param unsealed the unsealed segments by id, including those of which nothing is shown yet
 * @param version the largest version among the records
 */
record ReadView(
        Manifest manifest,
        KeydirMemory memory,
        KeydirLoad load,
        LiveSegments segments,
        List<UnsealedSegment> unsealed,
        long version) {

    /**
     * Returns the same view with at least this version, which was returned before: a merge may have dropped the record
     * that had it.
     */
    ReadView notBefore(long shown) {
        return new ReadView(manifest, memory, load, segments, unsealed, Math.max(version, shown));
    }

    Keydir keydir() {
        return load.keydir();
    }

    /** Frees the keydir. The load must be cancelled, and no reader may be left. */
    void freeKeydir() {
        load.abandon();
        memory.close();
    }

    /** The mappings of all segments. */
    List<Mapping> mappings() {
        return segments.all().stream().map(Segment::mapping).toList();
    }

    /** The mappings that {@code next} does not use. */
    List<Mapping> mappingsWithout(ReadView next) {
        Set<Mapping> used = Collections.newSetFromMap(new IdentityHashMap<>());
        used.addAll(next.mappings());
        return mappings().stream().filter(mapping -> !used.contains(mapping)).toList();
    }
}
