package io.stave.engine.read;

import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ReaderEpoch;

/**
 * The components shared by reads and snapshots. Thread-safe.
 *
 * @param keydir the latest location of each key; for a read-only store, as of its open
 * @param segments the segments that those locations point into
 * @param epoch the epoch that a reader must enter before using either
 */
public record ReadContext(
        StoreDirectory directory,
        KeyHash hash,
        KeyDirectory keydir,
        LiveSegments segments,
        ReaderEpoch epoch,
        ExpiryClock clock,
        EventDispatcher events,
        BlobFiles blobs) {}
