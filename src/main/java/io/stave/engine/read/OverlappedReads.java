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
 * Errors are left for an ordinary read to report. Each thread has its own instance.
 */
final class OverlappedReads {

    private static final PerThread<OverlappedReads> INSTANCES = new PerThread<>(OverlappedReads::new);

    /** The processor's own prefetcher finds the rest of a longer record. */
    private static final int MAX_TOUCHED_BYTES = 256;

    /** Bounds the work that is wasted on entries which are never used. */
    private static final int MAX_READ_BYTES = 2048;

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

    /** Returns how many keys it has covered. Stops short of the last stage if {@code entries} is null. */
    int warm(
            ReadPath path, ReaderEpoch epoch, ColdReads cold, List<byte[]> keys, @Nullable Entry @Nullable [] entries) {
        int count = Math.min(keys.size(), PREFETCH_BATCH);
        for (int i = 0; i < count; i++) {
            Fingerprint fingerprint = path.fingerprint(KeyBytes.of(keys.get(i)));
            highs[i] = fingerprint.high;
            lows[i] = fingerprint.low;
        }
        int slot = epoch.enter();
        try {
            ReadPath.View view = path.view();
            long sum = 0;
            for (int i = 0; i < count; i++) {
                sum += view.keydir().prefetch(highs[i]);
            }
            int cached = 0;
            for (int i = 0; i < count && !cold.mayHaveMisses(); i++) {
                cached = locate(view, cold, keys.get(i), i, cached);
            }
            boolean trusted = !cold.mayHaveMisses(); // otherwise a touch may be a page fault
            touched = sum + MappedCopy.touch(buffers, starts, ends, trusted ? cached : 0);
            for (int i = 0; i < count && trusted && entries != null; i++) {
                entries[i] = read(keys.get(i), segments[i], locations[i]);
            }
        } catch (StaveException e) {
            // The remaining keys get an ordinary read.
        } finally {
            epoch.exit(slot);
            Arrays.fill(segments, 0, count, null); // so that they can be collected
            Arrays.fill(buffers, 0, count, null);
        }
        return count;
    }

    /** Looks up key number {@code i}, and returns the number of cached records so far. */
    private int locate(ReadPath.View view, ColdReads cold, byte[] key, int i, int cached) {
        Location at = locations[i];
        if (!view.find(highs[i], lows[i], KeyBytes.of(key), at)) {
            return cached;
        }
        Segment segment = view.segmentOf(at);
        Mapping mapping = segment.mapping();
        if ((long) at.offset + at.length > mapping.length() || cold.isCold(mapping, at.offset, at.length)) {
            return cached;
        }
        segments[i] = segment;
        buffers[cached] = mapping.buffer();
        starts[cached] = at.offset;
        ends[cached] = at.offset + Math.min(at.length, MAX_TOUCHED_BYTES);
        return cached + 1;
    }

    private @Nullable Entry read(byte[] key, @Nullable Segment segment, Location at) {
        if (segment == null
                || at.length > MAX_READ_BYTES
                || (at.flags & Location.BLOB) != 0
                || segment.isCompressed()) {
            return null;
        }
        byte[] value = reader.value(segment, at, null, KeyBytes.of(key));
        return new Entry(key, value, reader.sequence(), ExpiryClock.instant(reader.expiry()));
    }
}
