package io.stave.server.service;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One page of the change feed of a namespace, in version order.
 *
 * @param changes the last change of each key, and perhaps earlier ones; empty if the wait timed out
 * @param cursor opaque position from which to continue
 * @param more whether further changes are available now; until it is false, a batch may be incomplete
 * @param lagMillis 0 if the feed had every write acknowledged before the request; otherwise an upper bound on how long
 *     it may have been missing writes, as on a node that is cut off from a leader
 */
public record ChangedKeys(List<ChangedKey> changes, String cursor, boolean more, long lagMillis) {

    /** A page of a feed that is up to date. */
    public ChangedKeys(List<ChangedKey> changes, String cursor, boolean more) {
        this(changes, cursor, more, 0);
    }

    /**
     * What was done to a key.
     *
     * @param expiry when it expires, in milliseconds since 1970; or {@link Value#NEVER}
     * @param value what it has got, if that was asked for; null if it was deleted. One that is too long is there
     *     {@linkplain Value#withoutBytes without its bytes}. Of a cluster it may be a newer one, as its version says,
     *     or be gone already: another change follows then, and until it comes a batch may be there in part
     */
    public record ChangedKey(
            byte[] key,
            long version,
            boolean deleted,
            long expiry,
            @Nullable Value value) {}

    /**
     * What is asked for.
     *
     * @param prefix what the keys begin with; empty for all
     * @param after the cursor of an earlier answer; null to begin now
     * @param limit how many changes at most, 1 or more
     * @param waitMillis how long to wait if there is none
     * @param valueBytes up to how many bytes of values are wanted too; 0 for none
     */
    public record Query(
            Namespace namespace, byte[] prefix, @Nullable String after, int limit, long waitMillis, int valueBytes) {

        /** Asks for no values. */
        public Query(Namespace namespace, byte[] prefix, @Nullable String after, int limit, long waitMillis) {
            this(namespace, prefix, after, limit, waitMillis, 0);
        }

        /** The same with values, of what has changed already. */
        public Query withValues(int bytes) {
            return new Query(namespace, prefix, after, limit, 0, bytes);
        }
    }
}
