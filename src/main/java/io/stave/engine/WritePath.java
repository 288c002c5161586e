package io.stave.engine;

import io.stave.Options;
import io.stave.engine.blob.BlobCommit;
import io.stave.engine.blob.Blobs;
import io.stave.engine.blob.ReplacedBlobs;
import io.stave.engine.common.ChangeSignal;
import io.stave.engine.disk.MergeController;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.HintProducer;
import io.stave.engine.log.PeriodicSync;
import io.stave.engine.log.Sealer;
import io.stave.engine.log.SyncNotice;
import io.stave.engine.segments.PinnedFiles;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.GroupCommit;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.PublicationListener;
import io.stave.engine.write.WriteQueue;
import java.util.function.LongConsumer;

/**
 * The components that take a write from its caller to the log and the keydir.
 *
 * <pre>
 *   queue ──▶ groupCommit ──append, fsync──▶ log ──rolled──▶ sealer ──▶ hints, MANIFEST
 *                  └───────publish──▶ keydirUpdater ──▶ keydir, listener
 * </pre>
 */
public final class WritePath {

    public final WriteQueue queue;
    final ActiveLog log;
    final SyncNotice syncNotice;
    final Sealer sealer;
    final PeriodicSync periodicSync;
    final KeydirUpdater keydirUpdater;
    final Blobs blobs;

    /** Throttles the writers and paces the merges. */
    final MergeController controller;

    final ChangeSignal changeSignal = new ChangeSignal();
    private final PinnedFiles pinnedFiles;

    /**
     * Creates the write path.
     *
     * @param sealed called by the sealer after each segment
     * @param garbage called by the leader with the bytes that a published group has turned into garbage
     */
    WritePath(Storage storage, PublicationListener listener, Runnable sealed, LongConsumer garbage) {
        Options options = storage.options;
        this.pinnedFiles = storage.pinnedFiles;
        HintProducer hints = new HintProducer(storage);
        this.sealer = new Sealer(storage, hints, sealed);
        this.log = new ActiveLog(storage, options.segmentLength(), hints, sealer);
        this.syncNotice = new SyncNotice(storage, log);
        this.periodicSync = new PeriodicSync(log, this::appendSyncMarker, changeSignal, storage);
        this.keydirUpdater = new KeydirUpdater(
                storage.reading.keydir(),
                storage.reading.epoch(),
                storage.segments,
                storage.liveBlobs,
                storage.publication,
                listener,
                hints::supersede);
        this.controller = new MergeController(
                storage.segments,
                storage.sizing,
                options.mergePolicy(),
                storage.settings.clock(),
                storage::calls,
                storage.counters.indexGrowth::get);
        GroupCommit groupCommit = new GroupCommit(
                storage, log, keydirUpdater, periodicSync, controller, changeSignal, garbage, this::removeBlob);
        this.queue = new WriteQueue(
                storage, groupCommit, log.groupLimit(), options.asyncBytes(), storage.publication.published() + 1);
        ReplacedBlobs replaced = new ReplacedBlobs(storage, this::removeBlob);
        BlobCommit blobCommit = new BlobCommit(storage.reads, queue, storage.clock, replaced);
        this.blobs = new Blobs(storage, blobCommit);
    }

    /** Called once per second. Appends would not notice that their file is lost, and no backup has them yet. */
    void tick() {
        sealer.tick();
        if (log.hasLostFile()) {
            queue.forceThen(log::leaveLostFiles);
        }
    }

    private void appendSyncMarker() {
        queue.atBarrier(log::appendSyncMarker);
    }

    /** Fsyncs the log without holding up writers. */
    void syncAndMark() {
        log.force();
        appendSyncMarker();
    }

    /** Deletes an unreferenced blob once no snapshot needs it. The write that dropped the reference must be durable. */
    void removeBlob(BlobReference blob) {
        pinnedFiles.deleteBlob(blob.length(), () -> blobs.delete(blob.id()));
    }
}
