package io.stave.engine.backup;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.io.StoreId;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Derives the MANIFEST of a checkpoint or a restored store from that of its source. */
public final class CheckpointManifest {

    private CheckpointManifest() {}

    /** Returns that of a new store with these segments, which hold the source's writes up to {@code version}. */
    public static Manifest of(Manifest source, List<ListedSegment> segments, long version) {
        return withHistory(withoutHistory(source, segments, null), source, version);
    }

    /** The last write of the source that a checkpoint has. A merge may have dropped its record. */
    public static long version(Manifest checkpoint) {
        var epochs = checkpoint.history().epochs();
        boolean forked = checkpoint.history().endsWithForkOf(checkpoint.storeId());
        return Math.max(
                checkpoint.lastSealedSequence(),
                forked ? epochs.get(epochs.size() - 2).last() : 0);
    }

    /**
     * The version that a store's files prove it to have, given its installed MANIFEST and its segments. A merge may
     * have dropped the newest record.
     */
    static long lastWrite(Manifest store, List<ListedSegment> segments) {
        long recorded = store.history().endsWithForkOf(store.storeId())
                ? version(store)
                : store.history().last();
        return segments.stream().mapToLong(ListedSegment::maxSequence).reduce(recorded, Math::max);
    }

    /**
     * The first origin is the source store. The origins of the checkpoint that is updated are kept, because a crash may
     * leave its files behind.
     */
    static Manifest withoutHistory(Manifest source, List<ListedSegment> segments, @Nullable Manifest previous) {
        Stream<StoreId> before = previous == null ? Stream.of() : previous.origins().stream();
        Stream<StoreId> writers = Stream.concat(before, segments.stream().map(ListedSegment::storeId));
        return new Manifest(
                        previous == null ? StoreId.random() : previous.storeId(),
                        source.secret(),
                        previous == null ? 1 : previous.generation() + 1,
                        source.sequenceCeiling(),
                        source.segmentIdCeiling(),
                        Stream.concat(Stream.of(source.storeId()), writers)
                                .distinct()
                                .toList(),
                        segments)
                .withDrops(source.drops())
                .withLosses(source.losses());
    }

    /**
     * Adds the source's history. By that, an open recognizes its keydir image (I17), an update a rollback, and a repair
     * the backups of a fork (I21).
     */
    static Manifest withHistory(Manifest next, Manifest source, long version) {
        long ceiling = Math.max(next.sequenceCeiling(), version + 1); // an empty fork epoch would be discarded
        return next.withSequenceCeiling(ceiling).withHistory(source.history().fork(version, next.storeId(), ceiling));
    }

    /** The same for a copy of a whole store, whose newest record a merge may have dropped. */
    static Manifest withHistoryOfWholeStore(Manifest next, Manifest source, long version) {
        long last = Math.max(version, source.history().last());
        // A fork would hide a repair, and only an open of the source deletes its tables.
        return source.mayHaveBeenRepairedAfter(last) ? next : withHistory(next, source, last);
    }
}
