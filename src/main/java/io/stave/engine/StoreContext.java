package io.stave.engine;

import io.stave.Options;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.StoreLog;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Reclaimer;

/**
 * The dependencies that are created before recovery runs, and from which the other components of a store are built.
 *
 * @param inline whether background work runs on the calling threads, which makes simulations deterministic
 */
record StoreContext(
        StoreDirectory directory,
        Options options,
        EventDispatcher events,
        boolean inline,
        BackgroundErrorHandler errorHandler,
        ReaderEpoch epoch,
        Reclaimer reclaimer,
        KeydirHandle keydirHandle,
        long eagerKeys) {

    static StoreContext of(
            StoreDirectory directory, Options options, EventDispatcher events, boolean inline, long eagerKeys) {
        BackgroundErrorHandler errorHandler =
                new BackgroundErrorHandler(events::stopped, new StoreLog(directory.path()));
        ReaderEpoch epoch = new ReaderEpoch();
        Reclaimer reclaimer = new Reclaimer(epoch, errorHandler, inline);
        KeydirHandle keydirHandle = KeydirHandle.of(options.keydir(), directory, reclaimer::retire);
        return new StoreContext(
                directory, options, events, inline, errorHandler, epoch, reclaimer, keydirHandle, eagerKeys);
    }

    KeydirLoad.Settings loadSettings() {
        return new KeydirLoad.Settings(keydirHandle.factory(), reclaimer::retire, inline, eagerKeys);
    }
}
