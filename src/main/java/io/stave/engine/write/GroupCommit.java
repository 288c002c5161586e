package io.stave.engine.write;

import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreIOException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.ChangeSignal;
import io.stave.engine.common.Counters;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.disk.MergeController;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.Leadership;
import io.stave.engine.lock.Platform;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.log.PeriodicSync;
import io.stave.engine.log.SyncNotice;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import io.stave.internal.NoInline;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Commits a group of writes: appends them to the log, fsyncs it, and only then makes them visible in the keydir (I1,
 * I2). Only the leader of the {@link WriteQueue} runs it, so groups are committed one at a time in sequence order, and
 * the keydir ends up with the latest record of each key.
 */
public final class GroupCommit {

    private final ActiveLog log;
    private final SyncNotice syncNotice;
    private final ManifestEditor manifestEditor;
    private final KeydirUpdater keydirUpdater;
    private final ReadPath reads;
    private final BackgroundErrorHandler errorHandler;
    private final Counters counters;
    private final ChangeSignal changeSignal;
    private final PeriodicSync periodicSync;
    private final MergeController controller;
    private final KeydirLoad load;
    private final LongConsumer garbage;
    private final LiveBlobs blobs;
    private final Consumer<BlobReference> blobRemoval;

    private final Leadership leadership;

    // Leader only.
    private final Location present = new Location();

    @SuppressWarnings("UnusedVariable")
    private long prefetched; // keeps the prefetch loads from being optimized away

    /**
     * Creates a committer for {@code log}.
     *
     * @param garbage receives the number of bytes that each group turned into garbage
     * @param blobRemoval deletes an unreferenced blob
     */
    public GroupCommit(
            Storage store,
            ActiveLog log,
            KeydirUpdater keydirUpdater,
            PeriodicSync periodicSync,
            MergeController controller,
            ChangeSignal changeSignal,
            LongConsumer garbage,
            Consumer<BlobReference> blobRemoval) {
        this.log = log;
        this.syncNotice = new SyncNotice(store, log);
        this.leadership = store.leadership;
        this.manifestEditor = store.manifestEditor;
        this.keydirUpdater = keydirUpdater;
        this.reads = store.reads;
        this.errorHandler = store.errorHandler;
        this.counters = store.counters;
        this.changeSignal = changeSignal;
        this.periodicSync = periodicSync;
        this.controller = controller;
        this.load = store.load;
        this.garbage = garbage;
        this.blobs = store.liveBlobs;
        this.blobRemoval = blobRemoval;
    }

    /** Commits the group. Returns null on success, or the failure if nothing was applied. */
    @Nullable
    RuntimeException commit(WriteGroup group) {
        assert leadership.isHeld();
        try {
            errorHandler.check();
            commitChecked(group);
            if (group.records.count() > 0) {
                errorHandler.recoverable().succeeded(Work.WRITES);
            }
        } catch (StoreIOException e) {
            errorHandler.recoverable().failed(Work.WRITES, e);
            return e;
        } catch (StaveException e) {
            return e;
        } catch (RuntimeException | Error e) {
            // The records may be in the file without being visible.
            return errorHandler.stop(e);
        }
        return group.tasks().isEmpty() ? null : runTasks(group);
    }

    /**
     * Runs the group's tasks. A failure stops the store, because the records are already published and must not appear
     * to have been rolled back.
     */
    private @Nullable RuntimeException runTasks(WriteGroup group) {
        try {
            group.tasks().forEach(Runnable::run);
            return null;
        } catch (StoreFailedException e) {
            return e; // the store has already stopped
        } catch (RuntimeException | Error e) {
            return errorHandler.stop(e);
        }
    }

    private void commitChecked(WriteGroup group) {
        GroupRecords records = group.records;
        if (records.count() > 0) {
            if (records.puts() > 0) {
                controller.admit(records.bytes(), log.diskIsLow());
            }
            manifestEditor.reserveUpTo(records.lastSequence());
            Segment segment = NoInline.get(
                    () -> log.append(records, group.force(), group.urgentBytes + group.toleratedBytes, group.loan));
            boolean force = group.force() || needsSync(records);
            if (force) {
                long start = Platform.nanoTime();
                log.force();
                group.forceNanos = Platform.nanoTime() - start;
            }
            boolean loading = !load.isComplete();
            if (loading) {
                loadSlots(records);
            }
            keydirUpdater.keydirIsLoading(loading);
            NoInline.run(() -> publish(records, segment));
            garbage.accept(keydirUpdater.takeGarbage());
            if (force) {
                controller.synced();
                changeSignal.changed();
                if (loading && records.hasBlob()) {
                    boolean unused = syncNotice.write(); // ReplacedBlobs may delete one
                }
                releaseBlobs();
            } else {
                group.quick = blobs.isEmpty() && !controller.throttling() && !log.diskIsLow();
            }
            counters.committed(records.count(), records.puts(), group.batches);
            periodicSync.request(group.intervalNanos());
            periodicSync.appended(records.bytes(), force);
        } else if (group.force()) {
            log.force();
            releaseBlobs();
            changeSignal.changed();
        }
    }

    /** A keydir that is still loading looks keys up in its image. That must not read the disk under the lock. */
    private void loadSlots(GroupRecords group) {
        for (int i = group.nextKey(0); i < group.count(); i = group.nextKey(i + 1)) {
            boolean unused = reads.findPublished(group.high(i), group.low(i), group.key(i), present);
        }
    }

    /**
     * Makes the group visible, record by record, or atomically if it contains a batch (I5). If the keydir runs out of
     * memory partway, the store stops and the overlay stays in place, so readers still see the whole batch.
     */
    private void publish(GroupRecords group, Segment segment) {
        keydirUpdater.lock(group);
        boolean complete = false;
        try {
            keydirUpdater.publishing(group, segment);
            if (group.hasDropRecords()) {
                publishWithDrops(group, segment);
            } else if (group.hasBatch()) {
                reads.publish(group.changes(segment.handle()), reads.drops());
                publishEach(group, segment);
                reads.publish(null, reads.drops());
            } else {
                publishEach(group, segment);
            }
            keydirUpdater.published(group);
            complete = true;
        } finally {
            keydirUpdater.end(complete);
        }
    }

    /** A drop begins together with the overlay. It ends only once its tombstones have removed the hidden keys (I18). */
    private void publishWithDrops(GroupRecords group, Segment segment) {
        DropChanges changes = group.dropChanges(segment.id());
        Drops begun = reads.drops().withBegun(changes);
        manifestEditor.retention().dropping(begun.lastSilent());
        reads.publish(group.changes(segment.handle()), begun);
        publishEach(group, segment);
        reads.publish(null, begun.withoutEnded(changes, group.lastSequence()));
    }

    private void publishEach(GroupRecords group, Segment segment) {
        for (int i = group.nextKey(0); i < group.count(); i = group.nextKey(i + 1)) {
            if (i % ReadPath.PREFETCH_BATCH == 0) {
                prefetch(group, i);
            }
            int length = group.length(i);
            if (!group.isPut(i)) {
                keydirUpdater.delete(group.high(i), group.low(i), group.key(i), segment, length);
            } else {
                keydirUpdater.put(
                        group.high(i),
                        group.low(i),
                        group.key(i),
                        segment,
                        group.offset(i),
                        length,
                        group.expiry(i),
                        group.blob(i));
            }
        }
    }

    private void prefetch(GroupRecords group, int from) {
        int count = Math.min(ReadPath.PREFETCH_BATCH, group.count() - from);
        if (count > 1) {
            prefetched += reads.prefetch(count, i -> group.high(from + i));
        }
    }

    /**
     * Whether the group needs an fsync that none of its writes requested: it writes or replaces a blob, or a replaced
     * blob is still awaiting one. Otherwise power loss could undo the new record after the old blob was deleted,
     * leaving the old record with a dangling reference (I1).
     */
    private boolean needsSync(GroupRecords group) {
        if (group.hasBlob() || blobs.anyUnreferenced()) {
            return true;
        }
        if (!blobs.isEmpty()) {
            for (int i = group.nextKey(0); i < group.count(); i = group.nextKey(i + 1)) {
                if (reads.findPublished(group.high(i), group.low(i), group.key(i), present)
                        && (present.flags & Location.BLOB) != 0) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Deletes replaced blobs, now that the records that replaced them are durable. */
    private void releaseBlobs() {
        if (blobs.anyUnreferenced() && syncNotice.write()) {
            blobs.takeUnreferenced().forEach(blobRemoval);
        }
    }
}
