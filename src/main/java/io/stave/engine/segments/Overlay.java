package io.stave.engine.segments;

import io.stave.engine.keydir.Location;

/**
 * Makes the writes of a batch visible atomically (I5). An overlay is an immutable table of the batch's changes. Readers
 * consult it before the keydir while the changes are applied to the keydir one by one.
 *
 * <pre>
 *   writer                                     reader
 *   overlay = all changes                      o = overlay
 *   for each change: update keydir             if o has the key: return that
 *   overlay = none                             else: look up keydir
 * </pre>
 *
 * <p><b>The batch takes effect when the overlay is installed.</b> Before that, neither the overlay nor the keydir
 * contains any of its changes. Afterwards they jointly contain all: a key that is not in the keydir yet is in the
 * overlay, which is removed only once the keydir is complete.
 *
 * <p><b>Concurrent reads are linearizable.</b>
 *
 * <ul>
 *   <li>A read that finds its key in the overlay takes effect at that point. It cannot miss anything newer, because
 *       nothing else is published until the overlay is removed.
 *   <li>A read that checked for the overlay before it was installed finds either the old value or an already applied
 *       change in the keydir. Each was current at some point during the read.
 *   <li>A later read, on the same thread or one that synchronizes with it, finds either the overlay or the complete
 *       keydir. A reader that has seen one change therefore sees them all.
 * </ul>
 *
 * <p><b>Readers never block</b> (I11): they only probe one more immutable table.
 */
public interface Overlay {

    /** The result of {@link #find}. */
    enum Result {
        /** The overlay has no change for the key; consult the keydir. */
        UNKNOWN,
        /** The key was deleted. */
        ABSENT,
        /** The key was put. */
        PRESENT
    }

    /** Looks up a key, filling {@code into} only if it is present. */
    Result find(long high, int low, Location into);
}
