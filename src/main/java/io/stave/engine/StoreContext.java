package io.stave.engine;

import io.stave.Options;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.StoreLog;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Reclaimer;

/** The dependencies that are created before recovery runs, and from which the other components of a store are built. */
record StoreContext(
        StoreDirectory directory,
        Options options,
        EventDispatcher events,
        EngineSettings settings,
        BackgroundErrorHandler errorHandler,
        ReaderEpoch epoch,
        Reclaimer reclaimer,
        KeydirHandle keydirHandle) {

    static StoreContext of(StoreDirectory directory, Options options, EventDispatcher events, EngineSettings settings) {
        BackgroundErrorHandler errorHandler =
                new BackgroundErrorHandler(events::stopped, new StoreLog(directory.path()));
        ReaderEpoch epoch = new ReaderEpoch();
        Reclaimer reclaimer = new Reclaimer(epoch, errorHandler, settings);
        KeydirHandle keydirHandle = KeydirHandle.of(options.keydir(), directory, reclaimer::retire);
        return new StoreContext(directory, options, events, settings, errorHandler, epoch, reclaimer, keydirHandle);
    }

    KeydirLoad.Settings loadSettings() {
        return new KeydirLoad.Settings(keydirHandle.factory(), reclaimer::retire, settings);
    }
}
