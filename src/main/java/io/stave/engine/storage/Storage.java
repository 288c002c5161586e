package io.stave.engine.storage;

import io.stave.Keydir;
import io.stave.KeydirUnavailableException;
import io.stave.Options;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.DiskLimit;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.Reserve;
import io.stave.engine.disk.SegmentSizing;
import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.lock.Leadership;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.recovery.Recovery;
import io.stave.engine.segments.ChangeRetention;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.KnownDamage;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.PinnedFiles;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.segments.StoreLock;
import io.stave.engine.segments.Truncations;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The state of an open store that all other parts work on: its segments, MANIFEST, keydir and disk space. Creating it
 * locks and recovers the directory. Thread-safe.
 */
public final class Storage {

    public final StoreDirectory directory;
    public final Options options;
    public final EngineSettings settings;
    public final ExpiryClock clock;
    public final EventDispatcher events;
    public final StoreLog logger;
    public final Counters counters = new Counters();

    /** Stops the store when a failure makes writing unsafe (I8). */
    public final BackgroundErrorHandler errorHandler;

    /** What the open has found, and has left for later. */
    public final Recovery.Recovered recovered;

    // Files.
    public final ManifestEditor manifestEditor;
    public final LiveSegments segments;
    public final LiveBlobs liveBlobs;
    public final KnownDamage damage;
    public final PinnedFiles pinnedFiles;
    public final HintBuilder hints;
    public final DiskLimit limit;
    public final DiskSpace space;
    public final SegmentSizing sizing;
    public final Truncations truncations;

    // Keys.
    public final KeyHash hash;
    public final KeydirLoad load;
    public final ReadContext reading;
    public final ReadPath reads;
    public final Reclaimer reclaimer;
    public final Publication publication;
    public final Leadership leadership = new Leadership();

    private final KeydirHandle keydirHandle;
    private final ZstdLibrary.Lender zstdLender;
    private @Nullable StoreLock lock;
    private boolean freed;
    private volatile Runnable diskFull = () -> {};

    /**
     * On failure, nothing is left open or locked.
     *
     * @param oldestUpload uploads from before this time, in epoch milliseconds, have expired
     */
    public Storage(
            StoreDirectory volume, Options options, EventDispatcher events, EngineSettings settings, long oldestUpload)
            throws IOException {
        this.limit = new DiskLimit(volume, options.maxDiskBytes());
        this.directory = limit.directory();
        this.options = options;
        this.settings = settings;
        this.events = events;
        this.truncations = new Truncations(settings.clock());
        this.logger = new StoreLog(directory.path());
        this.errorHandler = new BackgroundErrorHandler(events::stopped, logger);
        ReaderEpoch epoch = new ReaderEpoch();
        this.reclaimer = new Reclaimer(epoch, errorHandler, settings);
        this.keydirHandle = KeydirHandle.of(options.keydir(), directory, reclaimer::retire);
        try {
            lock();
            Reserve reserve = Reserve.open(directory);
            this.recovered = recover(reserve, oldestUpload);
            Manifest manifest = recovered.manifest();
            long lastSequence = recovered.nextSequence() - 1;
            this.clock = ExpiryClock.of(options.clock());
            this.segments = recovered.segments();
            this.liveBlobs = recovered.blobs().live();
            this.damage = new KnownDamage(segments, manifest);
            this.hash = recovered.hash();
            this.load = recovered.load();
            this.pinnedFiles = new PinnedFiles(segments, reclaimer);
            this.publication = new Publication(lastSequence);
            this.hints = new HintBuilder(directory, hash, keydirHandle.factory());
            this.sizing =
                    new SegmentSizing(segments, options.mergePolicy(), options.segmentLength(), reserve.volumeBytes());
            this.space = new DiskSpace(
                    limit, segments, sizing, reserve, this::bytesToListDrops, () -> diskFull.run(), events);
            PinnedFiles pinned = pinnedFiles;
            space.advice().pinned(() -> pinned.segmentBytes(segment -> true) + pinned.blobBytes());
            this.zstdLender = space::lendLibraryShare;
            this.manifestEditor = new ManifestEditor(
                    directory,
                    errorHandler,
                    manifest,
                    recovered.nextSegmentId(),
                    () -> reserve.shrinkForManifest(segments.list().size() + 1, bytesToListDrops()),
                    new ChangeRetention(options.keepChanges(), clock, manifest.retention(), lastSequence));
            manifestEditor.explainFullDisk(space.advice()::unusualRemedy);
            manifestEditor.beginEpoch(epochId(manifest.generation()), lastSequence);
            BlobFiles blobFiles = new BlobFiles(directory, events, false);
            this.reading = new ReadContext(directory, hash, load.keydir(), segments, epoch, clock, events, blobFiles);
            this.reads = new ReadPath(reading, counters, options, settings, load::isRunning);
            if (manifestEditor.allowsDrops()) {
                reads.publish(null, Drops.of(manifest.unfinishedDrops(), manifest.lastSealedSequence()));
                manifestEditor.retention().dropping(reads.drops().lastSilent());
            }
            space.reviewLimit();
        } catch (IOException | RuntimeException | Error e) {
            abandon(e);
            throw e;
        }
    }

    private void lock() throws IOException {
        if (!options.createIfMissing() && !directory.exists(ManifestFile.NAME)) {
            StoreFiles.checkNoDataFiles(directory);
            throw new NoSuchFileException(ManifestFile.NAME, null, "there is no store, and createIfMissing is false");
        }
        lock = StoreLock.acquire(directory);
        lock.keepIfReplaced();
        limit.measure();
    }

    private Recovery.Recovered recover(Reserve reserve, long oldestUpload) throws IOException {
        KeydirLoad.Settings loading = new KeydirLoad.Settings(keydirHandle.factory(), reclaimer::retire, settings);
        try {
            return new Recovery(directory, options.recoveryProgress(), loading, reserve, oldestUpload).run();
        } catch (NoSpaceException e) {
            if (!limit.suspend()) {
                throw e;
            }
            return recover(reserve, oldestUpload);
        } catch (OutOfMemoryError e) {
            if (options.keydir() == Keydir.CHRONICLE) {
                throw new KeydirUnavailableException(
                        "The keys of this store do not fit in memory: " + e.getMessage()
                                + ". Give the process more memory.",
                        e);
            }
            throw e;
        }
    }

    /** The id only has to differ between copies of a store, and a {@code SecureRandom} would slow down every open. */
    private long epochId(long generation) {
        return directory.newNonce() ^ (generation << 48) ^ clock.now();
    }

    private long bytesToListDrops() {
        return manifestEditor.bytesToList(reads.drops());
    }

    /** Reserves disk space. From now on, {@code onDiskFull} is called when an append is rejected for lack of it. */
    public void start(Runnable onDiskFull) {
        reads.cached().open();
        diskFull = onDiskFull;
        space.refill();
        ZstdLibrary.addLender(zstdLender);
    }

    /** Creates a worker whose {@code duty} returns the delay in nanoseconds until its next run. */
    public Worker worker(String name, LongSupplier duty) {
        return settings.worker(name, errorHandler, duty);
    }

    /** Changes with every get and write. */
    public long calls() {
        return counters.hits.sum() + counters.misses.sum() + counters.bytesWritten.get();
    }

    /** Ends an open that has failed before {@link #start}. */
    public void abandon(Throwable cause) {
        StoreLock held = lock;
        try (directory;
                held) {
            freeMemory(recovered);
        } catch (IOException | RuntimeException | Error e) {
            cause.addSuppressed(e);
        }
    }

    /**
     * Frees memory if all readers have left. Closes the files, and releases the lock and the directory even on failure.
     * If an {@code Error} keeps the lock from being released, another call retries only that.
     */
    public void close(boolean readersLeft, Runnable closeLog) throws IOException {
        Closeable unlock = this::unlock;
        try (unlock) {
            if (freed) {
                return;
            }
            freed = true;
            segments.all().forEach(segment -> segment.hint().close());
            if (readersLeft) {
                reads.cached().close();
                freeMemory(recovered);
            }
            closeLog.run();
            ZstdLibrary.removeLender(zstdLender);
            space.close();
        }
    }

    /** {@code loaded} is null if the recovery has failed. */
    private void freeMemory(Recovery.@Nullable Recovered loaded) {
        if (loaded != null) {
            loaded.segments().all().forEach(segment -> segment.mapping().release());
            loaded.load().keydir().close();
            loaded.load().abandon();
        }
        reclaimer.close(); // frees the tables that the keydir just retired
        keydirHandle.close();
    }

    private void unlock() throws IOException {
        try {
            Objects.requireNonNull(lock).close();
        } finally {
            if (isUnlocked()) {
                directory.close();
            }
        }
    }

    public boolean isUnlocked() {
        return lock == null || lock.isReleased();
    }
}
