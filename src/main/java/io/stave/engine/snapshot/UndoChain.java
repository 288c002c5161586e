package io.stave.engine.snapshot;

import io.stave.engine.keydir.Location;
import io.stave.engine.lock.Mutex;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The open snapshots of a store, oldest first, and the entries that let them see overwritten records.
 *
 * <pre>
 *   snapshot    A           B           C
 *   undo log    k1 k2       k3          k1 k4   ◀── writers
 *               └── A reads all three ──────┘
 * </pre>
 *
 * <p>An entry goes only into the log of the newest snapshot, so a write costs the same however many are open. If that
 * snapshot cannot see the record, no older one can. A reader searches its own log, and then the later ones. When a
 * snapshot ends, its predecessor inherits the entries that it can see, and the rest are dropped.
 *
 * <p>Changes require the publication lock. Lookups take no lock.
 */
final class UndoChain {

    /** The least that an entry takes in a large log. */
    private static final int ENTRY_BYTES = 28;

    private final Mutex lock;
    private final LiveSegments segments;
    private final ReadPath reads;
    private final List<OpenSnapshot> open = new ArrayList<>();

    /** The open snapshots whose logs have entries. Copy-on-write. */
    private volatile List<OpenSnapshot> nonEmpty = List.of();

    /** A lower bound on the entries that the oldest snapshot can see, in any log. */
    private long seenByOldest;

    UndoChain(Mutex lock, LiveSegments segments, ReadPath reads) {
        this.lock = lock;
        this.segments = segments;
        this.reads = reads;
    }

    /** The open snapshots, oldest first. Must not be modified. */
    List<OpenSnapshot> open() {
        assert lock.isHeldByCurrentThread();
        return open;
    }

    void add(OpenSnapshot newest) {
        open().add(newest);
    }

    /** Records the location of a key that is about to change. A failure ends snapshots, and spares the writer. */
    void remember(long high, int low, Location record) {
        assert lock.isHeldByCurrentThread() && ReaderEpoch.isEntered();
        while (!open.isEmpty()) {
            OpenSnapshot newest = open.get(open.size() - 1);
            Segment segment = segments.get(record.segment);
            OpenSnapshot failing = segment == null ? null : needingSequence(segment);
            try {
                if (failing == null || segment == null) {
                    append(newest, high, low, record, 0);
                } else {
                    reads.loadIfCold(segment, record.offset, record.length);
                    long sequence = OpenSnapshot.READER.get().sequence(segment, record.offset, record.length);
                    failing = null;
                    append(newest, high, low, record, sequence);
                }
                return;
            } catch (RuntimeException | OutOfMemoryError e) {
                (failing == null ? newest : failing).fail(e, newest.undoLog().count());
            }
        }
    }

    /**
     * Returns a snapshot that may see the records of a segment without covering it, or null. A merge has then moved
     * them, so only their sequences identify them. Those that cover a segment are consecutive.
     */
    private @Nullable OpenSnapshot needingSequence(Segment segment) {
        int uncovered = open.size() - 1;
        if (covers(uncovered, segment)) {
            if (covers(0, segment)) {
                return null;
            }
            int covered = uncovered;
            uncovered = 0;
            while (covered - uncovered > 1) {
                int middle = (uncovered + covered) >>> 1;
                if (covers(middle, segment)) {
                    covered = middle;
                } else {
                    uncovered = middle;
                }
            }
        }
        OpenSnapshot candidate = open.get(uncovered);
        return segment.minSequence() <= candidate.point().sequence() ? candidate : null;
    }

    private boolean covers(int snapshot, Segment segment) {
        return open.get(snapshot).point().covers(segment.handle());
    }

    /** Identifies the record by its location if {@code sequence} is 0. */
    private void append(OpenSnapshot newest, long high, int low, Location record, long sequence) {
        if (!sees(newest, record, sequence)) {
            return;
        }
        announce(newest);
        if (sequence == 0) {
            newest.undoLog().recordLocation(high, low, record.segment, record.offset, record.length);
        } else {
            newest.undoLog().recordSequence(high, low, sequence);
        }
        // Otherwise a forgotten snapshot would outlive its limit for as long as later ones hold its entries.
        OpenSnapshot oldest = open.get(0);
        if (sees(oldest, record, sequence) && ++seenByOldest > oldest.undoLog().limit() / ENTRY_BYTES) {
            oldest.fail(new SnapshotUndoLog.LimitException(), seenByOldest);
        }
    }

    private static boolean sees(OpenSnapshot snapshot, Location record, long sequence) {
        SnapshotPoint point = snapshot.point();
        return sequence == 0 ? record.offset < point.length(record.segment) : sequence <= point.sequence();
    }

    private static boolean sees(OpenSnapshot snapshot, Location entry) {
        return sees(snapshot, entry, SnapshotUndoLog.isLocation(entry) ? 0 : SnapshotUndoLog.sequence(entry));
    }

    /** Makes readers search a snapshot's log, before it gets its first entry. */
    private void announce(OpenSnapshot snapshot) {
        if (snapshot.undoLog().isEmpty() && !nonEmpty.contains(snapshot)) {
            List<OpenSnapshot> more = new ArrayList<>(nonEmpty);
            int at = more.size();
            while (at > 0 && more.get(at - 1).serial() > snapshot.serial()) {
                at--;
            }
            more.add(at, snapshot);
            nonEmpty = more;
        }
    }

    /** Removes a snapshot that has ended, and frees its log. */
    void remove(OpenSnapshot ended) {
        int index = open().lastIndexOf(ended);
        open.remove(index);
        if (index == 0) {
            seenByOldest = open.isEmpty() ? 0 : open.get(0).undoLog().count();
        }
        while (!ended.undoLog().isEmpty() && index > 0 && !inherit(open.get(index - 1), ended)) {
            index = olderThan(ended);
        }
        if (nonEmpty.contains(ended)) {
            List<OpenSnapshot> fewer = new ArrayList<>(nonEmpty);
            fewer.remove(ended);
            nonEmpty = fewer;
        }
        ended.undoLog().close();
    }

    private int olderThan(OpenSnapshot snapshot) {
        return (int) open.stream()
                .filter(other -> other.serial() < snapshot.serial())
                .count();
    }

    /** Returns false if the heir has failed, and so is no longer open. */
    private boolean inherit(OpenSnapshot heir, OpenSnapshot ended) {
        try {
            ended.undoLog().forEach((high, low, entry) -> {
                if (sees(heir, entry)) {
                    announce(heir);
                    heir.undoLog().record(high, low, entry);
                }
            });
            return true;
        } catch (RuntimeException | OutOfMemoryError e) {
            heir.fail(e, heir.undoLog().count());
            return false;
        }
    }

    /** Looks up the record that a snapshot sees of a key that has changed since. Thread-safe. */
    boolean find(OpenSnapshot reader, long high, int low, Location out) {
        assert ReaderEpoch.isEntered();
        while (true) {
            List<OpenSnapshot> logs = nonEmpty;
            try {
                for (int i = firstFrom(logs, reader); i < logs.size(); i++) {
                    if (logs.get(i).undoLog().find(high, low, out) && sees(reader, out)) {
                        return true;
                    }
                }
                return false;
            } catch (IllegalStateException e) {
                // A log has been closed, after its entries were passed on.
                if (!hasChanged(logs)) {
                    throw e;
                }
            }
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private boolean hasChanged(List<OpenSnapshot> logs) {
        return nonEmpty != logs;
    }

    private static int firstFrom(List<OpenSnapshot> logs, OpenSnapshot reader) {
        int first = logs.size();
        while (first > 0 && logs.get(first - 1).serial() >= reader.serial()) {
            first--;
        }
        return first;
    }

    /** The memory of the logs that a snapshot reads, or of all if it is null. Thread-safe. */
    long bytes(@Nullable OpenSnapshot reader) {
        List<OpenSnapshot> logs = nonEmpty;
        return logs.subList(reader == null ? 0 : firstFrom(logs, reader), logs.size()).stream()
                .mapToLong(snapshot -> snapshot.undoLog().bytes())
                .sum();
    }
}
