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

    /** Each position, followed by the index of its entry. */
    private final long[] words;

    private final int[] bucketEnds;
    private int bucket;
    private int sorted;
    private int next;

    /** {@code starts} has the position of each input if all were concatenated. */
    FileOrder(HintBatch batch, long[] starts, MergeProgress progress) {
        int count = batch.count();
        long first = Long.MAX_VALUE;
        long last = 0;
        for (int i = 0; i < count; i++) {
            long position = position(batch, i, starts);
            first = Math.min(first, position);
            last = Math.max(last, position);
        }
        words = new long[count];
        bucketEnds = new int[count / ENTRIES_PER_BUCKET + 1];
        int shift = Long.SIZE - Long.numberOfLeadingZeros(Math.max(0, last - first) / bucketEnds.length);
        for (int i = 0; i < count; i++) {
            bucketEnds[(int) ((position(batch, i, starts) - first) >>> shift)]++;
            progress.advance(MergeProgress.ORDER);
        }
        for (int i = 0, start = 0; i < bucketEnds.length; i++) { // each bucket starts empty
            int size = bucketEnds[i];
            bucketEnds[i] = start;
            start += size;
        }
        for (int i = 0; i < count; i++) {
            long position = position(batch, i, starts) - first;
            words[bucketEnds[(int) (position >>> shift)]++] = position << INDEX_BITS | i;
            progress.advance(MergeProgress.ORDER);
        }
    }

    private static long position(HintBatch batch, int index, long[] starts) {
        return starts[batch.segment(index)] + batch.entry(index).offset();
    }

    /** Returns the index of the next entry, or -1 at the end. */
    int next() {
        if (next == words.length) {
            return -1;
        }
        while (next == sorted) {
            sorted = bucketEnds[bucket++];
            Arrays.sort(words, next, sorted);
        }
        return (int) words[next++] & ((1 << INDEX_BITS) - 1);
    }
}
