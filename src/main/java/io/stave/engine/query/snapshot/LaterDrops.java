package io.stave.engine.query.snapshot;

import io.stave.engine.format.segment.Drop;
import io.stave.internal.Bounds;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;

/**
 * The drops since the oldest open handle began, finished or not. Under snapshot isolation a drop conflicts with a write
 * of any key in its range, and a finished one leaves no trace of the keys that were absent.
 *
 * <p>Guarded by the publication lock.
 */
final class LaterDrops {

    /** The heap that a drop takes in addition to its bounds, in bytes. */
    private static final int OVERHEAD = 128;

    private static final Bounds ALL_KEYS = Bounds.between(null, null);

    private final long maxBytes;

    /** Oldest first. */
    private final Deque<Drop> drops = new ArrayDeque<>();

    private long bytes;

    /** The drops up to this sequence may be missing, for lack of memory. */
    private long lastForgotten;

    LaterDrops(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    /** Adds drops that have just begun, oldest first. */
    void addAll(List<Drop> begun) {
        try {
            for (Drop drop : begun) {
                drops.addLast(drop);
                bytes += OVERHEAD + drop.length();
                while (bytes > maxBytes) {
                    lastForgotten = removeOldest().sequence();
                }
            }
        } catch (OutOfMemoryError e) {
            lastForgotten = begun.get(begun.size() - 1).sequence();
            drops.clear();
            bytes = 0;
        }
    }

    /** Frees the drops that no handle needs any more. */
    void removeUpTo(long sequence) {
        while (!drops.isEmpty() && drops.getFirst().sequence() <= sequence) {
            Drop unused = removeOldest();
        }
    }

    private Drop removeOldest() {
        Drop oldest = drops.removeFirst();
        bytes -= OVERHEAD + oldest.length();
        return oldest;
    }

    /** Returns those after a sequence, oldest first. If some are missing, one of all keys stands for them. */
    List<Drop> after(long sequence) {
        if (lastForgotten > sequence) {
            return List.of(new Drop(ALL_KEYS, false, lastForgotten, 0, 0));
        }
        List<Drop> later = new ArrayList<>();
        for (Iterator<Drop> each = drops.descendingIterator(); each.hasNext(); ) {
            Drop drop = each.next();
            if (drop.sequence() <= sequence) {
                break;
            }
            later.add(drop);
        }
        Collections.reverse(later);
        return List.copyOf(later);
    }
}
