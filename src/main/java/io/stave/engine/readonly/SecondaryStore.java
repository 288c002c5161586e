package io.stave.engine.readonly;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.CorruptionException;
import io.stave.Options;
import io.stave.RecoveryProgress.Phase;
import io.stave.RecoveryReport;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.StoreClosedException;
import io.stave.StoredRecord;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.common.StoreLog;
import io.stave.engine.disk.HardLinks;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.ManifestPoller;
import io.stave.engine.format.manifest.RetentionState;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.recovery.OrphanFiles;
import io.stave.engine.recovery.UnsealedLog;
import io.stave.engine.segments.ChangeRetention;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.stats.StatsReport;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * A read-only store that follows a live writer, like a RocksDB secondary instance. It exposes a succession of
 * {@link SecondaryView}s.
 *
 * <pre>
 *   readers ──▶ reads ──▶ view: overlay, keydir, segments (mapped)
 *                           ▲
 *   refresh ──▶ MANIFEST, sync markers ──▶ IncrementalRefresh: reads appends and merge outputs
 *                                      └─▶ FullRefresh: after a repair, a rollback or very many changes
 * </pre>
 *
 * <p>It writes nothing and takes no file lock, and the writer cannot break it. Appends become visible only once they
 * are synced. Rolling and sealing change only the MANIFEST, which is replaced atomically. Files that a merge deletes
 * stay readable once mapped, and if one disappears earlier, the MANIFEST is reread. If the writer dies, its log is
 * exposed as far as recovery will keep it.
 *
 * <p>The view is replaced under the refresh lock, and read without it.
 */
public final class SecondaryStore {

    /**
     * The maximum number of attempts when merges keep deleting segments between reading the MANIFEST and mapping them.
     */
    private static final int MAX_ATTEMPTS = 100;

    public final ReadPath reads;
    public final EventDispatcher events;
    public final StoreChanges.Store changes;
    public final FrozenViews snapshots;

    private final StoreDirectory directory;
    private final KeyHash hash;
    private final Reclaimer reclaimer;
    private final ManifestPoller manifests;
    private final LogTailer log;
    private final StatsReport stats;
    public final ExpiryClock clock;
    private final BlobFiles blobFiles;
    private final EngineSettings settings;
    private final @Nullable Duration keepChanges;

    private final Mutex refreshLock = new Mutex(LockRank.JOB);
    private volatile SecondaryView view;

    /** The view contains every change after this version. Raised before the view is published. */
    private volatile long completeFrom;

    /**
     * The load of the first view, which holds the open's report. Later views are fully loaded before they are
     * published.
     */
    private final KeydirLoad firstLoad;

    private volatile boolean closed;

    /**
     * Whether an incremental refresh failed midway, so that readers see all of it but the keydir has only part. Written
     * under both locks.
     */
    private boolean halfRefreshed;

    /** Whether an incremental refresh has run, which does not track expiries. */
    @GuardedBy("refreshLock")
    private boolean refreshed;

    private SecondaryStore(
            StoreDirectory directory,
            EventDispatcher events,
            KeyHash hash,
            Reclaimer reclaimer,
            ReaderEpoch epoch,
            ManifestPoller manifests,
            LogTailer log,
            SecondaryView view,
            Options options,
            EngineSettings settings) {
        this.directory = directory;
        this.events = events;
        this.hash = hash;
        this.reclaimer = reclaimer;
        this.manifests = manifests;
        this.log = log;
        this.view = view;
        this.snapshots = new FrozenViews(options.snapshotBytes());
        this.clock = ExpiryClock.of(options.clock());
        this.keepChanges = options.keepChanges();
        this.settings = settings;
        this.firstLoad = view.load();
        this.blobFiles = new BlobFiles(directory, events, true);
        Counters counters = new Counters();
        HardLinks links = new HardLinks(directory, () -> this.view.segments().list());
        ReadContext reading =
                new ReadContext(directory, hash, view.keydir(), view.segments(), epoch, clock, events, blobFiles);
        this.reads = new ReadPath(reading, counters, options, settings, firstLoad::isRunning);
        this.stats = new StatsReport(counters, reads.cached(), events, firstLoad::report, links::bytes);
        reads.publish(null, view.drops());
        this.completeFrom = completeFrom(view);
        this.changes = new StoreChanges.Store(
                view.manifest().storeId(), new ReadOnlyChangeSource(this), reads, hash, blobFiles, clock, events);
        events.onCorruption(damage ->
                Optional.ofNullable(this.view.segments().named(damage.file())).ifPresent(Segment::markDamaged));
    }

    /** An operation that needs all the files listed in a MANIFEST. */
    @FunctionalInterface
    private interface Attempt<T> {
        /** Throws {@link NoSuchFileException} if one is missing. */
        T with(Manifest manifest) throws IOException;
    }

    /** The second phase of a refresh, which is immune to concurrent merges. */
    @FunctionalInterface
    private interface PreparedRefresh {
        /** Returns whether anything changed. */
        boolean apply() throws IOException;
    }

    /**
     * Opens a store at its current state. On failure, nothing is left open.
     *
     * @throws NoSuchFileException if there is no store
     */
    public static SecondaryStore open(StoreDirectory directory, Options options, EngineSettings settings)
            throws IOException {
        EventDispatcher events = new EventDispatcher(directory.path(), options.listener(), settings);
        try {
            return open(directory, options, events, settings);
        } catch (IOException | RuntimeException | Error e) {
            events.notOpened(null, e);
            events.close();
            throw e;
        }
    }

    private static SecondaryStore open(
            StoreDirectory directory, Options options, EventDispatcher events, EngineSettings settings)
            throws IOException {
        long started = Platform.nanoTime();
        ReaderEpoch epoch = new ReaderEpoch();
        Reclaimer reclaimer =
                new Reclaimer(epoch, new BackgroundErrorHandler(failure -> notFreed(directory, failure)), settings);
        try {
            ManifestPoller manifests = new ManifestPoller(directory);
            checkIsStore(directory);
            Manifest manifest = manifests.read();
            KeyHash hash = manifest.secret().hash();
            LogTailer log = new LogTailer(directory);
            ProgressMeter progress = new ProgressMeter(options.recoveryProgress());
            progress.begin(Phase.INSPECT, 0);
            try (MappedSegments mappedSegments = new MappedSegments(directory)) {
                FullRefresh load = attempt(manifests, manifest, listed -> {
                    FullRefresh pinned =
                            new FullRefresh(directory, hash, log, reclaimer::retire, listed, mappedSegments, settings);
                    checkOrphans(directory, listed);
                    pinned.pin(true);
                    return pinned;
                });
                progress.end();
                SecondaryView view = includeDroppedDeletes(load.load(progress));
                mappedSegments.keepMapped(view.mappings());
                view.load().opened(load.report(view, Duration.ofNanos(Platform.nanoTime() - started)));
                SecondaryStore store = new SecondaryStore(
                        directory, events, hash, reclaimer, epoch, manifests, log, view, options, settings);
                store.reads.cached().open();
                view.load().start(store::loadFailed);
                return store;
            }
        } catch (IOException | RuntimeException | Error e) {
            releaseAfterFailure(directory, reclaimer, e);
            throw e;
        }
    }

    private static void notFreed(StoreDirectory directory, Throwable failure) {
        new StoreLog(directory.path())
                .warn(
                        "retired memory could not be freed: " + failure
                                + ". Reads still work; reopen the store to reclaim the memory.",
                        failure);
    }

    private static void checkIsStore(StoreDirectory directory) throws IOException {
        if (!directory.exists(ManifestFile.NAME)) {
            StoreFiles.checkNoDataFiles(directory);
            throw new NoSuchFileException(ManifestFile.NAME, null, "there is no store");
        }
    }

    /** Rejects the same files as recovery. A checkpoint is complete as it is, whatever else its directory holds. */
    private static void checkOrphans(StoreDirectory directory, Manifest manifest) throws IOException {
        if (!directory.exists(StoreFiles.CHECKPOINT)) {
            OrphanFiles.check(directory, manifest);
        }
    }

    private static void releaseAfterFailure(StoreDirectory directory, Reclaimer reclaimer, Throwable cause) {
        try {
            reclaimer.close();
            directory.close();
        } catch (IOException | RuntimeException e) {
            cause.addSuppressed(e);
        }
    }

    /**
     * Runs {@code attempt} with {@code first}, retrying with the latest MANIFEST whenever a merge has deleted a listed
     * file.
     */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    private static <T> T attempt(ManifestPoller manifests, Manifest first, Attempt<T> attempt) throws IOException {
        Manifest manifest = first;
        for (int i = 1; ; i++) {
            try {
                return attempt.with(manifest);
            } catch (NoSuchFileException gone) {
                Manifest latest = manifests.read();
                if (latest == manifest) {
                    throw new CorruptionException(
                            nameOf(gone), 0, "a segment that the MANIFEST lists", "no file", UnsealedLog.ADVICE, gone);
                }
                if (i == MAX_ATTEMPTS) {
                    throw new IOException(
                            "merges replaced segments " + i + " times in a row while they were being opened", gone);
                }
                manifest = latest;
            }
        }
    }

    private static String nameOf(NoSuchFileException gone) {
        String file = String.valueOf(gone.getFile());
        return String.valueOf(Path.of(file).getFileName());
    }

    /** See {@link io.stave.ReadOnlyStave#refresh()}. */
    public boolean refresh() throws IOException {
        refreshLock.lock();
        try {
            ensureOpen();
            checkNotInWalk();
            SecondaryView previous = view;
            try (MappedSegments mappedSegments = new MappedSegments(directory)) {
                return refresh(previous, mappedSegments);
            }
        } catch (CorruptionException e) {
            throw events.corruption(e);
        } finally {
            refreshLock.unlock();
        }
    }

    private boolean refresh(SecondaryView previous, MappedSegments mappedSegments) throws IOException {
        try {
            return attempt(manifests, manifests.read(), listed -> plan(previous, listed, mappedSegments))
                    .apply();
        } finally {
            // Also on failure, because some mappings may already be in use.
            mappedSegments.keepMapped(view.mappings());
        }
    }

    @SuppressWarnings("GuardedBy") // the lambda runs before the lock is released
    private PreparedRefresh plan(SecondaryView previous, Manifest manifest, MappedSegments mappedSegments)
            throws IOException {
        boolean descends = Lineage.descends(directory, manifest, previous);
        if (descends && !halfRefreshed) {
            IncrementalRefresh refresh =
                    new IncrementalRefresh(directory, hash, log, reads, previous, snapshots, manifest);
            if (refresh.plan(mappedSegments)) {
                return () -> excludingSnapshots(() -> apply(refresh, manifest));
            }
        }
        firstLoad.await(); // the load reads mappings that this refresh will release
        if (descends) {
            previous.listed().forEach(mappedSegments::reuse);
        }
        FullRefresh load = new FullRefresh(directory, hash, log, reclaimer::retire, manifest, mappedSegments, settings);
        load.pin(!descends);
        return () -> {
            SecondaryView loaded = load.loadFully().withMinVersion(descends ? previous.version() : 0);
            return excludingSnapshots(() -> replace(previous, loaded));
        };
    }

    private boolean excludingSnapshots(BooleanSupplier publish) {
        snapshots.lock.lock();
        try {
            return publish.getAsBoolean();
        } finally {
            snapshots.lock.unlock();
        }
    }

    /** Creates a snapshot of the current view. It must {@linkplain FrozenViews#release release} the view. */
    public Snapshot snapshot(Function<FrozenView, Snapshot> open) throws IOException {
        ensureOpen();
        firstLoad.await();
        snapshots.lock.lock();
        try {
            ensureOpen();
            if (halfRefreshed) {
                throw new IOException("the last refresh did not complete; refresh again");
            }
            FrozenView frozen = snapshots.acquire(view, reads.drops());
            try {
                return open.apply(frozen);
            } catch (RuntimeException | Error e) {
                boolean unused = snapshots.release(frozen);
                throw e;
            }
        } finally {
            snapshots.lock.unlock();
        }
    }

    private void loadFailed(Throwable failure) {
        if (failure instanceof CorruptionException damage) {
            events.corruption(damage);
        }
        new StoreLog(directory.path())
                .warn("the keydir could not be loaded, so reads stay slow or fail: " + failure, failure);
    }

    /** See {@link io.stave.StaveReader#recoveryReport()}. */
    public RecoveryReport report() {
        return firstLoad.awaitReport();
    }

    @GuardedBy("refreshLock")
    private boolean apply(IncrementalRefresh refresh, Manifest manifest) {
        refresh.preserveSnapshots();
        long before = view.version();
        RetentionState retention = manifest.retention();
        long mergedAway = retention == null ? completeFrom : retention.from();
        completeFrom = Math.max(mergedAway, reads.drops().lastSilent());
        halfRefreshed = true;
        refreshed = true;
        view = includeDroppedDeletes(
                refresh.apply(drops -> completeFrom = Math.max(mergedAway, drops.lastSilent()), reclaimer::retire));
        halfRefreshed = false;
        return refresh.hasChanges() || view.version() != before;
    }

    private boolean replace(SecondaryView previous, SecondaryView loaded) {
        SecondaryView next = includeDroppedDeletes(loaded);
        completeFrom = completeFrom(next);
        reads.publish(new ReadPath.View(null, next.keydir(), next.segments(), next.drops()));
        view = next;

        halfRefreshed = false;
        snapshots.outdate();
        previous.retire(next, snapshots, reclaimer::retire);
        return true;
    }

    /**
     * Raises the view's version past the deletes that merges have dropped, if known. A caller that has read the whole
     * view could otherwise not resume the change feed from its version.
     */
    private static SecondaryView includeDroppedDeletes(SecondaryView loaded) {
        Manifest manifest = loaded.manifest();
        RetentionState retention = manifest.retention();
        if (retention == null) {
            return loaded;
        }
        // A silent drop raises the retention state before it is synced. Merges only remove what was once sealed.
        return loaded.withMinVersion(
                manifest.drops() == null ? retention.from() : manifest.history().last());
    }

    /** Older releases do not record what they dropped, so assume anything up to the current version. */
    private static long completeFrom(SecondaryView loaded) {
        RetentionState retention = loaded.manifest().retention();
        return retention == null
                ? loaded.version()
                : Math.max(retention.from(), loaded.drops().lastSilent());
    }

    /** Every view published before this call contains all changes after the returned version. */
    long completeFrom() {
        // The MANIFEST may already count a silent drop that the view does not have.
        return Math.min(completeFrom, view.version());
    }

    /** The current view. */
    SecondaryView view() {
        ensureOpen();
        return view;
    }

    /** See {@link io.stave.ReadOnlyStave#walk}. */
    public void walk(StoredRecord.Visitor visitor) throws IOException {
        refreshLock.lock();
        try {
            ensureOpen();
            if (halfRefreshed) {
                throw new IOException("the last refresh did not complete; refresh again");
            }
            firstLoad.await();
            new ReadViewWalk(hash, clock, view, reads, blobFiles).walk(visitor);
        } finally {
            refreshLock.unlock();
        }
    }

    /** Returns the sequence after which a writer with the same options would retain deletes in a merge. */
    public long retainAfter() {
        SecondaryView current = view();
        return new ChangeRetention(keepChanges, clock, current.manifest().retention(), current.version())
                .retainAfter(current.version());
    }

    public long version() {
        ensureOpen();
        return view.version();
    }

    /** Like {@link #version}, but 0 while reads have already switched to a keydir that the version may not describe. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    public long published() {
        SecondaryView previous = view();
        return previous.segments() == reads.liveSegments() ? previous.version() : 0;
    }

    public Stats stats() {
        ensureOpen();
        firstLoad.await();
        return peekStats();
    }

    /** See {@link VisibleStats}. {@code selected} takes the ids of the segments to examine. */
    public Stats visibleStats(LongPredicate selected) throws IOException {
        refreshLock.lock();
        try {
            ensureOpen();
            firstLoad.await();
            if (halfRefreshed) {
                throw new IOException("the last refresh did not complete; refresh again");
            }
            return new VisibleStats(hash, clock, reads).of(stats, view, selected, !refreshed);
        } finally {
            refreshLock.unlock();
        }
    }

    public Stats peekStats() {
        ensureOpen();
        SecondaryView previous = view;
        return stats.of(
                previous.keydir(),
                previous.segments(),
                previous.version(),
                reads.drops(),
                previous.segments().stats(),
                0,
                previous.manifest().damagedBlobs().size());
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
    }

    /** Rejects new calls, waits for any refresh and reads in progress, and frees all resources. */
    public void close() throws IOException {
        if (!refreshLock.isHeldByCurrentThread()) {
            firstLoad.cancel(); // first, because a refresh may be waiting for it
        }
        if (!events.isCurrentThread()) {
            refreshLock.lock();
        } else if (!refreshLock.tryLock()) {
            // A thread that is already closing the store waits for the listener, so blocking here would deadlock.
            return;
        }
        try {
            checkNotInWalk();
            closeOnce();
        } finally {
            refreshLock.unlock();
        }
    }

    /** A walk's visitor already holds the lock. */
    private void checkNotInWalk() {
        if (refreshLock.getHoldCount() > 1) {
            throw new IllegalStateException("not allowed from within a walk");
        }
    }

    private void closeOnce() throws IOException {
        try (directory) {
            if (!closed) {
                closed = true;
                reads.close();
                snapshots.close();
                view.closeHints();
                events.close();
                if (reclaimer.close()) {
                    view.mappings().forEach(Mapping::release);
                    view.freeKeydir();
                    reads.cached().close();
                } else {
                    new StoreLog(directory.path()).warn(Reclaimer.STUCK_READ, null);
                }
            }
        }
    }
}
