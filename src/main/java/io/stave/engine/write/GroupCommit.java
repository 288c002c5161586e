package io.stave.engine.write;

import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreIOException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.ChangeSignal;
import io.stave.engine.common.Counters;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.disk.WriteController;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.keydir.Location;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.log.PeriodicSync;
import io.stave.engine.log.WriteContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.ManifestEditor;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Commits a group: append, force, publish, in this order (I1, I2). Only the leader runs it, so one thread at a time and
 * in the order of the sequences; the keydir therefore ends up with the newest record of each key.
 */
public final class GroupCommit {

    private final ActiveLog log;
    private final ManifestEditor manifestEditor;
    private final KeydirUpdater keydirUpdater;
    private final ReadPath reads;
    private final BackgroundErrorHandler health;
    private final Counters counters;
    private final ChangeSignal news;
    private final PeriodicSync periodicSync;
    private final WriteController controller;
    private final LongConsumer garbage;
    private final LiveBlobs blobs;
    private final Consumer<BlobReference> blobRemoval;

    // The leader only.
    private final Location present = new Location();
    private long prefetched; // keeps the reads of prefetch from being optimized away

    /**
     * Commits groups to {@code log}.
     *
     * @param garbage takes how many bytes each group has turned into garbage
     * @param blobRemoval deletes a blob that nothing refers to any more
     */
    public GroupCommit(
            WriteContext store,
            ActiveLog log,
            KeydirUpdater keydirUpdater,
            PeriodicSync periodicSync,
            WriteController controller,
            LongConsumer garbage,
            Consumer<BlobReference> blobRemoval) {
        this.log = log;
        this.manifestEditor = store.manifestEditor();
        this.keydirUpdater = keydirUpdater;
        this.reads = store.reads();
        this.health = store.health();
        this.counters = store.counters();
        this.news = store.news();
        this.periodicSync = periodicSync;
        this.controller = controller;
        this.garbage = garbage;
        this.blobs = store.blobs();
        this.blobRemoval = blobRemoval;
    }

    /** Commits the group; returns why nothing of it was applied, or null. */
    @Nullable
    RuntimeException commit(WriteGroup group) {
        try {
            health.check();
            commitChecked(group);
            if (group.records.count() > 0) {
                health.recoverable().succeeded(Work.WRITES);
            }
        } catch (StoreIOException e) {
            health.recoverable().failed(Work.WRITES, e);
            return e;
        } catch (StaveException e) {
            return e;
        } catch (RuntimeException | Error e) {
            // The records may lie in the file without being visible.
            return health.stop(e);
        }
        return group.tasks().isEmpty() ? null : runTasks(group);
    }

    /**
     * Runs the tasks of the group. Their failure stops the store: the records are published already, so it must not
     * look as if they had failed.
     */
    private @Nullable RuntimeException runTasks(WriteGroup group) {
        try {
            group.tasks().forEach(Runnable::run);
            return null;
        } catch (StoreFailedException e) {
            return e; // the store has stopped already
        } catch (RuntimeException | Error e) {
            return health.stop(e);
        }
    }

    /** Throws if there is no space for puts that are about to join a group. */
    void checkRoom(WriteRequest request) {
        if (!request.onlyDeletes()) {
            log.checkPut(request.bytes());
        }
    }

    private void commitChecked(WriteGroup group) {
        GroupRecords records = group.records;
        if (records.count() > 0) {
            if (records.puts() > 0) {
                controller.admit(records.bytes(), log.fullness());
            }
            manifestEditor.reserveUpTo(records.lastSequence());
            Segment segment = log.append(records, group.force());
            boolean force = group.force() || needsSync(records);
            if (force) {
                long begun = System.nanoTime();
                log.force();
                group.forceNanos = System.nanoTime() - begun;
            }
            publish(records, segment);
            garbage.accept(keydirUpdater.takeGarbage());
            if (force) {
                news.changed();
                releaseBlobs();
            } else {
                group.quick = blobs.isEmpty() && !controller.engaged() && log.fullness() == 0;
            }
            counters.committed(records.count(), records.puts(), group.batches);
            periodicSync.request(group.intervalNanos());
            periodicSync.appended();
        } else if (group.force()) {
            log.force();
            releaseBlobs();
            news.changed();
        }
    }

    /**
     * Makes the group visible: record by record, or all at once if it holds a batch (I5). If the keydir fails half-way,
     * for want of memory to grow, the store stops and the overlay stays, so that readers go on to see the whole batch.
     */
    private void publish(GroupRecords group, Segment segment) {
        if (group.hasBatch()) {
            reads.overlay(group.changes(segment.handle()));
            publishEach(group, segment);
            reads.overlay(null);
        } else {
            publishEach(group, segment);
        }
        keydirUpdater.published(group.lastSequence());
    }

    private void publishEach(GroupRecords group, Segment segment) {
        for (int i = 0; i < group.count(); i++) {
            if (i % ReadPath.PREFETCHED_TOGETHER == 0) {
                prefetch(group, i);
            }
            int length = group.length(i);
            if (group.isTombstone(i)) {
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
        int count = Math.min(ReadPath.PREFETCHED_TOGETHER, group.count() - from);
        if (count > 1) {
            prefetched += reads.prefetch(count, i -> group.high(from + i));
        }
    }

    /**
     * Whether the group must be forced although none of its writes asks for it: because it writes or replaces a large
     * value, or because a replaced one still waits for a force. Otherwise a power cut could take back the new record
     * after the old blob was deleted, and the old record would refer to nothing (I1).
     */
    private boolean needsSync(GroupRecords group) {
        if (group.hasBlob() || blobs.anyUnreferenced()) {
            return true;
        }
        if (!blobs.isEmpty()) {
            for (int i = 0; i < group.count(); i++) {
                if (reads.findPublished(group.high(i), group.low(i), group.key(i), present)
                        && (present.flags & Location.BLOB) != 0) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Deletes the blobs that were replaced, now that the records which replaced them are forced. */
    private void releaseBlobs() {
        if (blobs.anyUnreferenced()) {
            blobs.takeUnreferenced().forEach(blobRemoval);
        }
    }
}
