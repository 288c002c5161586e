package io.stave.engine.segments;

import io.stave.engine.keydir.Location;

/**
 * Changes that become visible together, however many they are (I5). Readers look here before they look into the keydir,
 * while the changes are written there one by one. Immutable once readers see it.
 *
 * <pre>
 *   writer                                     reader
 *   overlay = all changes                      o = overlay
 *   for each change: keydir                    if o has the key: that is the answer
 *   overlay = none                             else: keydir
 * </pre>
 *
 * <p><b>All changes become visible at one moment</b>, when the overlay is set. Before that, neither overlay nor keydir
 * shows any of them. After it, both together show all: a key that the keydir does not have yet is in the overlay, and
 * when the overlay is removed, the keydir has them all.
 *
 * <p><b>A read during this time</b> takes effect at one moment too.
 *
 * <ul>
 *   <li>If it finds its key in the overlay, it takes effect there. Nothing newer is hidden, because nothing is
 *       published before this overlay is removed.
 *   <li>If it looked for the overlay before that was set, and into the keydir afterwards, it finds either the state
 *       before the batch, or a change that is in the keydir already. Both were true at some moment during the read.
 *   <li>A later read, by the same thread or by one that knows of the first, finds the overlay or the complete keydir.
 *       So whoever has seen one of the changes sees all of them.
 * </ul>
 *
 * <p><b>Readers never wait</b> (I11): they look into one more table, which never changes.
 */
public interface Overlay {

    /** The result of {@link #find}. */
    enum Answer {
        /** The key is not among the changes: ask the keydir. */
        UNKNOWN,
        /** The key is absent. */
        ABSENT,
        /** The key is there. */
        PRESENT
    }

    /** Looks up a key; {@code into} is filled only if it is there. */
    Answer find(long high, int low, Location into);
}
