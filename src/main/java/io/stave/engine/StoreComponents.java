package io.stave.engine;

import io.stave.Options;
import io.stave.Stats;
import io.stave.StoreHealth;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.Reserve;
import io.stave.engine.drop.Purger;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import io.stave.engine.query.Queries;
import io.stave.engine.recovery.Recovery;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.StoreLock;
import io.stave.engine.stats.StatsFile;
import io.stave.engine.stats.StatsReport;
import java.util.function.LongSupplier;

/**
 * Wires the parts of an open store. {@link StoreOpener} builds an instance, and {@link StoreCloser} shuts it down.
 *
 * <pre>
 *   {@link Maintenance} ──repoints, sweeps──▶ {@link WritePath} ──published writes──▶ {@link Queries}
 *        │     ◀──garbage, seals──      │                              │
 *        ▼                              ▼                              ▼
 *   {@link Storage}: segments, MANIFEST, keydir, disk space, point reads
 * </pre>
 *
 * Storage, the write path and maintenance are the Bitcask core. They know the queries only as a
 * {@link io.stave.engine.write.PublicationListener}. The {@link Purger} finishes drops, for which it scans and writes.
 * Change feeds and statistics only observe the other parts.
 */
public final class StoreComponents {

    public final Storage storage;
    public final WritePath writes;
    public final Maintenance maintenance;
    final Queries queries;
    final Purger purger;
    final HintCheck hintCheck;
    final StoreChanges.Store changes;

    final StoreDirectory directory;
    final StoreLock lock;
    final EngineSettings settings;
    final EventDispatcher events;
    final StoreLog logger;
    final BackgroundErrorHandler errorHandler;
    final Reclaimer reclaimer;
    final KeydirHandle keydirHandle;

    private final StatsReport report;
    private final HealthReport healthReport;
    final StatsFile statsFile;
    final Worker housekeeping;

    /** Set by {@link StoreCloser} when a close begins. */
    volatile boolean closed;

    /** Creates the components of a store that was recovered under {@code lock}. */
    StoreComponents(StoreContext context, StoreLock lock, Reserve reserve, Recovery.Recovered recovered) {
        Options options = context.options();
        this.directory = context.directory();
        this.lock = lock;
        this.settings = context.settings();
        this.events = context.events();
        this.logger = new StoreLog(directory.path());
        this.errorHandler = context.errorHandler();
        this.reclaimer = context.reclaimer();
        this.keydirHandle = context.keydirHandle();

        this.storage = new Storage(context, reserve, recovered, this::wakeMerges);
        this.queries = new Queries(
                storage.engine,
                storage.reading,
                storage.publication,
                storage.pinnedFiles,
                storage.load,
                reclaimer,
                options.snapshotBytes());
        this.writes = new WritePath(storage, options, queries, this::onSegmentSealed, this::onGarbage);
        this.purger = new Purger(
                storage.engine,
                queries,
                writes.queue,
                writes.keydirUpdater,
                writes.log,
                storage.load,
                options.mergePolicy(),
                this::wakeMerges);
        this.maintenance = new Maintenance(storage, writes, options, reclaimer, purger);
        this.hintCheck = new HintCheck(storage.engine, recovered.hash(), writes.sealer);
        this.changes = changeFeeds(storage.publication::published);

        this.report = new StatsReport(storage.counters, storage.load::report, storage.space.links()::bytes);
        this.healthReport = new HealthReport(directory.path(), errorHandler, storage.space, storage.segments);
        this.statsFile = new StatsFile(directory, this::peekStats, this::activity, storage.space::roomForOptionalFile);
        this.housekeeping = storage.engine.worker(
                "stave-stats", new Housekeeping(directory, statsFile, maintenance.imageSaver, errorHandler)::run);
    }

    /** Returns what change feeds need. {@code published} returns the sequence up to which writes are visible. */
    StoreChanges.Store changeFeeds(LongSupplier published) {
        return new StoreChanges.Store(
                storage.manifestEditor.storeId(),
                new WriterChangeSource(
                        storage.reads,
                        published,
                        writes.queue::lastSequence,
                        writes.log,
                        writes.queue::sync,
                        storage.manifestEditor,
                        writes.changeSignal,
                        errorHandler),
                storage.reads,
                storage.reading.hash(),
                storage.reading.blobs(),
                storage.clock,
                events);
    }

    // These callbacks use a part that is created after their callers. So no constructor may call them or wake a worker:
    // StoreOpener starts the work.

    private void wakeMerges() {
        maintenance.backgroundMerge.wake();
    }

    private void onSegmentSealed() {
        maintenance.segmentSealed();
    }

    private void onGarbage(long bytes) {
        maintenance.addGarbage(bytes);
        purger.wakeIfNeeded();
    }

    /** Changes with every read, write, seal and sweep, and continuously during a merge or snapshot. */
    private long activity() {
        boolean busy = maintenance.merger.running() || queries.snapshots().anyOpen();
        return busy ? Platform.nanoTime() : storage.calls() + maintenance.rounds();
    }

    public Stats stats() {
        storage.load.await();
        return peekStats();
    }

    Stats peekStats() {
        return report.of(
                storage.keydir,
                storage.segments,
                storage.liveBlobs,
                storage.pinnedFiles,
                writes.queue,
                maintenance.merger,
                queries,
                writes.controller,
                storage.reads.drops());
    }

    StoreHealth health() {
        return closed ? healthReport.ofClosed() : healthReport.ofOpen();
    }
}
