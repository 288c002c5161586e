package io.stave.engine;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.recovery.Recovery;
import java.io.IOException;
import java.util.List;

/**
 * Runs the steps of recovery that have to wait until the keydir is loaded, such as deleting orphaned blobs and
 * rebuilding missing hint files. A store without a keydir image performs them during the open.
 */
final class LoadCompletion implements KeydirLoad.Observer {

    private final StoreComponents store;
    private final Recovery.Recovered recovered;
    private List<Long> orphanedBlobs = List.of();

    LoadCompletion(StoreComponents store) {
        this.store = store;
        this.recovered = store.storage.recovered;
    }

    @Override
    public void filled() throws IOException {
        if (store.storage.errorHandler.failed()) {
            return; // a failed store must not modify any file (I8)
        }
        for (ListedSegment segment : recovered.manifest().segments()) {
            if (!store.closed) {
                Recovery.trim(store.storage.directory, recovered.manifest().storeId(), segment);
            }
        }
        orphanedBlobs = recovered.blobs().reconcile();
    }

    @Override
    public void completed() {
        store.writes.sealer.cleanUpAfterOpen(List.of(), store.storage.load.takeWithoutHint());
        if (!orphanedBlobs.isEmpty()) {
            // A write during the load may have replaced a blob's last reference. That write must be durable before the
            // blob is deleted, and a snapshot may still need the blob.
            store.writes.queue.forceThen(store.writes.syncNotice::write);
            store.storage.errorHandler.check();
            orphanedBlobs.forEach(id -> store.storage.pinnedFiles.deleteBlob(0, () -> store.writes.blobs.delete(id)));
        }
        store.maintenance.damage.start();
        for (ListedSegment segment : store.storage.load.unread()) {
            if (!store.closed && !store.storage.errorHandler.failed()) {
                store.maintenance.hintCheck.add(segment);
            }
        }
    }

    @Override
    public void failed(Throwable failure) {
        if (failure instanceof CorruptionException damage) {
            store.storage.events.corruption(damage);
        }
        store.storage.errorHandler.fail(failure);
    }
}
