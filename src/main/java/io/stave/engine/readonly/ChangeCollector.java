package io.stave.engine.readonly;

import io.stave.CorruptionException;
import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.io.MappedFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.RecordLoader;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.util.List;
import org.agrona.collections.Long2LongHashMap;

/**
 * Collects the keydir changes of an {@link IncrementalRefresh}, without modifying the view. Merge outputs are new files
 * with old sequences, so the newest of a key's new records decides as follows:
 *
 * <ul>
 *   <li>If it is above the <i>watermark</i>, the highest sequence in the view, it wins.
 *   <li>Otherwise it is a copy, and applies only if the key points into a segment that is <i>gone</i>.
 *   <li>A key that points into such a segment and has no new record was deleted or has expired. A merge has dropped its
 *       tombstone, which proves that no older put is left (I6).
 * </ul>
 */
final class ChangeCollector {

    /** Aborts the collection when loading a new keydir is cheaper. */
    static final class TooManyChanges extends RuntimeException {
        private static final long serialVersionUID = 1L;
    }

    /** With changes to 1/N of the keys, the overlay may take as much memory as a second keydir. */
    private static final int LIMIT_DIVISOR = 4;

    private static final int MIN_LIMIT = 1 << 18;

    private final KeyHash hash;
    private final ReadPath reads;
    private final RefreshOverlay overlay;
    private final List<Segment> gone;
    private final long watermark;
    private final long limit;

    /** For the handle of each segment that is gone, the live bytes whose keys are not in the overlay yet. */
    private final Long2LongHashMap unresolved = new Long2LongHashMap(Long.MIN_VALUE);

    private final Fingerprint fingerprint = new Fingerprint();
    private final KeySlice key = new KeySlice();
    private final Location current = new Location();

    /** Throws {@link TooManyChanges} at once if the segments that are gone appear to hold too many keys. */
    ChangeCollector(KeyHash hash, ReadPath reads, SecondaryView view, List<Segment> gone, RefreshOverlay overlay) {
        this.hash = hash;
        this.reads = reads;
        this.overlay = overlay;
        this.gone = gone;
        this.watermark =
                view.listed().stream().mapToLong(Segment::maxSequence).max().orElse(0);
        long keys = view.keydir().count();
        this.limit = Math.min(RefreshOverlay.MAX_KEYS, Math.max(MIN_LIMIT, keys / LIMIT_DIVISOR));
        gone.forEach(segment -> unresolved.put(segment.handle(), segment.liveBytes()));
        if (!gone.isEmpty() && liveBytes(gone) * keys > liveBytes(view.listed()) * limit) {
            throw new TooManyChanges();
        }
    }

    private static double liveBytes(List<Segment> segments) {
        return (double) segments.stream().mapToLong(Segment::liveBytes).sum();
    }

    /** Adds the records of a new sealed segment, from its hint if possible. Returns the bytes of its tombstones. */
    long addAll(Segment segment) throws IOException {
        long[] tombstoneBytes = new long[1];
        HintVisitor visitor = entry -> tombstoneBytes[0] += add(segment.handle(), entry);
        if (!segment.hint().tryRead(visitor)) {
            tombstoneBytes[0] = 0;
            scan(segment, visitor);
        }
        return tombstoneBytes[0];
    }

    /** Adds a new record; the order does not matter. Returns its length if it is a tombstone, and otherwise 0. */
    int add(int segment, KeyEntry entry) {
        boolean displaced = lookUp(entry);
        if (displaced || entry.sequence() > watermark) {
            long location = entry.tombstone()
                    ? RefreshOverlay.DELETED
                    : Location.pack(
                            (int) entry.offset(),
                            entry.length(),
                            RecordLoader.locationFlags(entry.kind(), entry.hasExpiry()));
            offer(entry.sequence(), segment, location, displaced);
        }
        return entry.tombstone() ? entry.length() : 0;
    }

    /**
     * Deletes the keys that have no new record but point into a segment that is gone. Call it last.
     *
     * @return false if damage hides some of them
     */
    boolean deleteDropped() {
        for (Segment segment : gone) {
            if (unresolved.get(segment.handle()) != 0) {
                try {
                    scan(segment, this::deleteIfDropped);
                } catch (IOException | CorruptionException e) {
                    return false; // not an error, since the store no longer has this file
                }
            }
        }
        return unresolved.values().stream().allMatch(bytes -> bytes == 0);
    }

    private void deleteIfDropped(KeyEntry entry) {
        if (lookUp(entry)) {
            offer(0, 0, RefreshOverlay.DELETED, true); // sequence 0 loses to any new record
        }
    }

    /** Hashes the key, and returns whether it points into a segment that is gone. */
    private boolean lookUp(KeyEntry entry) {
        hash.hash(entry.buffer(), entry.keyPosition(), entry.keyLength(), fingerprint);
        key.at(entry.buffer(), entry.keyPosition(), entry.keyLength());
        return !gone.isEmpty()
                && reads.findPublished(fingerprint.high, fingerprint.low, key, current)
                && unresolved.containsKey(current.segment);
    }

    private void offer(long sequence, int segment, long location, boolean displaced) {
        if (overlay.count() >= limit) {
            throw new TooManyChanges();
        }
        if (overlay.offer(fingerprint.high, fingerprint.low, sequence, segment, location) && displaced) {
            unresolved.put(current.segment, unresolved.get(current.segment) - current.length);
        }
    }

    /** Reads the mapping, since a merge may have deleted the file. */
    private static void scan(Segment segment, HintVisitor visitor) throws IOException {
        SegmentVerifier.scan(new MappedFile(segment.name(), segment.mapping()), segment.listed(), visitor::entry);
    }
}
