package io.stave.engine.drop;

import io.stave.DiskRoom;
import io.stave.engine.query.snapshot.DelayedDrop;
import io.stave.engine.query.snapshot.Snapshots;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides, for one {@link Pass}, what a purge waits for. Not thread-safe.
 *
 * <ul>
 *   <li><b>Snapshots.</b> A key that an older snapshot sees is <em>withheld</em>, since removing it would take an undo
 *       entry. A walk that has withheld keys leaves its purge <em>postponed</em>.
 *   <li><b>Merges.</b> Tombstones wait while merges may remove the released puts, or have to make room for them.
 * </ul>
 *
 * A purge that waits is <em>stalled</em>. A <em>forced</em> one waits only for disk space.
 */
final class WaitPolicy {

    // The homes of postponed drops may hold this many segments of garbage, or 1/N of the live bytes if that is more.
    static final int MAX_DELAYED_SEGMENTS = 4;
    private static final int MAX_DELAYED_DIVISOR = 4;

    enum Mode {
        BACKGROUND,
        /** A new drop waits, so the purges may use up the space for deletes. */
        ADMISSION,
        /** An explicit merge follows, so the purges leave to it what it can remove. */
        BEFORE_MERGE,
        /** Merges have done what they can, so the purges wait for no other. None runs meanwhile. */
        AFTER_MERGE
    }

    private final Storage store;
    private final ReadPath reads;
    private final Snapshots snapshots;
    private final Mode mode;
    private @Nullable DiskRoom room;
    private long spentBytes;

    WaitPolicy(Storage store, Snapshots snapshots, Mode mode) {
        this.store = store;
        this.reads = store.reads;
        this.snapshots = snapshots;
        this.mode = mode;
    }

    /**
     * Whether the purges may use the disk space that is reserved for merges. Deletes may have used up their own while
     * all garbage is in the homes of drops (I8). A merge of a hard-linked home would not return the space.
     */
    boolean mayBorrow() {
        return mode == Mode.AFTER_MERGE && !store.space.linksHoldSpace();
    }

    /** Whether a purge has to wait before its next step. Resumes one that no longer has to. */
    boolean isStalled(Purge purge) {
        if (purge.withheld().keys() > 0 && (ignoresSnapshots(purge) || isWithheldInVain(purge))) {
            purge.restartWalk();
        }
        if (purge.isPostponed()) {
            return true;
        }
        // Reading the same keys again in each pass would slow down the release of a newer drop.
        HiddenKeys.Cost waiting = purge.waiting();
        if (waiting != null && !purge.olderSegmentsShrank(reads.segments(), now()) && isWaiting(purge, waiting)) {
            return true;
        }
        purge.setWaiting(null);
        return false;
    }

    /** Followers wait for the tombstones, so those go ahead while snapshots can spare the memory. */
    boolean ignoresSnapshots(Purge purge) {
        return purge.isForced() || (!purge.oldest().silent() && snapshots.canSpare(2 * store.settings.dropStepKeys()));
    }

    /** Whether no snapshot that saw one of the withheld keys is open any more. */
    private boolean isWithheldInVain(Purge purge) {
        return snapshots.seenBefore(purge.oldest().sequence()).sequence()
                < purge.withheld().newestSequence();
    }

    /** Whether the tombstones of a step should wait for merges, which may make them unnecessary. */
    boolean mustWait(Purge purge, HiddenKeys.Cost cost) {
        // A reading of the free space takes system calls, so it is reused until half of it may be spent.
        spentBytes += cost.bytes();
        if (room != null && spentBytes > room.spareBytes() / 2) {
            room = null;
            spentBytes = cost.bytes();
        }
        return isWaiting(purge, cost);
    }

    private boolean isWaiting(Purge purge, HiddenKeys.Cost cost) {
        if (cost.bytes() == 0 || mode == Mode.AFTER_MERGE) {
            return false;
        }
        boolean mayBeMerged = purge.isReleased() && (mode == Mode.BEFORE_MERGE || purge.mayBeMerged(now()));
        return (mayBeMerged && cost.worthMerging()) || mustSaveSpace(purge, cost);
    }

    /**
     * Tombstones free nothing by themselves. So where puts have no room, they take the space for deletes only if no
     * merge is going to remove their puts, and then leave half of it to the application.
     */
    private boolean mustSaveSpace(Purge purge, HiddenKeys.Cost cost) {
        if (mode == Mode.ADMISSION || room().spareBytes() >= cost.bytes()) {
            return false;
        }
        return mode == Mode.BEFORE_MERGE
                || room().level() == DiskRoom.Level.EXHAUSTED
                || (cost.worthMerging()
                        && !(purge.isReleased() && store.options.mergePolicy().isAutomatic()));
    }

    private DiskRoom room() {
        if (room == null) {
            try {
                room = store.space.room();
            } catch (IOException e) {
                room = new DiskRoom(DiskRoom.Level.AMPLE, Long.MAX_VALUE, Long.MAX_VALUE); // the write will report it
            }
        }
        return room;
    }

    /**
     * If the stalled purges are too many, or keep too much garbage from merges, forces the cheaper half and returns
     * true. That usually spares the large ones.
     */
    boolean relieve(List<Purge> stalled) {
        stalled.removeIf(Purge::isForced);
        long count = stalled.stream().mapToLong(purge -> purge.drops().size()).sum();
        if (!DropLimit.isCrowded(count, stalled.stream().mapToLong(Purge::bytes).sum())) {
            stalled.removeIf(purge -> !purge.isPostponed());
            if (stalled.isEmpty() || !delaysTooMuchGarbage(stalled)) {
                return false;
            }
        }
        stalled.sort(Comparator.comparingLong(Purge::keysAtStake));
        stalled.subList(0, (stalled.size() + 1) / 2).forEach(Purge::force);
        return true;
    }

    private boolean delaysTooMuchGarbage(List<Purge> postponed) {
        long live = reads.segments().stream().mapToLong(Segment::liveBytes).sum();
        long limit = Math.max(MAX_DELAYED_SEGMENTS * store.sizing.now(), live / MAX_DELAYED_DIVISOR);
        return DelayedDrop.garbageInHomes(delayed(postponed), reads.liveSegments()) > limit;
    }

    static List<DelayedDrop> delayed(List<Purge> purges) {
        return purges.stream()
                .filter(purge -> purge.withheld().keys() > 0)
                .map(Purge::delayed)
                .toList();
    }

    long now() {
        return store.settings.clock().nanos();
    }
}
