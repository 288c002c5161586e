package io.stave.engine;

import io.stave.Compression;
import io.stave.Keydir;
import io.stave.KeydirUnavailableException;
import io.stave.Options;
import io.stave.engine.blob.Blobs;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.StoreLog;
import io.stave.engine.disk.Reserve;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.recovery.Recovery;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.segments.StoreLock;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Opens a store: acquires the lock, runs recovery, wires the components, and starts background work. */
public final class StoreOpener {

    private StoreOpener() {}

    /** Opens the store. On failure, nothing is left open or locked. */
    public static StoreComponents open(StoreDirectory directory, Options options, EngineSettings settings)
            throws IOException {
        checkDependencies(options, directory.path());
        EventDispatcher events = new EventDispatcher(directory.path(), options.listener(), settings);
        Object jfrEvent = events.beginOpen();
        try {
            StoreComponents components = open(StoreContext.of(directory, options, events, settings));
            events.opened(jfrEvent, components.storage.load.report());
            return components;
        } catch (IOException | RuntimeException | Error e) {
            events.notOpened(jfrEvent, e);
            events.close();
            throw e;
        }
    }

    /** Throws if the options need an optional dependency that cannot be loaded. */
    static void checkDependencies(Options options, Path store) {
        KeydirHandle.check(options.keydir());
        if (options.compression() == Compression.ZSTD) {
            Dictionary.requireLibrary("The options select Compression.ZSTD", store);
        }
    }

    private static StoreComponents open(StoreContext context) throws IOException {
        StoreDirectory directory = context.directory();
        StoreLock lock = null;
        StoreComponents components = null;
        try {
            if (!context.options().createIfMissing() && !directory.exists(ManifestFile.NAME)) {
                StoreFiles.checkNoDataFiles(directory);
                throw new NoSuchFileException(
                        ManifestFile.NAME, null, "there is no store, and createIfMissing is false");
            }
            lock = StoreLock.acquire(directory);
            Reserve reserve = Reserve.open(directory);
            Recovery.Recovered recovered = recover(context, reserve);
            components = new StoreComponents(context, lock, reserve, recovered);
            start(components, recovered, context.options());
            if (context.options().keepChanges() != null) {
                components.changes.source().follow(); // records retention in the MANIFEST for read-only stores
            }
            return components;
        } catch (IOException | RuntimeException | Error e) {
            if (components == null) {
                releaseAfterFailure(context, lock, e);
            } else {
                new StoreCloser(components).abandon(e);
            }
            throw e;
        }
    }

    private static Recovery.Recovered recover(StoreContext context, Reserve reserve) throws IOException {
        Options options = context.options();
        try {
            return new Recovery(
                            context.directory(),
                            options.recoveryProgress(),
                            context.loadSettings(),
                            reserve,
                            Blobs.oldestUpload(options))
                    .run();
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

    /** Starts background work. */
    private static void start(StoreComponents components, Recovery.Recovered recovered, Options options) {
        components.queries.restore(recovered.summary());
        components.storage.space.refill();
        ZstdLibrary.addLender(components.storage.zstdLender);
        components.writes.sealer.cleanUpAfterOpen(recovered.left(), recovered.withoutHint());
        components.storage.load.start(new LoadCompletion(components, recovered));
        boolean deferred = components.storage.load.isDeferred();
        // In these cases, only the merge thread knows whether there is anything to do.
        boolean undecided = deferred
                || components.storage.segments.list().stream()
                        .anyMatch(segment -> segment.earliestExpiry() != Segment.NO_EXPIRY);
        if (!components.settings.inline()) {
            components.maintenance.catchUp.atOpen(undecided);
        }
        if (!deferred) {
            components.maintenance.backgroundMerge.start();
        }
        components.purger.wakeIfNeeded();
        components.housekeeping.execute(StoreLog::prepare);
        if (undecided || options.compression() != null) { // compression may not be ready yet
            components.maintenance.backgroundMerge.wakeToSweep();
        }
    }

    private static void releaseAfterFailure(StoreContext context, @Nullable StoreLock lock, Throwable cause) {
        StoreDirectory directory = context.directory();
        try (directory;
                lock) {
            context.reclaimer().close();
            context.keydirHandle().close();
        } catch (IOException | RuntimeException | Error e) {
            cause.addSuppressed(e);
        }
    }
}
