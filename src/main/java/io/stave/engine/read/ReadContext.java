package io.stave.engine.read;

import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ReaderEpoch;

/**
 * What gets and snapshots share. Thread-safe.
 *
 * @param keydir the newest location of each key; in a read-only store, when it was opened
 * @param segments the segments that these locations point into
 * @param epoch a reader enters it before it uses either
 */
public record ReadContext(
        StoreDirectory directory,
        KeyHash hash,
        Keydir keydir,
        LiveSegments segments,
        ReaderEpoch epoch,
        ExpiryClock clock,
        EventDispatcher events,
        BlobFiles blobs) {}
