package io.stave.engine;

import io.stave.Compression;
import io.stave.Options;
import io.stave.engine.blob.Blobs;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.recovery.Recovery;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.KeydirHandle;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.nio.file.Path;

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
            StoreComponents components =
                    open(new Storage(directory, options, events, settings, Blobs.oldestUpload(options)));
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

    private static StoreComponents open(Storage storage) {
        StoreComponents components = null;
        try {
            components = new StoreComponents(storage);
            components.maintenance.scrubber.start();
            start(components);
            if (storage.options.keepChanges() != null) {
                components.changes.source().follow(); // records retention in the MANIFEST for read-only stores
            }
            return components;
        } catch (RuntimeException | Error e) {
            if (components == null) {
                storage.abandon(e);
            } else {
                new StoreCloser(components).abandon(e);
            }
            throw e;
        }
    }

    /** Starts background work. */
    private static void start(StoreComponents components) {
        Storage storage = components.storage;
        Recovery.Recovered recovered = storage.recovered;
        storage.events.onCorruption(components.maintenance.damage::found);
        components.queries.restore(recovered.summary());
        storage.start(components.maintenance.backgroundMerge::wake);
        components.writes.sealer.cleanUpAfterOpen(recovered.left(), recovered.withoutHint());
        storage.load.start(new LoadCompletion(components));
        boolean deferred = storage.load.isDeferred();
        // In these cases, only the merge thread knows whether there is anything to do.
        boolean undecided = deferred
                || storage.segments.list().stream().anyMatch(segment -> segment.earliestExpiry() != Segment.NO_EXPIRY);
        components.maintenance.catchUp.atOpen(undecided);
        if (!deferred) {
            components.maintenance.damage.start();
            components.maintenance.backgroundMerge.start();
        }
        components.purger.wakeIfNeeded();
        components.ticker.execute(StoreLog::prepare);
        if (undecided || storage.options.compression() != null) { // compression may not be ready yet
            components.maintenance.backgroundMerge.wakeToSweep();
        }
    }
}
