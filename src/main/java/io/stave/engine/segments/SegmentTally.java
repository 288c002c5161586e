package io.stave.engine.segments;

import io.stave.engine.format.segment.Segment;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAccumulator;

/**
 * Live, tombstone and expired bytes of one segment and its earliest expiry, while several threads load the keydir or
 * while the file KEYDIR is written.
 */
public final class SegmentTally {
    public final AtomicLong liveBytes = new AtomicLong();
    public final AtomicLong tombstoneBytes = new AtomicLong();
    public final AtomicLong expiredBytes = new AtomicLong();
    public volatile boolean holdsExpiries;
    public final LongAccumulator earliestExpiry = new LongAccumulator(Math::min, Segment.NO_EXPIRY);

    /** The present figures of a segment that nobody changes. */
    public static SegmentTally of(Segment segment) {
        return of(
                segment.liveBytes(),
                segment.tombstoneBytes(),
                segment.expiredBytes(),
                segment.earliestExpiry(),
                segment.holdsExpiries());
    }

    /** Figures that were read from the file KEYDIR. */
    public static SegmentTally of(long live, long tombstones, long expired, long earliest, boolean holdsExpiries) {
        SegmentTally tally = new SegmentTally();
        tally.liveBytes.set(live);
        tally.tombstoneBytes.set(tombstones);
        tally.expiredBytes.set(expired);
        tally.earliestExpiry.accumulate(earliest);
        tally.holdsExpiries = holdsExpiries;
        return tally;
    }

    /** Adds these figures to those of a segment that was just mapped. */
    public void addTo(Segment segment) {
        segment.addLive(liveBytes.get());
        segment.addTombstone(tombstoneBytes.get());
        segment.addExpired(expiredBytes.get());
        if (holdsExpiries) {
            segment.expires(earliestExpiry.get());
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
