package io.stave.engine.damage;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.Worker;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.LockLostException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.merge.Merger;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentRestorer;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Restores the sealed segments and the MANIFEST that another program has deleted or replaced, on the
 * {@code stave-restore} worker. The operating system keeps a deleted file while it is mapped, so its records are lost
 * only when this process lets go of it (I1). The sealer restores the unsealed segments, and health reports both kinds.
 */
public final class DeletedFiles {

    /** Every file is checked within this many seconds. */
    private static final int PERIOD_SECONDS = 10;

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** How long to wait for the sealer to restore a segment. */
    private static final long SEAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Each check is a system call. */
    private static final int MIN_CHECKS_PER_SECOND = 32;

    private final Storage store;
    private final Merger merger;
    private final DamageMonitor damage;
    private final SegmentRestorer restorer;
    private final StoreDirectory volume;
    private final Worker worker;

    private volatile boolean closed;

    /** Whether the worker has been woken, and has yet to find that nothing is missing. */
    private volatile boolean restoring;

    // Confined to the caller of tick.
    private int nextSegment;
    private int ticks;

    public DeletedFiles(Storage store, Merger merger, DamageMonitor damage) {
        this.store = store;
        this.merger = merger;
        this.damage = damage;
        this.volume = store.limit.volume();
        this.restorer = new SegmentRestorer(volume, store.reclaimer, store.logger);
        this.worker = store.worker("stave-restore", this::restoreInBackground);
    }

    /** Called once per second. One deleted file makes the worker check all. */
    public void tick() {
        if (!restoring && !store.errorHandler.failed() && (isAnySegmentLost() || isManifestLost())) {
            restoring = true;
            worker.wake();
        }
    }

    /** Checks the next few in turn, and those that have failed a read. */
    private boolean isAnySegmentLost() {
        List<Segment> segments = store.segments.list();
        int checks = Math.min(segments.size(), MIN_CHECKS_PER_SECOND + segments.size() / PERIOD_SECONDS);
        for (int i = 0; i < checks; i++) {
            nextSegment = (nextSegment + 1) % segments.size();
            if (store.segments.isLost(segments.get(nextSegment))) {
                return true;
            }
        }
        return store.damage.segments().stream().anyMatch(store.segments::isLost);
    }

    private boolean isManifestLost() {
        ticks = (ticks + 1) % PERIOD_SECONDS;
        return ticks == 0 && store.manifestEditor.isFileLost();
    }

    private static String names(List<Segment> segments) {
        return StoreFiles.describe(segments.stream().map(Segment::name).toList());
    }

    private long restoreInBackground() {
        try {
            if (!closed && !store.errorHandler.failed()) {
                return restoreAll();
            }
        } catch (StaveException | OutOfMemoryError e) {
            store.errorHandler.recoverable().failed(Work.RESTORES, e);
            return RETRY_NANOS;
        }
        return Worker.UNTIL_WOKEN;
    }

    /** Returns the delay until the next attempt. */
    private long restoreAll() {
        List<Segment> lost = store.segments.lost();
        if (!lost.isEmpty()) {
            store.errorHandler.recoverable().failed(Work.RESTORES, names(lost), null);
        }
        long delay = 0;
        for (Segment segment : lost) {
            delay = Math.max(delay, merger.lendSpace(() -> closed ? 0 : restore(segment)));
        }
        store.manifestEditor.restoreFile(store.logger);
        if (!store.segments.lost().isEmpty()) {
            return Math.max(delay, SEAL_NANOS);
        }
        store.errorHandler.recoverable().succeeded(Work.RESTORES);
        restoring = false;
        return Worker.UNTIL_WOKEN;
    }

    /**
     * Takes the last chance. Call it after {@link #close}, once no merge can run and the log is sealed.
     *
     * @return what the close must throw, or null if no segment is missing
     */
    public @Nullable CorruptionException restoreBeforeClose() {
        store.segments.lost().forEach(this::restore);
        List<Segment> lost = store.segments.lost();
        if (lost.isEmpty()) {
            return null;
        }
        return new CorruptionException(
                lost.get(0).name(), 0, "a segment that the MANIFEST lists", "no file", describeLoss(lost));
    }

    /** A stopped store restores nothing, and its caller may know of the failure but not of this loss. */
    public void warnOfLoss() {
        List<Segment> lost = store.segments.lost();
        if (!lost.isEmpty()) {
            store.logger.warn(describeLoss(lost), null);
        }
    }

    private static String describeLoss(List<Segment> lost) {
        return "Another program has deleted or replaced " + names(lost) + ", and the store has closed without restoring"
                + " that. Run 'stave repair', with --from=BACKUPS if you have any. If its directory is gone, run"
                + " 'stave backup restore'.";
    }

    /** Returns the delay until the next attempt, or 0. No merge may run, since it would release the mapping. */
    @CanIgnoreReturnValue
    private long restore(Segment segment) {
        try {
            if (!store.errorHandler.failed()
                    && segment.state() == Segment.State.SEALED
                    && store.segments.isLost(segment)) {
                if (!restorer.adopt(segment, segment.listed())) {
                    makeRoom(segment);
                    restorer.copy(segment, segment.listed());
                }
                damage.verifyLater(segment.name()); // it may have been marked as missing, and have lost its hint too
                store.reclaimer.await(); // the next copy may need the space of the deleted file
            }
            return 0;
        } catch (ForceFailedException | LockLostException e) {
            store.errorHandler.fail(e);
            return 0;
        } catch (IOException e) {
            store.errorHandler.recoverable().failed(Work.RESTORES, names(store.segments.lost()), e);
            return RETRY_NANOS;
        } finally {
            if (store.space.tight() && !store.errorHandler.failed()) {
                store.space.refill();
            }
        }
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
