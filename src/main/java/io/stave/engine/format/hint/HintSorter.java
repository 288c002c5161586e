package io.stave.engine.format.hint;

import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.lock.Platform;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Sorts up to {@link #MAX_BYTES} bytes of hint entries by key, in unsigned byte order.
 *
 * <p>This is a multikey quicksort. It compares seven key bytes at a time, cached in an array parallel to the entry
 * positions, and loads the next seven only on a tie. Not thread-safe.
 */
@SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer, so its array offset is 0
public final class HintSorter {

    /** The memory budget for entries, positions and sort words: 16 MiB, or less in a small heap. */
    public static final int MAX_BYTES =
            (int) Math.min(HintSorter.MAX_RUN, Runtime.getRuntime().maxMemory() / 16);

    /** The value of {@link #MAX_BYTES} unless the heap is small. */
    public static final int MAX_RUN = 16 << 20;

    /** The sorting overhead per entry, in bytes. */
    public static final int PER_ENTRY = Integer.BYTES + Long.BYTES;

    /** Key bytes per sort word. The word's low byte holds their count, plus one if the key continues. */
    private static final int STEP = Long.BYTES - 1;

    private static final int INSERTION_SORT_THRESHOLD = 12;

    private ByteBuffer entries = allocate(1 << 12);
    private int[] positions = new int[64];
    private long[] words = new long[64];
    private int end;
    private int count;
    private long random = Platform.randomLong();
    private final HintCursor cursor = new HintCursor();

    public HintSorter() {}

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Adds a copy of an entry. Returns false if the sorter is full. */
    public boolean add(KeyEntry entry) {
        int length = HintFormat.entryLength(entry.flags(), entry.keyLength());
        if (!reserve(length)) {
            return false;
        }
        HintFormat.putEntry(entries, end, entry);
        positions[count++] = end;
        end += length;
        return true;
    }

    private boolean reserve(int length) {
        if (end + length + (count + 1L) * PER_ENTRY + Long.BYTES > MAX_BYTES) {
            return false;
        }
        grow(length);
        return true;
    }

    /** Keeps eight spare bytes after the last key, because words are loaded eight bytes at a time. */
    private void grow(int length) {
        int wanted = end + length + Long.BYTES;
        if (wanted > entries.capacity()) {
            entries = allocate(Math.max(wanted, Math.min(MAX_BYTES, 2 * entries.capacity())))
                    .put(0, entries, 0, end);
        }
        if (count == positions.length) {
            positions = Arrays.copyOf(positions, 2 * count);
        }
    }

    public int count() {
        return count;
    }

    /** Sorts the entries by key. The sort is stable. */
    public void sort() {
        if (words.length < count) {
            words = new long[positions.length];
        }
        int common = commonPrefixLength();
        load(0, count, common);
        if (!isAscending()) { // as the keys of a log or a time series are
            sort(0, count, common);
        }
    }

    private boolean isAscending() {
        for (int i = 1; i < count; i++) {
            if (words[i - 1] >= words[i]) {
                return false;
            }
        }
        return true;
    }

    /** Returns the length of the prefix shared by all keys, which comparisons can skip. */
    private int commonPrefixLength() {
        int common = count == 0 ? 0 : HintFormat.keyLength(entries, positions[0]);
        byte[] bytes = entries.array();
        int first = count == 0 ? 0 : keyAt(positions[0]);
        for (int i = 1; i < count && common > 0; i++) {
            int at = keyAt(positions[i]);
            int maxBytes = Math.min(common, HintFormat.keyLength(entries, positions[i]));
            int differs = Arrays.mismatch(bytes, first, first + maxBytes, bytes, at, at + maxBytes);
            common = differs < 0 ? maxBytes : differs;
        }
        return common;
    }

    /** Sorts the entries by record offset. */
    void sortByOffset() {
        if (words.length < count) {
            words = new long[positions.length];
        }
        for (int i = 0; i < count; i++) {
            words[i] = (long) HintFormat.offset(entries, positions[i]) << Integer.SIZE | positions[i];
        }
        Arrays.sort(words, 0, count);
        for (int i = 0; i < count; i++) {
            positions[i] = (int) words[i];
        }
    }

    /** Drops the entries for records at or after {@code offset}. Valid only before sorting. */
    void dropFrom(long offset) {
        int retained = 0;
        int retainedEnd = 0;
        for (int i = 0; i < count; i++) {
            int place = positions[i];
            if (Integer.toUnsignedLong(HintFormat.offset(entries, place)) < offset) {
                int length = length(i);
                entries.put(retainedEnd, entries, place, length);
                positions[retained++] = retainedEnd;
                retainedEnd += length;
            }
        }
        count = retained;
        end = retainedEnd;
    }

    /** The encoded length of an entry. */
    private int length(int index) {
        int place = positions[index];
        return HintFormat.entryLength(HintFormat.flags(entries, place), HintFormat.keyLength(entries, place));
    }

    private int keyAt(int place) {
        return HintFormat.keyPosition(place, HintFormat.flags(entries, place));
    }

    /** Returns a shared cursor positioned at an entry. */
    public HintCursor entry(int index) {
        cursor.set(entries, positions[index]);
        return cursor;
    }

    /** Whether the next entry has the same key. Does not move the cursor returned by {@link #entry}. */
    public boolean isRepeated(int index) {
        return index + 1 < count && compare(positions[index], positions[index + 1], 0) == 0;
    }

    /** Removes all entries but keeps the memory. */
    public void clear() {
        end = 0;
        count = 0;
    }

    /** Packs the key bytes at {@code depth} into a long that sorts like the key. */
    private long word(int place, int depth) {
        int left = HintFormat.keyLength(entries, place) - depth;
        if (left <= 0) {
            return Long.MIN_VALUE;
        }
        int at = keyAt(place) + depth;
        long next = Long.reverseBytes(entries.getLong(at)) & (-1L << (Long.SIZE - Byte.SIZE * Math.min(left, STEP)));
        return (next | Math.min(left, STEP + 1)) ^ Long.MIN_VALUE;
    }

    /** Whether the key ends within this word. */
    private static boolean ends(long word) {
        return (word & 0xFF) <= STEP;
    }

    private void load(int from, int to, int depth) {
        for (int i = from; i < to; i++) {
            words[i] = word(positions[i], depth);
        }
    }

    /**
     * Sorts a range of entries that share their first {@code depth} key bytes. Their words must be loaded for that
     * depth.
     */
    private void sort(int from, int to, int depth) {
        int low = from;
        int high = to;
        int at = depth;
        while (high - low > INSERTION_SORT_THRESHOLD) {
            long pivot = pivot(low, high);
            int less = low;
            int more = high;
            for (int i = low; i < more; ) {
                if (words[i] < pivot) {
                    swap(less++, i++);
                } else if (words[i] > pivot) {
                    swap(i, --more);
                } else {
                    i++;
                }
            }
            int equal = more - less;
            // Loop on the largest of the three partitions and recurse into the others, which bounds the recursion depth
            // to log n.
            if (equal >= less - low && equal >= high - more) {
                sort(low, less, at);
                sort(more, high, at);
                if (ends(pivot)) {
                    Arrays.sort(positions, less, more);
                    return;
                }
                low = less;
                high = more;
                at += STEP;
                load(low, high, at);
            } else {
                sortEqual(less, more, at, pivot);
                if (less - low > high - more) {
                    sort(more, high, at);
                    high = less;
                } else {
                    sort(low, less, at);
                    low = more;
                }
            }
        }
        insertionSort(low, high, at);
    }

    private void sortEqual(int from, int to, int depth, long word) {
        if (ends(word)) {
            Arrays.sort(positions, from, to);
        } else if (to - from > 1) {
            load(from, to, depth + STEP);
            sort(from, to, depth + STEP);
        }
    }

    /** Returns the median of three pseudorandom entries, to avoid quadratic behavior on patterned keys. */
    private long pivot(int low, int high) {
        long a = words[randomIndex(low, high)];
        long b = words[randomIndex(low, high)];
        long c = words[randomIndex(low, high)];
        return Math.max(Math.min(a, b), Math.min(Math.max(a, b), c));
    }

    private int randomIndex(int low, int high) {
        random = random * 6364136223846793005L + 1442695040888963407L;
        return low + (int) (((random >>> 33) * (high - low)) >>> 31);
    }

    private void swap(int i, int j) {
        long word = words[i];
        words[i] = words[j];
        words[j] = word;
        int place = positions[i];
        positions[i] = positions[j];
        positions[j] = place;
    }

    private void insertionSort(int from, int to, int depth) {
        for (int i = from + 1; i < to; i++) {
            long word = words[i];
            int place = positions[i];
            int j = i;
            while (j > from && isBefore(word, place, words[j - 1], positions[j - 1], depth)) {
                words[j] = words[j - 1];
                positions[j] = positions[j - 1];
                j--;
            }
            words[j] = word;
            positions[j] = place;
        }
    }

    private boolean isBefore(long word, int place, long otherWord, int otherPlace, int depth) {
        if (word != otherWord) {
            return word < otherWord;
        }
        int order = ends(word) ? 0 : compare(place, otherPlace, depth + STEP);
        return order == 0 ? place < otherPlace : order < 0;
    }

    private int compare(int place, int other, int depth) {
        int at = keyAt(place);
        int otherAt = keyAt(other);
        byte[] bytes = entries.array();
        return Arrays.compareUnsigned(
                bytes,
                at + depth,
                at + HintFormat.keyLength(entries, place),
                bytes,
                otherAt + depth,
                otherAt + HintFormat.keyLength(entries, other));
    }
}
