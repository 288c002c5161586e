package io.stave.engine.write;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.storage.Storage;
import java.util.HashSet;
import java.util.Set;

/** Adds up the live records that one request would replace or delete. Used under the writers' lock. */
final class FreedSpace {

    private final Storage store;
    private final GroupQueue groups;
    private final Set<Long> seen = new HashSet<>();
    private final Location found = new Location();
    private long bytes;
    private boolean deletes;

    private FreedSpace(Storage store, GroupQueue groups) {
        this.store = store;
        this.groups = groups;
    }

    /**
     * Whether a request shrinks the live data, or deletes without growing it, as moving a value to another key does.
     * Merges can then reclaim at least what it writes. The keys that a drop hides are unknown, and do not count.
     */
    static boolean covers(WriteRequest request, Storage store, GroupQueue groups) {
        FreedSpace freed = new FreedSpace(store, groups);
        request.addKeysTo(freed);
        boolean deletes = freed.deletes || !request.dropped().isEmpty();
        return deletes ? freed.bytes >= request.putBytes : freed.bytes > request.putBytes;
    }

    void add(long high, int low, Key key, boolean tombstone) {
        if (seen.add(high)) {
            long length = liveLength(high, low, key, tombstone);
            bytes += length;
            deletes |= tombstone && length > 0;
        }
    }

    private long liveLength(long high, int low, Key key, boolean tombstone) {
        WriteGroup pending = groups.find(high, low);
        if (pending != null) {
            GroupRecords records = pending.records;
            int i = records.find(high, low);
            return records.isTombstone(i) ? 0 : records.length(i);
        }
        if (!store.reads.findVisible(high, low, key, found)) {
            return 0;
        }
        // A put may refer to the same blob again.
        return found.length + (tombstone ? store.liveBlobs.lengthAt(found) : 0);
    }
}
