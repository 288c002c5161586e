package io.stave.engine.merge;

import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.io.MappedFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentVerifier;
import io.stave.engine.write.KeydirUpdater;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.function.LongConsumer;

/**
 * After a merge has copied records, updates the keydir to point to the copies. Keys that were overwritten or deleted
 * meanwhile are left alone (I7).
 *
 * <p>Keys and offsets come from the output's hint, which is much smaller than the segment, or from the segment itself
 * if the hint does not list every record. Keys are looked up in small, prefetched batches. Not thread-safe.
 */
final class LocationUpdater {

    private static final int BATCH_SIZE = ReadPath.PREFETCH_BATCH;

    private final KeyHash hash;
    private final ReadPath reads;
    private final KeydirUpdater keydirUpdater;
    private final Set<Integer> inputs;
    private final LongConsumer moved;

    private final Fingerprint fingerprint = new Fingerprint();
    private final Location location = new Location();
    private final KeySlice key = new KeySlice();

    // The current batch: fingerprints, offsets and lengths of the copies, and the end of each key in the buffer below.
    private final long[] highs = new long[BATCH_SIZE];
    private final int[] lows = new int[BATCH_SIZE];
    private final int[] offsets = new int[BATCH_SIZE];
    private final int[] lengths = new int[BATCH_SIZE];
    private final int[] ends = new int[BATCH_SIZE];
    private ByteBuffer keys = ByteBuffer.allocate(1024);
    private int waiting;

    @SuppressWarnings("UnusedVariable")
    private long prefetched; // keeps the loads from being optimized away

    /** {@code inputs} are the handles of the merged segments. */
    LocationUpdater(MergeContext context, Set<Integer> inputs) {

        this.hash = context.store().hash();
        this.reads = context.store().reads();
        this.keydirUpdater = context.keydirUpdater();
        this.inputs = inputs;
        this.moved = context.moved();
    }

    /** Repoints the keydir to the live records of an output, and accounts for its tombstones and expiries. */
    void repoint(Segment copy, MergeOutput.Finished made) throws IOException {
        HintVisitor visitor = entry -> add(copy, entry);
        if (!made.distinctKeys() || !copy.hint().tryRead(visitor)) {
            // The merge is already committed, so this must not need a file descriptor.
            SegmentVerifier.scan(new MappedFile(copy.name(), copy.mapping()), made.listed(), visitor::entry);
        }
        moveAll(copy);
    }

    private void add(Segment copy, KeyEntry entry) {
        if (entry.tombstone()) {
            copy.addTombstone(entry.length());
            return;
        }
        int keyLength = entry.keyLength();
        int at = waiting == 0 ? 0 : ends[waiting - 1];
        if (keys.capacity() - at < keyLength) {
            keys = ByteBuffer.allocate(2 * (at + keyLength)).put(0, keys, 0, at);
        }
        keys.put(at, entry.buffer(), entry.keyPosition(), keyLength);
        hash.hash(entry.buffer(), entry.keyPosition(), keyLength, fingerprint);
        highs[waiting] = fingerprint.high;
        lows[waiting] = fingerprint.low;
        offsets[waiting] = (int) entry.offset();
        lengths[waiting] = entry.length();
        ends[waiting] = at + keyLength;
        waiting++;
        if (waiting == BATCH_SIZE) {
            moveAll(copy);
        }
        if (entry.hasExpiry()) {
            copy.registerExpiry(entry.expiry());
        }
    }

    private void moveAll(Segment copy) {
        prefetched += reads.prefetch(waiting, i -> highs[i]);
        int at = 0;
        for (int i = 0; i < waiting; i++) {
            key.at(keys, at, ends[i] - at);
            at = ends[i];
            // The inputs hold one live record per key and never gain another, so a location in them is the original.
            if (reads.findPublished(highs[i], lows[i], key, location) && inputs.contains(location.segment)) {
                keydirUpdater.move(highs[i], lows[i], key, location, copy, offsets[i], lengths[i]);
            }
        }
        waiting = 0;
        moved.accept(0);
    }
}
