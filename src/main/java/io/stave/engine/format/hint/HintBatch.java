package io.stave.engine.format.hint;

import io.stave.engine.format.segment.KeyEntry;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import org.agrona.collections.IntArrayList;

/**
 * Hint entries of any number of segments on the heap, each with the fingerprint of its key and a number by which the
 * caller identifies its segment. Not thread-safe.
 *
 * <pre>
 *   -16                -8      -4        0
 *   +------------------+-------+---------+-------
 *   | fingerprint high | low   | segment | entry …
 *   +------------------+-------+---------+-------
 * </pre>
 */
@SuppressWarnings("ByteBufferBackingArray") // whole heap buffers, so their array offset is 0
public final class HintBatch {

    private static final int HIGH = -16;
    private static final int LOW = -8;
    private static final int SEGMENT = -4;
    private static final int PREFIX_LENGTH = -HIGH;
    private static final int INITIAL_BYTES = 1 << 10;
    private static final int INITIAL_ENTRIES = 16;

    private final HintCursor cursor = new HintCursor();
    private ByteBuffer entries = HintFormat.allocate(INITIAL_BYTES);
    private int[] positions = new int[INITIAL_ENTRIES];
    private int end;
    private int count;

    public HintBatch() {}

    /** Adds a copy of an entry, which must be on the heap. */
    public void add(KeyEntry entry, long high, int low, int segment) {
        int at = end + PREFIX_LENGTH;
        end = at + HintFormat.entryLength(entry.flags(), entry.keyLength());
        if (end > entries.capacity()) {
            entries = HintFormat.allocate(end + end / 2).put(0, entries, 0, at - PREFIX_LENGTH);
        }
        if (count == positions.length) {
            positions = Arrays.copyOf(positions, count + count / 2 + 1);
        }
        entries.putLong(at + HIGH, high).putInt(at + LOW, low).putInt(at + SEGMENT, segment);
        if (entry instanceof HintCursor encoded) {
            System.arraycopy(encoded.buffer().array(), encoded.position(), entries.array(), at, end - at);
        } else {
            HintFormat.putEntry(entries, at, entry);
        }
        positions[count++] = at;
    }

    public int count() {
        return count;
    }

    /** The bytes that the added entries take in a hint's blocks. */
    public int entryBytes() {
        return end - count * PREFIX_LENGTH;
    }

    /** Returns a shared cursor positioned at an entry. */
    public HintCursor entry(int index) {
        cursor.set(entries, positions[index]);
        return cursor;
    }

    public long high(int index) {
        return entries.getLong(positions[index] + HIGH);
    }

    public int low(int index) {
        return entries.getInt(positions[index] + LOW);
    }

    public int segment(int index) {
        return entries.getInt(positions[index] + SEGMENT);
    }

    /** Loads an entry's fields into the CPU cache. The caller must consume the meaningless result. */
    public int prefetch(int index) {
        int at = positions[index];
        return entries.array()[at + HIGH] + entries.array()[at + HintFormat.ENTRY_HEADER_LENGTH];
    }

    /** Turns an entry into a tombstone with the same key, sequence, offset and record length. */
    public void toTombstone(int index) {
        HintFormat.toTombstone(entries, positions[index]);
    }

    /** Makes an entry describe a copy of its record. */
    public void relocate(int index, int segment, int offset, int length) {
        entries.putInt(positions[index] + SEGMENT, segment);
        HintFormat.relocate(entries, positions[index], offset, length);
    }

    /** Removes entries, keeping the order of the rest. */
    public void remove(BitSet indexes) {
        int retained = 0;
        for (int i = 0; i < count; i++) {
            if (!indexes.get(i)) {
                positions[retained++] = positions[i];
            }
        }
        count = retained;
    }

    /** Removes all entries but keeps the memory. */
    public void clear() {
        end = 0;
        count = 0;
    }

    /** Removes all entries and frees their memory. */
    public void free() {
        clear();
        entries = HintFormat.allocate(INITIAL_BYTES);
        positions = new int[INITIAL_ENTRIES];
        cursor.set(entries, 0); // it refers to the old buffer
    }

    /**
     * Puts the entries in key order, and keeps only the highest sequence of each key. This is a natural merge sort, so
     * entries from k sorted runs take only 1 + log k comparisons each.
     *
     * @param step runs after each comparison
     */
    public void mergeRuns(Runnable step) {
        IntArrayList ends = new IntArrayList();
        for (int i = 1; i <= count; i++) {
            if (i == count || HintFormat.compareKeys(entries, positions[i - 1], positions[i]) >= 0) {
                ends.addInt(i);
            }
            step.run();
        }
        int[] spare = new int[ends.size() > 1 ? count : 0];
        while (ends.size() > 1) {
            IntArrayList mergedEnds = new IntArrayList();
            count = 0;
            for (int run = 0; run < ends.size(); run += 2) {
                int from = run == 0 ? 0 : ends.getInt(run - 1);
                merge(from, ends.getInt(run), ends.getInt(Math.min(run + 1, ends.size() - 1)), spare, step);
                mergedEnds.addInt(count);
            }
            int[] merged = spare;
            spare = positions;
            positions = merged;
            ends = mergedEnds;
        }
    }

    /** Appends the union of two adjacent runs to {@code target}, at {@link #count}. */
    private void merge(int from, int middle, int to, int[] target, Runnable step) {
        int left = from;
        int right = middle;
        while (left < middle && right < to) {
            int a = positions[left];
            int b = positions[right];
            int order = HintFormat.compareKeys(entries, a, b);
            boolean first = order == 0 ? HintFormat.sequence(entries, a) > HintFormat.sequence(entries, b) : order < 0;
            target[count++] = first ? a : b;
            left += order <= 0 ? 1 : 0;
            right += order >= 0 ? 1 : 0;
            step.run();
        }
        int rest = middle - left + to - right;
        System.arraycopy(positions, left < middle ? left : right, target, count, rest);
        count += rest;
    }
}
