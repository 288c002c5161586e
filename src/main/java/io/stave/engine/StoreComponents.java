package io.stave.engine;

import io.stave.Options;
import io.stave.Stats;
import io.stave.StoreHealth;
import io.stave.engine.backup.Checkpoints;
import io.stave.engine.blob.BlobCommit;
import io.stave.engine.blob.Blobs;
import io.stave.engine.blob.ReplacedBlobs;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.ChangeSignal;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.MergeController;
import io.stave.engine.disk.Reserve;
import io.stave.engine.disk.SegmentSizing;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.image.ImageSaver;
import io.stave.engine.image.TableWriter;
import io.stave.engine.index.RangeIndex;
import io.stave.engine.index.SpaceSizes;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.lock.Leadership;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.HintProducer;
import io.stave.engine.log.PeriodicSync;
import io.stave.engine.log.Sealer;
import io.stave.engine.log.WriteContext;
import io.stave.engine.merge.BackgroundMerge;
import io.stave.engine.merge.CatchUp;
import io.stave.engine.merge.CompressionPolicy;
import io.stave.engine.merge.InputDeleter;
import io.stave.engine.merge.MergeInputs;
import io.stave.engine.merge.Merger;
import io.stave.engine.merge.Sweeper;
import io.stave.engine.range.LiveKeys;
import io.stave.engine.range.SortedViews;
import io.stave.engine.range.Timeline;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.recovery.Recovery;
import io.stave.engine.segments.ChangeRetention;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.StoreLock;
import io.stave.engine.snapshot.Snapshots;
import io.stave.engine.stats.StatsFile;
import io.stave.engine.stats.StatsReport;
import io.stave.engine.write.GroupCommit;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.WriteQueue;
import io.stave.internal.Bounds;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Creates and wires the components of an open store. {@link StoreOpener} builds an instance, and {@link StoreCloser}
 * shuts it down.
 *
 * <pre>
 *   reads ────────────────▶ keydir ◀── publish ── groupCommit ◀── writeQueue ◀── callers
 *     │                                              │
 *     └──▶ segments (mapped) ◀── append, fsync ───── log ──rolled──▶ sealer ──▶ hints, manifestEditor
 *                 ▲                                                                        ▲
 *                 └───────── copy, repoint, retire ──── merger ────────────────────────────┘
 *                                                       ▲
 *                        sealed, garbage ─▶ backgroundMerge ─▶ controller ──throttles───▶ groupCommit
 * </pre>
 */
public final class StoreComponents {

    /** The maximum interval between expiry sweeps with the system clock. */
    private static final long MAX_SWEEP_INTERVAL_MILLIS = TimeUnit.MINUTES.toMillis(1);

    /** The maximum interval with a custom clock, which may jump at any time. */
    private static final long MAX_CUSTOM_CLOCK_SWEEP_INTERVAL_MILLIS = TimeUnit.SECONDS.toMillis(1);

    final StoreDirectory directory;

    final ExpiryClock clock;
    final EventDispatcher events;
    public final ReadPath reads;
    public final WriteQueue writeQueue;
    public final Merger merger;
    public final Sweeper sweeper;
    final Blobs blobs;
    final Snapshots snapshots;
    final RangeIndex index;
    final SpaceSizes sizes;
    final SortedViews views;
    final LiveKeys keys;
    final Checkpoints checkpoints;
    final ImageSaver imageSaver;

    final StoreLog logger;
    final StoreLock lock;
    final BackgroundErrorHandler errorHandler;
    final ManifestEditor manifestEditor;
    final LiveSegments segments;
    final LiveBlobs liveBlobs;
    final KeyDirectory keydir;
    public final KeydirLoad load;
    private final KeydirUpdater keydirUpdater;
    final KeydirHandle keydirHandle;
    final Reclaimer reclaimer;
    final DiskSpace space;
    final ZstdLibrary.Lender zstdLender;
    final ActiveLog log;
    final Sealer sealer;
    private final MergeController controller;
    final BackgroundMerge backgroundMerge;
    final CatchUp catchUp;
    final PeriodicSync periodicSync;
    private final Counters counters = new Counters();
    private final AtomicLong sealsAndSweeps = new AtomicLong();
    final ChangeSignal changeSignal = new ChangeSignal();
    final StoreChanges.Store changes;
    private final StatsReport report;
    private final HealthReport healthReport;
    final StatsFile statsFile;
    final Worker housekeeping;
    final EngineSettings settings;

    /** Set by {@link StoreCloser} when a close begins. */
    volatile boolean closed;

    /** Creates the components of a store that was recovered under {@code lock}. */
    StoreComponents(StoreContext context, StoreLock lock, Reserve reserve, Recovery.Recovered recovered) {
        Options options = context.options();
        this.settings = context.settings();
        this.directory = context.directory();
        this.events = context.events();
        this.logger = new StoreLog(directory.path());
        this.lock = lock;
        this.errorHandler = context.errorHandler();
        this.reclaimer = context.reclaimer();
        this.keydirHandle = context.keydirHandle();

        this.segments = recovered.segments();
        this.liveBlobs = recovered.blobs().live();
        this.load = recovered.load();
        this.keydir = load.keydir();
        this.clock = ExpiryClock.of(options.clock());
        SegmentSizing sizing =
                new SegmentSizing(segments, options.mergePolicy(), options.segmentLength(), reserve.volumeBytes());
        this.space = new DiskSpace(directory, segments, sizing, reserve, this::onDiskFull, events);
        this.zstdLender = space::lendLibraryShare;
        this.manifestEditor = new ManifestEditor(
                directory,
                errorHandler,
                recovered.manifest(),
                recovered.nextSegmentId(),
                () -> reserve.shrinkForManifest(segments.list().size() + 1),
                new ChangeRetention(
                        options.keepChanges(), clock, recovered.manifest().retention(), recovered.nextSequence() - 1));
        manifestEditor.beginEpoch(epochId(recovered.manifest().generation()), recovered.nextSequence() - 1);
        ReadContext reading = new ReadContext(
                directory,
                recovered.hash(),
                keydir,
                segments,
                context.epoch(),
                clock,
                events,
                new BlobFiles(directory, events, false));
        this.reads = new ReadPath(reading, counters);
        HintBuilder hints = new HintBuilder(directory, recovered.hash(), keydirHandle.factory());
        WriteContext writing = new WriteContext(
                directory,
                manifestEditor,
                segments,
                recovered.hash(),
                clock,
                reads,
                new Leadership(),
                hints,
                space,
                sizing,
                errorHandler,
                counters,
                events,
                mapping -> reclaimer.retire(mapping::release),
                settings);
        HintProducer hintProducer = new HintProducer(writing);
        this.sealer = new Sealer(writing, hintProducer, this::onSegmentSealed);
        this.log = new ActiveLog(writing, options.segmentLength(), hintProducer, sealer);
        this.periodicSync = new PeriodicSync(log, this::appendSyncMarker, changeSignal, writing);
        Mutex publication = new Mutex();
        this.snapshots = new Snapshots(
                reading, reads, reclaimer, publication, options.snapshotBytes(), recovered.nextSequence() - 1);
        this.index = new RangeIndex(publication, snapshots::published, settings.index());
        this.sizes = new SpaceSizes(publication, reads, clock, new KeydirMemory(directory, Runnable::run));
        this.views = new SortedViews(reads::segments, directory, settings);
        this.keys =
                new LiveKeys(reads, events, new Timeline(snapshots::published, clock::now), views, index, this::size);
        this.keydirUpdater =
                new KeydirUpdater(keydir, segments, liveBlobs, snapshots, index, sizes, hintProducer::supersede);
        this.controller = new MergeController(segments, sizing, options.mergePolicy(), settings.clock(), this::calls);
        GroupCommit groupCommit = new GroupCommit(
                writing,
                log,
                keydirUpdater,
                periodicSync,
                controller,
                liveBlobs,
                changeSignal,
                this::addGarbage,
                this::removeBlob);
        this.writeQueue =
                new WriteQueue(writing, groupCommit, log.groupLimit(), options.asyncBytes(), recovered.nextSequence());
        ReplacedBlobs replaced = new ReplacedBlobs(reads, segments, load::isComplete, this::removeBlob);
        BlobCommit blobCommit = new BlobCommit(reads, writeQueue, clock, replaced);
        this.blobs = new Blobs(directory, manifestEditor, space, errorHandler, blobCommit, options);
        this.sweeper = new Sweeper(writing, keydirUpdater, System::nanoTime);
        long sequenceAtOpen = recovered.nextSequence() - 1;
        this.imageSaver = new ImageSaver(
                writing,
                load,
                new TableWriter(writing, snapshots::published, this::syncAndMark),
                () -> snapshots.published() - sequenceAtOpen + keydirUpdater.copies());
        space.cache(imageSaver::evict);
        this.checkpoints = new Checkpoints(
                directory,
                manifestEditor,
                writeQueue,
                log,
                sealer,
                snapshots,
                liveBlobs,
                clock,
                load::await,
                imageSaver,
                errorHandler);
        CompressionPolicy compression = new CompressionPolicy(options, writing);
        InputDeleter deleter = new InputDeleter(writing, reclaimer, snapshots);
        MergeInputs inputs = new MergeInputs(writing, deleter, compression);
        this.merger = new Merger(
                writing, keydirUpdater, load::await, writeQueue, log, sealer, deleter, inputs, sweeper, controller);
        this.backgroundMerge = new BackgroundMerge(
                writing, options, merger, inputs, controller, () -> Math.min(sweep(), compression.recheckNanos()));
        this.catchUp = new CatchUp(writing, load::await, backgroundMerge, sealer, imageSaver);
        this.changes = new StoreChanges.Store(
                manifestEditor.storeId(),
                new WriterChangeSource(
                        reads,
                        snapshots::published,
                        writeQueue::lastSequence,
                        log,
                        writeQueue::sync,
                        manifestEditor,
                        changeSignal,
                        errorHandler),
                reads,
                reading.hash(),
                reading.blobs(),
                clock,
                events);
        this.report = new StatsReport(counters, load::report, space.links()::bytes);
        this.healthReport = new HealthReport(directory.path(), errorHandler, space, segments);
        this.statsFile = new StatsFile(directory, this::peekStats, this::activity, space::roomForOptionalFile);
        this.housekeeping =
                writing.worker("stave-stats", new Housekeeping(directory, statsFile, imageSaver, errorHandler)::run);
    }

    /**
     * The id only has to differ between copies of a store, and a {@code SecureRandom} would slow down every open. An
     * inline store must be reproducible byte for byte, so it derives the id from the store's clock.
     */
    private long epochId(long generation) {
        return settings.inline()
                ? (generation << 48) ^ clock.now()
                : ThreadLocalRandom.current().nextLong() ^ System.nanoTime();
    }

    /** Removes expired keys, and returns the delay until the next sweep in nanoseconds. */
    private long sweep() {
        load.awaitInBackground(); // this also holds back merges, since the merge thread sweeps before it plans
        long next = sweeper.sweep();
        sealsAndSweeps.incrementAndGet();
        if (liveBlobs.anyUnreferenced() && !errorHandler.failed()) {
            // Blobs have expired. The write leader deletes their files after an fsync.
            writeQueue.force();
        }
        if (next == Segment.NO_EXPIRY) {
            return Worker.UNTIL_WOKEN;
        }
        // Cap the delay, because the clock may jump and new values may expire sooner.
        long longest = clock.guarded() ? MAX_SWEEP_INTERVAL_MILLIS : MAX_CUSTOM_CLOCK_SWEEP_INTERVAL_MILLIS;
        return TimeUnit.MILLISECONDS.toNanos(pause(next, clock.forDropping(), longest));
    }

    /** Returns the milliseconds from {@code now} to {@code next}, clamped to [1, {@code longest}]. */
    public static long pause(long next, long now, long longest) {
        long latest = now + Math.min(longest, Long.MAX_VALUE - Math.max(0, now));
        return Math.max(1, Math.min(next, latest) - now);
    }

    // The callbacks below close the cycles in the diagram, so they use components that are created after their callers.
    // No constructor may call them or wake a worker: StoreOpener starts the work.

    private long size(Bounds bounds) {
        return sizes.size(bounds.from(), bounds.to(), () -> snapshots.open(keys));
    }

    private void appendSyncMarker() {
        writeQueue.atBarrier(log::appendSyncMarker);
    }

    /** Fsyncs the log without holding up writers. */
    private void syncAndMark() {
        log.force();
        appendSyncMarker();
    }

    /** Called by the sealer after each segment. */
    private void onSegmentSealed() {
        sealsAndSweeps.incrementAndGet();
        if (!merger.running()) {
            space.refill();
        }
        backgroundMerge.wake();
    }

    /** Called when an append is rejected for lack of disk space. */
    private void onDiskFull() {
        backgroundMerge.wake();
    }

    /** Deletes an unreferenced blob once no snapshot needs it. The write that dropped the reference must be durable. */
    void removeBlob(BlobReference blob) {
        snapshots.releaseBlob(blob.length(), () -> blobs.delete(blob.id()));
    }

    /** Called by the leader when a published group has turned {@code bytes} into garbage. */
    private void addGarbage(long bytes) {
        backgroundMerge.garbage(bytes);
        if (keydirUpdater.takeFirstExpires()) {
            backgroundMerge.wakeToSweep();
        }
    }

    /** Changes with every get and write. */
    private long calls() {
        return counters.hits.sum() + counters.misses.sum() + counters.bytesWritten.get();
    }

    /** Changes with every read, write, seal and sweep, and continuously during a merge or snapshot. */
    private long activity() {
        long events = calls() + counters.merges.get() + sealsAndSweeps.get();
        return merger.running() || snapshots.anyOpen() ? System.nanoTime() : events;
    }

    public Stats stats() {
        load.await();
        return peekStats();
    }

    Stats peekStats() {
        return report.of(keydir, segments, liveBlobs, writeQueue, merger, snapshots, index, controller);
    }

    StoreHealth health() {
        return closed ? healthReport.ofClosed() : healthReport.ofOpen();
    }
}
