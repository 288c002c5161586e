package io.stave.engine.readonly;

import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.MappedFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.Segment;
import io.stave.engine.stats.StatsReport;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;

/**
 * Corrects the statistics of a read-only store to what a scan finds. Its keydir still has the keys that have expired or
 * were dropped, which only a writer removes, so they count as live until they are found here.
 *
 * <p>Reads only the hints of the segments that may have such keys, or a segment itself if it has no hint. Ignores
 * corruption. The view must not change meanwhile. Not thread-safe.
 */
final class VisibleStats {

    private final KeyHash hash;
    private final ExpiryClock clock;
    private final ReadPath reads;
    private final Drops drops;

    private final Fingerprint fingerprint = new Fingerprint();
    private final KeySlice key = new KeySlice();
    private final Location location = new Location();

    /** The absent keys that the keydir finds in one segment. */
    private static final class Absent {
        long keys;
        long bytes;
        long expiredBytes;
    }

    VisibleStats(KeyHash hash, ExpiryClock clock, ReadPath reads) {
        this.hash = hash;
        this.clock = clock;
        this.reads = reads;
        this.drops = reads.drops();
    }

    /**
     * Returns the statistics of the current view.
     *
     * @param selected the ids of the segments to examine
     * @param knowsExpiries whether a segment without known expiries has none
     */
    Stats of(StatsReport report, SecondaryView view, LongPredicate selected, boolean knowsExpiries) throws IOException {
        long lastDrop =
                drops.isEmpty() ? 0 : drops.list().get(drops.list().size() - 1).sequence();
        long absentKeys = 0;
        List<SegmentStats> segments = new ArrayList<>();
        for (Segment segment : reads.segments()) {
            boolean mayHaveAny = !knowsExpiries || segment.hasExpiries() || segment.minSequence() < lastDrop;
            Absent absent = (mayHaveAny && segment.liveBytes() > 0 && selected.test(segment.id()))
                    ? find(segment)
                    : new Absent();
            segments.add(segment.stats(absent.bytes, absent.expiredBytes));
            absentKeys += absent.keys;
        }
        return report.of(
                view.keydir(),
                view.segments(),
                view.version(),
                drops,
                segments,
                absentKeys,
                view.manifest().damagedBlobs().size());
    }

    private Absent find(Segment segment) throws IOException {
        Absent hinted = new Absent();
        if (segment.hint().tryRead(entry -> count(segment, entry, hinted))) {
            return hinted;
        }
        Absent scanned = new Absent();
        SegmentWalk walk = new SegmentWalk();
        SegmentWalk.DamageHandler skip = damage -> segment.length();
        walk.open(new MappedFile(segment.name(), segment.mapping()), segment, SegmentHeader.LENGTH, segment.length());
        try {
            for (RecordCursor record = walk.nextIntact(skip); record != null; record = walk.nextIntact(skip)) {
                count(segment, record, scanned);
            }
        } finally {
            walk.close();
        }
        return scanned;
    }

    private void count(Segment segment, KeyEntry entry, Absent absent) {
        key.at(entry.buffer(), entry.keyPosition(), entry.keyLength());
        boolean dropped = drops.hide(key, entry.sequence());
        if (entry.tombstone() || !(dropped || clock.expired(entry.expiry()))) {
            return;
        }
        hash.hash(entry.buffer(), entry.keyPosition(), entry.keyLength(), fingerprint);
        if (reads.findPublished(fingerprint.high, fingerprint.low, key, location)
                && location.segment == segment.handle()
                && location.offset == entry.offset()) {
            absent.keys++;
            absent.bytes += entry.length();
            absent.expiredBytes += dropped ? 0 : entry.length();
        }
    }
}
