package io.stave.engine.query;

import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.query.range.IndexFiller;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.SavedRanges;
import io.stave.engine.query.range.SortedViews;
import io.stave.engine.query.range.Timeline;
import io.stave.engine.query.rangeindex.RangeIndex;
import io.stave.engine.query.size.KeydirOrigin;
import io.stave.engine.query.size.SpaceSizes;
import io.stave.engine.query.snapshot.SnapshotHandle;
import io.stave.engine.query.snapshot.Snapshots;
import io.stave.engine.read.ReadPath;
import io.stave.engine.storage.Publication;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.PublicationListener;
import io.stave.internal.Bounds;
import java.util.List;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/** The snapshots, range scans and counts of a writable store. Passes each published write on to them. */
public final class Queries implements PublicationListener {

    private final ReadPath reads;
    private final Snapshots snapshots;
    private final RangeIndex index;
    private final IndexFiller filler;
    private final KeydirOrigin origin;
    private final SpaceSizes sizes;
    private final SortedViews views;
    private final LiveKeys keys;
    private final SavedRanges savedRanges;

    public Queries(Storage store) {
        Publication publication = store.publication;
        TableMemory memory = new KeydirMemory(store.directory, store.reclaimer::retire);
        this.reads = store.reads;
        this.snapshots = new Snapshots(store, memory);
        this.index = new RangeIndex(publication.lock(), publication::published, store.settings.index());
        this.origin = new KeydirOrigin(store.load);
        this.sizes = new SpaceSizes(publication.lock(), store.reads, store.clock, memory, origin);
        this.views = new SortedViews(store.reads::segments, store.directory, store.settings);
        this.filler = new IndexFiller(store, index);
        Timeline timeline = new Timeline(publication::published, store.clock::now);
        this.keys =
                new LiveKeys(store.reads, store.events, timeline, store.settings.index(), views, filler, this::size);
        this.savedRanges = new SavedRanges(keys, store.segments);
    }

    /** {@code tokens} implements {@link Snapshot#token}. */
    public Snapshot snapshot(LongFunction<String> tokens) {
        return snapshot().withTokens(tokens);
    }

    private SnapshotHandle snapshot() {
        return snapshots.open(keys, false);
    }

    /** Opens a snapshot that warnings and statistics call a transaction. */
    public SnapshotHandle transactionSnapshot() {
        return snapshots.open(keys, true);
    }

    private long size(Bounds bounds) {
        return sizes.size(bounds.from(), bounds.to(), keys, this::snapshot);
    }

    /** The source of the store's own range scans. */
    public LiveKeys keys() {
        return keys;
    }

    public SortedViews views() {
        return views;
    }

    public Snapshots snapshots() {
        return snapshots;
    }

    public Stats.RangeIndex indexStats() {
        return new Stats.RangeIndex(index.bytes(), index.memory().limit());
    }

    public Stats.Sizes sizeStats() {
        return sizes.stats();
    }

    /** Returns what is worth knowing at the next open. No write may follow. */
    public Summary summary() {
        return new Summary(sizes.known(), savedRanges.toSave(), origin.tables());
    }

    /** Takes over the summary of the last close, before the first write. */
    public void restore(Summary summary) {
        if (!summary.isEmpty()) {
            sizes.restore(origin.descendsFrom(summary.tables()) ? summary.counts() : List.of());
            savedRanges.restore(summary.deadRanges());
        }
    }

    /** Ends all snapshots, and frees the range index and the counts. */
    public void close() {
        filler.close();
        snapshots.close();
        index.close();
        sizes.close();
    }

    @Override
    public @Nullable Runnable prepare(GroupRecords group) {
        return snapshots.recorder().overwriting(group);
    }

    @Override
    public void publishing(GroupRecords group) {
        index.publishing(group);
        for (int i = 0; i < group.dropped().size(); i++) {
            index.dropping(group.dropped().get(i).range());
        }
    }

    @Override
    public void put(long high, int low, Key key, @Nullable Location replaced, long expiry) {
        sizes.put(high, low, key, replaced, expiry);
    }

    @Override
    public void removed(long high, int low, Key key, Location record) {
        sizes.removed(high, low, key, record);
    }

    @Override
    public void published(GroupRecords group) {
        index.published(group);
        if (group.hasDropRecords()) {
            List<Drop> unfinished = reads.drops().list();
            List<Drop> begun =
                    unfinished.subList(unfinished.size() - group.dropped().size(), unfinished.size());
            snapshots.dropped(begun);
            sizes.dropsChanged(begun);
        }
    }

    @Override
    public void abandoned() {
        index.close();
        sizes.close();
    }

    @Override
    public void expiring(long high, int low, Key key, Location record, long sequence) {
        if (snapshots.anyOpen()) {
            snapshots.recorder().expiring(high, low, key, record, sequence);
            index.sweptDuringSnapshot();
        }
    }
}
