package io.stave.engine;

import io.stave.Changes;
import io.stave.MergePlan;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.StoredRecord;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.EagerInitialization;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.merge.MergePicker;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.SortedViews;
import io.stave.engine.query.range.Timeline;
import io.stave.engine.query.secondary.ReaderSnapshot;
import io.stave.engine.readonly.SecondaryStore;
import io.stave.engine.segments.Drops;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.LongPredicate;

/**
 * The implementation of {@link ReadOnlyStave}. It delegates to {@link SecondaryStore} and translates I/O exceptions.
 */
public final class ReadOnlyEngine extends AbstractStoreReader implements ReadOnlyStave {

    private final SecondaryStore store;
    private final Path path;

    private ReadOnlyEngine(SecondaryStore store, StoreDirectory directory, EngineSettings settings) {
        this(store, directory, settings, new SortedViews(store.reads::segments, directory, settings));
    }

    private ReadOnlyEngine(SecondaryStore store, StoreDirectory directory, EngineSettings settings, SortedViews views) {
        super(
                store.reads,
                store.events,
                new LiveKeys(
                        store.reads,
                        store.events,
                        new Timeline(store::published, store.clock::now),
                        settings.index(),
                        views,
                        null,
                        bounds -> -1),
                views);
        this.store = store;
        this.path = directory.path();
    }

    /** Implements {@link Stave#openReadOnly(Path, Options)}. */
    public static ReadOnlyStave open(Path path, Options options) {
        StoreDirectory directory;
        try {
            directory = ReadOnlyDirectory.open(path);
        } catch (IOException e) {
            throw new StoreIOException("cannot open the directory " + path + ": " + FileErrors.describe(e), e);
        }
        return open(directory, options, EngineSettings.DEFAULT);
    }

    /** Opens the store in {@code directory}. Closing the store closes the directory. */
    public static ReadOnlyStave open(StoreDirectory directory, Options options, EngineSettings settings) {
        EagerInitialization.run();
        Path path = directory.path();
        try {
            return new ReadOnlyEngine(SecondaryStore.open(directory, options, settings), directory, settings);
        } catch (IOException e) {
            throw failed("opening", path, e);
        } catch (UncheckedIOException e) {
            // The keydir could not be allocated.
            throw failed("opening", path, Objects.requireNonNull(e.getCause()));
        }
    }

    private static StoreIOException failed(String doing, Path path, IOException cause) {
        return new StoreIOException(doing + " " + path + " for reading failed: " + FileErrors.describe(cause), cause);
    }

    @Override
    public boolean refresh() {
        StackGuard.ensureRoom();
        try {
            return store.refresh();
        } catch (IOException e) {
            throw failed("refreshing", path, e);
        } catch (UncheckedIOException e) {
            throw failed("refreshing", path, Objects.requireNonNull(e.getCause()));
        }
    }

    @Override
    public Snapshot snapshot() {
        StackGuard.ensureRoom();
        try {
            return store.snapshot(view -> new ReaderSnapshot(store, keys(), view));
        } catch (IOException e) {
            throw failed("taking a snapshot of", path, e);
        }
    }

    @Override
    public void walk(StoredRecord.Visitor visitor) {
        StackGuard.ensureRoom();
        Objects.requireNonNull(visitor, "visitor");
        try {
            store.walk(visitor);
        } catch (IOException e) {
            throw failed("walking over", path, e);
        }
    }

    /** Like {@link #stats}, but expired and dropped keys are garbage. All commands take their numbers from here. */
    public Stats visibleStats() {
        return visibleStats(id -> true);
    }

    /** The same, but correct only for the segments with the selected ids. */
    public Stats visibleStats(LongPredicate segments) {
        try {
            return store.visibleStats(segments);
        } catch (IOException e) {
            throw failed("inspecting", path, e);
        }
    }

    /** The unfinished drops of the current view. */
    public Drops drops() {
        return store.reads.drops();
    }

    @Override
    public MergePlan planMerge() {
        StackGuard.ensureRoom();
        return planMerge(visibleStats().segments());
    }

    /** The same for these statistics of its segments. */
    public MergePlan planMerge(List<SegmentStats> segments) {
        return MergePicker.manual(segments, store.retainAfter());
    }

    @Override
    public Changes changes(byte[] prefix) {
        StackGuard.ensureRoom();
        return StoreChanges.of(store.changes, prefix);
    }

    @Override
    public long version() {
        return store.version();
    }

    @Override
    public Stats stats() {
        StackGuard.ensureRoom();
        return store.stats();
    }

    @Override
    public Stats peekStats() {
        StackGuard.ensureRoom();
        return store.peekStats();
    }

    @Override
    public RecoveryReport recoveryReport() {
        StackGuard.ensureRoom();
        return store.report();
    }

    @Override
    public void close() {
        StackGuard.ensureRoom();
        try {
            closeSortedView();
            store.close();
        } catch (IOException e) {
            throw failed("closing", path, e);
        } finally {
            closeRanges();
        }
    }
}
