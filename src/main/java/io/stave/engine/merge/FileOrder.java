package io.stave.engine.merge;

import io.stave.engine.format.hint.HintBatch;
import java.util.Arrays;

/**
 * The entries of a batch in the order of their records: by input, and then by offset. Copying in this order reads the
 * inputs sequentially, and preserves the ascending runs of sequences that the change feed depends on.
 *
 * <p>This is a bucket sort, since records are spread about evenly. A bucket is sorted when it is reached.
 */
final class FileOrder {

    /** A batch has fewer than 2^21 entries, which leaves 4 TiB for the positions. */
    private static final int INDEX_BITS = 21;

    private static final int ENTRIES_PER_BUCKET = 4;

    /** The entries are scattered over the batch, so they are loaded in groups whose cache misses overlap. */
    private static final int PREFETCHED_ENTRIES = 64;

    private final HintBatch batch;

    /** Each position, followed by the index of its entry. */
    private final long[] words;

    private final int[] bucketEnds;
    private int bucket;
    private int sorted;
    private int next;

    @SuppressWarnings("UnusedVariable")
    private long prefetched; // keeps the loads from being optimized away

    /** {@code starts} has the position of each input if all were concatenated. */
    FileOrder(HintBatch batch, long[] starts, MergeProgress progress) {
        this.batch = batch;
        int count = batch.count();
        long first = Long.MAX_VALUE;
        long last = 0;
        long[] positions = new long[count];
        for (int i = 0; i < count; i++) {
            positions[i] = starts[batch.segment(i)] + batch.entry(i).offset();
            first = Math.min(first, positions[i]);
            last = Math.max(last, positions[i]);
            progress.advance(MergeProgress.ORDER);
        }
        words = new long[count];
        bucketEnds = new int[count / ENTRIES_PER_BUCKET + 1];
        int shift = Long.SIZE - Long.numberOfLeadingZeros(Math.max(0, last - first) / bucketEnds.length);
        for (long position : positions) {
            bucketEnds[(int) ((position - first) >>> shift)]++;
        }
        for (int i = 0, start = 0; i < bucketEnds.length; i++) { // each bucket starts empty
            int size = bucketEnds[i];
            bucketEnds[i] = start;
            start += size;
        }
        for (int i = 0; i < count; i++) {
            long position = positions[i] - first;
            words[bucketEnds[(int) (position >>> shift)]++] = position << INDEX_BITS | i;
            progress.advance(MergeProgress.ORDER);
        }
    }

    /** Returns the index of the next entry, or -1 at the end. */
    int next() {
        if (next == words.length) {
            return -1;
        }
        if (next == sorted) {
            while (sorted < Math.min(words.length, next + PREFETCHED_ENTRIES)) {
                Arrays.sort(words, sorted, bucketEnds[bucket]);
                sorted = bucketEnds[bucket++];
            }
            for (int i = next; i < sorted; i++) {
                prefetched += batch.prefetch(index(i));
            }
        }
        return index(next++);
    }

    private int index(int rank) {
        return (int) words[rank] & ((1 << INDEX_BITS) - 1);
    }
}
