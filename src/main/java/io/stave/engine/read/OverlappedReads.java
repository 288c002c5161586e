package io.stave.engine.read;

import static io.stave.engine.read.ReadPath.PREFETCH_BATCH;

import io.stave.Entry;
import io.stave.StaveException;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.io.MappedCopy;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.PerThread;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadAhead.KnownLocations;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.RecordReader;
import io.stave.engine.segments.Segment;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads a few cached records in stages, so that their CPU cache misses overlap. In a large store, the misses for the
 * keydir slot and the record are most of the time of a get.
 *
 * <pre>
 *   hash all keys --&gt; touch all slots --&gt; look up all --&gt; touch all records --&gt; copy and verify each
 * </pre>
 *
 * A key with a {@link KnownLocations known location} skips the first three stages. Errors are left for an ordinary read
 * to report. Each thread has its own instance.
 */
final class OverlappedReads {

    private static final PerThread<OverlappedReads> INSTANCES = new PerThread<>(OverlappedReads::new);

    /** The processor's own prefetcher finds the rest of a longer record. */
    private static final int MAX_TOUCHED_BYTES = 256;

    /** Bounds the work that is wasted on entries which are never used. A leaf remembers no longer record either. */
    private static final int MAX_READ_BYTES = 2047;

    private final RecordReader reader = new RecordReader();

    // By key.
    private final long[] highs = new long[PREFETCH_BATCH];
    private final int[] lows = new int[PREFETCH_BATCH];
    private final Location[] locations = new Location[PREFETCH_BATCH];
    private final @Nullable Segment[] segments = new Segment[PREFETCH_BATCH];

    // By cached record.
    private final ByteBuffer[] buffers = new ByteBuffer[PREFETCH_BATCH];
    private final int[] starts = new int[PREFETCH_BATCH];
    private final int[] ends = new int[PREFETCH_BATCH];

    @SuppressWarnings("UnusedVariable") // keeps the loads from being optimized away
    private long touched;

    private OverlappedReads() {
        Arrays.setAll(locations, i -> new Location());
    }

    static OverlappedReads ofThread() {
        return INSTANCES.get();
    }

    /** Fills {@code entries} for the first keys. */
    void read(
            ReadPath path,
            ReaderEpoch epoch,
            ColdReads cold,
            List<byte[]> keys,
            @Nullable KnownLocations known,
            @Nullable Entry[] entries) {
        int count = entries.length;
        int learned = 0;
        int slot = epoch.enter();
        try {
            ReadPath.View view = path.view();
            int unknown = recall(path, view, keys, count, known);
            long sum = 0;
            for (int rest = unknown; rest != 0; rest &= rest - 1) {
                sum += view.keydir().prefetch(highs[Integer.numberOfTrailingZeros(rest)]);
            }
            int cached = 0;
            for (int i = 0; i < count && !cold.recentlyCold(); i++) {
                if (segments[i] == null && view.find(highs[i], lows[i], KeyBytes.of(keys.get(i)), locations[i])) {
                    segments[i] = view.segmentOf(locations[i]);
                }
                cached = addIfCached(cold, i, cached);
            }
            boolean trusted = !cold.recentlyCold(); // otherwise a touch may be a page fault
            touched = sum + MappedCopy.touch(buffers, starts, ends, trusted ? cached : 0);
            for (int i = 0; i < count && trusted; i++) {
                entries[i] = read(keys.get(i), segments[i], locations[i]);
                learned |= entries[i] == null ? 0 : unknown & (1 << i);
            }
        } catch (StaveException e) {
            // The remaining keys get an ordinary read.
        } finally {
            epoch.exit(slot);
            Arrays.fill(segments, 0, count, null); // so that they can be collected
            Arrays.fill(buffers, 0, count, null);
        }
        if (known != null && learned != 0) {
            known.learn(locations, learned);
        }
    }

    /** Sets the segments of the keys whose locations are known. Hashes the other keys, and returns a bit for each. */
    private int recall(
            ReadPath path, ReadPath.View view, List<byte[]> keys, int count, @Nullable KnownLocations known) {
        int unknown = 0;
        for (int i = 0; i < count; i++) {
            if (known != null && known.get(i, locations[i])) {
                segments[i] = view.segments().unreplaced(locations[i].segment);
            }
            if (segments[i] == null) {
                Fingerprint fingerprint = path.fingerprint(KeyBytes.of(keys.get(i)));
                highs[i] = fingerprint.high;
                lows[i] = fingerprint.low;
                unknown |= 1 << i;
            }
        }
        return unknown;
    }

    /** Adds the record of key number {@code i} to the cached ones or else drops it, and returns their number. */
    private int addIfCached(ColdReads cold, int i, int cached) {
        Segment segment = segments[i];
        Location at = locations[i];
        if (segment == null || !isReadEarly(segment, at)) {
            return cached;
        }
        Mapping mapping = segment.mapping();
        if ((long) at.offset + at.length > mapping.length() || cold.isCold(mapping, at.offset, at.length)) {
            segments[i] = null;
            return cached;
        }
        buffers[cached] = mapping.buffer();
        starts[cached] = at.offset;
        ends[cached] = at.offset + Math.min(at.length, MAX_TOUCHED_BYTES);
        return cached + 1;
    }

    private static boolean isReadEarly(Segment segment, Location at) {
        return at.length <= MAX_READ_BYTES && (at.flags & Location.BLOB) == 0 && !segment.isCompressed();
    }

    private @Nullable Entry read(byte[] key, @Nullable Segment segment, Location at) {
        if (segment == null || !isReadEarly(segment, at)) {
            return null;
        }
        byte[] value = reader.value(segment, at, null, KeyBytes.of(key));
        return new Entry(key, value, reader.sequence(), ExpiryClock.instant(reader.expiry()));
    }
}
