package io.stave.engine;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.segments.Reclaimer;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Shuts a store down in order: stops background work, syncs and seals the log, and frees all resources. */
public final class StoreCloser {

    private final StoreComponents components;
    private final Mutex lock = new Mutex(LockRank.CLOSE);

    /** Whether all background work has stopped. */
    @GuardedBy("lock")
    private boolean stopped;

    public StoreCloser(StoreComponents components) {
        this.components = components;
    }

    /**
     * Closes the store. A failure to make data durable is thrown after all resources are freed, and the next open
     * recovers from it. If an {@code Error} prevents a component from stopping, nothing is freed, since that component
     * may still be using it. Calling this again resumes from there.
     */
    public void close() throws IOException {
        StackGuard.ensureRoom();
        if (components.writes.queue.inCallback() || components.events.isCurrentThread()) {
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
                closeComponents();
            }
        } finally {
            lock.unlock();
        }
    }

    private void closeComponents() throws IOException {
        Throwable failure = null;
        try {
            settle();
        } catch (RuntimeException | Error e) {
            // Possibly out of memory. The lock and the mappings must still be released.
            failure = e;
        }
        components.writes.sealer.close();
        failure = failure == null ? unreportedFailure() : failure;
        stopReads();
        components.events.close();
        boolean readersLeft = components.reclaimer.close();
        if (!readersLeft) {
            components.logger.warn(Reclaimer.STUCK_READ, null);
        }
        try {
            releaseResources(readersLeft);
        } catch (IOException | RuntimeException e) {
            if (failure == null) {
                throw e;
            }
            failure.addSuppressed(e);
        }
        if (failure instanceof Error error) {
            throw error;
        }
        if (failure instanceof RuntimeException exception) {
            throw exception;
        }
    }

    /** Stops whatever has started and frees all resources after a failed open. Writes nothing. */
    void abandon(Throwable cause) {
        components.closed = true;
        try {
            stopWriters(false);
            components.writes.sealer.close();
            stopReads();
            releaseResources(components.reclaimer.close());
        } catch (IOException | RuntimeException | Error e) {
            cause.addSuppressed(e);
        }
    }

    /** Stops all writers except the sealer, which is still needed. */
    private void stopWriters(boolean saveImage) {
        components.writes.sealer.stopRebuildingHints(); // first, because other components wait for the sealer
        components.storage.load.cancel();
        components.hintCheck.close();
        components.writes.blobs.close();
        components.maintenance.checkpoints.close();
        components.purger.close();
        components.maintenance.sweeper.close();
        components.maintenance.merger.close();
        components.maintenance.backgroundMerge.close();
        components.maintenance.imageSaver.close();
        if (saveImage) {
            components.maintenance.imageSaver.saveBeforeClose();
        }
        if (!components.writes.queue.close()) {
            components.logger.warn(
                    "closing without waiting for a future's callback, which has not returned. Later futures complete"
                            + " when it does. Block or call System.exit on another thread.",
                    null);
        }
        components.writes.periodicSync.close();
        components.housekeeping.close();
        if (!components.settings.inline()) {
            components.statsFile.close();
        }
        components.storage.manifestEditor.ignoreFollowers();
    }

    private void stopReads() {
        components.queries.close();
        components.storage.reads.close();
        components.writes.changeSignal.changed(); // wakes change feed readers so that they see the close
    }

    /** Syncs and seals the log, and releases unused reserved sequences. A failed store is left untouched (I8). */
    private void settle() {
        if (components.errorHandler.failed()) {
            return;
        }
        components.writes.log.force();
        components.storage.liveBlobs.takeUnreferenced().forEach(components.writes::removeBlob);
        components.writes.log.end();
        if (components.writes.sealer.await() != null) {
            components.logger.debug("closed with unsealed segments; the next open will seal them", null);
        }
        if (components.errorHandler.failed()) {
            return;
        }
        if (components.writes.log.unsealed().isEmpty()) {
            closeCleanly();
            saveSummary();
        }
        components.storage.space.refill();
    }

    /** Without it, the next open is only slower. */
    private void saveSummary() {
        try {
            Summary summary = components.queries.summary();
            if (!summary.isEmpty() && components.storage.space.roomForOptionalFile(summary.length())) {
                summary.write(components.directory);
            }
        } catch (IOException | StaveException e) {
            components.logger.debug("could not write " + Summary.NAME, e);
        }
    }

    /** Installs the final MANIFEST. A full disk is harmless here: the reserved sequences are just skipped. */
    private void closeCleanly() {
        try {
            components.storage.manifestEditor.closeCleanly(components.writes.queue.lastSequence());
        } catch (StoreFullException e) {
            components.logger.debug("no disk space to release the reserved versions", e);
        }
    }

    /**
     * Returns the failure that stopped the store if no caller has seen it yet, as when it occurred in the background
     * during the close.
     */
    private @Nullable RuntimeException unreportedFailure() {
        try {
            components.errorHandler.throwIfUnreported();
            return null;
        } catch (StoreFailedException e) {
            return e;
        }
    }

    /**
     * Frees memory if all readers have left. Closes the files, and releases the lock and the directory even on failure.
     */
    private void releaseResources(boolean readersLeft) throws IOException {
        try (components.directory;
                components.lock) {
            components.storage.segments.all().forEach(segment -> segment.hint().close());
            if (readersLeft) {
                components.storage.segments.all().forEach(segment -> segment.mapping()
                        .release());
                components.storage.keydir.close();
                components.storage.load.abandon();
                components.reclaimer.close(); // frees the tables that the keydir just retired
                components.keydirHandle.close();
            }
            components.writes.log.close();
            ZstdLibrary.removeLender(components.storage.zstdLender);
            components.storage.space.close();
        }
    }
}
