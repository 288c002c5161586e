package io.stave.engine.segments;

import io.stave.engine.format.segment.Drop;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * The last drops that were added, finished or not. A walk of a range skips what one of them hides. Otherwise each
 * {@code dropRange(null, n)} of a log would read all earlier entries again. Not thread-safe.
 */
public final class RecentDrops {

    /** Enough for as many logs that are truncated in turn. */
    public static final int MAX_COUNT = 256;

    private static final int MAX_BYTES = 256 << 10;

    private final Deque<Drop> drops = new ArrayDeque<>();
    private int bytes;

    public void add(Drop drop) {
        drops.addLast(drop);
        bytes += drop.length();
        while (drops.size() > MAX_COUNT || bytes > MAX_BYTES) {
            bytes -= drops.removeFirst().length();
        }
    }

    /** Returns the newest one that covers a key and has a lower sequence than {@code before}, or null. */
    public @Nullable Drop covering(byte[] key, long before) {
        Drop newest = null;
        for (Drop drop : drops) {
            if (drop.sequence() < before
                    && (newest == null || drop.sequence() > newest.sequence())
                    && drop.range().contains(key)) {
                newest = drop;
            }
        }
        return newest;
    }
}
