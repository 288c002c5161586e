package io.stave.engine.readonly;

import io.stave.CorruptionException;
import io.stave.Options;
import io.stave.RecoveryProgress;
import io.stave.RecoveryProgress.Phase;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.StoreClosedException;
import io.stave.StoredRecord;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.common.ReadLatency;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.KeptChanges;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.recovery.LogTailer;
import io.stave.engine.recovery.OrphanFiles;
import io.stave.engine.recovery.UnsealedLog;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.stats.StatsReport;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;

/**
 * A store that is open for reading beside a live writer: shows one {@link ReadView} after the other.
 *
 * <pre>
 *   readers ──▶ reads ──▶ view: overlay, keydir, segments (mapped)
 *                           ▲
 *   refresh ──▶ MANIFEST, sync markers ──▶ IncrementalRefresh: what was appended since, all visible at once
 *                                      └─▶ FullRefresh: everything again, after a merge
 * </pre>
 *
 * <p>It writes nothing and holds no lock, and the writer cannot disturb it. What the writer appends is shown only when
 * it is synced. When segments are rolled and sealed, only their listing changes. The MANIFEST is replaced by a rename,
 * so a reader gets the old or the new one. Files that a merge has deleted stay readable once they are mapped; if one is
 * gone before, the MANIFEST is read again. If the writer dies, its log is shown as far as recovery will keep it.
 *
 * <p>The view is replaced by the holder of the lock, and read by all threads.
 */
public final class SecondaryStore {

    /**
     * How often in a row a merge may delete files between the reading of a MANIFEST and the mapping of its segments.
     */
    private static final int ATTEMPTS = 100;

    public final ReadPath reads;
    public final EventDispatcher events;
    public final StoreChanges.Store changes;

    private final StoreDirectory directory;
    private final KeyHash hash;
    private final Reclaimer reclaimer;
    private final LogTailer log;
    private final StatsReport stats;
    public final ExpiryClock clock;
    private final BlobFiles blobFiles;
    private final boolean inline;

    private final ReentrantLock refreshing = new ReentrantLock();
    private volatile ReadView view;

    /** Behind this version no change is missing in the view. Raised before the view is shown. */
    private volatile long completeFrom;

    /** The load of the first view, which has the report of the open. Later views are loaded before they are shown. */
    private final KeydirLoad firstLoad;

    private volatile boolean closed;

    /**
     * Whether an incremental refresh has failed half-way: readers see all of it, but the keydir has only a part.
     * Guarded by the lock.
     */
    private boolean halfRefreshed;

    /** Whether there was an incremental refresh, which does not note the expiries of records. Guarded by the lock. */
    private boolean refreshed;

    private SecondaryStore(
            StoreDirectory directory,
            EventDispatcher events,
            KeyHash hash,
            Reclaimer reclaimer,
            ReaderEpoch epoch,
            LogTailer log,
            ReadView view,
            ExpiryClock clock,
            boolean inline) {
        this.directory = directory;
        this.events = events;
        this.hash = hash;
        this.reclaimer = reclaimer;
        this.log = log;
        this.view = view;

        this.clock = clock;
        this.inline = inline;
        this.firstLoad = view.load();
        this.blobFiles = new BlobFiles(directory, events, true);
        Counters counters = new Counters();
        this.stats = new StatsReport(counters, firstLoad::report);
        ReadContext reading =
                new ReadContext(directory, hash, view.keydir(), view.segments(), epoch, clock, events, blobFiles);
        this.reads = new ReadPath(reading, counters, new ReadLatency());
        this.completeFrom = completeFrom(view);
        this.changes = new StoreChanges.Store(
                view.manifest().storeId(), new ReadViewChanges(this), reads, hash, blobFiles, clock, events);
    }

    /** Work that succeeds if all files exist that a MANIFEST lists. */
    @FunctionalInterface
    private interface Attempt<T> {
        /** Throws {@link NoSuchFileException} if one is not. */
        T with(Manifest manifest) throws IOException;
    }

    /** The second half of a refresh, which no merge can disturb any more. */
    @FunctionalInterface
    private interface Move {
        /** Returns whether there was anything new. */
        boolean carryOut() throws IOException;
    }

    /**
     * Opens the present state of a store; after a failure nothing stays open.
     *
     * @throws NoSuchFileException if there is no store
     */
    public static SecondaryStore open(StoreDirectory directory, Options options, boolean inline, long eagerKeys)
            throws IOException {
        EventDispatcher events = new EventDispatcher(directory.path(), options.listener(), inline);
        try {
            return open(directory, options, events, inline, eagerKeys);
        } catch (IOException | RuntimeException | Error e) {
            events.notOpened(null, e);
            events.close();
            throw e;
        }
    }

    private static SecondaryStore open(
            StoreDirectory directory, Options options, EventDispatcher events, boolean inline, long eagerKeys)
            throws IOException {
        long started = System.nanoTime();
        ReaderEpoch epoch = new ReaderEpoch();
        Reclaimer reclaimer =
                new Reclaimer(epoch, new BackgroundErrorHandler(failure -> notFreed(directory, failure)), inline);
        try {
            Manifest manifest = find(directory);
            KeyHash hash =
                    new KeyHash(manifest.secret().first(), manifest.secret().second());
            LogTailer log = new LogTailer(directory);
            ProgressMeter progress = new ProgressMeter(options.recoveryProgress());
            progress.begin(Phase.INSPECT, 0);
            try (MappedSegments mappedSegments = new MappedSegments(directory)) {
                FullRefresh load = attempt(directory, manifest, listed -> {
                    FullRefresh pinned =
                            new FullRefresh(directory, hash, log, reclaimer::retire, listed, mappedSegments, inline);
                    pinned.pin(true);
                    refuseMisplaced(directory, listed);
                    return pinned;
                });
                progress.end();
                ReadView view = withDeletes(load.load(progress, eagerKeys));
                mappedSegments.keepMapped(view.mappings());
                RecoveryReport unused =
                        view.load().report(load.report(view, Duration.ofNanos(System.nanoTime() - started)));
                SecondaryStore store = new SecondaryStore(
                        directory, events, hash, reclaimer, epoch, log, view, ExpiryClock.of(options.clock()), inline);
                view.load().start(store::loadFailed);
                return store;
            }
        } catch (IOException | RuntimeException | Error e) {
            giveBack(directory, reclaimer, e);
            throw e;
        }
    }

    private static void notFreed(StoreDirectory directory, Throwable failure) {
        new StoreLog(directory.path())
                .warn(
                        "what readers have let go of could not be freed: " + failure
                                + ". Reads go on; open it again to have the memory back.",
                        failure);
    }

    private static Manifest find(StoreDirectory directory) throws IOException {
        if (!directory.exists(ManifestFile.NAME)) {
            StoreFiles.refuseOrphans(directory);
            throw new NoSuchFileException(ManifestFile.NAME, null, "there is no store");
        }
        return ManifestFile.read(directory);
    }

    /**
     * Refuses the same files as recovery. A segment above the ceiling is no error here, because a writer may just have
     * created it and raised the ceiling.
     */
    private static void refuseMisplaced(StoreDirectory directory, Manifest manifest) throws IOException {
        try {
            List<String> unused = new OrphanFiles(directory, manifest).find();
        } catch (CorruptionException e) {
            if (ManifestFile.isCurrent(directory, manifest)) {
                throw e;
            }
        }
    }

    private static void giveBack(StoreDirectory directory, Reclaimer reclaimer, Throwable cause) {
        try {
            boolean unused = reclaimer.close();
            directory.close();
        } catch (IOException | RuntimeException e) {
            cause.addSuppressed(e);
        }
    }

    /** Tries with {@code first}. If a merge has deleted files listed there, tries with the next MANIFEST, and so on. */
    private static <T> T attempt(StoreDirectory directory, Manifest first, Attempt<T> attempt) throws IOException {
        Manifest manifest = first;
        for (int i = 1; ; i++) {
            try {
                return attempt.with(manifest);
            } catch (NoSuchFileException gone) {
                if (ManifestFile.isCurrent(directory, manifest)) {
                    throw new CorruptionException(
                            nameOf(gone), 0, "a segment that the MANIFEST lists", "no file", UnsealedLog.ADVICE, gone);
                }
                if (i == ATTEMPTS) {
                    throw new IOException(
                            "merges replaced segments " + i + " times in a row while they were being opened", gone);
                }
                manifest = ManifestFile.read(directory);
            }
        }
    }

    private static String nameOf(NoSuchFileException gone) {
        String file = String.valueOf(gone.getFile());
        return String.valueOf(Path.of(file).getFileName());
    }

    /** See {@link io.stave.ReadOnlyStave#refresh()}. */
    public boolean refresh() throws IOException {
        refreshing.lock();
        try {
            ensureOpen();
            refuseInWalk();
            ReadView shown = view;
            try (MappedSegments mappedSegments = new MappedSegments(directory)) {
                return refresh(shown, mappedSegments);
            }
        } catch (CorruptionException e) {
            throw events.corruption(e);
        } finally {
            refreshing.unlock();
        }
    }

    private boolean refresh(ReadView shown, MappedSegments mappedSegments) throws IOException {
        Manifest latest =
                ManifestFile.isCurrent(directory, shown.manifest()) ? shown.manifest() : ManifestFile.read(directory);
        try {
            return attempt(directory, latest, listed -> plan(shown, listed, mappedSegments))
                    .carryOut();
        } finally {
            // After a failure too, because some mappings may be in use already.
            mappedSegments.keepMapped(view.mappings());
        }
    }

    private Move plan(ReadView shown, Manifest manifest, MappedSegments mappedSegments) throws IOException {
        if (!halfRefreshed) {
            IncrementalRefresh refresh = new IncrementalRefresh(directory, hash, log, shown, manifest);
            if (refresh.plan(mappedSegments)) {
                return () -> carryOut(refresh);
            }
        }
        firstLoad.await(); // it reads the mappings that this refresh will release
        shown.segments().all().forEach(mappedSegments::reuse);
        FullRefresh load = new FullRefresh(directory, hash, log, reclaimer::retire, manifest, mappedSegments, inline);
        load.pin(false);
        return () -> replace(shown, load.load(new ProgressMeter(RecoveryProgress.NONE), Long.MAX_VALUE));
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

    private boolean carryOut(IncrementalRefresh refresh) {
        halfRefreshed = true;
        refreshed = true;
        view = refresh.carryOut(reads, reclaimer::retire);
        halfRefreshed = false;
        return refresh.showsMore();
    }

    private boolean replace(ReadView shown, ReadView loaded) {
        ReadView next = withDeletes(loaded).notBefore(shown.version());
        completeFrom = completeFrom(next);
        reads.show(new ReadPath.View(null, next.keydir(), next.segments()));
        view = next;

        halfRefreshed = false;
        List<Mapping> unused = shown.mappingsWithout(next);
        reclaimer.retire(() -> {
            unused.forEach(Mapping::release);
            shown.freeKeydir();
        });
        return true;
    }

    /**
     * Returns the view with the version of the latest delete that a merge has dropped, if that is known and later than
     * all records. Otherwise whoever has read all could not go on behind the version.
     */
    private static ReadView withDeletes(ReadView loaded) {
        KeptChanges kept = loaded.manifest().kept();
        return kept == null ? loaded : loaded.notBefore(kept.from());
    }

    /** An older release may not say what it has dropped, which may be anything until now. */
    private static long completeFrom(ReadView loaded) {
        KeptChanges kept = loaded.manifest().kept();
        return kept == null ? loaded.version() : kept.from();
    }

    /** Behind this version no change is missing in the views that were shown before this call. */
    long completeFrom() {
        return completeFrom;
    }

    /** What is shown now. */
    ReadView view() {
        ensureOpen();
        return view;
    }

    /** See {@link io.stave.ReadOnlyStave#walk}. */
    public void walk(StoredRecord.Visitor visitor) throws IOException {
        refreshing.lock();
        try {
            ensureOpen();
            if (halfRefreshed) {
                throw new IOException("the last refresh was broken off: refresh again");
            }
            firstLoad.await();
            new ReadViewWalk(directory, hash, clock, view, reads, blobFiles).walk(visitor);
        } finally {
            refreshing.unlock();
        }
    }

    /**
     * Returns the figures of the segments, with expired values counted as garbage, as a writer does when it plans a
     * merge.
     */
    public List<SegmentStats> segmentsWithExpired() throws IOException {
        ExpiredBytes expired = new ExpiredBytes();
        refreshing.lock();
        try {
            ensureOpen();
            firstLoad.await();
            List<Segment> segments = view.segments().list();
            if (refreshed || segments.stream().anyMatch(Segment::holdsExpiries)) {
                walk(expired);
            }
            return segments.stream().map(segment -> expired.in(segment.stats())).toList();
        } finally {
            refreshing.unlock();
        }
    }

    public long version() {
        ensureOpen();
        return view.version();
    }

    public Stats stats() {
        ensureOpen();
        firstLoad.await();
        ReadView shown = view;
        return stats.of(shown.keydir(), shown.segments(), shown.version());
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
    }

    /** Refuses new calls, waits for a refresh and for running reads, and frees everything. */
    public void close() throws IOException {
        if (!refreshing.isHeldByCurrentThread()) {
            firstLoad.cancel(); // first: a refresh may be waiting for it
        }
        if (!events.isCurrentThread()) {
            refreshing.lock();
        } else if (!refreshing.tryLock()) {
            // Another thread that is closing the store waits for the listener, so that must not wait for the thread.
            return;
        }
        try {
            refuseInWalk();
            closeOnce();
        } finally {
            refreshing.unlock();
        }
    }

    /** The visitor of a walk holds the lock already. */
    private void refuseInWalk() {
        if (refreshing.getHoldCount() > 1) {
            throw new IllegalStateException("not from within a walk");
        }
    }

    private void closeOnce() throws IOException {
        try (directory) {
            if (!closed) {
                closed = true;
                reads.close();
                events.close();
                if (reclaimer.close()) {
                    view.mappings().forEach(Mapping::release);
                    view.freeKeydir();
                } else {
                    new StoreLog(directory.path()).warn(Reclaimer.STUCK_READ, null);
                }
            }
        }
    }
}
