package io.stave.engine.query.snapshot;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.Location;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Finds the records that a group of writes or a sweep is about to replace, and adds them to the {@link UndoLog}.
 *
 * <p>If a merge has moved such a record, the log needs its sequence, which is on disk. The leader reads that without
 * the publication lock. It stays right until the group is published, because only the leader gives a key a new record.
 */
public final class UndoRecorder {

    // In place of a sequence.
    private static final long WANTED = -1;
    private static final long UNREADABLE = -2;

    private final UndoLog log;
    private final KeyDirectory keydir;
    private final LiveSegments segments;
    private final ReaderEpoch epoch;
    private final ReadPath reads;

    /** Used under the publication lock. */
    private final Location present = new Location();

    // Leader only.
    /** For each write of the group, the sequence of the record that it replaces, or 0. Null until one is wanted. */
    private long @Nullable [] sequences;

    private @Nullable Throwable failure;

    @SuppressWarnings("UnusedVariable")
    private long prefetched; // keeps the prefetch loads from being optimized away

    UndoRecorder(UndoLog log, ReadContext store, ReadPath reads) {
        this.log = log;
        this.keydir = store.keydir();
        this.segments = store.segments();
        this.epoch = store.epoch();
        this.reads = reads;
    }

    /** Implements {@link io.stave.engine.write.PublicationListener#prepare}. */
    public @Nullable Runnable overwriting(GroupRecords group) {
        if (log.openCount() > 0 && !recordAll(group)) {
            return () -> readSequences(group);
        }
        if (sequences != null) {
            sequences = null;
            failure = null;
        }
        return null;
    }

    /** Returns false if sequences are missing. */
    private boolean recordAll(GroupRecords group) {
        boolean complete = true;
        int slot = epoch.enter();
        try {
            for (int i = group.nextKey(0); i < group.count(); i = group.nextKey(i + 1)) {
                if (i + ReadPath.PREFETCH_BATCH < group.count()) {
                    prefetched += keydir.prefetch(group.high(i + ReadPath.PREFETCH_BATCH));
                }
                if (isSeen(group.high(i), group.low(i), group.key(i))) {
                    complete &= record(group, i);
                }
            }
            return complete;
        } catch (OutOfMemoryError e) {
            while (log.openCount() > 0) {
                log.snapshot(log.openCount() - 1).fail(e);
            }
            return true;
        } finally {
            epoch.exit(slot);
        }
    }

    /** Looks a key up. What a drop hides from the oldest snapshot, it hides from all. */
    private boolean isSeen(long high, int low, Key key) {
        if (log.openCount() == 0 || !keydir.find(high, low, key, present)) {
            return false;
        }
        return !log.snapshot(0).point().drops().hide(key, present, segments);
    }

    private boolean record(GroupRecords group, int i) {
        for (OpenSnapshot needing = needingSequence(); needing != null; needing = needingSequence()) {
            long[] known = sequences == null ? new long[group.count()] : sequences;
            sequences = known;
            if (known[i] > 0) {
                log.record(group.high(i), group.low(i), present, known[i]);
                return true;
            }
            if (known[i] != UNREADABLE) {
                known[i] = WANTED;
                return false;
            }
            needing.fail(Objects.requireNonNull(failure));
        }
        log.record(group.high(i), group.low(i), present, 0);
        return true;
    }

    private @Nullable OpenSnapshot needingSequence() {
        Segment segment = segments.get(present.segment);
        return segment == null ? null : log.needingSequence(segment);
    }

    private void readSequences(GroupRecords group) {
        long[] known = Objects.requireNonNull(sequences);
        for (int i = 0; i < known.length; i++) {
            if (known[i] == WANTED) {
                try {
                    known[i] = readSequence(group, i);
                } catch (RuntimeException | OutOfMemoryError e) {
                    known[i] = UNREADABLE;
                    failure = e;
                }
            }
        }
    }

    /** Returns 0 if the key has been swept meanwhile. */
    private long readSequence(GroupRecords group, int i) {
        Location at = new Location();
        int slot = epoch.enter();
        try {
            if (!keydir.find(group.high(i), group.low(i), group.key(i), at)) {
                return 0;
            }
            Segment segment = Objects.requireNonNull(segments.get(at.segment));
            reads.loadIfCold(segment, at.offset, at.length);
            return OpenSnapshot.READER.get().sequence(segment, at.offset, at.length);
        } finally {
            epoch.exit(slot);
        }
    }

    /** Records an expired key if it still has this record. The entry is right even if the sweep then loses a race. */
    public void expiring(long high, int low, Key key, Location record, long sequence) {
        int slot = epoch.enter();
        try {
            if (isSeen(high, low, key) && present.segment == record.segment && present.offset == record.offset) {
                log.record(high, low, present, needingSequence() == null ? 0 : sequence);
            }
        } finally {
            epoch.exit(slot);
        }
    }
}
