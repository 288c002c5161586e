package io.stave.engine.query.snapshot;

import io.stave.engine.segments.Segment;
import java.util.List;
import org.agrona.collections.Hashing;
import org.agrona.collections.Int2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/** The segments of a store at one time. All snapshots that are opened until the list changes share it. Immutable. */
final class SegmentSet {

    /** {@code growing} is whether the log could still append to the segment. */
    record Member(Segment segment, boolean growing) {}

    private final List<Segment> listed;
    private final Int2ObjectHashMap<Member> byHandle;

    SegmentSet(List<Segment> listed) {
        this.listed = listed;
        // Disable the map's cached iterator, which threads must not share.
        this.byHandle = new Int2ObjectHashMap<>(2 * listed.size() + 8, Hashing.DEFAULT_LOAD_FACTOR, false);
        for (Segment segment : listed) {
            byHandle.put(segment.handle(), new Member(segment, segment.state() == Segment.State.ACTIVE));
        }
    }

    /** Ordered by id. */
    List<Segment> listed() {
        return listed;
    }

    /** Whether this set was made from that very list, which is replaced whenever it changes. */
    @SuppressWarnings("ReferenceEquality")
    boolean isOf(List<Segment> list) {
        return listed == list;
    }

    @Nullable
    Member get(int handle) {
        return byHandle.get(handle);
    }
}
