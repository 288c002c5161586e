package io.stave.engine.changes;

import io.stave.Change;
import io.stave.CorruptionException;
import io.stave.engine.changes.ChangeSource.DurableState;
import io.stave.engine.changes.ChangeSource.Part;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.RecordHeads;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import org.agrona.collections.LongHashSet;
import org.jspecify.annotations.Nullable;

/**
 * For the change feed, finds the records after a given sequence number in ascending order. It returns them in
 * <i>windows</i> of bounded size, and the total cost is linear in the number of records.
 *
 * <p>Merged segments overlap and are not sorted by sequence, but they consist of long ascending runs. Each segment's
 * hint is therefore read once to split it into {@linkplain Zone zones}: byte ranges, each with its lowest pending
 * sequence. A window scans only the zones that overlap it, and hands back the records that do not fit. A log segment
 * that is unsealed or has many changes is a single zone, read sequentially. In an unsealed one, reading starts at a
 * mark of its {@link io.stave.engine.segments.SequenceIndex}.
 *
 * <p>A search for keys alone avoids long values: a sealed segment that consists mostly of them is a single zone, listed
 * from its hint, and the log is read by a {@link KeyWalk}. Not thread-safe.
 */
final class ChangeSearch {

    /** The maximum number of records in a window. Their locations take 600 kB. */
    static final int MAX_WINDOW = 1 << 14;

    private static final int MIN_ZONE_BYTES = 16 << 10;
    private static final int MAX_ZONES_PER_SEGMENT = 512;

    /** The maximum size of the keys that a window keeps. The cursor reads the remaining records again. */
    private static final int MAX_KEY_BYTES = 4 << 20;

    private static final long NONE = Long.MAX_VALUE;

    private final ReadPath reads;
    private final byte[] prefix;
    private final boolean keysOnly;
    private final int maxWindow;

    /** The initial zone of each segment in the last durable state, by handle. */
    private Map<Integer, Zone> segments = new HashMap<>();

    /** Zones with pending records, except those that the last window has scanned. */
    private final PriorityQueue<Zone> queue = new PriorityQueue<>(Comparator.comparingLong(zone -> zone.lowest));

    private final List<Zone> scanned = new ArrayList<>();

    /** The highest sequence known to be durable. */
    private long durable;

    // The last window.
    private List<Place> places = new ArrayList<>();
    private @Nullable LongHashSet locations;
    private long bound;
    private long batchEnd;
    private long keyBytes;

    /** A byte range of a segment that may hold records which no window has returned yet. */
    private static final class Zone {
        private final SegmentChanges segment;

        /** Whether it is a sealed segment that has not been split yet. */
        private boolean unsplit;

        /** Whether the zone has every record of a log segment, in order. */
        private boolean sequential;

        /** Whether it is a whole segment that is listed from its hint. */
        private boolean hinted;

        // Lower bounds on the sequences and offsets of the pending records.
        private long lowest = NONE;
        private long from = NONE;
        private long end;

        Zone(SegmentChanges segment) {
            this.segment = segment;
        }

        void pending(long sequence, long offset) {
            lowest = Math.min(lowest, sequence);
            from = Math.min(from, offset);
        }
    }

    /** The location of a record. {@code change} is null unless it spares the cursor reading a long record. */
    record Place(
            long sequence,
            Zone zone,
            int offset,
            int length,
            @Nullable Change change) {
        private int keyBytes() {
            return change == null ? 0 : change.key().length;
        }

        Segment segment() {
            return zone.segment.segment();
        }

        private void handBack() {
            zone.pending(sequence, offset);
        }
    }

    /** What a consumer holds after a window, provided it had every earlier write. */
    enum End {
        /** The store's current state, regardless of what the consumer had before. Nothing newer is durable. */
        HEAD,
        /** The store's state at the end of a batch. */
        BATCH,
        /** Every write, but possibly only part of the last batch. */
        LOG,
        /** Possibly not every write, because merges drop superseded ones. */
        MERGED
    }

    /** All records with the prefix up to sequence {@code last}, in ascending order. */
    record Window(List<Place> places, long last, End end) {}

    ChangeSearch(ReadPath reads, byte[] prefix, boolean keysOnly, int maxWindow) {
        this.reads = reads;
        this.prefix = prefix;
        this.keysOnly = keysOnly;
        this.maxWindow = maxWindow;
    }

    /**
     * Returns the oldest records after a sequence, which must not be lower than in the previous call.
     *
     * @param exact whether to end the window at a consistent state, if possible
     * @throws SegmentReplacedException if a merge has replaced a segment; retry with a fresh durable state
     */
    Window find(DurableState moment, long after, boolean exact) throws IOException {
        begin(moment, after);
        while (!queue.isEmpty() && queue.peek().lowest <= Math.min(bound, moment.version())) {
            Zone zone = queue.remove();
            if (isCurrent(zone.segment.segment())) {
                scanned.add(zone);
                if (zone.unsplit) {
                    split(zone, after);
                } else {
                    scan(zone, after, moment.version());
                }
            }
        }
        trim();
        if (bound == NONE) {
            for (Zone zone : segments.values()) {
                long passed = zone.segment.lastDropSequence();
                durable = Math.max(durable, passed <= moment.version() ? passed : 0);
            }
            return new Window(places, Math.max(after, durable), End.HEAD);
        }
        End end = exact ? cutAtBatchEnd(after) : End.MERGED;
        return new Window(places, bound, end);
    }

    /** Whether the last window contains the record at this location. */
    boolean inWindow(Location location) {
        LongHashSet known = locations;
        if (known == null) {
            known = new LongHashSet(places.size());
            for (Place place : places) {
                known.add(pack(place.segment().handle(), place.offset));
            }
            locations = known;
        }
        return known.contains(pack(location.segment, location.offset));
    }

    /** Whether the record at this location was part of the last durable state. */
    boolean isDurable(Location location) {
        Zone zone = segments.get(location.segment);
        return zone != null && location.offset < zone.segment.part().end();
    }

    /** After a rollback, a read-only store may have another segment with the same handle. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    private boolean isCurrent(Segment segment) {
        Zone zone = segments.get(segment.handle());
        return zone != null && zone.segment.segment() == segment;
    }

    private static long pack(int handle, int offset) {
        return (long) handle << Integer.SIZE | offset;
    }

    /** Takes back the records that the cursor has not consumed, and queues newly durable data. */
    private void begin(DurableState moment, long after) {
        places.stream().filter(place -> place.sequence > after).forEach(Place::handBack);
        places = new ArrayList<>();
        locations = null;
        bound = NONE;
        batchEnd = 0;
        keyBytes = 0;
        durable = Math.min(durable, moment.version()); // lower after a rollback
        scanned.stream().filter(zone -> zone.lowest != NONE).forEach(queue::add);
        scanned.clear();
        Map<Integer, Zone> present = new HashMap<>();
        for (Part part : moment.parts()) {
            Zone zone = isCurrent(part.segment()) ? segments.get(part.segment().handle()) : null;
            if (zone == null) {
                zone = new Zone(new SegmentChanges(reads, prefix, part));
                zone.unsplit = part.sealed();
                zone.sequential = !part.sealed();
                zone.end = SegmentHeader.LENGTH;
            }
            zone.segment.update(part);
            grow(zone, part, after);
            present.put(part.segment().handle(), zone);
            if (part.sealed()) {
                durable = Math.max(durable, Math.min(part.segment().maxSequence(), moment.version()));
            }
        }
        segments = present;
    }

    private void grow(Zone zone, Part part, long after) {
        if (part.end() <= zone.end) {
            return;
        }
        if (zone.lowest == NONE && (!part.sealed() || part.segment().maxSequence() > after)) {
            zone.pending(part.segment().minSequence(), Math.max(zone.end, zone.segment.skipTo(after)));
            queue.add(zone);
        }
        zone.end = part.end();
    }

    /** Replaces a whole sealed segment with the zones that contain matching records. */
    private void split(Zone whole, long after) throws IOException {
        long zoneBytes = Math.max(MIN_ZONE_BYTES, whole.end / MAX_ZONES_PER_SEGMENT + 1);
        Map<Long, Zone> zones = new HashMap<>();
        long[] wanted = {0};
        long[] entries = {0};
        SegmentChanges.Visitor assign = (entry, matches, endsBatch) -> {
            entries[0]++;
            if (matches && entry.sequence() > after) {
                Zone zone = zones.computeIfAbsent(entry.offset() / zoneBytes, unused -> new Zone(whole.segment));
                zone.pending(entry.sequence(), entry.offset());
                zone.end = Math.max(zone.end, entry.offset() + entry.length());
                wanted[0]++;
            }
            return true;
        };
        boolean hasHint = whole.segment.listHint(assign);
        if (!hasHint) {
            whole.segment.walk(SegmentHeader.LENGTH, whole.end, assign);
        }
        if (keysOnly && hasHint && wanted[0] > 0 && RecordHeads.isLong((int) (whole.end / entries[0]))) {
            whole.hinted = true;
            queue.add(whole);
        } else if (wanted[0] >= maxWindow && whole.segment.isLog()) {
            // Read it in full: superseded records, which the hint omits, let windows end at consistent states.
            whole.sequential = true;
            queue.add(whole);
        } else {
            whole.lowest = NONE;
            queue.addAll(zones.values());
        }
        whole.unsplit = false;
        scanned.remove(scanned.size() - 1);
    }

    private void scan(Zone zone, long after, long version) throws IOException {
        long lowest = zone.lowest;
        long from = zone.from;
        zone.lowest = NONE;
        zone.from = NONE;
        SegmentChanges.Visitor collect = (entry, matches, endsBatch) -> {
            long sequence = entry.sequence();
            if (sequence > Math.min(bound, version)) {
                if (matches || zone.sequential) {
                    zone.pending(sequence, entry.offset());
                }
                return !zone.sequential;
            }
            durable = Math.max(durable, sequence);
            if (endsBatch && zone.sequential) {
                batchEnd = sequence;
            }
            if (matches && sequence > after) {
                add(new Place(sequence, zone, (int) entry.offset(), entry.length(), keyChange(entry)));
            }
            return true;
        };
        try {
            if (keysOnly && zone.sequential) {
                zone.segment.walkKeys(from, zone.end, collect);
            } else if (!zone.hinted || !listHint(zone, collect)) {
                zone.segment.walk(from, zone.end, collect);
            }
        } catch (IOException | RuntimeException | Error e) {
            zone.pending(lowest, from);
            throw e;
        }
    }

    /** Returns false, and leaves none of the zone's records in the window, if the hint has become unusable. */
    private boolean listHint(Zone zone, SegmentChanges.Visitor visitor) {
        zone.hinted = zone.segment.listHint(visitor);
        if (!zone.hinted) {
            places.removeIf(place -> place.zone == zone);
        }
        return zone.hinted;
    }

    private @Nullable Change keyChange(KeyEntry entry) {
        return keysOnly && RecordHeads.isLong(entry.length()) && keyBytes < MAX_KEY_BYTES
                ? new Change(
                        entry.key(), entry.sequence(), entry.tombstone(), null, ExpiryClock.instant(entry.expiry()))
                : null;
    }

    private void add(Place place) {
        places.add(place);
        keyBytes += place.keyBytes();
        if (places.size() >= (bound == NONE ? maxWindow : 2 * maxWindow)) {
            trim();
        }
    }

    /** Sorts the window and truncates it to the maximum size. */
    private void trim() {
        places.sort(Comparator.comparingLong(Place::sequence));
        if (places.size() >= maxWindow) {
            cut(places.get(maxWindow - 1).sequence);
        }
    }

    private void cut(long last) {
        bound = last;
        while (!places.isEmpty() && places.get(places.size() - 1).sequence > last) {
            Place removed = places.remove(places.size() - 1);
            keyBytes -= removed.keyBytes();
            removed.handBack();
        }
    }

    /** Truncates the window at its last batch boundary, provided that log segments hold all of its sequences. */
    private End cutAtBatchEnd(long after) throws IOException {
        long covered = after;
        long last = batchEnd <= bound ? batchEnd : 0;
        for (SegmentChanges log : logsIn(after)) {
            if (covered >= bound) {
                break;
            }
            long first;
            try {
                first = log.firstSequence();
            } catch (CorruptionException e) {
                return End.MERGED; // reported when a window reaches it
            }
            if (first > covered + 1) {
                return End.MERGED;
            }
            if (first > 0) {
                covered = log.part().sealed() ? Math.max(covered, log.segment().maxSequence()) : NONE;
                last = covered <= bound ? Math.max(last, covered) : last;
            }
        }
        if (covered < bound) {
            return End.MERGED;
        }
        if (last <= after) {
            return End.LOG;
        }
        cut(last);
        return End.BATCH;
    }

    /** The log segments that may overlap the window, oldest first. */
    private List<SegmentChanges> logsIn(long after) throws IOException {
        List<SegmentChanges> logs = new ArrayList<>();
        for (Zone zone : segments.values()) {
            Segment segment = zone.segment.segment();
            boolean sealed = zone.segment.part().sealed();
            if (segment.minSequence() <= bound
                    && (!sealed || (segment.maxSequence() > after && zone.segment.isLog()))) {
                logs.add(zone.segment);
            }
        }
        logs.sort(Comparator.comparingLong(log -> log.segment().id()));
        return logs;
    }
}
