package io.stave.engine.backup;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreIOException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.Failures;
import io.stave.engine.common.Futures;
import io.stave.engine.common.Scheduler;
import io.stave.engine.damage.DamageMonitor;
import io.stave.engine.damage.DamageMonitor.Verdict;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.image.ImageSaver;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.Sealer;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.BlobInventory;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.segments.FilePin;
import io.stave.engine.segments.KnownDamage;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.WriteQueue;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Takes checkpoints of an open store, in two steps.
 *
 * <ol>
 *   <li>The {@link Point} in time is fixed between two group commits, after fsyncing the log and switching to a new
 *       segment. Every segment then contains only earlier records, in complete batches, and will not be appended to.
 *       Writers wait only for this step.
 *   <li>The segments are sealed in the background as usual, and then linked or copied. Until then they are protected
 *       from deletion by merges, and newer tables of the keydir image are held back.
 * </ol>
 *
 * <p>The second steps run in the order of their points, so a directory never goes back to an earlier state.
 *
 * <p>Damage in dead records blocks no checkpoint (I23). What is known is mended before the first step. What the second
 * step finds is mended too, and the checkpoint then starts again, unless its caller relies on the first point in time.
 */
public final class Checkpoints implements CheckpointView.Source {

    /** Each holds a thread, and the segments that merges have replaced since its point. */
    private static final int MAX_UNFINISHED = 16;

    /** Runs the second step in a directory that it opens and closes. */
    public interface Destination {
        CheckpointReport use(Function<StoreDirectory, CheckpointReport> step);

        static Destination of(Path path) {
            return step -> {
                try (StoreDirectory target = RealDirectory.create(path)) {
                    return step.apply(target);
                } catch (IOException e) {
                    throw new StoreIOException("cannot use the directory " + path + ": " + FileErrors.describe(e), e);
                }
            };
        }
    }

    /**
     * How the files of a checkpoint get there.
     *
     * @param verify selects the new files to verify, by name
     * @param verifiesKept whether an update verifies its own copies of the files that are known to be damaged
     */
    private record Rules(boolean link, Predicate<String> verify, boolean verifiesKept) {
        static Rules of(CheckpointOptions options) {
            return new Rules(options.link(), name -> options.verify(), options.verify());
        }
    }

    /** What a checkpoint holds between its two steps. */
    private final class Point implements AutoCloseable {
        final long started;
        final ImageSaver.Hold image;

        /** Also keeps the blobs whose last reference is replaced later. */
        final FilePin files;

        final List<LiveBlobs.Live> blobs;

        /** If not, the directory had no blob files, and records that refer to lost ones were unknown. */
        final boolean loaded = load.isComplete();

        /** As in a MANIFEST. */
        final @Nullable List<Drop> drops =
                manifestEditor.allowsDrops() ? reads.drops().list() : null;

        /** Created by the write leader. */
        Point(long started, ImageSaver.Hold image) {
            this.started = started;
            this.image = image;
            this.blobs = inventory.live().list();
            this.files = pin.get();
        }

        @Override
        public void close() {
            try (files) {
                image.release();
            } finally {
                dequeue();
            }
        }

        /** Lets later checkpoints and the store's close proceed. */
        void dequeue() {
            lock.lock();
            try {
                unfinished.remove(this);
                lock.signalAll();
            } finally {
                lock.unlock();
            }
        }
    }

    private final StoreDirectory directory;
    private final ManifestEditor manifestEditor;
    private final ReadPath reads;
    private final ExpiryClock clock;
    private final BackgroundErrorHandler errorHandler;
    private final Scheduler scheduler;
    private final WriteQueue writeQueue;
    private final ActiveLog log;
    private final Sealer sealer;
    private final Supplier<FilePin> pin;
    private final BlobInventory inventory;
    private final KeydirLoad load;
    private final ImageSaver imageSaver;
    private final DamageMonitor damage;
    private final KnownDamage knownDamage;

    /** Held while a point is fixed. */
    private final Mutex lock = new Mutex(LockRank.JOB);

    /** Oldest first. */
    @GuardedBy("lock")
    private final Deque<Point> unfinished = new ArrayDeque<>();

    private volatile boolean closed;

    public Checkpoints(
            Storage store,
            WriteQueue writeQueue,
            ActiveLog log,
            Sealer sealer,
            ImageSaver imageSaver,
            DamageMonitor damage) {
        this.damage = damage;
        this.knownDamage = store.damage;
        this.directory = store.limit.volume();
        this.manifestEditor = store.manifestEditor;
        this.reads = store.reads;
        this.clock = store.clock;
        this.errorHandler = store.errorHandler;
        this.scheduler = store.settings.scheduler();
        this.writeQueue = writeQueue;
        this.log = log;
        this.sealer = sealer;
        this.pin = () -> store.pinnedFiles.pin(store.publication.published());
        this.inventory = store.recovered.blobs();
        this.load = store.load;
        this.imageSaver = imageSaver;
    }

    /**
     * Writes a checkpoint of the current state.
     *
     * @throws StoreClosedException if the store is closed concurrently
     * @throws StoreFailedException if the store has stopped, or stops because the fsync fails
     */
    public CheckpointReport take(Destination destination, CheckpointOptions options) {
        if (options.verify()) {
            load.await(); // so that a failed load fails the checkpoint
        }
        return take(destination, Rules.of(options));
    }

    private CheckpointReport take(Destination destination, Rules rules) {
        return despiteDeadDamage(() -> finishInOrder(fixPoint(), destination, rules));
    }

    /** Like {@link #take}, for an uploader that verifies what it sends, and may already have a file that is damaged. */
    public CheckpointReport takeForUpload(Destination destination) {
        load.await();
        return take(destination, new Rules(true, name -> true, false));
    }

    /** Like {@link #take}, but returns after the first step. Without a thread to spare, it runs both. */
    public CompletableFuture<CheckpointReport> start(Destination destination, CheckpointOptions options) {
        CompletableFuture<CheckpointReport> result = new CompletableFuture<>();
        Rules rules = Rules.of(options); // first, or a full heap could leave the point open (I22)
        Point point = fixPoint();
        try {
            if (scheduler.tryRun("stave-checkpoint", () -> finishInto(result, point, destination, rules))) {
                return result;
            }
        } catch (Error e) {
            point.close(); // or later checkpoints and the close would wait for it
            throw e;
        }
        finishInto(result, point, destination, rules);
        return result;
    }

    private void finishInto(
            CompletableFuture<CheckpointReport> result, Point point, Destination destination, Rules rules) {
        try {
            // The point is closed first, so a callback may close the store or take a checkpoint.
            Futures.complete(result, finishOnce(point, destination, rules));
        } catch (RuntimeException | Error e) {
            Futures.fail(result, e);
        }
    }

    private CheckpointReport finishOnce(Point point, Destination destination, Rules rules) {
        try {
            return finishInOrder(point, destination, rules);
        } catch (CorruptionException e) {
            throw explain(e, damage.recheck(e.file()));
        }
    }

    private CheckpointReport despiteDeadDamage(Supplier<CheckpointReport> attempt) {
        Set<String> gone = new HashSet<>();
        while (true) {
            try {
                return attempt.get();
            } catch (CorruptionException e) {
                Verdict verdict = damage.recheck(e.file());
                if (verdict != Verdict.GONE || !gone.add(e.file())) {
                    throw explain(e, verdict);
                }
            }
        }
    }

    private CorruptionException explain(CorruptionException e, Verdict ofStore) {
        return switch (ofStore) {
            case INTACT ->
                Failures.withAdvice(
                        e,
                        "The store's own file is intact now, so repeat the checkpoint. If that fails too, the damage is"
                                + " in the destination: check that disk, and choose a new directory.");
            case LOST ->
                Failures.withAdvice(
                        e,
                        "Another program has deleted or replaced the file. Do not stop this process, which has its"
                                + " only copy and restores it. Then repeat the checkpoint.");
            case GONE ->
                Failures.withAdvice(
                        e, "No live record is affected, and the store has removed the file. Repeat the checkpoint.");
            case DAMAGED ->
                Failures.withAdvice(
                        e,
                        "An earlier checkpoint in the destination is unchanged. Check the disk. 'stave verify' on the"
                                + " store names the affected keys: put them again or delete them, and repeat the"
                                + " checkpoint. If it names none, run 'stave repair'."
                                + (reads.drops().isEmpty()
                                        ? ""
                                        : " A dropped key counts until the snapshots that see it are closed."));
            case UNKNOWN -> e;
        };
    }

    /**
     * Writes a checkpoint without waiting for earlier ones, which must have other destinations.
     *
     * @param verify selects the segments and hints to verify, by name
     */
    public CheckpointReport takeConcurrently(Destination destination, Predicate<String> verify) {
        return despiteDeadDamage(() -> {
            try (Point point = fixPoint()) {
                return finish(point, destination, new Rules(true, verify.or(StoreFiles::isBlob), false));
            }
        });
    }

    @Override
    public Path path() {
        return directory.path();
    }

    @Override
    public boolean recheck(String file) {
        ensureOpen();
        Verdict verdict = damage.recheck(file);
        return verdict == Verdict.INTACT || verdict == Verdict.LOST;
    }

    /** Fixes a point in time and pins its files, which the caller reads in place. It holds up nothing else. */
    @Override
    public CheckpointView open() throws IOException {
        ensureOpen();
        load.await();
        Point point = fixPoint();
        try {
            awaitSeals();
            Manifest source = manifestEditor.installed().withDrops(point.drops);
            List<ListedSegment> segments = listed(point.files);
            // An open skips sequences. Until the files record that, a later backup would look like a rollback.
            long version = Math.min(point.files.version(), CheckpointManifest.lastWrite(source, segments));
            // Without a record that the open could not read, the store may not know all its blobs (I20).
            List<BlobReference> blobs = inventory.allKnown() ? blobs(point) : null;
            CheckpointView view = new CheckpointView(
                    new PinnedStore(directory, point.files, source, segments, blobs, clock::now, this::ensureOpen),
                    source,
                    segments,
                    version);
            point.image.release();
            point.dequeue();
            return view;
        } catch (IOException | RuntimeException | Error e) {
            point.close();
            throw e;
        }
    }

    private void awaitSeals() {
        StaveException unsealed = sealer.await();
        errorHandler.check();
        if (unsealed != null) {
            throw unsealed;
        }
    }

    private Point fixPoint() {
        long started = Platform.nanoTime();
        StackGuard.ensureRoom();
        damage.mend();
        if (!load.isComplete() && mayHaveBlobs(directory)) {
            load.await(); // the live blobs are unknown until then
        }
        lock.lock();
        try {
            while (unfinished.size() == MAX_UNFINISHED && !closed) {
                lock.await();
            }
            ensureOpen();
            Point point = rollAndPin(started);
            unfinished.add(point);
            return point;
        } finally {
            lock.unlock();
        }
    }

    private static boolean mayHaveBlobs(StoreDirectory directory) {
        try {
            return directory.list().stream().anyMatch(StoreFiles::isBlob);
        } catch (IOException e) {
            return true;
        }
    }

    private Point rollAndPin(long started) {
        AtomicReference<@Nullable Point> fixed = new AtomicReference<>();
        ImageSaver.Hold image = imageSaver.hold();
        try {
            writeQueue.forceThen(() -> {
                log.rollEarly();
                fixed.set(new Point(started, image));
            });
            return Objects.requireNonNull(fixed.get());
        } catch (Throwable e) {
            Point point = fixed.get();
            if (point == null) {
                image.release();
            } else {
                point.close();
            }
            throw e;
        }
    }

    private CheckpointReport finishInOrder(Point point, Destination destination, Rules rules) {
        try (point) {
            lock.lock();
            try {
                while (!point.equals(unfinished.getFirst()) && !closed) {
                    lock.await();
                }
            } finally {
                lock.unlock();
            }
            return finish(point, destination, rules);
        }
    }

    private CheckpointReport finish(Point point, Destination destination, Rules rules) {
        ensureOpen();
        return errorHandler.reporting(() -> destination.use(target -> write(point, target, rules)));
    }

    private CheckpointReport write(Point point, StoreDirectory target, Rules rules) {
        try (CheckpointTarget into = CheckpointTarget.open(target, manifestEditor.manifest())) {
            into.checkNotNewerThan(point.files.version());
            awaitSeals();
            // A file that is known to be damaged would make the whole checkpoint unrestorable (I20).
            Set<String> damaged = into.isUpdate() ? Set.copyOf(knownDamage.files()) : Set.of();
            FileCopier copier =
                    new FileCopier(directory, target, rules.link, rules.verify.or(damaged::contains), this::ensureOpen);
            into.suspect(rules.verifiesKept ? damaged : Set.of());
            Manifest source = manifestEditor.manifest().withDrops(point.drops);
            List<ListedSegment> segments = listed(point.files);
            // An update deletes the blobs that the store does not name, so in doubt the records decide (I20).
            boolean inDoubt = into.isUpdate() && (point.loaded ? !inventory.allKnown() : mayHaveBlobs(target));
            CheckpointTarget.BlobList blobs = () -> inDoubt
                    ? LiveReferences.scan(target, segments, source.unfinishedDrops(), this::ensureOpen)
                            .list(directory, clock.now())
                    : blobs(point);
            return into.fill(segments, blobs, source, point.files.version(), copier, point.started);
        } catch (IOException e) {
            ensureOpen();
            throw Failures.translate("taking a checkpoint of " + directory.path() + " in " + target.path(), e);
        }
    }

    /** Omits deleted blobs of expired values, whose keys are in the keydir from each open until the next sweep. */
    private List<BlobReference> blobs(Point point) throws IOException {
        List<BlobReference> needed = new ArrayList<>();
        for (LiveBlobs.Live live : point.blobs) {
            if (!clock.expired(live.expiry) || directory.exists(live.blob.file())) {
                needed.add(live.blob);
            }
        }
        return needed;
    }

    private static List<ListedSegment> listed(FilePin pin) {
        List<ListedSegment> listed = new ArrayList<>();
        for (Segment segment : pin.segments()) {
            if (segment.state() != Segment.State.SEALED) {
                throw new IllegalStateException(segment.name() + " is not sealed after the roll");
            }
            listed.add(ListedSegment.sealed(
                            segment.storeId(),
                            segment.id(),
                            segment.length(),
                            segment.digest(),
                            segment.minSequence(),
                            segment.maxSequence())
                    .with(segment.compression())
                    .withStamp(segment.stamp()));
        }
        return listed;
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
    }

    /** Rejects new checkpoints, cancels unfinished ones, and waits for them to end. */
    public void close() {
        closed = true;
        lock.lock();
        try {
            lock.signalAll();
            while (!unfinished.isEmpty()) {
                lock.await();
            }
        } finally {
            lock.unlock();
        }
    }
}
