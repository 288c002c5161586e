package io.stave.engine.readonly;

import io.stave.engine.common.KeydirMemory;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.io.Mapping;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The state that a read-only store exposes, which is the writer's state as of some fsync. It consists of the sealed
 * segments of one MANIFEST and a gapless synced prefix of the unsealed ones.
 *
 * <p>An {@link IncrementalRefresh} derives the next view, sharing the keydir and segments. A {@link FullRefresh} loads
 * new ones.
 *
 * @param manifest the MANIFEST that the view is based on
 * @param memory the allocator of the keydir's tables
 * @param load fills the keydir, possibly in the background
 * @param segments the segments that the keydir points into
 * @param listed those of this view, which a later refresh does not change
 * @param unsealed the unsealed segments in id order, including those with nothing visible yet
 * @param version the highest version among the records
 */
record SecondaryView(
        Manifest manifest,
        KeydirMemory memory,
        KeydirLoad load,
        LiveSegments segments,
        List<Segment> listed,
        List<UnsealedSegment> unsealed,
        long version) {

    SecondaryView(
            Manifest manifest,
            KeydirMemory memory,
            KeydirLoad load,
            LiveSegments segments,
            List<UnsealedSegment> unsealed,
            long version) {
        this(manifest, memory, load, segments, segments.list(), unsealed, version);
    }

    /**
     * Returns this view with a version of at least {@code minVersion}. The version must not go backward when a merge
     * drops the newest record.
     */
    SecondaryView withMinVersion(long minVersion) {
        return new SecondaryView(manifest, memory, load, segments, listed, unsealed, Math.max(version, minVersion));
    }

    /** Returns the unfinished drops of this view. */
    Drops drops() {
        return drops(manifest, unsealed, version);
    }

    /** Returns those that a MANIFEST and the visible part of its unsealed segments have, up to this version. */
    static Drops drops(Manifest manifest, List<UnsealedSegment> unsealed, long version) {
        if (manifest.drops() == null) {
            return Drops.NONE;
        }
        List<Drop> drops = manifest.unfinishedDrops();
        for (UnsealedSegment segment : unsealed) {
            drops = segment.drops().applyTo(drops);
        }
        return Drops.of(drops, version);
    }

    KeyDirectory keydir() {
        return load.keydir();
    }

    /** Frees the keydir. The load must have been cancelled, and all readers must have left. */
    void freeKeydir() {
        load.abandon();
        memory.close();
    }

    void closeHints() {
        segments.all().forEach(segment -> segment.hint().close());
    }

    /** Excludes replaced segments, whose mappings have been retired. */
    List<Mapping> mappings() {
        return segments.list().stream().map(Segment::mapping).toList();
    }

    /** Frees what {@code next} does not use, once snapshots and reads have ended. */
    void retire(SecondaryView next, FrozenViews snapshots, Consumer<Runnable> afterReads) {
        Set<Mapping> used = Collections.newSetFromMap(new IdentityHashMap<>());
        used.addAll(next.mappings());
        for (Segment segment : segments.list()) {
            Mapping mapping = segment.mapping();
            boolean unused = !used.contains(mapping);
            snapshots.afterUse(segment, () -> {
                segment.hint().close();
                if (unused) {
                    afterReads.accept(mapping::release);
                }
            });
        }
        snapshots.afterUse(keydir(), () -> afterReads.accept(this::freeKeydir));
    }
}
