package io.stave.engine.storage;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.Segment;

/**
 * How much of the log is visible to reads, and the <em>publication lock</em>. The write leader holds that lock while it
 * makes a group visible, after the group's fsync, and a sweep holds it while it removes an expired key. So any other
 * holder sees a keydir between two writes. Merges repoint keys without it, since they change no key's value.
 *
 * <p>Every writer waits for this lock. A holder must not read the disk, or take time that grows with the store.
 */
public final class Publication {

    /** A position in the log. Before the first write since the open, it is in no segment, and the id is -1. */
    public record LogEnd(long sequence, long segmentId, long length) {}

    private final Mutex lock = new Mutex(LockRank.PUBLICATION);

    /** Written under the lock. */
    private volatile long published;

    // The end of the last group whose publication has begun.
    @GuardedBy("lock")
    private long endSequence;

    @GuardedBy("lock")
    private long endSegmentId = -1;

    @GuardedBy("lock")
    private long endLength;

    /** {@code published} is the highest sequence found by recovery. */
    public Publication(long published) {
        this.published = published;
        this.endSequence = published;
    }

    public Mutex lock() {
        return lock;
    }

    /** The sequence up to which all writes are visible. */
    public long published() {
        return published;
    }

    /** The end of the visible part of the log. It is beyond {@link #published} if the store stopped within a group. */
    @SuppressWarnings("GuardedBy") // the caller holds the same lock through its own field
    public LogEnd end() {
        assert lock.isHeldByCurrentThread();
        return new LogEnd(endSequence, endSegmentId, endLength);
    }

    /** Called before a group becomes visible. It is the last in {@code segment}. */
    @SuppressWarnings("GuardedBy") // as above
    public void begin(long lastSequence, Segment segment) {
        assert lock.isHeldByCurrentThread();
        endSequence = lastSequence;
        endSegmentId = segment.id();
        endLength = segment.length();
    }

    /** Called once the whole group is visible. */
    public void complete(long lastSequence) {
        assert lock.isHeldByCurrentThread();
        published = lastSequence;
    }
}
