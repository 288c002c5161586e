package io.stave.engine.segments;

import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.lock.Mutex;
import java.util.ArrayList;
import java.util.function.Predicate;

/**
 * A sparse index from sequences to offsets in an unsealed segment, so that a change feed can start near its position.
 * It is kept on the heap, and takes about a thousandth of the segment's length.
 *
 * <p>Appends add marks at the ends of groups. Cursors add them where they walk, which covers the inside of a large
 * batch and what a read-only store found when it was opened. Thread-safe.
 */
public final class SequenceIndex {

    /** The minimum distance between marks, in bytes. */
    public static final int STRIDE = 32 << 10;

    /** A record boundary. No record before {@code offset} has a higher sequence than {@code sequence}. */
    public record Mark(long sequence, long offset) {}

    private static final Mark START = new Mark(0, SegmentHeader.LENGTH);

    private final Mutex mutex = new Mutex();

    // Written under the mutex.
    private final ArrayList<Mark> marks = new ArrayList<>();
    private volatile long lastOffset = START.offset;
    private boolean discarded;

    /** Like {@link #add}, for the segment's new end. Takes no lock unless a mark is due. */
    void appended(long sequence, long end) {
        if (end - lastOffset >= STRIDE) {
            add(sequence, end);
        }
    }

    /** Adds a {@link Mark}, unless there is one shortly before it. */
    public void add(long sequence, long offset) {
        mutex.lock();
        try {
            int before = count(mark -> mark.offset <= offset);
            if (!discarded && offset - last(before).offset >= STRIDE) {
                marks.add(before, new Mark(sequence, offset));
                lastOffset = Math.max(lastOffset, offset);
            }
        } catch (OutOfMemoryError e) {
            // A mark only saves time, so it must not fail an append.
        } finally {
            mutex.unlock();
        }
    }

    /** Returns a mark that precedes every record with a higher sequence than this one. */
    public Mark floor(long sequence) {
        mutex.lock();
        try {
            return last(count(mark -> mark.sequence <= sequence));
        } finally {
            mutex.unlock();
        }
    }

    /** Frees the marks of a segment that is sealed, and has a hint instead. */
    void discard() {
        mutex.lock();
        try {
            discarded = true;
            marks.clear();
            marks.trimToSize();
        } finally {
            mutex.unlock();
        }
    }

    /** Returns the number of leading marks that match, by binary search. */
    private int count(Predicate<Mark> matches) {
        int low = 0;
        int high = marks.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (matches.test(marks.get(middle))) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    private Mark last(int count) {
        return count == 0 ? START : marks.get(count - 1);
    }
}
