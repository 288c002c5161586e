package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Sorts the entries of hints by the unsigned bytes of their keys, as many as fit into {@link #MOST} bytes.
 *
 * <p>A multikey quicksort: it compares seven bytes of the keys at a time, stored beside the positions of the entries,
 * and the next seven only if these are equal. Not thread-safe.
 */
public final class HintSorter {

    /**
     * The memory for entries, their places, and what is compared, in bytes: 16 MiB, or less in a heap that could not
     * give several times as much in one piece.
     */
    public static final int MOST =
            (int) Math.min(HintSorter.MAX_RUN, Runtime.getRuntime().maxMemory() / 16);

    /** {@link #MOST} in any but a small heap. */
    public static final int MAX_RUN = 16 << 20;

    /** The memory that sorting takes for each entry, in addition to the entry itself. */
    public static final int PER_ENTRY = Integer.BYTES + Long.BYTES;

    /**
     * Bytes of a key that are compared at a time. The lowest byte of the word is their number, or one more if the key
     * goes on.
     */
    private static final int STEP = Long.BYTES - 1;

    private static final int FEW = 12;

    private ByteBuffer entries = allocate(1 << 12);
    private int[] places = new int[64];
    private long[] words = new long[64];
    private int end;
    private int count;
    private long random = ThreadLocalRandom.current().nextLong();
    private final HintCursor cursor = new HintCursor();

    /** Without an entry; it takes memory as entries come. */
    public HintSorter() {}

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /**
     * Adds an entry; the parameters are those of {@link HintWriter#add}.
     *
     * @return false if there is no space for it; {@link #clear} makes some
     */
    public boolean add(
            int kind,
            int flags,
            long sequence,
            long recordOffset,
            int recordLength,
            long expiry,
            ByteBuffer key,
            int keyPosition,
            int keyLength) {
        int kept = flags & HintFormat.EXPIRY;
        int length = HintFormat.entryLength(kept, keyLength);
        if (!reserve(length)) {
            return false;
        }
        HintFormat.putEntry(entries, end, kind, kept, sequence, (int) recordOffset, recordLength, keyLength);
        if (kept != 0) {
            HintFormat.putExpiry(entries, end, expiry);
        }
        entries.put(HintFormat.keyPosition(end, kept), key, keyPosition, keyLength);
        places[count++] = end;
        end += length;
        return true;
    }

    /** Adds a copy of an entry; returns false as the other one. */
    public boolean add(HintCursor entry) {
        int length = HintFormat.entryLength(entry.flags(), entry.keyLength());
        if (!reserve(length)) {
            return false;
        }
        entries.put(end, entry.buffer(), entry.position(), length);
        places[count++] = end;
        end += length;
        return true;
    }

    private boolean reserve(int length) {
        if (end + length + (count + 1L) * PER_ENTRY + Long.BYTES > MOST) {
            return false;
        }
        grow(length);
        return true;
    }

    /** Words are read eight bytes at a time, so there is always that much behind the last key. */
    private void grow(int length) {
        int wanted = end + length + Long.BYTES;
        if (wanted > entries.capacity()) {
            entries = allocate(Math.max(wanted, Math.min(MOST, 2 * entries.capacity())))
                    .put(0, entries, 0, end);
        }
        if (count == places.length) {
            places = Arrays.copyOf(places, 2 * count);
        }
    }

    /** How many entries there are. */
    public int count() {
        return count;
    }

    /** Sorts the entries by key; entries of one key stay in the order in which they were added. */
    public void sort() {
        if (words.length < count) {
            words = new long[places.length];
        }
        int common = common();
        load(0, count, common);
        sort(0, count, common);
    }

    /** Returns how many bytes all keys have in common at the beginning; these need not be compared. */
    private int common() {
        int common = count == 0 ? 0 : HintFormat.keyLength(entries, places[0]);
        byte[] bytes = entries.array();
        int first = count == 0 ? 0 : keyAt(places[0]);
        for (int i = 1; i < count && common > 0; i++) {
            int at = keyAt(places[i]);
            int most = Math.min(common, HintFormat.keyLength(entries, places[i]));
            int differs = Arrays.mismatch(bytes, first, first + most, bytes, at, at + most);
            common = differs < 0 ? most : differs;
        }
        return common;
    }

    /** Puts the entries in the order of their records in the segment. */
    void sortByOffset() {
        if (words.length < count) {
            words = new long[places.length];
        }
        for (int i = 0; i < count; i++) {
            words[i] = (long) HintFormat.offset(entries, places[i]) << Integer.SIZE | places[i];
        }
        Arrays.sort(words, 0, count);
        for (int i = 0; i < count; i++) {
            places[i] = (int) words[i];
        }
    }

    /** Drops the entries of records from an offset on; only as long as nothing was sorted. */
    void dropFrom(long offset) {
        int kept = 0;
        int keptEnd = 0;
        for (int i = 0; i < count; i++) {
            int place = places[i];
            if (Integer.toUnsignedLong(HintFormat.offset(entries, place)) < offset) {
                int length = length(i);
                entries.put(keptEnd, entries, place, length);
                places[kept++] = keptEnd;
                keptEnd += length;
            }
        }
        count = kept;
        end = keptEnd;
    }

    /** The bytes of the entry at an index. */
    int length(int index) {
        int place = places[index];
        return HintFormat.entryLength(HintFormat.flags(entries, place), HintFormat.keyLength(entries, place));
    }

    /** How many bytes of its key it takes to tell the entry at an index, but not the first, from the one before. */
    int separator(int index) {
        int place = keyAt(places[index]);
        int before = keyAt(places[index - 1]);
        int length = HintFormat.keyLength(entries, places[index]);
        int same = Arrays.mismatch(
                entries.array(),
                before,
                before + HintFormat.keyLength(entries, places[index - 1]),
                entries.array(),
                place,
                place + length);
        return same < 0 ? length : Math.min(same + 1, length);
    }

    private int keyAt(int place) {
        return HintFormat.keyPosition(place, HintFormat.flags(entries, place));
    }

    /** The entry at an index; the same object stands for each in turn. */
    public HintCursor entry(int index) {
        cursor.set(entries, places[index]);
        return cursor;
    }

    /** Whether the next entry in order has the same key; what {@link #entry} gave stays as it is. */
    public boolean isRepeated(int index) {
        return index + 1 < count && compare(places[index], places[index + 1], 0) == 0;
    }

    /** Forgets all entries and keeps the memory. */
    public void clear() {
        end = 0;
        count = 0;
    }

    /** Returns the bytes of a key from {@code depth} on, as a number that compares as the keys do. */
    private long word(int place, int depth) {
        int left = HintFormat.keyLength(entries, place) - depth;
        if (left <= 0) {
            return Long.MIN_VALUE;
        }
        int at = keyAt(place) + depth;
        long next = Long.reverseBytes(entries.getLong(at)) & (-1L << (Long.SIZE - Byte.SIZE * Math.min(left, STEP)));
        return (next | Math.min(left, STEP + 1)) ^ Long.MIN_VALUE;
    }

    /** Whether the keys with this word end within it. */
    private static boolean ends(long word) {
        return (word & 0xFF) <= STEP;
    }

    private void load(int from, int to, int depth) {
        for (int i = from; i < to; i++) {
            words[i] = word(places[i], depth);
        }
    }

    /** Sorts a range of entries whose keys are equal up to {@code depth}, and whose words are loaded from there. */
    private void sort(int from, int to, int depth) {
        int low = from;
        int high = to;
        int at = depth;
        while (high - low > FEW) {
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
            // The loop goes on with the largest of the three parts. The others have at most half of the entries, so the
            // recursion is no deeper than the logarithm of their number.
            if (equal >= less - low && equal >= high - more) {
                sort(low, less, at);
                sort(more, high, at);
                if (ends(pivot)) {
                    Arrays.sort(places, less, more);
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
        insert(low, high, at);
    }

    private void sortEqual(int from, int to, int depth, long word) {
        if (ends(word)) {
            Arrays.sort(places, from, to);
        } else if (to - from > 1) {
            load(from, to, depth + STEP);
            sort(from, to, depth + STEP);
        }
    }

    /** The median of three entries that nobody can predict, so that nobody can choose keys that make sorting slow. */
    private long pivot(int low, int high) {
        long a = words[any(low, high)];
        long b = words[any(low, high)];
        long c = words[any(low, high)];
        return Math.max(Math.min(a, b), Math.min(Math.max(a, b), c));
    }

    private int any(int low, int high) {
        random = random * 6364136223846793005L + 1442695040888963407L;
        return low + (int) (((random >>> 33) * (high - low)) >>> 31);
    }

    private void swap(int i, int j) {
        long word = words[i];
        words[i] = words[j];
        words[j] = word;
        int place = places[i];
        places[i] = places[j];
        places[j] = place;
    }

    private void insert(int from, int to, int depth) {
        for (int i = from + 1; i < to; i++) {
            long word = words[i];
            int place = places[i];
            int j = i;
            while (j > from && isBefore(word, place, words[j - 1], places[j - 1], depth)) {
                words[j] = words[j - 1];
                places[j] = places[j - 1];
                j--;
            }
            words[j] = word;
            places[j] = place;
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
