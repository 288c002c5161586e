package io.stave.engine.query.snapshot;

import io.stave.engine.keydir.Key;
import io.stave.engine.segments.Drops;

/**
 * The records that the snapshots from before a drop may see. Removing one of them from the keydir takes an undo entry.
 *
 * @param sequence that of the newest such snapshot, or -1 if there is none
 * @param hidden the drops that hide their records from all snapshots
 */
public record SeenRecords(long sequence, Drops hidden) {

    static final SeenRecords NONE = new SeenRecords(-1, Drops.NONE);

    public boolean include(Key key, long recordSequence) {
        return recordSequence <= sequence && !hidden.hide(key, recordSequence);
    }
}
