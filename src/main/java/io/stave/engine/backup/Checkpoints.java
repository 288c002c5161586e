package io.stave.engine.backup;

import io.stave.CheckpointReport;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.Failures;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.image.ImageSaver;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.Sealer;
import io.stave.engine.segments.FilePin;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.write.WriteQueue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Takes checkpoints of an open store.
 *
 * <p>The point in time is captured between two group commits, after fsyncing the log and switching to a new segment.
 * Every segment then contains only earlier records, in complete batches, and will not be appended to. The files are
 * protected from deletion by merges and are sealed in the background as usual, so writers wait only for one fsync and
 * one segment switch.
 */
public final class Checkpoints {

    private final StoreDirectory directory;
    private final ManifestEditor manifestEditor;
    private final WriteQueue writeQueue;
    private final ActiveLog log;
    private final Sealer sealer;
    private final Supplier<FilePin> pin;
    private final LiveBlobs blobs;
    private final ExpiryClock clock;
    private final Runnable awaitKeydir;
    private final ImageSaver imageSaver;
    private final BackgroundErrorHandler errorHandler;

    private final Mutex oneAtATime = new Mutex(LockRank.JOB);

    /** Read-locked by each running checkpoint. */
    private final ReadWriteLock running = new ReentrantReadWriteLock();

    private volatile boolean closed;

    public Checkpoints(
            StoreDirectory directory,
            ManifestEditor manifestEditor,
            WriteQueue writeQueue,
            ActiveLog log,
            Sealer sealer,
            Supplier<FilePin> pin,
            LiveBlobs blobs,
            ExpiryClock clock,
            Runnable awaitKeydir,
            ImageSaver imageSaver,
            BackgroundErrorHandler errorHandler) {
        this.awaitKeydir = awaitKeydir;
        this.imageSaver = imageSaver;
        this.directory = directory;
        this.manifestEditor = manifestEditor;
        this.writeQueue = writeQueue;
        this.log = log;
        this.sealer = sealer;
        this.pin = pin;
        this.blobs = blobs;
        this.clock = clock;
        this.errorHandler = errorHandler;
    }

    /**
     * Writes a checkpoint of the current state to {@code target}, which the caller must close.
     *
     * @param link whether files may be hard-linked
     * @throws StoreClosedException if the store is closed concurrently
     * @throws StoreFailedException if the store has stopped, or stops because the fsync fails
     */
    public CheckpointReport take(StoreDirectory target, boolean link) {
        awaitKeydir.run(); // so that a failed load fails the checkpoint
        oneAtATime.lock();
        try {
            return take(target, link, name -> true);
        } finally {
            oneAtATime.unlock();
        }
    }

    /**
     * Writes a checkpoint concurrently with others, which must have different targets.
     *
     * @param verify selects the segments and hints to verify, by name
     */
    public CheckpointReport take(StoreDirectory target, boolean link, Predicate<String> verify) {
        long started = System.nanoTime();
        if (mayHaveBlobs()) {
            awaitKeydir.run(); // the live blobs are unknown until then
        }

        return imageSaver.whilePaused(() -> write(target, link, verify, started));
    }

    private boolean mayHaveBlobs() {
        try {
            return directory.list().stream().anyMatch(StoreFiles::isBlob);
        } catch (IOException e) {
            return true;
        }
    }

    private CheckpointReport write(StoreDirectory target, boolean link, Predicate<String> verify, long started) {
        running.readLock().lock();
        try (CheckpointTarget into = CheckpointTarget.open(target, manifestEditor.manifest())) {
            ensureOpen();
            Captured capture = capture();
            try (FilePin pin = capture.files) {
                FileCopier copier = new FileCopier(directory, target, link, verify, this::ensureOpen);
                return into.fill(content(capture), manifestEditor.manifest(), pin.version(), copier, started);
            }
        } catch (IOException e) {
            ensureOpen();
            throw Failures.translate("taking a checkpoint of " + directory.path() + " in " + target.path(), e);
        } finally {
            running.readLock().unlock();
        }
    }

    /**
     * The pinned segments and the referenced blobs. The pin also keeps blobs whose last reference is replaced later.
     */
    private record Captured(FilePin files, List<LiveBlobs.Live> blobs) {}

    private Captured capture() {
        AtomicReference<@Nullable Captured> taken = new AtomicReference<>();
        try {
            writeQueue.forceThen(() -> {
                log.roll();
                List<LiveBlobs.Live> live = blobs.list();
                taken.set(new Captured(pin.get(), live));
            });
            StaveException unsealed = sealer.await();
            errorHandler.check();
            if (unsealed != null) {
                throw unsealed;
            }
            return Objects.requireNonNull(taken.get());
        } catch (Throwable e) {
            Captured capture = taken.get();
            if (capture != null) {
                capture.files.close();
            }
            throw e;
        }
    }

    /** Omits deleted blobs of expired values, whose keys are in the keydir from each open until the next sweep. */
    private CheckpointContent content(Captured capture) throws IOException {
        List<BlobReference> needed = new ArrayList<>();
        for (LiveBlobs.Live live : capture.blobs) {
            if (!clock.expired(live.expiry) || directory.exists(live.blob.file())) {
                needed.add(live.blob);
            }
        }
        return CheckpointContent.of(listed(capture.files), needed);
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
                    .with(segment.compression()));
        }
        return listed;
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
    }

    /** Rejects new checkpoints, cancels running ones, and waits for them to end. */
    @SuppressWarnings("LockNotBeforeTry") // the lock is taken only to wait for its holder
    public void close() {
        closed = true;
        running.writeLock().lock();
        running.writeLock().unlock();
    }
}
