package io.stave.engine.changes;

import io.stave.engine.changes.ChangeSource.Moment;
import io.stave.engine.changes.ChangeSource.Part;
import io.stave.engine.range.SegmentFile;
import io.stave.engine.range.SegmentReplacedException;
import io.stave.engine.read.ReadPath;
import io.stave.hint.BadHintException;
import io.stave.hint.HintReader;
import io.stave.io.PerThread;
import io.stave.keydir.Location;
import io.stave.segment.RecordCursor;
import io.stave.segment.Segment;
import io.stave.segment.SegmentHeader;
import io.stave.segment.SegmentWalk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Finds where the changes behind a version lie, the oldest first, and only so many at a time.
 *
 * <p>A sealed segment shows the newest record of each key by its hint. One that is still written is read, from where
 * the last search has ended. Segments are taken by their lowest sequence, and those that can only have newer changes
 * than there is place for are left for the next search. Not thread-safe.
 */
final class ChangeSearch {

    /** The most changes that one search returns; their places take 2 MB. */
    static final int MOST = 1 << 16;

    private static final PerThread<SegmentWalk> WALK = new PerThread<>(SegmentWalk::new);

    private final ReadPath reads;
    private final byte[] prefix;
    private final int most;

    private List<Place> places = new ArrayList<>();

    /** No change behind this sequence has a place any more. */
    private long bound;

    /** Until where all changes were found. */
    private long reached;

    /** How far each segment was read of which the search does not know all, by handle. */
    private Map<Integer, Long> ends = new HashMap<>();

    private Map<Integer, Part> parts = new HashMap<>();

    /** Where to go on in the segments that were read and not known by their hints, all of them up to here. */
    private Map<Integer, Long> read = Map.of();

    /** Where a record lies. */
    record Place(long sequence, Segment segment, int offset, int length) {}

    ChangeSearch(ReadPath reads, byte[] prefix, int most) {
        this.reads = reads;
        this.prefix = prefix;
        this.most = most;
    }

    /**
     * Returns where the oldest changes behind {@code after} lie, by ascending sequence.
     *
     * @throws SegmentReplacedException if a merge has taken a segment away: then another moment is needed
     */
    List<Place> find(Moment moment, long after) throws IOException {
        places = new ArrayList<>();
        ends = new HashMap<>();
        parts = new HashMap<>();
        bound = Long.MAX_VALUE;
        reached = after;
        moment.parts().forEach(part -> parts.put(part.segment().handle(), part));
        List<Part> newer = moment.parts().stream()
                .filter(part -> !part.sealed() || part.segment().maxSequence() > after)
                .sorted(Comparator.comparingLong(part -> part.segment().minSequence()))
                .toList();
        for (Part part : newer) {
            if (places.size() >= most) {
                keepOldest();
            }
            if (part.segment().minSequence() <= bound) {
                take(part, moment.version(), after);
            }
        }
        keepOldest();
        return places;
    }

    /** All that the last search has found was read. If it was complete, the next one need not read the same again. */
    void passed() {
        read = Map.copyOf(ends);
    }

    /** Whether the last search has found all changes there were. */
    boolean complete() {
        return bound == Long.MAX_VALUE;
    }

    /** After a complete search: the version until which there is no other change. */
    long reached() {
        return reached;
    }

    /** Whether a record at this place is among those that this search, or the next one, finds. */
    boolean covers(Location location) {
        Part part = parts.get(location.segment);
        return part != null && (part.sealed() || location.offset < ends.getOrDefault(location.segment, 0L));
    }

    private void take(Part part, long version, long after) throws IOException {
        Segment segment = part.segment();
        Long from = read.get(segment.handle());
        if (from == null && part.sealed() && segment.hintBytes() == 0) {
            try (HintReader hint = HintReader.open(
                    reads.directory(), segment.storeId(), segment.id(), segment.length(), segment.digest())) {
                hint.read(entry -> see(
                        after,
                        entry.sequence(),
                        segment,
                        entry.offset(),
                        entry.recordLength(),
                        entry.buffer(),
                        entry.keyPosition(),
                        entry.keyLength()));
                reached = Math.max(reached, segment.maxSequence());
                return;
            } catch (BadHintException e) {
                // The segment is read instead.
            }
        }
        read(part, from == null ? SegmentHeader.LENGTH : from, version, after);
    }

    private void read(Part part, long from, long version, long after) throws IOException {
        Segment segment = part.segment();
        SegmentFile file = new SegmentFile(reads, segment, replaced -> {
            throw new SegmentReplacedException(replaced.name());
        });
        SegmentWalk walk = WALK.get();
        long end = from;
        walk.open(file, segment.storeId(), segment.id(), from, part.end());
        try {
            for (RecordCursor record = walk.next();
                    record != null && record.sequence() <= version;
                    record = walk.next()) {
                see(
                        after,
                        record.sequence(),
                        segment,
                        (int) record.offset(),
                        record.length(),
                        record.buffer(),
                        record.keyPosition(),
                        record.keyLength());
                reached = Math.max(reached, record.sequence());
                end = record.offset() + record.length();
            }
        } finally {
            walk.close();
        }
        ends.put(segment.handle(), end);
    }

    private void see(
            long after,
            long sequence,
            Segment segment,
            int offset,
            int length,
            ByteBuffer buffer,
            int keyPosition,
            int keyLength) {
        if (sequence > after && sequence <= bound && hasPrefix(buffer, keyPosition, keyLength)) {
            places.add(new Place(sequence, segment, offset, length));
            if (places.size() >= 2 * most) {
                keepOldest();
            }
        }
    }

    private boolean hasPrefix(ByteBuffer buffer, int keyPosition, int keyLength) {
        if (keyLength < prefix.length) {
            return false;
        }
        for (int i = 0; i < prefix.length; i++) {
            if (buffer.get(keyPosition + i) != prefix[i]) {
                return false;
            }
        }
        return true;
    }

    private void keepOldest() {
        places.sort(Comparator.comparingLong(Place::sequence));
        if (places.size() >= most) {
            places.subList(most, places.size()).clear();
            bound = places.get(most - 1).sequence();
        }
    }
}
