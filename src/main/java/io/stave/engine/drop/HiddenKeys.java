package io.stave.engine.drop;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.MergedKeys;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Segment;
import io.stave.engine.write.KeydirUpdater;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The next keys of a drop whose newest record on disk is a put that it hides. They need a tombstone before the drop can
 * end, whether or not the keydir still has them: an open would find that put (I18).
 */
final class HiddenKeys {

    private static final int STEP_BYTES = 128 << 10;

    /** The most that one step reads of the newer segments, in multiples of its own size. */
    private static final int NEWER_STEPS = 4;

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
     * Reads one step of a range, which is part of the drop's. Only older segments count, or a writer that fills the
     * range again could stay ahead of the walk forever.
     *
     * @param delegate the records that it hides are skipped
     * @param maxKeys includes the keys that are not hidden
     */
    static HiddenKeys find(LiveKeys store, Drop drop, @Nullable Drop delegate, Bounds range, int maxKeys) {
        HiddenKeys found = new HiddenKeys(drop, maxKeys);
        byte[] stop = store.walkRecords(range, delegate, found::isOlder, found::add);
        found.rest = stop == null ? null : range.startAt(stop);
        return found;
    }

    /** The last step of a drop that has nothing to do. */
    static HiddenKeys none(Drop drop) {
        return new HiddenKeys(drop, 0);
    }

    private boolean isOlder(Segment segment) {
        return segment.minSequence() < drop.sequence();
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

    /**
     * Leaves out the keys that have a record in a newer segment. That only saves tombstones, so it gives up among too
     * many other keys.
     */
    void omitRewritten(LiveKeys store) {
        if (puts.isEmpty()) {
            return;
        }
        byte[] last = puts.get(puts.size() - 1).key.array();
        Bounds span = Bounds.between(puts.get(0).key.array(), Bounds.successor(last));
        Set<ByteBuffer> newer = new HashSet<>();
        int[] newerBytes = {0};
        byte[] unused = store.walkRecords(span, segment -> !isOlder(segment), newest -> {
            newer.add(ByteBuffer.wrap(newest.key()));
            newerBytes[0] += newest.key().length;
            return newer.size() < NEWER_STEPS * maxKeys && newerBytes[0] < NEWER_STEPS * STEP_BYTES;
        });
        puts.removeIf(put -> newer.contains(ByteBuffer.wrap(put.key.array())));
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
