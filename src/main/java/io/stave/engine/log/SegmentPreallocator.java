package io.stave.engine.log;

import io.stave.StaveException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Failures;
import io.stave.engine.common.Futures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.SegmentAppender;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Creates the next segment in the background while the active one still has room.
 *
 * <p>Creating a segment takes four sequential fsyncs: its header, the directory, the MANIFEST that lists it, and the
 * directory again. Doing that on demand would stall all writers.
 *
 * <p>A listed segment that was never used contains only its header, and recovery drops it.
 *
 * <p>Used by the write leader, and afterwards by the thread that closes the log.
 */
final class SegmentPreallocator {

    private final StoreDirectory directory;
    private final StoreLog logger;
    private final ManifestEditor manifestEditor;
    private final BackgroundErrorHandler errorHandler;
    private final Consumer<Mapping> retire;
    private final Worker worker;

    /** The next segment, possibly still being created. Completes with null if creation fails. */
    private volatile @Nullable CompletableFuture<@Nullable SegmentAppender> next;

    private boolean behind;

    SegmentPreallocator(Storage store) {
        this.directory = store.directory;
        this.logger = store.logger;
        this.manifestEditor = store.manifestEditor;
        this.errorHandler = store.errorHandler;
        this.retire = mapping -> store.reclaimer.retire(mapping::release);
        this.worker = store.worker("stave-roll", () -> Worker.UNTIL_WOKEN);
    }

    /**
     * Whether a segment was ever needed before it was ready. If so, the next one is requested as soon as the active one
     * is started.
     */
    boolean behind() {
        return behind;
    }

    /** Has each segment requested as soon as the previous one is started. */
    void stayAhead() {
        behind = true;
    }

    /** Whether the next segment has been requested. */
    boolean requested() {
        return next != null;
    }

    /** Whether the next segment has been requested but is not ready yet. */
    boolean inProgress() {
        boolean coming = next != null && !next.isDone();
        behind |= coming;
        return coming;
    }

    /**
     * Starts creating the next segment in the background.
     *
     * @param predecessor the id of the active segment
     * @param baseSequence a lower bound on all future sequences
     * @param capacity the approximate maximum length of the segment
     */
    void prepare(long predecessor, long baseSequence, long capacity) {
        CompletableFuture<@Nullable SegmentAppender> created = new CompletableFuture<>();
        worker.executeOrRun(() -> createAhead(created, predecessor, baseSequence, capacity));
        next = created;
    }

    /**
     * Returns the next segment, creating it now if none was prepared. Returns the same one until {@link #used} is
     * called.
     */
    SegmentAppender get(long predecessor, long baseSequence, long capacity) throws IOException {
        SegmentAppender prepared = next == null ? null : await(next);
        if (prepared == null) {
            errorHandler.check();
            next = null;
            prepared = create(predecessor, baseSequence, capacity);
            next = CompletableFuture.completedFuture(prepared);
        }
        return prepared;
    }

    private @Nullable SegmentAppender await(CompletableFuture<@Nullable SegmentAppender> created) {
        behind |= !created.isDone();
        return Platform.join(created);
    }

    /** Records that the next segment has become active. */
    void used() {
        next = null;
    }

    /** Gives up the next segment if it is unusable, and returns it. Otherwise returns null. */
    @Nullable
    SegmentAppender takeIf(Predicate<SegmentAppender> unusable) {
        SegmentAppender prepared = next == null ? null : Platform.join(next);
        if (prepared == null || !unusable.test(prepared)) {
            return null;
        }
        next = null;
        return prepared;
    }

    /** Whether the next segment is ready, but has lost its file. Any thread may call this. */
    boolean isFileLost() {
        CompletableFuture<@Nullable SegmentAppender> requested = next;
        SegmentAppender prepared = requested == null ? null : requested.getNow(null);
        return prepared != null && prepared.isFileLost();
    }

    /** Stops the worker and returns the unused preallocated segment, or null. */
    @Nullable
    SegmentAppender end() {
        worker.close();
        SegmentAppender unused = next == null ? null : Platform.join(next);
        next = null;
        return unused;
    }

    /** Creates a segment. Always completes {@code created}, because the leader may be waiting for it. */
    private void createAhead(
            CompletableFuture<@Nullable SegmentAppender> created, long predecessor, long baseSequence, long capacity) {
        SegmentAppender appender = null;
        try {
            if (!errorHandler.failed()) {
                appender = tryCreate(predecessor, baseSequence, capacity);
            }
        } finally {
            Futures.complete(created, appender);
        }
    }

    /**
     * Returns null on failure; creation is retried when the segment is needed. A failed fsync stops the store, which
     * the next write reports.
     */
    private @Nullable SegmentAppender tryCreate(long predecessor, long baseSequence, long capacity) {
        try {
            return create(predecessor, baseSequence, capacity);
        } catch (IOException e) {
            logger.debug(
                    "could not preallocate the next segment",
                    Failures.translate("creating a segment", e, errorHandler));
        } catch (StaveException e) {
            logger.debug("could not preallocate the next segment", e);
        }
        return null;
    }

    /**
     * Creates a segment. The file and directory are fsynced before the MANIFEST lists it, so a listed segment that is
     * missing always indicates corruption.
     */
    private SegmentAppender create(long predecessor, long baseSequence, long capacity) throws IOException {
        long id = manifestEditor.newFileId();
        SegmentHeader header = new SegmentHeader(
                manifestEditor.storeId(),
                id,
                baseSequence,
                predecessor,
                false,
                manifestEditor.allowsDrops(),
                manifestEditor.newLogNonce());
        SegmentAppender created = SegmentAppender.create(directory, header, capacity, retire, worker);
        try {
            directory.forceNames();
            manifestEditor.addActive(header);
        } catch (IOException | RuntimeException e) {
            abandon(created, e);
            throw e;
        }
        return created;
    }

    /**
     * Deletes a segment that could not be listed, or leaves that to the next open. If the store has stopped, the file
     * is kept, because the new MANIFEST may have been installed after all.
     */
    private void abandon(SegmentAppender created, Exception cause) {
        try {
            created.segment().mapping().release();
            created.close();
            if (!errorHandler.failed()) {
                directory.delete(created.segment().name());
            }
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
    }
}
