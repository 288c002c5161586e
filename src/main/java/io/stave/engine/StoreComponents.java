package io.stave.engine;

import io.stave.Stats;
import io.stave.StoreHealth;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.changes.WriterChangeSource;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.Worker;
import io.stave.engine.drop.Purger;
import io.stave.engine.io.LockLostException;
import io.stave.engine.lock.Platform;
import io.stave.engine.query.Queries;
import io.stave.engine.stats.HealthReport;
import io.stave.engine.stats.StatsFile;
import io.stave.engine.stats.StatsReport;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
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

    private static final long TICK_NANOS = TimeUnit.SECONDS.toNanos(1);

    public final Storage storage;
    public final WritePath writes;
    public final Maintenance maintenance;
    final Queries queries;
    final Purger purger;
    final StoreChanges.Store changes;

    private final StatsReport report;
    final StatsFile statsFile;

    /** Runs {@link #tick}. */
    final Worker ticker;

    /** Set by {@link StoreCloser} when a close begins. */
    volatile boolean closed;

    StoreComponents(Storage storage) {
        this.storage = storage;
        this.queries = new Queries(storage);
        this.writes = new WritePath(storage, queries, this::onSegmentSealed, this::onGarbage);
        this.purger = new Purger(storage, queries, writes.queue, writes.keydirUpdater, writes.log, this::wakeMerges);
        this.maintenance = new Maintenance(storage, writes, purger);
        this.changes = changeFeeds(storage.publication::published);
        this.report = new StatsReport(
                storage.counters,
                storage.reads.cached(),
                storage.events,
                storage.load::report,
                storage.space.links()::bytes);
        this.statsFile =
                new StatsFile(storage.directory, this::peekStats, this::activity, storage.space::roomForOptionalFile);
        this.ticker = storage.worker("stave-stats", this::tick);
    }

    /**
     * Checks the process lock, whose loss appends would not notice, looks for deleted files, paces the keydir image and
     * the scrub, and updates the STATS file. Returns the delay until the next whole second, so that all stores share
     * one wake-up.
     */
    private long tick() {
        storage.errorHandler.retryAnnouncement();
        try {
            storage.directory.keepLock();
            maintenance.imageSaver.tick();
            maintenance.scrubber.tick();
            maintenance.deletedFiles.tick();
            writes.tick();
            if (statsFile.update()) {
                storage.errorHandler.recoverable().succeeded(Work.STATS);
            }
        } catch (LockLostException e) {
            storage.errorHandler.fail(e);
        } catch (IOException | RuntimeException | Error e) {
            storage.errorHandler.recoverable().failed(Work.STATS, e);
        }
        return TICK_NANOS - Platform.nanoTime() % TICK_NANOS;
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
                        storage.errorHandler),
                storage.reads,
                storage.reading.hash(),
                storage.reading.blobs(),
                storage.clock,
                storage.events);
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
        return busy ? Platform.nanoTime() : storage.calls() + maintenance.rounds() + maintenance.damage.passes();
    }

    public Stats stats() {
        storage.load.await();
        return peekStats();
    }

    Stats peekStats() {
        return report.of(
                storage, writes.queue, maintenance.merger, queries, writes.controller, maintenance.scrubber.state());
    }

    StoreHealth health() {
        HealthReport health = new HealthReport(storage);
        return closed ? health.ofClosed() : health.ofOpen(maintenance.scrubber.state());
    }
}
