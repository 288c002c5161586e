package io.stave.engine.write;

import io.stave.StoreFullException;
import io.stave.engine.common.Failures;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.DiskSpace.Headroom;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Refuses a request that does not fit on the disk before it joins a group, where it would fail other writes too.
 *
 * <p>Nearly all requests are within the space that {@link DiskSpace#assured} knows to be free. For any other,
 * {@link #admits} returns false under the writers' lock, {@link #prepare} measures the disk without it, and the request
 * tries again. It must then fit together with all requests that had not finished before the measurement. Some of those
 * may be on the disk already, so if only they are in its way, it waits for them and measures again.
 *
 * <p>A reading can be too high while a merge moves space. So once a request has failed for lack of space, each further
 * attempt asks what it frees, even if it seems to fit as a put. Otherwise its last one could fail as a put.
 */
final class SpaceAdmission {

    /** Under a steady load there are always requests ahead. */
    private static final int MAX_MEASUREMENTS = 4;

    /** Limits the lookups under the lock for a request that is too long for the share of deletes. */
    private static final int MAX_LOOKUPS = 4096;

    /** A request borrows from the share for merges only if it needs more than 1/N of that for deletes. */
    private static final int LOAN_DIVISOR = 4;

    /** The progress of one request that has to be measured. */
    static final class Check {
        private int measurements;
        private long endedBefore;
        private long ahead;
        private long needed;
        private long usable;
        private long loan;
        private boolean isLong;
        private boolean urgent;
        private boolean splitDue;
        private boolean refused;
        private @Nullable Headroom room;
    }

    private final Storage store;
    private final DiskSpace space;
    private final Mutex lock;
    private final Runnable awaitPending;

    // The disk space of all requests that have joined a group, and of those that have finished. Guarded by the lock.
    private long joined;
    private long ended;

    /** Whether a write was refused, and no put has been admitted since. */
    private volatile boolean full;

    SpaceAdmission(Storage store, Mutex lock, Runnable awaitPending) {
        this.store = store;
        this.space = store.space;
        this.lock = lock;
        this.awaitPending = awaitPending;
    }

    boolean isFull() {
        return full;
    }

    /** Whether a request whose conditions hold may join now. If not, it must be prepared again. */
    boolean admits(WriteRequest request, GroupQueue groups) {
        assert lock.isHeldByCurrentThread();
        Check check = request.spaceCheck;
        Headroom room = check == null ? null : check.room;
        if (check == null || room == null) {
            long queued = joined - ended + length(request) + manifestBytes(request);
            if (!request.lackedSpace && queued <= space.assured(request.content.onlyDeletes())) {
                return true;
            }
            check = new Check();
            request.spaceCheck = check;
        } else {
            long ahead = joined - check.endedBefore;
            check.urgent = request.content.onlyDeletes();
            check.loan = request.mayBorrow && request.content.isPurge ? FreedSpace.loanForDrops(store) : 0;
            long spendable = check.urgent ? room.forDeletes() + check.loan : room.forPuts();
            if (!check.urgent
                    && (request.lackedSpace || check.needed > spendable - ahead)
                    && (request.content.count <= MAX_LOOKUPS
                            || check.needed <= Math.max(room.forFreeing(), room.deleteShare()))) {
                FreedSpace freed = FreedSpace.of(request, store, groups);
                if (freed.coversPuts()) {
                    check.urgent = true;
                    check.isLong = check.needed > room.deleteShare() / LOAN_DIVISOR;
                    check.loan = request.mayBorrow ? freed.loan() : 0;
                    spendable = room.forFreeing() + check.loan;
                }
            }
            check.usable = spendable - ahead;
            if (check.needed <= check.usable) {
                return true;
            }
            check.refused = check.needed > spendable || check.measurements == MAX_MEASUREMENTS;
            check.room = null;
        }
        check.endedBefore = ended;
        check.ahead = joined - ended;
        return false;
    }

    /** Does what {@link #admits} could not do under the lock: measures the disk, or throws the refusal. */
    void prepare(WriteRequest request) {
        Check check = request.spaceCheck;
        if (check == null || check.room != null) {
            return;
        }
        if (check.refused) {
            request.spaceCheck = null;
            full = true;
            request.deservesRoom = check.urgent || check.splitDue;
            // Only a merge that frees its input returns a loan.
            request.wantsLoan = check.urgent && check.isLong && !space.linksHoldSpace();
            throw space.refuse(request.content.recordBytes, check.needed, check.usable, check.urgent);
        }
        if (check.measurements++ > 0) {
            awaitPending.run();
            check.endedBefore += check.ahead;
        }
        check.splitDue = !space.longSegments().toSplit().isEmpty();
        check.needed = length(request)
                + space.growthForDrops(manifestBytes(request))
                + (request.content.count > 1 ? space.growthForCopy(request.content.putBytes) : 0);
        try {
            check.room = space.headroom(check.needed + check.ahead, request.content.onlyDeletes());
        } catch (IOException e) {
            throw Failures.translate("checking free space in " + store.directory.path(), e, store.errorHandler);
        }
    }

    /** Includes a sync marker. */
    private static long length(WriteRequest request) {
        return request.content.hintBytes + request.content.recordBytes + RecordFormat.SYNC_MARKER_LENGTH;
    }

    private static long manifestBytes(WriteRequest request) {
        if (request.content.dropped().isEmpty()) {
            return 0;
        }
        long records =
                request.content.dropped().stream().mapToLong(Drop::length).sum();
        return ManifestEditor.DROP_COPIES
                * ManifestFile.lengthOfDrops(request.content.dropped().size(), records);
    }

    /** Charges an admitted request to its group. Allocates nothing (I22). */
    void joined(WriteRequest request, WriteGroup group) {
        assert lock.isHeldByCurrentThread();
        Check check = request.spaceCheck;
        request.spaceCheck = null;
        long bytes = check == null ? length(request) : check.needed;
        boolean urgent = check == null ? request.content.onlyDeletes() : check.urgent;
        request.deservesRoom = urgent;
        joined += bytes;
        group.diskBytes += bytes;
        if (check != null) {
            group.toleratedBytes = space.tolerance();
            group.loan = Math.max(group.loan, check.loan);
        }
        if (urgent) {
            group.urgentBytes += bytes;
        } else if (full) {
            full = false;
        }
    }

    void ended(WriteGroup group, @Nullable RuntimeException failure) {
        assert lock.isHeldByCurrentThread();
        ended += group.diskBytes;
        if (failure instanceof StoreFullException) {
            full = true; // the leader has found less space than the admission
        }
    }
}
