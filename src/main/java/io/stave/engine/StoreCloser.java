package io.stave.engine;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.recovery.StrayFiles;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Shuts a store down in order: stops background work, syncs and seals the log, and frees all resources. */
public final class StoreCloser {

    private final StoreComponents components;
    private final Storage storage;
    private final Mutex lock = new Mutex(LockRank.CLOSE);

    /** Whether all background work has stopped. */
    @GuardedBy("lock")
    private boolean stopped;

    @GuardedBy("lock")
    private boolean released;

    /** What the close throws once it has released everything. */
    @GuardedBy("lock")
    private @Nullable RuntimeException failure;

    public StoreCloser(StoreComponents components) {
        this.components = components;
        this.storage = components.storage;
    }

    /**
     * Closes the store. A failure to make data durable is thrown after all resources are freed, and the next open
     * recovers from it. If an {@code Error} prevents a component from stopping, nothing is freed, since that component
     * may still be using it. After any {@code Error}, calling this again resumes from there (I22).
     */
    public void close() throws IOException {
        StackGuard.ensureRoom();
        if (components.writes.queue.inCallback() || storage.events.isCurrentThread()) {
            // A thread that is already closing the store waits for callbacks and listeners, so blocking here would
            // deadlock.
            if (!lock.tryLock()) {
                return;
            }
        } else {
            lock.lock();
        }
        try {
            if (!stopped) {
                components.closed = true;
                stopWriters(true);
                stopped = true;
                trySettle();
            }
            if (!released) {
                closeComponents();
            }
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void trySettle() {
        try {
            settle();
        } catch (RuntimeException e) {
            failure = e;
        } catch (Error e) {
            // Possibly out of memory. The lock and the mappings must still be released.
            failure = storage.errorHandler.stop(e);
        }
    }

    @GuardedBy("lock")
    private void closeComponents() throws IOException {
        components.writes.sealer.close();
        storage.errorHandler.retryAnnouncement();
        failure = failure == null ? unreportedFailure() : failure;
        stopReads();
        storage.events.close();
        boolean readersLeft = storage.reclaimer.close();
        if (!readersLeft) {
            storage.logger.warn(Reclaimer.STUCK_READ, null);
        }
        try {
            storage.close(readersLeft, components.writes.log::close);
        } catch (IOException | RuntimeException e) {
            if (failure == null) {
                throw e;
            }
            failure.addSuppressed(e);
        } finally {
            released = storage.isUnlocked();
        }
        if (failure != null) {
            throw failure;
        }
    }

    /** Stops whatever has started and frees all resources after a failed open. Writes nothing. */
    void abandon(Throwable cause) {
        components.closed = true;
        try {
            stopWriters(false);
            components.writes.sealer.close();
            stopReads();
            storage.close(storage.reclaimer.close(), components.writes.log::close);
        } catch (IOException | RuntimeException | Error e) {
            cause.addSuppressed(e);
        }
    }

    /** Stops all writers except the sealer, which is still needed. */
    private void stopWriters(boolean saveImage) {
        components.writes.sealer.stopRebuildingHints(); // first, because other components wait for the sealer
        storage.load.cancel();
        components.maintenance.hintCheck.close();
        components.maintenance.scrubber.close();
        components.writes.blobs.close();
        components.maintenance.checkpoints.close();
        components.purger.close();
        components.maintenance.sweeper.close();
        components.maintenance.merger.close();
        components.maintenance.backgroundMerge.close();
        components.maintenance.deletedFiles.close();
        components.maintenance.damage.close();
        components.maintenance.imageSaver.close();
        if (saveImage) {
            components.maintenance.imageSaver.saveBeforeClose();
        }
        if (!components.writes.queue.close()) {
            storage.logger.warn(
                    "closing without waiting for a future's callback, which has not returned. Later futures complete"
                            + " when it does. Block or call System.exit on another thread.",
                    null);
        }
        components.writes.periodicSync.close();
        components.ticker.close();
        components.statsFile.close();
        storage.manifestEditor.ignoreFollowers();
    }

    private void stopReads() {
        components.queries.close();
        storage.pinnedFiles.close();
        storage.reads.close();
        components.writes.changeSignal.changed(); // wakes change feed readers so that they see the close
    }

    /** Syncs and seals the log, and releases unused reserved sequences. A failed store is left untouched (I8). */
    @GuardedBy("lock")
    private void settle() {
        if (storage.errorHandler.failed()) {
            components.maintenance.deletedFiles.warnOfLoss();
            return;
        }
        components.writes.log.force();
        if (storage.liveBlobs.anyUnreferenced()) {
            components.writes.syncNotice.writeToManifest();
        }
        storage.liveBlobs.takeUnreferenced().forEach(components.writes::removeBlob);
        components.writes.log.end();
        if (components.writes.sealer.await() != null) {
            storage.logger.debug("closed with unsealed segments; the next open will seal them", null);
        }
        failure = components.maintenance.deletedFiles.restoreBeforeClose();
        if (storage.errorHandler.failed()) {
            return;
        }
        if (components.maintenance.damage.hasSeenDamage()) {
            components.maintenance.damage.save();
        }
        if (components.writes.log.unsealed().isEmpty()) {
            closeCleanly();
            saveSummary();
        }
        storage.space.refill();
    }

    /** Without it, the next open is only slower. */
    private void saveSummary() {
        try {
            Summary summary = components.queries.summary();
            if (!summary.isEmpty() && storage.space.roomForOptionalFile(summary.length())) {
                summary.write(storage.directory);
            }
        } catch (IOException | StaveException e) {
            storage.logger.debug("could not write " + Summary.NAME, e);
        }
    }

    /** Installs the final MANIFEST. A full disk is harmless here: the reserved sequences are just skipped. */
    private void closeCleanly() {
        try {
            storage.manifestEditor.closeCleanly(components.writes.queue.lastSequence(), isTidy());
        } catch (StoreFullException e) {
            storage.logger.debug("no disk space to release the reserved versions", e);
        }
    }

    private boolean isTidy() {
        StrayFiles strays = storage.recovered.strays();
        if (!strays.mayHaveGarbage(storage.manifestEditor.manifest())) {
            return true;
        }
        // These keep the inputs of merges.
        components.queries.snapshots().close();
        storage.pinnedFiles.close();
        storage.reclaimer.await();
        return !strays.mayHaveGarbage(storage.manifestEditor.manifest());
    }

    /**
     * Returns the failure that stopped the store if no caller has seen it yet, as when it occurred in the background
     * during the close.
     */
    private @Nullable RuntimeException unreportedFailure() {
        try {
            storage.errorHandler.throwIfUnreported();
            return null;
        } catch (StoreFailedException e) {
            return e;
        }
    }
}
