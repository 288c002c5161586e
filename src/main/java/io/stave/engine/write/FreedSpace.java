package io.stave.engine.write;

import io.stave.engine.disk.MergeSpace;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** Adds up the live records that one request would replace or delete. Used under the writers' lock. */
final class FreedSpace {

    private final WriteRequest request;
    private final Storage store;
    private final GroupQueue groups;
    private final Set<Long> seen = new HashSet<>();
    private final Location found = new Location();

    /** The stored length of the published records among them. */
    private final Map<Segment, Long> bySegment = new HashMap<>();

    /** Their uncompressed length, with that of their blobs. */
    private long bytes;

    private boolean deletes;

    /** Whether it deletes something whose length only a read from the disk could tell. */
    private boolean deletesUnknown;

    private FreedSpace(WriteRequest request, Storage store, GroupQueue groups) {
        this.request = request;
        this.store = store;
        this.groups = groups;
        this.deletesUnknown = !request.content.dropped().isEmpty();
    }

    static FreedSpace of(WriteRequest request, Storage store, GroupQueue groups) {
        FreedSpace freed = new FreedSpace(request, store, groups);
        request.content.addKeysTo(freed);
        return freed;
    }

    /**
     * Whether the request shrinks the live data, or deletes without growing it, as moving a value to another key does.
     * Merges can then reclaim at least what it writes. A drop, and the delete of a compressed value, are assumed to.
     */
    boolean coversPuts() {
        return deletesUnknown || (deletes ? bytes >= request.content.putBytes : bytes > request.content.putBytes);
    }

    /**
     * Returns how much of the share for merges the request may use. It shortens the copy of one segment by that much,
     * so that segment can still be merged, which returns the space.
     */
    long loan() {
        Set<Long> homes = store.reads.drops().homes();
        long loan = 0;
        for (Map.Entry<Segment, Long> entry : bySegment.entrySet()) {
            if (!homes.contains(entry.getKey().id())) {
                loan = Math.max(loan, backedBy(store, entry.getKey(), entry.getValue()));
            }
        }
        return loan;
    }

    /** The same for the records that finish drops. A merge of their homes returns it. */
    static long loanForDrops(Storage store) {
        Set<Long> homes = store.reads.drops().homes();
        long loan = 0;
        for (Segment segment : store.segments.list()) {
            if (homes.contains(segment.id())) {
                loan = Math.max(loan, backedBy(store, segment, segment.deadBytes()));
            }
        }
        return loan;
    }

    private static long backedBy(Storage store, Segment segment, long garbage) {
        long length = store.sizing.now();
        // The new records may go to an unsealed segment again.
        long max = segment.state() == Segment.State.SEALED ? length : length - MergeSpace.maxBytesToCopy(segment);
        return segment.damaged() ? 0 : Math.min(max, garbage);
    }

    /** {@code refersToBlob}: whether the new record does, since it may refer to the old record's blob again. */
    void add(long high, int low, Key key, boolean tombstone, boolean refersToBlob) {
        if (!seen.add(high)) {
            return;
        }
        long length = 0;
        WriteGroup pending = groups.find(high, low);
        if (pending != null) {
            GroupRecords records = pending.records;
            int i = records.find(high, low);
            length = records.isPut(i) ? records.length(i) : 0;
        } else if (store.reads.findVisible(high, low, key, found)) {
            length = addFound(tombstone) + (refersToBlob ? 0 : store.liveBlobs.lengthAt(found));
        }
        bytes += length;
        deletes |= tombstone && length > 0;
    }

    /** Returns the length of the record, as if it were compressed like the average one of its segment. */
    private long addFound(boolean tombstone) {
        Segment segment = store.segments.get(found.segment);
        if (segment == null) {
            return found.length; // just merged
        }
        bySegment.merge(segment, (long) found.length, Long::sum);
        if (!segment.isCompressed()) {
            return found.length;
        }
        deletesUnknown |= tombstone;
        long stored = segment.length() - segment.compression().dictionaryBytes();
        return found.length
                + (long) ((double) found.length * segment.compression().savedBytes() / stored);
    }
}
