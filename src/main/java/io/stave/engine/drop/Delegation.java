package io.stave.engine.drop;

import io.stave.engine.format.segment.Drop;
import io.stave.engine.segments.RecentDrops;
import org.jspecify.annotations.Nullable;

/**
 * Lets a purge skip the records that an older drop hides, its <em>delegate</em> (I18). That one may have passed over a
 * put because a newer put shadows it, so a purge that releases a key in its delegate's range must do without it.
 *
 * <p>A drop from an earlier open may have released any key, so it gets no delegate. Not thread-safe.
 */
final class Delegation {

    private final long lastSequenceAtOpen;
    private final RecentDrops begun = new RecentDrops();

    Delegation(long lastSequenceAtOpen) {
        this.lastSequenceAtOpen = lastSequenceAtOpen;
    }

    /**
     * Returns the delegate for a part of a purge that starts at this key, or null. {@code oldest} is its first drop.
     */
    @Nullable
    Drop find(byte[] from, Drop oldest) {
        return isInherited(oldest) ? null : begun.covering(from, oldest.sequence());
    }

    boolean isInherited(Drop drop) {
        return drop.sequence() <= lastSequenceAtOpen;
    }

    /** Offers a drop whose purge has begun as a delegate. */
    void begun(Drop drop) {
        begun.add(drop);
    }
}
