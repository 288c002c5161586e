package io.stave.engine.segments;

import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAccumulator;

/** A segment's live bytes, tombstone bytes and earliest expiry, accumulated while the keydir loads. */
public final class SegmentTally {
    public final AtomicLong liveBytes = new AtomicLong();
    public final AtomicLong tombstoneBytes = new AtomicLong();
    public volatile boolean holdsExpiries;
    public final LongAccumulator earliestExpiry = new LongAccumulator(Math::min, Segment.NO_EXPIRY);

    /** Adds these totals to the counters of a segment. */
    public void addTo(Segment segment) {
        segment.addLive(liveBytes.get());
        segment.addTombstone(tombstoneBytes.get());

        if (holdsExpiries) {
            segment.registerExpiry(earliestExpiry.get());
        }
    }

    /** Counts a record that expires at {@code expiry}, in epoch milliseconds. */
    public void expires(long expiry) {
        if (!holdsExpiries) {
            holdsExpiries = true;
        }
        earliestExpiry.accumulate(expiry);
    }
}
