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
     * Returns a corrected copy.
     *
     * @param selected the ids of the segments to examine
     * @param knowsExpiries whether a segment without known expiries has none
     */
    Stats correct(Stats stats, LongPredicate selected, boolean knowsExpiries) throws IOException {
        long lastDrop =
                drops.isEmpty() ? 0 : drops.list().get(drops.list().size() - 1).sequence();
        Absent total = new Absent();
        List<SegmentStats> segments = new ArrayList<>();
        for (Segment segment : reads.segments()) {
            boolean mayHaveAny = !knowsExpiries || segment.hasExpiries() || segment.minSequence() < lastDrop;
            Absent absent = (mayHaveAny && segment.liveBytes() > 0 && selected.test(segment.id()))
                    ? find(segment)
                    : new Absent();
            segments.add(without(absent, segment.stats()));
            total.keys += absent.keys;
            total.bytes += absent.bytes;
            total.expiredBytes += absent.expiredBytes;
        }
        return without(total, stats, segments);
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

    private static SegmentStats without(Absent absent, SegmentStats stats) {
        return new SegmentStats(
                stats.id(),
                stats.fileName(),
                stats.state(),
                stats.length(),
                stats.liveBytes() - absent.bytes,
                stats.deadBytes() + absent.bytes,
                stats.expiredBytes() + absent.expiredBytes,
                stats.tombstoneBytes(),
                stats.damaged(),
                stats.minVersion(),
                stats.maxVersion());
    }

    private static Stats without(Absent absent, Stats stats, List<SegmentStats> segments) {
        Stats.Space space = stats.space();
        return new Stats(
                stats.time(),
                stats.uptimeNanos(),
                stats.keys() - absent.keys,
                stats.lastVersion(),
                new Stats.Space(
                        space.diskBytes(),
                        space.liveBytes() - absent.bytes,
                        space.deadBytes() + absent.bytes,
                        space.expiredBytes() + absent.expiredBytes,
                        space.tombstoneBytes(),
                        space.mappedBytes(),
                        space.pinnedBytes(),
                        space.linkedBytes()),
                stats.blobs(),
                stats.keydir(),
                stats.operations(),
                stats.commits(),
                stats.merges(),
                stats.snapshots(),
                stats.backPressure(),
                segments,
                stats.recovery(),
                stats.rangeIndex(),
                stats.sizes(),
                stats.transactions(),
                stats.unfinishedDrops());
    }
}
