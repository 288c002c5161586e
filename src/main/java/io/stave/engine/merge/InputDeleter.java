package io.stave.engine.merge;

import io.stave.engine.common.NanoClock;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.DeletionTimes;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.segments.ObsoleteFiles;
import io.stave.engine.segments.PinnedFiles;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Deletes the inputs of committed merges, once no reader or snapshot needs them.
 *
 * <p>A file system that discards blocks as it frees them keeps the disk busy for 50 ms or more per long segment. So the
 * inputs of background rounds are deleted on the {@code stave-delete} worker, with pauses in which reads catch up.
 * Thread-safe.
 */
public final class InputDeleter {

    private static final long MAX_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Storage store;
    private final Reclaimer reclaimer;
    private final PinnedFiles pinnedFiles;
    private final ObsoleteFiles obsoleteFiles;
    private final NanoClock clock;
    private final Worker worker;
    private final Queue<Segment> queue = new ConcurrentLinkedQueue<>();

    /** The number of paced inputs of the last round. A longer queue has fallen behind, and gets no pauses. */
    private volatile int lastRound;

    private volatile boolean closed;
    private final AtomicBoolean warned = new AtomicBoolean();

    /** Worker only. */
    private long pauseUntil;

    public InputDeleter(Storage store) {
        this.store = store;
        this.reclaimer = store.reclaimer;
        this.pinnedFiles = store.pinnedFiles;
        this.obsoleteFiles = new ObsoleteFiles(store.directory);
        this.clock = store.settings.clock();
        this.pauseUntil = clock.nanos();
        this.worker = store.worker("stave-delete", this::deleteNext);
    }

    /** Takes over inputs that new reads no longer reach. If {@code urgent}, they and earlier ones get no pauses. */
    void retire(List<Segment> inputs, boolean urgent) {
        boolean paced = !urgent && !store.space.tight();
        lastRound = paced ? inputs.size() : 0;
        if (!paced && !queue.isEmpty()) {
            worker.wake();
        }
        for (Segment input : inputs) {
            reclaimer.retire(() -> unlink(input, paced));
        }
    }

    private void unlink(Segment input, boolean paced) {
        store.segments.remove(input);
        input.mapping().release();
        pinnedFiles.deleteSegment(input, paced ? () -> enqueue(input) : () -> deleteCounted(input));
    }

    private void enqueue(Segment input) {
        queue.add(input);
        if (closed || !worker.wake()) {
            deleteQueued();
        }
    }

    private long deleteNext() {
        long started = clock.nanos();
        if (started - pauseUntil < 0 && !queue.isEmpty() && queue.size() <= lastRound && !store.space.tight()) {
            return pauseUntil - started;
        }
        Segment input = queue.poll();
        if (input == null) {
            return Worker.UNTIL_WOKEN;
        }
        deleteCounted(input);
        long now = clock.nanos();
        pauseUntil = now + Math.min(MAX_PAUSE_NANOS, store.settings.delays().deletionPauseFactor() * (now - started));
        return 0;
    }

    private void deleteQueued() {
        for (Segment input = queue.poll(); input != null; input = queue.poll()) {
            deleteCounted(input);
        }
    }

    private void deleteCounted(Segment input) {
        store.space.round().deleteInput(input, () -> delete(input));
    }

    private void delete(Segment input) {
        input.hint().close();
        long hintBytes = DeletionTimes.counts(input.length()) ? input.hint().fileLength(0) : 0;
        long started = clock.nanos();
        if (obsoleteFiles.delete(input.name())) {
            long between = clock.nanos();
            obsoleteFiles.delete(HintFile.name(input.id()));
            DeletionTimes times = store.sizing.deletions();
            if (times.add(input.length(), between - started, hintBytes, clock.nanos() - between)) {
                warn(times);
            }
        }
    }

    private void warn(DeletionTimes times) {
        if (!warned.getAndSet(true)) {
            store.logger.warn(
                    "deleting merged segments is slow, " + times.describe() + ", which may stall reads. "
                            + (store.sizing.isShortened() ? "New segments will be shorter. " : "")
                            + "If the file system is mounted with 'discard', mount it without, and run fstrim at a"
                            + " quiet time instead.",
                    null);
        }
    }

    /** The total length of the inputs that only wait for their turn. */
    long queuedBytes() {
        return queue.stream().mapToLong(Segment::length).sum();
    }

    /** Waits until the inputs so far are unmapped, and the urgent ones deleted, unless a reader is slow. */
    void awaitReaders() {
        reclaimer.await();
    }

    /** Like {@link #awaitReaders}, and deletes the queued inputs too. */
    void await() {
        awaitReaders();
        if (!closed) {
            worker.call(this::deleteQueued);
        }
    }

    /** Deletes the queued inputs. Those that are released later are deleted at once. */
    void close() {
        closed = true;
        worker.close();
        deleteQueued();
    }
}
