package io.stave.server.replica.local;

import io.stave.Changes;
import io.stave.Stave;
import io.stave.server.replica.feed.FeedPosition;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.Slots;

/**
 * Converts between the change feed cursors that a standalone server gives to clients and the feed's
 * {@link FeedPosition}s. A cursor is a position, a separator, and the store's resume token for that position. The token
 * lets the store reject a cursor from a diverged history, as after a restore. Cursors from release 0.3, which have no
 * token, are still accepted.
 *
 * <p>Also compares the positions of two cursors, including those of a cluster, for {@code stave follow}.
 */
public final class StoreCursors {

    private static final byte[] ALL = {};

    /** Each recovery adds one to a cluster's random 64-bit id, so unrelated ids are practically never this close. */
    private static final long MAX_RECOVERIES = 1 << 20;

    /** How the position of a cursor relates to that of a known one. */
    public enum Relation {
        /** The same data, and at least as far. */
        REACHED,
        /** The same data, but not as far. */
        BEHIND,
        /** The same cluster after a recovery. */
        RECOVERED,
        /** Other data, or the same cluster before a recovery. */
        UNRELATED
    }

    private StoreCursors() {}

    /** Compares the positions of two cursors; only the server can compare their histories. */
    public static Relation relate(String cursor, String known) {
        FeedPosition next = FeedPosition.parse(cursor);
        FeedPosition previous = FeedPosition.parse(known);
        long recoveries = next.id() - previous.id();
        if (recoveries == 0) {
            return next.isAtLeast(previous) ? Relation.REACHED : Relation.BEHIND;
        }
        return recoveries > 0 && recoveries <= MAX_RECOVERIES ? Relation.RECOVERED : Relation.UNRELATED;
    }

    /**
     * Returns a cursor that the server accepts only if it has the history of a known cursor, however old that is: the
     * current position with the known token, if there is one.
     */
    public static String historyProbe(String current, String known) {
        int separator = known.indexOf(FeedPosition.TOKEN_SEPARATOR);
        return FeedPosition.parse(current).encode() + (separator < 0 ? "" : known.substring(separator));
    }

    /** The id in a store's positions. The first half of the store's id is enough. */
    static long id(Stave store) {
        return Long.parseUnsignedLong(store.changes(ALL).storeId(), 0, 2 * Long.BYTES, 16);
    }

    /**
     * Verifies the token in a query's cursor and removes it. Only its history matters, not its age or position:
     * {@link #historyProbe} relies on that.
     */
    static ChangedKeys.Query toPosition(Stave store, ChangedKeys.Query query) {
        String cursor = query.after();
        int separator = cursor == null ? -1 : cursor.indexOf(FeedPosition.TOKEN_SEPARATOR);
        if (cursor == null || separator < 0) {
            return query;
        }
        store.changes(ALL).putsOnly().resume(cursor.substring(separator + 1)).close();
        return new ChangedKeys.Query(
                query.namespace(),
                query.prefix(),
                cursor.substring(0, separator),
                query.limit(),
                query.waitMillis(),
                query.valueBytes());
    }

    /** Adds the token to the cursor of a response. */
    static ChangedKeys toToken(Stave store, ChangedKeys found) {
        long version = FeedPosition.decode(found.cursor(), id(store)).of(Slots.ALL);
        // Without deletes no version is too old: the next request reports if changes are lost.
        try (Changes.Cursor changes = store.changes(ALL).putsOnly().after(version)) {
            String cursor = found.cursor() + FeedPosition.TOKEN_SEPARATOR + changes.token();
            return new ChangedKeys(found.changes(), cursor, found.more(), found.lagMillis());
        }
    }
}
