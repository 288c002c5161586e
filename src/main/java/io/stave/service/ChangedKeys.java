package io.stave.service;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What has happened to the keys of a namespace behind some point, in the order in which it did.
 *
 * @param changes the last change of each key, or several; none if nothing has changed in time
 * @param cursor where to go on: text that only the service understands
 * @param more whether there are others already. Until then a batch may be cut in two
 */
public record ChangedKeys(List<ChangedKey> changes, String cursor, boolean more) {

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
