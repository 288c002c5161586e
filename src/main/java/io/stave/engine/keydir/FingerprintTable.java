package io.stave.engine.keydir;

import java.util.BitSet;
import java.util.concurrent.atomic.AtomicReferenceArray;

/**
 * An off-heap hash table from a fingerprint and a tag to a {@code long}. The entries of one fingerprint are sorted by
 * tag, so a lookup among many versions of a key takes logarithmic time.
 *
 * <p>Unlike a {@link CompactKeydir}, it suits any size and can be changed under a lock that writers wait for. It starts
 * as one small {@link TableBucket}, and splits a bucket that outgrows {@value #MAX_BUCKET_BYTES} bytes (extendible
 * hashing), so no change copies more than that. Only the versions of a single key cannot be split.
 *
 * <p>One thread at a time may change it. Lookups take no lock, but must keep {@link TableMemory#retire} from freeing
 * memory while they run.
 */
public final class FingerprintTable {

    /** The most that an entry takes in a table with more than a few pages, unless that grows quickly. */
    public static final int MAX_ENTRY_BYTES = 35;

    static final int MAX_BUCKET_BYTES = 256 << 10;

    /** A table with a single bucket of up to this size stays on the heap, where it costs least to create. */
    private static final int MAX_HEAP_BYTES = 16 << 10;

    /** One that grows quickly does so up to this size, since fresh off-heap pages take microseconds each. */
    private static final int MAX_QUICK_HEAP_BYTES = 512 << 10;

    /** The result of a lookup. */
    public static final class Found {
        public long tag;
        public long value;
    }

    /** Decides which entries survive when their bucket is rebuilt. */
    public interface Filter {
        Filter ALL = (tag, value) -> true;

        boolean keeps(long tag, long value);
    }

    private final TableMemory memory;
    private final Filter filter;
    private final long quickBytes;

    /** Indexed by the leading bits of a fingerprint. A bucket occupies all positions that begin with its prefix. */
    private volatile AtomicReferenceArray<TableBucket> directory = new AtomicReferenceArray<>(1);

    private volatile long bytes;
    private long count;
    private boolean usedMemory;

    /** Up to {@code quickBytes}, an entry may take twice as much memory, and costs about half as much time. */
    public FingerprintTable(TableMemory memory, Filter filter, long quickBytes) {
        this.quickBytes = quickBytes;
        this.memory = memory;
        this.filter = filter;
        TableBucket first = TableBucket.empty();
        directory.set(0, first);
        bytes = first.bytes();
    }

    /** Finds the entry of a fingerprint that has the lowest tag from {@code minTag} on. Thread-safe. */
    public boolean find(long high, int low, long minTag, Found out) {
        return bucket(high).find(CompactKeydir.nonZero(high), low, minTag, out);
    }

    /** Adds an entry, or replaces its value. If memory runs out, it throws and the table stays usable. */
    public void put(long high, int low, long tag, long value) {
        while (true) {
            TableBucket bucket = bucket(high);
            int before = bucket.count();
            if (bucket.put(CompactKeydir.nonZero(high), low, tag, value)) {
                count += bucket.count() - before;
                return;
            }
            rebuild(bucket, high);
        }
    }

    /** Adds an entry unless the fingerprint has one from {@code minTag} on, and returns whether it did. */
    public boolean putIfAbsent(long high, int low, long minTag, long tag, long value) {
        while (true) {
            TableBucket bucket = bucket(high);
            int before = bucket.count();
            if (bucket.putIfAbsent(CompactKeydir.nonZero(high), low, minTag, tag, value)) {
                count += bucket.count() - before;
                return bucket.count() > before;
            }
            rebuild(bucket, high);
        }
    }

    /** Removes an entry if it exists. */
    public void remove(long high, int low, long tag) {
        TableBucket bucket = bucket(high);
        if (bucket.remove(CompactKeydir.nonZero(high), low, tag)) {
            count--;
            if (bucket.isSparse()) {
                rebuild(bucket, high);
            }
        }
    }

    /**
     * Applies the filter to one bucket. A pass over the table begins at position 0.
     *
     * @return the position of the next bucket, or 0 after the last
     */
    public long purge(long position) {
        TableBucket bucket = bucket(position);
        rebuild(bucket, position);
        return (position | -1L >>> bucket.depth) + 1;
    }

    private TableBucket bucket(long high) {
        AtomicReferenceArray<TableBucket> buckets = directory;
        return buckets.get(index(high, Integer.numberOfTrailingZeros(buckets.length())));
    }

    private static int index(long high, int depth) {
        return depth == 0 ? 0 : (int) (high >>> (Long.SIZE - depth));
    }

    /** Replaces the bucket of a fingerprint with one or two that have room. Readers may go on using the old one. */
    private void rebuild(TableBucket old, long high) {
        BitSet kept = old.select(filter);
        int total = kept.cardinality();
        boolean quick = bytes < quickBytes;
        int heapBytes = quick && bytes < MAX_QUICK_HEAP_BYTES ? MAX_BUCKET_BYTES : old.depth == 0 ? MAX_HEAP_BYTES : 0;
        int middle = (long) total * MAX_ENTRY_BYTES > MAX_BUCKET_BYTES ? old.upperHalf() : 0;
        int lower = kept.get(0, middle).cardinality();
        if (middle == 0 || Math.min(lower, total - lower) < total / 4) {
            replace(high, old.copy(kept, old.depth, quick, heapBytes, memory));
        } else {
            deepen(old.depth + 1);
            BitSet lowerSlots = kept.get(0, middle);
            kept.clear(0, middle);
            TableBucket first = old.copy(lowerSlots, old.depth + 1, quick, heapBytes, memory);
            TableBucket second;
            try {
                second = old.copy(kept, old.depth + 1, quick, heapBytes, memory);
            } catch (RuntimeException | OutOfMemoryError e) {
                first.retire(memory);
                throw e;
            }
            long bit = Long.MIN_VALUE >>> old.depth;
            replace(high & ~bit, first);
            replace(high | bit, second);
        }
        account(-old.bytes(), -old.count());
        old.retire(memory);
    }

    private void deepen(int depth) {
        AtomicReferenceArray<TableBucket> buckets = directory;
        if (buckets.length() < 1 << depth) {
            AtomicReferenceArray<TableBucket> doubled = new AtomicReferenceArray<>(2 * buckets.length());
            for (int i = 0; i < doubled.length(); i++) {
                doubled.setPlain(i, buckets.get(i / 2));
            }
            directory = doubled;
        }
    }

    private void replace(long high, TableBucket bucket) {
        int positions = directory.length() >> bucket.depth;
        int first = index(high, bucket.depth) * positions;
        for (int i = first; i < first + positions; i++) {
            directory.set(i, bucket);
        }
        usedMemory |= !bucket.onHeap;
        account(bucket.bytes(), bucket.count());
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    private void account(long moreBytes, long moreEntries) {
        bytes += moreBytes;
        count += moreEntries;
    }

    public long count() {
        return count;
    }

    /** The memory in use. Thread-safe. */
    public long bytes() {
        return bytes;
    }

    /** Whether the table has always been so small that it need not be closed. */
    public boolean isOnHeap() {
        return !usedMemory;
    }

    /** Retires the memory. Must be called only once. */
    public void close() {
        AtomicReferenceArray<TableBucket> buckets = directory;
        for (int i = 0; i < buckets.length(); i += buckets.length() >> buckets.get(i).depth) {
            buckets.get(i).retire(memory);
        }
    }
}
