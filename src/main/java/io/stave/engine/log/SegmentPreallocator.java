package io.stave.engine.log;

import io.stave.StaveException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Failures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.format.segment.SegmentAppender;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.ManifestEditor;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Creates the next segment in the background while the active one still has space.
 *
 * <p>To create a segment takes four forces, one after the other: of its header, its name, the MANIFEST that lists it,
 * and the name of the MANIFEST. If it were created when it is needed, all writers would wait for them.
 *
 * <p>A segment that is listed and was never used holds only its header, and the next recovery drops it.
 *
 * <p>Used by the leader of the write path, and after it by the thread that ends the log.
 */
final class SegmentPreallocator {

    private final StoreDirectory directory;
    private final StoreLog log;
    private final ManifestEditor manifestEditor;
    private final BackgroundErrorHandler health;
    private final Consumer<Mapping> retire;
    private final Worker worker;

    /** The next segment, which may still be being created; completed with null if that failed. */
    private @Nullable CompletableFuture<@Nullable SegmentAppender> next;

    private boolean behind;

    SegmentPreallocator(WriteContext store) {
        this.directory = store.directory();
        this.log = new StoreLog(directory.path());
        this.manifestEditor = store.manifestEditor();
        this.health = store.health();
        this.retire = store.retire();
        this.worker = store.worker("stave-roll", () -> Worker.NOT_BEFORE_WOKEN);
    }

    /**
     * Whether a segment was once needed before it was ready. Then the next one is asked for as soon as the active one
     * is begun.
     */
    boolean behind() {
        return behind;
    }

    /** Whether the next segment was asked for, ready or not. */
    boolean asked() {
        return next != null;
    }

    /** Whether the next segment was asked for and is not ready yet. */
    boolean coming() {
        boolean coming = next != null && !next.isDone();
        behind |= coming;
        return coming;
    }

    /**
     * Has the next segment created in the background.
     *
     * @param predecessor the id of the active segment
     * @param baseSequence a lower bound of all sequences to come
     * @param capacity how long the segment may get, about
     */
    void prepare(long predecessor, long baseSequence, long capacity) {
        CompletableFuture<@Nullable SegmentAppender> created = new CompletableFuture<>();
        next = created;
        try {
            worker.execute(() -> createAhead(created, predecessor, baseSequence, capacity));
        } catch (OutOfMemoryError e) {
            // There is no memory for the thread. If the task runs later, it finds that nobody waits for it.
            boolean unused = created.complete(null);
        }
    }

    /**
     * Returns the next segment: the one that was prepared, or one that is created now. It stays the next one until
     * {@link #used}.
     */
    SegmentAppender get(long predecessor, long baseSequence, long capacity) throws IOException {
        SegmentAppender prepared = next == null ? null : await(next);
        if (prepared == null) {
            health.check();
            next = null;
            prepared = create(predecessor, baseSequence, capacity);
            next = CompletableFuture.completedFuture(prepared);
        }
        return prepared;
    }

    private @Nullable SegmentAppender await(CompletableFuture<@Nullable SegmentAppender> made) {
        behind |= !made.isDone();
        return made.join();
    }

    /** The next segment has become the active one. */
    void used() {
        next = null;
    }

    /** Ends the worker; returns the segment that was created and not used, or null. */
    @Nullable
    SegmentAppender end() {
        worker.close();
        SegmentAppender unused = next == null ? null : next.join();
        next = null;
        return unused;
    }

    /** Creates a segment, and completes {@code created} whatever happens, because the leader may wait for it. */
    private void createAhead(
            CompletableFuture<@Nullable SegmentAppender> created, long predecessor, long baseSequence, long capacity) {
        SegmentAppender appender = null;
        try {
            if (!created.isDone() && !health.failed()) {
                appender = createOrNot(predecessor, baseSequence, capacity);
            }
        } finally {
            boolean unused = created.complete(appender);
        }
    }

    /**
     * Returns null if a segment could not be created; that is tried again when it is needed. A failed force stops the
     * store, which the next write reports.
     */
    private @Nullable SegmentAppender createOrNot(long predecessor, long baseSequence, long capacity) {
        try {
            return create(predecessor, baseSequence, capacity);
        } catch (IOException e) {
            failedAhead(Failures.translate("creating a segment", e, health));
        } catch (StaveException e) {
            failedAhead(e);
        }
        return null;
    }

    private void failedAhead(StaveException e) {
        health.notReported(e);
        log.debug("the next segment was not created ahead", e);
    }

    /**
     * Creates a segment. Its file and name are forced before the MANIFEST lists it, so a listed segment that is missing
     * is always corruption.
     */
    private SegmentAppender create(long predecessor, long baseSequence, long capacity) throws IOException {
        long id = manifestEditor.newFileId();
        SegmentHeader header = new SegmentHeader(manifestEditor.storeId(), id, baseSequence, predecessor);
        SegmentAppender created = SegmentAppender.create(directory, header, capacity, retire, worker);
        try {
            directory.forceNames();
            manifestEditor.addActive(id, baseSequence);
        } catch (IOException | RuntimeException e) {
            abandon(created, e);
            throw e;
        }
        return created;
    }

    /**
     * Removes a segment that could not be listed; if that fails too, the next open does it. If the store has stopped,
     * the file stays, because the MANIFEST that lists it may be in place after all.
     */
    private void abandon(SegmentAppender created, Exception cause) {
        try {
            created.segment().mapping().release();
            created.close();
            if (!health.failed()) {
                directory.delete(created.segment().name());
            }
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
    }
}
