package io.stave.engine;

import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.engine.segments.Reclaimer;
import java.io.IOException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** Closes a store, once: ends all background work, makes everything durable and listed, and frees all resources. */
public final class StoreCloser {

    private final StoreComponents components;
    private final ReentrantLock lock = new ReentrantLock();

    /** Whether all background work has ended. Guarded by the lock. */
    private boolean ended;

    public StoreCloser(StoreComponents components) {
        this.components = components;
    }

    /**
     * Closes the store. If something cannot be made durable, that is reported after everything was freed; the next open
     * recovers. Only if an {@code Error} keeps a component from ending is nothing freed, because that component may
     * still use it; another close continues there.
     */
    public void close() throws IOException {
        if (components.writeQueue.inCallback() || components.events.isCurrentThread()) {
            // Another thread that is closing the store waits for callbacks and listeners, so these must not wait for
            // it.
            if (!lock.tryLock()) {
                return;
            }
        } else {
            lock.lock();
        }
        try {
            if (!ended) {

                components.closed = true;
                endWork();
                ended = true;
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
            // There may have been no memory. Lock and mappings must be released all the same.
            failure = e;
        }
        components.sealer.close();
        failure = failure == null ? unreportedFailure() : failure;
        endReads();
        components.events.close();
        boolean readersLeft = components.reclaimer.close();
        if (!readersLeft) {
            components.storeLog.warn(Reclaimer.STUCK_READ, null);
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

    /** Ends what runs already and frees everything, because the open has failed. Writes nothing. */
    void abandon(Throwable cause) {
        components.closed = true;
        try {
            endWork();
            components.sealer.close();
            endReads();
            releaseResources(components.reclaimer.close());
        } catch (IOException | RuntimeException | Error e) {
            cause.addSuppressed(e);
        }
    }

    /** Ends everything that writes, except for the sealer, which is still needed. */
    private void endWork() {
        components.sealer.leaveMissingHints(); // first, because others wait for the sealer
        components.load.cancel();
        components.blobs.close();
        components.checkpoints.close();
        components.sweeper.close();
        components.merger.close();
        components.backgroundMerge.close();
        components.writeQueue.close();
        components.periodicSync.close();
        components.statsFile.close();
        components.manifestEditor.ignoreFollowers();
    }

    private void endReads() {
        components.snapshots.close();
        components.reads.close();
        components.news.changed(); // who waits for changes notices the close
    }

    /**
     * Forces and seals everything, and gives reserved sequences back. A store that has stopped is left as it is (I8).
     */
    private void settle() {
        if (components.health.failed()) {
            return;
        }
        components.log.force();
        components.liveBlobs.takeUnreferenced().forEach(components::removeBlob);
        components.log.end();
        if (components.sealer.await() != null) {
            components.storeLog.debug("closed with segments that could not be sealed: the next open does it", null);
        }
        if (components.health.failed()) {
            return;
        }
        if (components.log.unsealed().isEmpty()) {
            closeCleanly();
        }
        components.space.refill();
    }

    /** Installs the last MANIFEST. Without space for it nothing is lost: the reserved sequences stay unused. */
    private void closeCleanly() {
        try {
            components.manifestEditor.closeCleanly(components.writeQueue.lastSequence());
        } catch (StoreFullException e) {
            components.storeLog.debug("no space to give reserved versions back", e);
        }
    }

    /**
     * What stopped the store, if no caller has got the failure: it may have happened in the background during the
     * close.
     */
    private @Nullable RuntimeException unreportedFailure() {
        try {
            components.health.throwIfUnreported();
            return null;
        } catch (StoreFailedException e) {
            return e;
        }
    }

    /**
     * Frees memory if no reader can be using it any more, and closes files, lock and directory, also if that fails for
     * one of them.
     */
    private void releaseResources(boolean readersLeft) throws IOException {
        try (components.directory;
                components.lock) {
            if (readersLeft) {
                components.segments.all().forEach(segment -> segment.mapping().release());
                components.keydir.close();
                boolean unused = components.reclaimer.close(); // the tables that the keydir has just retired
                components.keydirHandle.close();
            }
            components.log.close();
            components.space.close();
        }
    }
}
