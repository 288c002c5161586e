package io.stave.engine.image;

import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.Worker;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.manifest.History;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Maintains the keydir image of a writable store on the {@code stave-image} worker, at the pace of a
 * {@link SavePolicy}.
 *
 * <p>The image is a cache. It is deleted when the store is small or needs the disk space, and a failure to save it
 * costs only time at the next open, unless an fsync failed (I8).
 *
 * <p>A checkpoint cannot use a table that was copied after its point in time. So a batch is published only once the
 * checkpoints that were unfinished when it was written have ended. Later ones do not delay it.
 *
 * <p>Thread-safe.
 */
public final class ImageSaver {

    /** A store that is written slowly but never idle spends 1/N of the time on tables that are behind. */
    private static final int SPARE_TIME_DIVISOR = 200;

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Holds back the tables that are copied from now on. */
    public final class Hold {
        private Hold() {}

        public void release() {
            holds.remove(this);
            publishInBackground();
        }
    }

    /** Tables in temporary files, with the count of changes before them and the holds that they wait for. */
    private record Batch(List<Integer> tables, long changes, Set<Hold> holds) {}

    private interface Step {
        boolean run() throws IOException;
    }

    private final Storage store;
    private final KeydirLoad load;
    private final TableWriter writer;
    private final LongSupplier changes;
    private final Worker worker;

    /** Guards the fields below. Fair, so that a waiting thread gets in between two batches. */
    private final Mutex saving = new Mutex(LockRank.JOB_STEP, true);

    private @Nullable SavePolicy policy;
    private long nextSpareTime = Platform.nanoTime();
    private long nextAttempt = nextSpareTime;

    /** Whether the directory may hold tables. An eviction clears it without the lock. */
    private final AtomicBoolean onDisk;

    private final Set<Hold> holds = ConcurrentHashMap.newKeySet();

    /** Written under the lock. No further table is saved until it is published. */
    private volatile @Nullable Batch unpublished;

    /** How many more batches to save for {@link #requestCatchUp}. */
    private final AtomicInteger requestedBatches = new AtomicInteger();

    private volatile long changesAtTick = -1;
    private volatile boolean idle;

    /** Once the store is closing, the time at which a batch ends early. */
    private volatile @Nullable Long closeDeadline;

    /** Whether the worker has nothing to do until the keydir changes. */
    private volatile boolean upToDate;

    /** {@code changes} counts the records that were written or moved since the open. */
    public ImageSaver(Storage store, TableWriter writer, LongSupplier changes) {
        this.store = store;
        this.load = store.load;
        this.writer = writer;
        this.changes = changes;
        this.onDisk = new AtomicBoolean(load.image().exists());
        this.worker = store.worker("stave-image", () -> saveDue(takeRequest()) ? 0 : Worker.UNTIL_WOKEN);
    }

    /** Wakes the worker if it may have work. Called once per second. */
    public void tick() {
        long now = changes.getAsLong();
        idle = now == changesAtTick;
        changesAtTick = now;
        if (!(idle && upToDate) && load.isComplete() && (onDisk.get() || isWanted())) {
            worker.wake();
        }
    }

    /** An existing image is kept down to half the threshold. */
    private boolean isWanted() {
        return load.keydir() instanceof CompactKeydir keydir
                && keydir.count() >= store.settings.imageKeys() / (onDisk.get() ? 2 : 1);
    }

    /** Saves one batch, and returns whether more may be due. {@code catchUp} includes all tables that are behind. */
    private boolean saveDue(boolean catchUp) {
        return attempt(() -> publish() && Platform.nanoTime() - nextAttempt >= 0 && saveBatch(catchUp));
    }

    /** Runs a step under the lock, and returns false if it fails. */
    private boolean attempt(Step step) {
        saving.lock();
        try {
            upToDate = false;
            return !store.errorHandler.failed() && step.run();
        } catch (StoreClosedException | StoreFailedException e) {
            return false; // a stopped store reports its failure to the next writer
        } catch (IOException | StaveException | UncheckedIOException | OutOfMemoryError e) {
            nextAttempt = Platform.nanoTime() + RETRY_NANOS;
            store.errorHandler.recoverable().failed(Work.IMAGE, e);
            return false;
        } finally {
            saving.unlock();
        }
    }

    private boolean saveBatch(boolean catchUp) throws IOException {
        if (!isWanted()) {
            evict();
            store.errorHandler.recoverable().succeeded(Work.IMAGE);
            return false;
        }
        long headers = CompactKeydir.stripes()
                * TableFile.headerLength(store.segments.list().size());
        long bytes = headers + load.keydir().bytes();
        long keys = load.keydir().count();
        long started = Platform.nanoTime();
        boolean stillIdle = !catchUp && idle && changes.getAsLong() == changesAtTick;
        boolean spareTime = catchUp || started - nextSpareTime >= 0;

        List<Integer> tables = stillIdle
                ? policy().dueWhenIdle(changes.getAsLong(), keys, SavePolicy.BATCH)
                : policy().due(changes.getAsLong(), keys, spareTime, SavePolicy.BATCH);
        if (tables.isEmpty()) {
            upToDate = stillIdle;
            if (upToDate) {
                store.errorHandler.recoverable().succeeded(Work.IMAGE); // what has failed is no longer due
            }
            return false;
        }
        // A new image must fit twice, so that it is not evicted as soon as it is complete.
        if (!store.space.roomForCache(2 * (onDisk.get() ? bytes / CompactKeydir.stripes() * tables.size() : bytes))) {
            nextAttempt = started + RETRY_NANOS;
            return false;
        }
        // An eviction or a close waits for one table, not for the batch.
        save(tables, () -> saving.isAwaited() || !onDisk.get() || isPastCloseDeadline());
        nextSpareTime = started + (Platform.nanoTime() - started) * SPARE_TIME_DIVISOR;
        return true;
    }

    private boolean isPastCloseDeadline() {
        Long deadline = closeDeadline;
        return deadline != null && Platform.nanoTime() - deadline >= 0;
    }

    private SavePolicy policy() {
        if (policy == null) {
            policy = new SavePolicy(store.settings.imageKeys() / 2);
            History history = store.manifestEditor.history();
            for (int table = 0; table < CompactKeydir.stripes(); table++) {
                // A table is valid only while the MANIFEST lists its epoch.
                if (load.image().isUsable(table)
                        && history.epochsAfter(load.image().lastSequence(table)) < History.MAX_EPOCHS / 2) {
                    policy.found(table, load.lag(table));
                }
            }
        }
        if (!onDisk.get()) {
            policy.forgetAll();
        }
        return policy;
    }

    /** Saves these tables of a compact keydir now, whether or not they are due, unless a batch is held back. */
    public void save(List<Integer> tables) throws IOException {
        save(tables, () -> false);
    }

    private void save(List<Integer> wanted, BooleanSupplier stop) throws IOException {
        load.await();
        saving.lock();
        try {
            if (!publish()) {
                return;
            }
            SavePolicy unused = policy(); // forgets an evicted image
            long before = changes.getAsLong();
            onDisk.set(true);
            List<Integer> tables = writer.prepare((CompactKeydir) load.keydir(), wanted, stop);
            unpublished = new Batch(tables, before, Set.copyOf(holds));
            publish();
        } finally {
            saving.unlock();
        }
    }

    /** Publishes the last batch, or deletes it after an eviction. Returns false if it is still held back. */
    private boolean publish() throws IOException {
        Batch batch = unpublished;
        if (batch == null) {
            return true;
        }
        if (!onDisk.get()) {
            unpublished = null;
            writer.discard(batch.tables);
            return true;
        }
        if (batch.holds.stream().anyMatch(holds::contains)) {
            return false;
        }
        unpublished = null;
        writer.publish(batch.tables);
        long keys = load.keydir().count();
        SavePolicy current = policy();
        batch.tables.forEach(table -> current.saved(table, batch.changes, keys));
        store.errorHandler.recoverable().succeeded(Work.IMAGE);
        if (!onDisk.get()) { // evicted meanwhile
            KeydirImage.delete(store.directory);
        }
        return true;
    }

    private void publishInBackground() {
        if (unpublished != null) {
            worker.execute(() -> attempt(this::publish));
        }
    }

    /** Whether {@link #catchUp} has tables to save. The keydir must be loaded. */
    public boolean isBehind() {
        saving.lock();
        try {
            return isWanted()
                    && !policy().due(changes.getAsLong(), load.keydir().count(), true, 1)
                            .isEmpty();
        } finally {
            saving.unlock();
        }
    }

    /** Has the worker save the tables that are behind, at most once each. Returns whether none are. */
    public boolean requestCatchUp() {
        if (!load.isComplete()) {
            return false;
        }
        if (saving.tryLock()) { // waiting for the lock would end the running batch
            try {
                if (!isBehind()) {
                    return true;
                }
            } finally {
                saving.unlock();
            }
        }
        requestedBatches.set(CompactKeydir.stripes() / SavePolicy.BATCH);
        worker.wake();
        return false;
    }

    private boolean takeRequest() {
        return requestedBatches.getAndUpdate(left -> Math.max(0, left - 1)) > 0;
    }

    /** Waits for the keydir, and saves every table that is behind. There must be no concurrent writes. */
    public void catchUp() {
        load.await();
        while (saveDue(true)) {}
    }

    /**
     * Deletes the image, and returns whether there was one. Takes no lock, because the write leader calls it and a save
     * waits for the leader.
     */
    public boolean evict() {
        if (store.errorHandler.failed() || !onDisk.getAndSet(false)) {
            return false;
        }
        upToDate = false;
        publishInBackground();
        try {
            return KeydirImage.delete(store.directory);
        } catch (IOException e) {
            store.logger.debug("could not delete the keydir image", e);
            return false;
        }
    }

    /** Keeps the image from getting ahead of a checkpoint that begins now. Does not wait for a running save. */
    public Hold hold() {
        Hold hold = new Hold();
        holds.add(hold);
        return hold;
    }

    /** Stops the worker. */
    public void close() {
        closeDeadline = Platform.nanoTime();
        worker.close();
    }

    /** Spends a moment of a clean close on the tables that are behind. */
    public void saveBeforeClose() {
        closeDeadline = Platform.nanoTime() + store.settings.delays().closeNanos();
        boolean more = load.isComplete();
        while (more && !isPastCloseDeadline()) {
            more = saveDue(true);
        }
    }
}
