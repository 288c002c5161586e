package io.stave.kafka;

import io.stave.Stave;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The open scans that need no snapshot yet, because nothing has changed since they began. The store's lock guards it.
 */
final class LiveScans {

    private final Stave stave;
    private final Set<StoredCursor> cursors = new HashSet<>();

    LiveScans(Stave stave) {
        this.stave = stave;
    }

    StoredCursor open(Selection selection, TransactionBuffer.@Nullable Cursor buffered) {
        StoredCursor cursor = new StoredCursor(stave, selection, buffered);
        cursors.add(cursor);
        return cursor;
    }

    void close(StoredCursor cursor) {
        cursors.remove(cursor);
        cursor.close();
    }

    /** Must precede each change of the data, and each expiry. */
    void moveToSnapshots() {
        if (!cursors.isEmpty()) {
            for (StoredCursor cursor : List.copyOf(cursors)) {
                cursor.continueIn(stave.snapshot());
                cursors.remove(cursor);
            }
        }
    }

    void clear() {
        cursors.clear();
    }
}
