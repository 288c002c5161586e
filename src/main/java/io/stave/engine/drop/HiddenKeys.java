package io.stave.engine.drop;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.MergedKeys;
import io.stave.engine.query.snapshot.SeenRecords;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.Truncations;
import io.stave.engine.write.KeydirUpdater;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One step of a purge: the next keys whose newest record on disk is a put that a drop hides. They need a tombstone
 * before the drop can end, whether or not the keydir still has them: an open would find that put (I18).
 */
final class HiddenKeys {

    private static final int STEP_BYTES = 128 << 10;

    /** The most that one step reads of the newer segments, in multiples of its own size. */
    private static final int NEWER_STEPS = 4;

    private record Put(KeyBytes key, int segment, int offset, int length, long sequence, int part) {}

    /**
     * What the tombstones of a step are weighed by.
     *
     * @param bytes about the disk space that they take, with their hint entries
     * @param worthMerging whether merges could remove enough of the puts to make waiting cheaper than tombstones
     */
    record Cost(long bytes, boolean worthMerging) {}

    private final Drop newest;
    private final List<Part> parts;
    private final int maxKeys;
    private final List<Put> puts = new ArrayList<>();
    private int keys;
    private int bytes;
    private @Nullable Position end;
    private Withheld withheld = Withheld.NONE;

    @SuppressWarnings("UnusedVariable")
    private long prefetched; // keeps the prefetch loads from being optimized away

    private HiddenKeys(Drop newest, List<Part> parts, int maxKeys) {
        this.parts = parts;
        this.maxKeys = maxKeys;
        this.newest = newest;
    }

    /**
     * Reads the next step. Only older segments count, or a writer that fills the range again could stay ahead of the
     * walk forever.
     *
     * @param newest the newest drop of all parts
     * @param maxKeys includes the keys that are not hidden
     */
    static HiddenKeys find(LiveKeys store, Drop newest, List<Part> parts, Position start, int maxKeys) {
        HiddenKeys found = new HiddenKeys(newest, parts, maxKeys);
        byte[] from = start.key();
        for (int i = start.part(); i < parts.size() && found.end == null; i++, from = null) {
            if (found.isFull()) {
                found.end = new Position(i, null);
            } else {
                byte[] stop = found.walk(store, i, from);
                found.end = stop == null ? null : new Position(i, stop);
            }
        }
        return found;
    }

    private byte @Nullable [] walk(LiveKeys store, int index, byte @Nullable [] from) {
        Part part = parts.get(index);
        int before = keys;
        byte[] stop = store.walkRecords(
                from == null ? part.range() : part.range().startAt(from),
                part.delegate(),
                segment -> isOlder(segment, part.drop()),
                record -> add(record, index));
        keys = Math.max(keys, before + 1); // an empty part takes a seek too
        return stop;
    }

    private static boolean isOlder(Segment segment, Drop drop) {
        return segment.minSequence() < drop.sequence();
    }

    private boolean isFull() {
        return keys >= maxKeys || bytes > STEP_BYTES;
    }

    private boolean add(MergedKeys record, int part) {
        if (isFull()) {
            return false;
        }
        keys++;
        bytes += record.key().length;
        if (!record.tombstone() && record.sequence() < parts.get(part).drop().sequence()) {
            puts.add(new Put(
                    KeyBytes.of(record.key()),
                    record.segment(),
                    record.offset(),
                    record.length(),
                    record.sequence(),
                    part));
        }
        return true;
    }

    /** Leaves out the keys whose removal from the keydir would take an undo entry. {@code seen} is by part. */
    void withhold(IntFunction<SeenRecords> seen, ReadPath reads, KeydirUpdater keydir) {
        Location at = new Location();
        puts.removeIf(put -> {
            if (!seen.apply(put.part).include(put.key, put.sequence) || !isInKeydir(put, reads, at)) {
                return false;
            }
            Drop older = parts.get(put.part).older();
            boolean counted = older != null
                    && put.sequence < older.sequence()
                    && older.range().contains(put.key.array());
            withheld = withheld.plus(
                    new Withheld(1, counted ? 0 : put.length, counted ? 0 : keydir.blobLength(at), put.sequence));
            return true;
        });
    }

    /** Adds the lengths of the puts that still count as live to the sums for their segments' handles. */
    void addLiveBytes(ReadPath reads, Map<Integer, Long> bySegment) {
        Location at = new Location();
        for (Put put : puts) {
            if (isInKeydir(put, reads, at)) {
                bySegment.merge(at.segment, (long) at.length, Long::sum);
            }
        }
    }

    private static boolean isInKeydir(Put put, ReadPath reads, Location at) {
        Fingerprint fingerprint = reads.fingerprint(put.key);
        return reads.findPublished(fingerprint.high, fingerprint.low, put.key, at)
                && reads.drops().hide(put.key, at, reads.liveSegments());
    }

    Withheld withheld() {
        return withheld;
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
        byte[] unused = store.walkRecords(span, segment -> !isOlder(segment, newest), record -> {
            newer.add(ByteBuffer.wrap(record.key()));
            newerBytes[0] += record.key().length;
            return newer.size() < NEWER_STEPS * maxKeys && newerBytes[0] < NEWER_STEPS * STEP_BYTES;
        });
        puts.removeIf(put -> newer.contains(ByteBuffer.wrap(put.key.array())));
    }

    /** Where the next step begins, or null if this is the last. */
    @Nullable
    Position end() {
        return end;
    }

    /** The number of keys that were read, hidden or not. */
    int visited() {
        return keys;
    }

    /** Tells merges which segments this step is emptying. */
    void reportTo(Truncations truncations) {
        truncations.removing(newest.sequence(), puts.stream().mapToInt(Put::segment));
    }

    int count() {
        return puts.size();
    }

    List<KeyBytes> keys() {
        return puts.stream().map(Put::key).toList();
    }

    Cost cost() {
        long length = 0;
        int outsideHome = 0;
        for (Put put : puts) {
            length += 2L * RecordFormat.length(put.key.length(), 0, false);
            outsideHome += put.segment == (int) parts.get(put.part).drop().segmentId() ? 0 : 1;
        }
        return new Cost(length, outsideHome > maxKeys / 8);
    }

    /** The indexes of the parts whose delegate covers one of the keys. */
    IntStream partsWithDelegatedKeys() {
        return puts.stream().filter(this::isDelegated).mapToInt(Put::part).distinct();
    }

    private boolean isDelegated(Put put) {
        Drop delegate = parts.get(put.part).delegate();
        return delegate != null && delegate.range().contains(put.key.array());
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
