package io.stave.engine.damage;

import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.Worker;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.LockLostException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.merge.Merger;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Restores the sealed segments that another program has deleted, on the {@code stave-restore} worker. The operating
 * system keeps a deleted file while it is mapped, so its records are lost only when this process lets go of it (I1).
 * The sealer does the same for the active segment.
 */
public final class DeletedSegments {

    /** Each check lists the directory. */
    private static final long CHECK_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Storage store;
    private final Merger merger;
    private final DamageMonitor damage;
    private final Worker worker;

    /** Not subject to the size limit, which still counts the deleted file. */
    private final StoreDirectory volume;

    private volatile boolean closed;

    /** Confined to the caller of {@link #tick}. */
    private long nextCheck;

    public DeletedSegments(Storage store, Merger merger, DamageMonitor damage) {
        this.store = store;
        this.merger = merger;
        this.damage = damage;
        this.volume = store.limit.volume();
        this.nextCheck = store.settings.clock().nanos() + CHECK_NANOS;
        this.worker = store.worker("stave-restore", this::restoreInBackground);
    }

    /** Called once per second. */
    public void tick() {
        long now = store.settings.clock().nanos();
        if (now - nextCheck >= 0 && !store.errorHandler.failed()) {
            nextCheck = now + CHECK_NANOS;
            if (!find().isEmpty()) {
                worker.wake();
            }
        }
    }

    private long restoreInBackground() {
        try {
            for (Segment segment : find()) {
                merger.lendSpace(() -> closed ? 0 : restore(segment));
            }
        } catch (OutOfMemoryError e) {
            store.errorHandler.recoverable().failed(Work.RESTORES, e);
        }
        return Worker.UNTIL_WOKEN;
    }

    /** Takes the last chance. Call it after {@link #close}, once no merge can run. */
    public void restoreBeforeClose() {
        for (Segment segment : find()) {
            if (restore(segment) == 0) {
                store.logger.warn(
                        "closing without " + segment.name() + ", which another program has deleted. Run 'stave repair',"
                                + " with --from=BACKUPS if you have any.",
                        null);
            }
        }
    }

    /** Returns the deleted segments. If there are none, health stops reporting earlier failures. */
    private List<Segment> find() {
        List<Segment> deleted = new ArrayList<>();
        try {
            Set<String> names = new HashSet<>(volume.list());
            for (Segment segment : store.segments.list()) {
                if (segment.state() == Segment.State.SEALED && !names.contains(segment.name()) && isDeleted(segment)) {
                    deleted.add(segment);
                }
            }
            if (deleted.isEmpty()) {
                store.errorHandler.recoverable().succeeded(Work.RESTORES);
            }
        } catch (IOException e) {
            store.logger.debug("could not look for deleted segments", e);
        }
        return deleted;
    }

    /** In this order, because a merge deletes its inputs only after it has replaced them. */
    private boolean isDeleted(Segment segment) throws IOException {
        return !volume.exists(segment.name()) && store.segments.isUnreplaced(segment);
    }

    /** Returns the bytes that it has restored. No merge may run, since it would release the mapping. */
    private long restore(Segment segment) {
        long restored = 0;
        try {
            if (!store.errorHandler.failed() && isDeleted(segment)) {
                makeRoom(segment);
                segment.restoreFile(volume, store.logger);
                restored = segment.length();
                damage.verifyLater(segment.name()); // it may have been marked as missing, and have lost its hint too
                segment.mapAgain(volume, store.reclaimer);
                store.reclaimer.await(); // the next copy may need the space of the deleted file
            }
        } catch (ForceFailedException | LockLostException e) {
            store.errorHandler.fail(e);
        } catch (IOException e) {
            store.errorHandler.recoverable().failed(Work.RESTORES, e);
        }
        if (store.space.tight() && !store.errorHandler.failed()) {
            store.space.refill();
        }
        return restored;
    }

    /** Checks first, so that each attempt does not fill the disk for a moment. */
    private void makeRoom(Segment segment) throws IOException {
        while (volume.usableBytes() < segment.length()) {
            if (!store.space.makeRoomForMerge()) {
                throw new NoSpaceException(segment.name(), "its copy needs " + segment.length() + " bytes");
            }
        }
    }

    /** Waits for the current segment. Close the merger first. */
    public void close() {
        closed = true;
        worker.close();
    }
}
