package io.stave.engine;

import io.stave.engine.backup.Checkpoints;
import io.stave.engine.common.Worker;
import io.stave.engine.damage.DamageMonitor;
import io.stave.engine.damage.DeletedFiles;
import io.stave.engine.damage.Scrubber;
import io.stave.engine.image.ImageSaver;
import io.stave.engine.image.TableWriter;
import io.stave.engine.log.HintCheck;
import io.stave.engine.merge.BackgroundMerge;
import io.stave.engine.merge.CatchUp;
import io.stave.engine.merge.CompressionPolicy;
import io.stave.engine.merge.InputDeleter;
import io.stave.engine.merge.MergeInputs;
import io.stave.engine.merge.Merger;
import io.stave.engine.merge.Sweeper;
import io.stave.engine.merge.UnfinishedDrops;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Publication;
import io.stave.engine.storage.Storage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** The components that work on the files next to the writers: sweeps, merges, the keydir image and checkpoints. */
public final class Maintenance {

    /** The maximum interval between expiry sweeps with the system clock. */
    private static final long MAX_SWEEP_INTERVAL_MILLIS = TimeUnit.MINUTES.toMillis(1);

    /** The maximum interval with a custom clock, which may jump at any time. */
    private static final long MAX_CUSTOM_CLOCK_SWEEP_INTERVAL_MILLIS = TimeUnit.SECONDS.toMillis(1);

    public final Merger merger;
    public final Sweeper sweeper;
    final BackgroundMerge backgroundMerge;
    final CatchUp catchUp;
    final ImageSaver imageSaver;
    final DamageMonitor damage;
    final DeletedFiles deletedFiles;
    final Scrubber scrubber;
    final Checkpoints checkpoints;
    final HintCheck hintCheck;

    private final Storage storage;
    private final WritePath writes;
    private final AtomicLong sealsAndSweeps = new AtomicLong();

    Maintenance(Storage storage, WritePath writes, UnfinishedDrops drops) {
        this.storage = storage;
        this.writes = writes;
        Publication publication = storage.publication;
        long sequenceAtOpen = publication.published();
        this.sweeper = new Sweeper(storage, writes.keydirUpdater, writes.queue);
        this.imageSaver = new ImageSaver(
                storage,
                new TableWriter(storage, publication::published, writes::syncAndMark),
                () -> publication.published() - sequenceAtOpen + writes.keydirUpdater.copies());
        storage.space.cache(imageSaver::evict);
        CompressionPolicy compression = new CompressionPolicy(storage.options, storage);
        InputDeleter deleter = new InputDeleter(storage);
        MergeInputs inputs = new MergeInputs(storage, deleter, compression);
        this.merger = new Merger(
                storage,
                writes.keydirUpdater,
                writes.queue,
                writes.log,
                writes.sealer,
                deleter,
                inputs,
                sweeper,
                writes.controller,
                drops);
        this.backgroundMerge = new BackgroundMerge(
                storage, merger, inputs, writes.controller, () -> Math.min(sweep(), compression.recheckNanos()));
        this.hintCheck = new HintCheck(storage, writes.sealer);
        this.damage = new DamageMonitor(storage, merger, backgroundMerge, hintCheck);
        this.deletedFiles = new DeletedFiles(storage, merger, damage);
        this.scrubber = new Scrubber(storage);
        this.checkpoints = new Checkpoints(storage, writes.queue, writes.log, writes.sealer, imageSaver, damage);
        this.catchUp = new CatchUp(storage, backgroundMerge, writes.sealer, imageSaver, drops);
    }

    /** Removes expired keys, and returns the delay until the next sweep in nanoseconds. */
    private long sweep() {
        storage.load.awaitInBackground(); // this also holds back merges, since the merge thread sweeps before it plans
        long next = sweeper.sweep();
        sealsAndSweeps.incrementAndGet();
        if (storage.liveBlobs.anyUnreferenced() && !storage.errorHandler.failed()) {
            // Blobs have expired. The write leader deletes their files after an fsync.
            writes.queue.force();
        }
        if (next == Segment.NO_EXPIRY) {
            return Worker.UNTIL_WOKEN;
        }
        // Cap the delay, because the clock may jump and new values may expire sooner.
        long longest = storage.clock.guarded() ? MAX_SWEEP_INTERVAL_MILLIS : MAX_CUSTOM_CLOCK_SWEEP_INTERVAL_MILLIS;
        return TimeUnit.MILLISECONDS.toNanos(pause(next, storage.clock.forDropping(), longest));
    }

    /** Returns the milliseconds from {@code now} to {@code next}, clamped to [1, {@code longest}]. */
    public static long pause(long next, long now, long longest) {
        long latest = now + Math.min(longest, Long.MAX_VALUE - Math.max(0, now));
        return Math.max(1, Math.min(next, latest) - now);
    }

    /** Called by the sealer after each segment. */
    void segmentSealed() {
        sealsAndSweeps.incrementAndGet();
        if (!merger.running()) {
            storage.space.refill();
        }
        backgroundMerge.wake();
    }

    /** Called by the leader when a published group has turned {@code bytes} into garbage. */
    void addGarbage(long bytes) {
        backgroundMerge.garbage(bytes);
        if (writes.keydirUpdater.takeFirstExpires()) {
            backgroundMerge.wakeToSweep();
        }
    }

    /** Changes with every seal, sweep and merge. */
    long rounds() {
        return storage.counters.merges.get() + sealsAndSweeps.get();
    }
}
