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
     * One change to a key.
     *
     * @param expiry the key's expiry in epoch milliseconds, or {@link Value#NEVER}
     * @param value the new value if requested; null for a delete. A value that is too large is included
     *     {@linkplain Value#withoutBytes without its bytes}. In a cluster it may be newer, as its version shows, or
     *     missing. Another change then follows, and until it does a batch may be incomplete
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record ChangedKey(
            byte[] key,
            long version,
            boolean deleted,
            long expiry,
            @Nullable Value value) {}

    /**
     * A change feed query.
     *
     * @param prefix the key prefix; empty for all keys
     * @param after the cursor of an earlier page, or null to start from now
     * @param limit the maximum number of changes, at least 1
     * @param waitMillis how long to wait if there are none
     * @param valueBytes the maximum total size of included values; 0 for none
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record Query(
            Namespace namespace, byte[] prefix, @Nullable String after, int limit, long waitMillis, int valueBytes) {

        /** A query without values. */
        public Query(Namespace namespace, byte[] prefix, @Nullable String after, int limit, long waitMillis) {
            this(namespace, prefix, after, limit, waitMillis, 0);
        }

        /** Returns this query with values and without waiting. */
        public Query withValues(int bytes) {
            return new Query(namespace, prefix, after, limit, 0, bytes);
        }
    }
}
