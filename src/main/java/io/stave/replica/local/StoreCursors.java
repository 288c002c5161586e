package io.stave.replica.local;

import io.stave.Changes;
import io.stave.Stave;
import io.stave.replica.feed.Position;
import io.stave.service.ChangedKeys;
import io.stave.service.Slots;

/**
 * Translates between the cursors of a single server's clients and the feed's {@link Position}s. A cursor is a position,
 * a separator, and the store's resume token for it, so the store refuses one from another history. The bare positions
 * that release 0.3 handed out are still accepted.
 */
final class StoreCursors {

    private static final byte[] ALL = {};

    /** Safe in a URL, and not a character of Base64. */
    private static final char SEPARATOR = '.';

    private StoreCursors() {}

    /** The id in the positions of a store; the first half of its own is enough. */
    static long id(Stave store) {
        return Long.parseUnsignedLong(store.changes(ALL).storeId(), 0, 2 * Long.BYTES, 16);
    }

    /** Has the store verify the token in a query's cursor, and removes it. */
    static ChangedKeys.Query toPosition(Stave store, ChangedKeys.Query query) {
        String cursor = query.after();
        int separator = cursor == null ? -1 : cursor.indexOf(SEPARATOR);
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
        long version = Position.decode(found.cursor(), id(store)).of(Slots.ALL);
        // Without deletes no version is too old: the next request reports if changes are lost.
        try (Changes.Cursor changes = store.changes(ALL).putsOnly().after(version)) {
            String cursor = found.cursor() + SEPARATOR + changes.token();
            return new ChangedKeys(found.changes(), cursor, found.more(), found.lagMillis());
        }
    }
}
