package io.stave.engine.log;

import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.SegmentSizing;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.lock.Leadership;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * The components shared by the log, the write path and merges. Thread-safe.
 *
 * @param errorHandler stops the store when a failure makes writing unsafe (I8)
 * @param retire releases a replaced mapping once its readers are done
 */
public record EngineContext(
        StoreDirectory directory,
        ManifestEditor manifestEditor,
        LiveSegments segments,

        KeyHash hash,
        ExpiryClock clock,
        ReadPath reads,
        Leadership leadership,
        HintBuilder hints,
        DiskSpace space,
        SegmentSizing sizing,
        BackgroundErrorHandler errorHandler,
        Counters counters,
        EventDispatcher events,
        Consumer<Mapping> retire,

        EngineSettings settings) {

    public Worker worker(String name, LongSupplier duty) {
        return settings.worker(name, errorHandler, duty);
    }
}
