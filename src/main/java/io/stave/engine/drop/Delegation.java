package io.stave.engine.drop;

import io.stave.engine.format.segment.Drop;
import io.stave.internal.Bounds;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Lets overlapping drops share their work. Otherwise each {@code dropRange(null, n)} of a log would read all earlier
 * entries again. A drop's <em>delegate</em> is another one, whose hidden records it leaves alone (I18):
 *
 * <ul>
 *   <li>A newer one that covers it. It waits for that one's end, and then ends without any work.
 *   <li>Otherwise an older one in which it begins, and which does not wait. That one may have passed over a put because
 *       a newer put shadows it, so a drop that releases a key in its delegate's range must do without it.
 * </ul>
 *
 * <p>A drop from an earlier open may have released any key. So it gets no older delegate, nor one that could have one.
 * Not thread-safe.
 */
final class Delegation {

    // Enough for as many logs that are truncated in turn.
    private static final int MAX_ENDED = 256;
    private static final int MAX_ENDED_LENGTH = 1024;

    private final long lastSequenceAtOpen;

    /** Oldest first. */
    private final Deque<Drop> ended = new ArrayDeque<>();

    Delegation(long lastSequenceAtOpen) {
        this.lastSequenceAtOpen = lastSequenceAtOpen;
    }

    /** Returns the newest eligible drop that covers this one and is newer, or null. The list is oldest first. */
    @Nullable
    Drop newer(Drop drop, List<Drop> unfinished, Predicate<Drop> eligible) {
        for (int i = unfinished.size() - 1; i >= 0 && unfinished.get(i).sequence() > drop.sequence(); i--) {
            Drop other = unfinished.get(i);
            if (covers(other, drop)
                    && other.silent() == drop.silent()
                    && isInherited(other) == isInherited(drop)
                    && eligible.test(other)) {
                return other;
            }
        }
        return null;
    }

    /** Returns an older drop in which this one begins, and which is working or has ended, or null. */
    @Nullable
    Drop older(Drop drop, List<Drop> unfinished, Predicate<Drop> working) {
        if (isInherited(drop)) {
            return null;
        }
        Drop newest = null;
        for (Drop other : ended) {
            newest = isBetter(other, newest, drop) ? other : newest;
        }
        for (Drop other : unfinished) {
            newest = isBetter(other, newest, drop) && working.test(other) ? other : newest;
        }
        return newest;
    }

    private static boolean isBetter(Drop other, @Nullable Drop best, Drop drop) {
        return other.sequence() < drop.sequence()
                && (best == null || other.sequence() > best.sequence())
                && beginsIn(drop, other);
    }

    static boolean covers(Drop outer, Drop inner) {
        return beginsIn(inner, outer)
                && Bounds.compare(inner.range().to(), outer.range().to()) <= 0;
    }

    private static boolean beginsIn(Drop drop, Drop other) {
        return other.range().contains(drop.range().from());
    }

    private boolean isInherited(Drop drop) {
        return drop.sequence() <= lastSequenceAtOpen;
    }

    void ended(Drop drop) {
        if (drop.length() <= MAX_ENDED_LENGTH) {
            ended.addLast(drop);
        }
        if (ended.size() > MAX_ENDED) {
            ended.removeFirst();
        }
    }
}
