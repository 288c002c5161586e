package io.stave.engine.drop;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.MergedKeys;
import io.stave.engine.read.ReadPath;
import io.stave.engine.write.KeydirUpdater;
import io.stave.internal.Bounds;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The next keys of a drop whose newest record on disk is a put that it hides. They need a tombstone before the drop can
 * end, whether or not the keydir still has them: an open would find that put (I18).
 */
final class HiddenKeys {

    private static final int STEP_BYTES = 128 << 10;

    private record Put(KeyBytes key, int segment, int offset, long sequence) {}

    private final Drop drop;
    private final int maxKeys;
    private final List<Put> puts = new ArrayList<>();
    private int keys;
    private int bytes;
    private @Nullable Bounds rest;

    @SuppressWarnings("UnusedVariable")
    private long prefetched; // keeps the prefetch loads from being optimized away

    private HiddenKeys(Drop drop, int maxKeys) {
        this.maxKeys = maxKeys;
        this.drop = drop;
    }

    /**
     * Reads one step of a range, which is part of the drop's.
     *
     * @param delegate the records that it hides are skipped
     * @param maxKeys includes the keys that are not hidden
     * @param exact whether to read the newer segments too, which leaves out the keys that have a record there
     */
    static HiddenKeys find(
            LiveKeys store, Drop drop, @Nullable Drop delegate, Bounds range, int maxKeys, boolean exact) {
        HiddenKeys found = new HiddenKeys(drop, maxKeys);
        byte[] stop = store.walkRecords(
                range, delegate, segment -> exact || segment.minSequence() < drop.sequence(), found::add);
        found.rest = stop == null ? null : range.startAt(stop);
        return found;
    }

    /** The last step of a drop that has nothing to do. */
    static HiddenKeys none(Drop drop) {
        return new HiddenKeys(drop, 0);
    }

    private boolean add(MergedKeys newest) {
        if (keys == maxKeys || bytes > STEP_BYTES) {
            return false;
        }
        keys++;
        bytes += newest.key().length;
        if (!newest.tombstone() && newest.sequence() < drop.sequence()) {
            puts.add(new Put(KeyBytes.of(newest.key()), newest.segment(), newest.offset(), newest.sequence()));
        }
        return true;
    }

    /** What remains of the range, or null if nothing does. */
    @Nullable
    Bounds rest() {
        return rest;
    }

    boolean hasKeyIn(Bounds range) {
        return puts.stream().anyMatch(put -> range.contains(put.key.array()));
    }

    List<KeyBytes> keys() {
        return puts.stream().map(Put::key).toList();
    }

    /** Whether merges could remove enough of the puts to make waiting for them cheaper than tombstones. */
    boolean isWorthMerging() {
        return puts.stream()
                        .filter(put -> put.segment != (int) drop.segmentId())
                        .count()
                > maxKeys / 8;
    }

    /**
     * Removes the keys from the keydir without a tombstone, so that their records are garbage. One that a merge has
     * just moved stays.
     */
    void release(ReadPath reads, KeydirUpdater keydir) {
        long[] highs = new long[ReadPath.PREFETCH_BATCH];
        int[] lows = new int[highs.length];
        Location at = new Location();
        for (int first = 0; first < puts.size(); first += highs.length) {
            List<Put> batch = puts.subList(first, Math.min(puts.size(), first + highs.length));
            for (int i = 0; i < batch.size(); i++) {
                Fingerprint fingerprint = reads.fingerprint(batch.get(i).key);
                highs[i] = fingerprint.high;
                lows[i] = fingerprint.low;
            }
            prefetched += reads.prefetch(batch.size(), i -> highs[i]);
            for (int i = 0; i < batch.size(); i++) {
                Put put = batch.get(i);
                at.segment = put.segment;
                at.offset = put.offset;
                keydir.release(highs[i], lows[i], put.key, at, put.sequence);
            }
        }
    }
}
