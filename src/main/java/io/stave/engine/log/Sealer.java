package io.stave.engine.log;

import io.stave.StaveException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Failures;
import io.stave.engine.common.Futures;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.ObsoleteFiles;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentAppender;
import io.stave.engine.segments.SegmentRestorer;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Seals full segments in the background, in log order: fsync, write the hint, update the MANIFEST. A segment that a
 * checkpoint has ended also loses its trailing zeros, which the checkpoint would otherwise link and its users upload.
 *
 * <p>Durability does not depend on sealing, because recovery scans every segment that the MANIFEST does not list as
 * sealed.
 */
public final class Sealer {

    /** A retry may scan the segment for its hint. */
    private static final long RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final SegmentRestorer restorer;
    private final ObsoleteFiles obsoleteFiles;
    private final ManifestEditor manifestEditor;
    private final LiveSegments segments;
    private final HintProducer hints;
    private final Reclaimer reclaimer;
    private final StoreLog logger;
    private final BackgroundErrorHandler errorHandler;
    private final Runnable afterSeal;
    private final Worker worker;

    /** Why the oldest segment could not be sealed, or null. Worker only. */
    private @Nullable StaveException failure;

    /** Repeats the seals that have failed. Worker only. */
    private @Nullable Runnable retry;

    /** When failed seals and hints are retried; null while there are none. Worker only. */
    private @Nullable Long retryAt;

    /** Creates a sealer that runs {@code afterSeal} after each segment. */
    public Sealer(Storage store, HintProducer hints, Runnable afterSeal) {
        this.restorer = new SegmentRestorer(store.limit.volume(), store.reclaimer, store.logger);
        this.obsoleteFiles = new ObsoleteFiles(store.directory);
        this.manifestEditor = store.manifestEditor;
        this.segments = store.segments;
        this.hints = hints;
        this.reclaimer = store.reclaimer;
        this.logger = store.logger;
        this.errorHandler = store.errorHandler;
        this.afterSeal = afterSeal;
        this.worker = store.worker("stave-seal", this::duty);
    }

    /** Notices the hints that a merge could not write. Called once per second. */
    public void tick() {
        if (hints.hasRefusal()) {
            worker.wake();
        }
    }

    /** Without retries, a store that writes little would report a failure long after its cause has gone. */
    private long duty() {
        if (retryAt != null && Platform.nanoTime() - retryAt >= 0) {
            retryAt = null;
            if (hints.hasRefusal()) {
                hints.retryRefused();
            }
            if (retry != null) {
                retry.run();
            }
        }
        long delay = hints.rebuildNextMissing();
        if (retry == null && !hints.hasRefusal()) {
            retryAt = null;
            return delay;
        }
        retryAt = retryAt == null ? Platform.nanoTime() + RETRY_NANOS : retryAt;
        return Math.min(delay, Math.max(0, retryAt - Platform.nanoTime()));
    }

    /**
     * Seals full segments and calls {@code sealed} for each. A failure holds back all later segments, because sealing
     * one implies that all earlier ones are sealed.
     *
     * @return a future that completes when the attempt ends, successfully or not, or at once if it has no thread
     */
    CompletableFuture<?> seal(List<SegmentAppender> inOrder, Consumer<SegmentAppender> sealed) {
        CompletableFuture<@Nullable Void> ended = new CompletableFuture<>();
        boolean running = worker.submit(() -> {
            try {
                sealAll(inOrder, sealed);
            } finally {
                Futures.complete(ended, null);
            }
        });
        if (!running) {
            errorHandler.recoverable().failed(Work.SEALS, new OutOfMemoryError("unable to create a thread"));
            Futures.complete(ended, null);
        }
        return ended;
    }

    /** Deletes the obsolete files found during open, and rebuilds missing hints while there is nothing to seal. */
    public void cleanUpAfterOpen(List<String> left, List<ListedSegment> withoutHint) {
        hints.addMissing(withoutHint);
        if (left.isEmpty() && withoutHint.isEmpty()) {
            return;
        }
        worker.execute(() -> left.forEach(obsoleteFiles::delete));
        worker.wake();
    }

    /** Waits until the missing hints are rebuilt, or cannot be for now. */
    public void awaitHints() {
        Runnable rebuild = () -> {
            while (hints.rebuildNextMissing() == 0) {}
        };
        worker.call(rebuild);
    }

    /** Stops rebuilding missing hints. */
    public void stopRebuildingHints() {
        hints.end();
    }

    /** Waits until all submitted segments are sealed or one has failed. Returns the failure, or null. */
    @Nullable
    public StaveException await() {
        AtomicReference<@Nullable StaveException> found = new AtomicReference<>();
        worker.call(() -> found.set(failure));
        return found.get();
    }

    /** Seals the remaining segments. */
    public void close() {
        worker.close();
    }

    private void sealAll(List<SegmentAppender> inOrder, Consumer<SegmentAppender> sealed) {
        retry = null;
        for (SegmentAppender appender : inOrder) {
            if (!sealOrStop(appender, sealed)) {
                retry = errorHandler.failed() ? null : () -> sealAll(inOrder, sealed);
                return;
            }
        }
    }

    private boolean sealOrStop(SegmentAppender appender, Consumer<SegmentAppender> sealed) {
        boolean done = appender.segment().state() != Segment.State.ACTIVE;
        if (done || errorHandler.failed()) {
            return done;
        }
        try {
            appender.force();
            appender.close();
            if (appender.isEmpty()) {
                drop(appender);
            } else {
                seal(appender, entry(appender));
            }
            sealed.accept(appender);
            failure = null;
            errorHandler.recoverable().succeeded(Work.SEALS);
            afterSeal.run();
            return true;
        } catch (IOException e) {
            errorHandler.fail(e);
            return false;
        } catch (StaveException e) {
            if (errorHandler.failed()) {
                return false;
            }
            // The MANIFEST could not be installed, perhaps for lack of space.
            failure = e;
            errorHandler.recoverable().failed(Work.SEALS, e);
            return false;
        }
    }

    private void seal(SegmentAppender appender, ListedSegment entry) throws ForceFailedException {
        if (appender.isFileLost()) {
            restore(appender.segment(), entry);
        }
        boolean hasZeros = unmapZeros(appender); // first, so that its readers leave during the fsyncs
        hints.make(entry, appender.segment(), appender.drops().records());
        manifestEditor.seal(entry, appender.drops());
        appender.segment().seal(entry.digest());
        if (hasZeros) {
            trim(appender);
        }
    }

    private void restore(Segment segment, ListedSegment entry) {
        try {
            if (!restorer.adopt(segment, entry)) {
                restorer.copy(segment, entry);
            }
        } catch (IOException e) {
            throw Failures.translate(
                    "restoring the deleted segment " + segment.name() + " from memory", e, errorHandler);
        }
    }

    private boolean unmapZeros(SegmentAppender appender) {
        try {
            return appender.unmapZeros(reclaimer);
        } catch (IOException | OutOfMemoryError e) {
            logger.debug("could not map " + appender.segment().name() + " without its zeros", e);
            return false;
        }
    }

    /** The zeros are harmless, and Windows refuses to truncate a mapped file. */
    private void trim(SegmentAppender appender) throws ForceFailedException {
        try {
            appender.trim(reclaimer);
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException e) {
            logger.debug("could not trim " + appender.segment().name(), e);
        }
    }

    /** Removes an empty segment: either its first append failed, or it was preallocated and never used. */
    private void drop(SegmentAppender appender) {
        Segment segment = appender.segment();
        hints.drop(segment.id());
        manifestEditor.remove(segment.id());
        segment.drop();
        segments.remove(segment);
        segment.mapping().release();
        obsoleteFiles.delete(segment.name()); // on failure, the next open deletes it
    }

    private static ListedSegment entry(SegmentAppender appender) {
        Segment segment = appender.segment();
        return ListedSegment.sealed(
                        segment.storeId(),
                        segment.id(),
                        segment.length(),
                        appender.digest().value(),
                        segment.minSequence(),
                        segment.maxSequence())
                .withStamp(segment.stamp());
    }
}
