package io.stave.engine.lock;

import org.jspecify.annotations.Nullable;

/**
 * Tracks which thread is the write leader, so that leader-only code can assert it. Every method is meant for an
 * {@code assert} statement, and costs nothing without {@code -ea}.
 */
public final class Leadership {

    private volatile @Nullable Thread leader;

    /** Makes this thread the leader. Returns false if there already was one. */
    public boolean begin() {
        boolean vacant = leader == null;
        leader = Thread.currentThread();
        return vacant;
    }

    /** Gives up leadership, if this thread has it. Always returns true. */
    public boolean end() {
        if (isHeld()) {
            leader = null;
        }
        return true;
    }

    public boolean isHeld() {
        return Thread.currentThread().equals(leader);
    }
}
