package io.stave.engine.write;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.log.GroupRecords;
import org.jspecify.annotations.Nullable;

/**
 * The hook on published writes: the only way in which the core tells snapshots, the range index and counts about
 * changes of the keydir. Every method is called under the {@code Publication} lock.
 *
 * <pre>
 *   a group:   prepare, publishing, (put | removed)*, published       or abandoned, at any point
 *   a sweep:   expiring, removed
 * </pre>
 *
 * <p>{@link #publishing} has the drops of the group. The keys that they hide are absent from then on, but stay in the
 * keydir. So {@link #put} and {@link #removed} report their records later, like any other.
 *
 * <p>An exception during a group stops the store, so a listener that runs out of memory should give up its own state.
 * The arguments are reused, and valid only during the call.
 */
public interface PublicationListener {

    /**
     * Called while the keys of the group still have their previous records.
     *
     * @return null, or the disk reads that the listener needs first. The leader runs them without the lock, and then
     *     calls this method again
     */
    @Nullable
    Runnable prepare(GroupRecords group);

    /** Called before the first record of the group becomes visible. The lock has been held since {@link #prepare}. */
    void publishing(GroupRecords group);

    /** Called after a put has become visible. {@code replaced} is the key's previous record, if any. */
    void put(long high, int low, Key key, @Nullable Location replaced, long expiry);

    /** Called after a delete or a sweep has removed a key from the keydir. */
    void removed(long high, int low, Key key, Location record);

    /** Called once the whole group is visible. */
    void published(GroupRecords group);

    /** Called if a group is only partly visible, which stops the store. */
    void abandoned();

    /** Called before a sweep removes a key, which it does only if the key still has this record. */
    void expiring(long high, int low, Key key, Location record, long sequence);
}
