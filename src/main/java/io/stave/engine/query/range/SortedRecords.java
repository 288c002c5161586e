package io.stave.engine.query.range;

import io.stave.engine.format.hint.AbbreviatedKeys;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintSorter;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A sorted run of a segment that has no hint: the latest record of each key in one stretch of the file. The keys stay
 * in the segment. Immutable and shared by all scans.
 *
 * @param offsets the record offsets, sorted by key
 * @param keys their abbreviations, or null to save the memory
 * @param end the offset up to which this run and the earlier ones cover the segment
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record SortedRecords(int[] offsets, @Nullable AbbreviatedKeys keys, long minSequence, long maxSequence, long end) {

    /** Sorts the entries of a sorter that is not empty. */
    static SortedRecords of(HintSorter sorter, long end, boolean abbreviate) {
        sorter.sort();
        int[] offsets = new int[sorter.count()];
        AbbreviatedKeys keys = abbreviate
                ? AbbreviatedKeys.between(
                        sorter.entry(0).key(), sorter.entry(offsets.length - 1).key(), offsets.length)
                : null;
        int count = 0;
        long newest = 0;
        long minSequence = Long.MAX_VALUE;
        long maxSequence = 0;
        for (int i = 0; i < offsets.length; i++) {
            HintCursor entry = sorter.entry(i);
            minSequence = Math.min(minSequence, entry.sequence());
            maxSequence = Math.max(maxSequence, entry.sequence());
            boolean another = i == 0 || !sorter.isRepeated(i - 1);
            if (another && keys != null) {
                keys.set(count, keys.abbreviate(entry.buffer().array(), entry.keyPosition(), entry.keyLength()));
            }
            if (another || entry.sequence() > newest) { // merge output is not in sequence order
                newest = entry.sequence();
                offsets[another ? count++ : count - 1] = (int) entry.offset();
            }
        }
        return new SortedRecords(offsets, keys, minSequence, maxSequence, end).truncate(count);
    }

    int count() {
        return offsets.length;
    }

    private SortedRecords truncate(int count) {
        return count == count()
                ? this
                : new SortedRecords(
                        Arrays.copyOf(offsets, count),
                        keys == null ? null : keys.truncate(count),
                        minSequence,
                        maxSequence,
                        end);
    }

    /** Merges two consecutive runs. Keys are read only where their abbreviations are equal. */
    static SortedRecords merge(RecordRun earlierReader, RecordRun laterReader) throws IOException {
        SortedRecords earlier = earlierReader.records();
        SortedRecords later = laterReader.records();
        SortedRecords merged = new SortedRecords(
                new int[earlier.count() + later.count()],
                earlier.keys == null || later.keys == null ? null : AbbreviatedKeys.forUnion(earlier.keys, later.keys),
                Math.min(earlier.minSequence, later.minSequence),
                Math.max(earlier.maxSequence, later.maxSequence),
                later.end);
        int count = 0;
        int i = 0;
        int j = 0;
        while (i < earlier.count() && j < later.count()) {
            int order = Long.compare(merged.wordOf(earlier, i), merged.wordOf(later, j));
            if (order == 0) {
                earlierReader.moveTo(i);
                laterReader.moveTo(j);
                order = earlierReader.compareKey(laterReader);
            }
            if (order < 0) {
                merged.set(count++, earlier, i++);
            } else if (order > 0) {
                merged.set(count++, later, j++);
            } else if (earlierReader.sequence < laterReader.sequence) {
                i++;
            } else {
                j++;
            }
        }
        while (i < earlier.count()) {
            merged.set(count++, earlier, i++);
        }
        while (j < later.count()) {
            merged.set(count++, later, j++);
        }
        return merged.truncate(count);
    }

    private long wordOf(SortedRecords source, int index) {
        return keys == null || source.keys == null ? 0 : source.keys.getFor(keys, index);
    }

    private void set(int index, SortedRecords source, int sourceIndex) {
        offsets[index] = source.offsets[sourceIndex];
        if (keys != null) {
            keys.set(index, wordOf(source, sourceIndex));
        }
    }
}
