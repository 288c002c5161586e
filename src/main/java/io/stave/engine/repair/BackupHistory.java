package io.stave.engine.repair;

import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.MergedFile;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Tells which writes of a backup are the store's own, and which may be those of a fork (I21). Read-only.
 *
 * <p>Normally the two {@linkplain History histories} decide. A store without a MANIFEST has none, so the nonces of its
 * log and the history in {@link MergedFile} or in a stale MANIFEST take its place.
 */
final class BackupHistory {

    private final Manifest own;

    /** Null if the backup has lost it. Then nothing is known. */
    private final @Nullable Manifest backup;

    private final History recorded;

    /** The first sequence that the store's log shows to be used for two different writes, or 0. */
    private final long forkedAt;

    BackupHistory(StoreDirectory store, RepairPlan plan, @Nullable Manifest backup) throws IOException {
        this.own = plan.manifest();
        this.backup = backup;
        if (plan.rebuild() == null || backup == null) {
            this.recorded = History.NONE;
            this.forkedAt = 0;
        } else {
            SegmentDiscovery files = SegmentDiscovery.of(store).withNewestList();
            Manifest newest = files.merged();
            this.recorded = newest == null ? History.NONE : newest.history();
            this.forkedAt = firstForkedSequence(files, own, backup);
        }
    }

    private static long firstForkedSequence(SegmentDiscovery files, Manifest own, Manifest backup) {
        for (FoundSegment found : files.segments().values()) {
            long first = own.segment(found.id()).map(ListedSegment::minSequence).orElse(0L);
            if (found.isLog()
                    && first > 0
                    && first <= backup.lastSealedSequence()
                    && found.provenance(backup).isForeign(first)) {
                return first;
            }
        }
        return 0;
    }

    /** Whether the backup was taken of a store with this id. That may still have been a copy. */
    boolean isOfStore() {
        return backup != null && Generation.isOf(own, backup);
    }

    /** Whether the backup is known to end with writes that the store never had. */
    boolean isFork() {
        return backup != null && (hasDiverged(backup.lastSealedSequence()) || mayBeForked(backup.lastSealedSequence()));
    }

    /** Whether the store's log shows the fork. Unlike a history, it does not show where that began. */
    boolean isForkOfLog() {
        return forkedAt > 0;
    }

    /** Whether both histories prove that a sequence stands for the same write. */
    boolean isShared(long sequence) {
        return backup != null && own.history().sharesWith(backup.history(), sequence);
    }

    /** Whether it is shared, or nothing suggests otherwise. A shared end vouches for what precedes a rebuild too. */
    boolean isOwn(long sequence) {
        return isShared(sequence)
                || (backup != null && isShared(backup.lastSealedSequence()))
                || ((isOfStore() || wasShared(sequence)) && !hasDiverged(sequence) && !mayBeForked(sequence));
    }

    /** Whether it was shared before the MANIFEST was lost. A restored store has only that link to its source. */
    private boolean wasShared(long sequence) {
        return backup != null && sequence <= recorded.last() && recorded.sharesWith(backup.history(), sequence);
    }

    /** Whether both histories prove that a sequence stands for different writes. */
    boolean hasDiverged(long sequence) {
        return backup != null && diverge(own.history(), backup.history(), sequence);
    }

    /** Whether the files of a store without a MANIFEST show that the backup's record may be that of a fork. */
    boolean mayBeForked(long sequence) {
        if (backup == null) {
            return false;
        }
        History other = backup.history();
        // The fork may have begun anywhere in the epoch in which it first shows, and it never ends.
        return (forkedAt > 0 && (sequence >= forkedAt || other.idAt(sequence) == other.idAt(forkedAt)))
                || diverge(recorded, other, Math.min(sequence, recorded.last()));
    }

    private static boolean diverge(History one, History other, long sequence) {
        return one.isCompleteFrom(sequence) && other.isCompleteFrom(sequence) && one.divergesFrom(other, sequence);
    }
}
