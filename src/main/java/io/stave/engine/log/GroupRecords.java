package io.stave.engine.log;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.segments.Overlay;
import io.stave.internal.Bounds;
import java.io.UncheckedIOException;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The serialized records of one group commit ({@code WriteGroup}), with an index by key. The heap memory is reused for
 * later groups. Between groups, a buffer that has grown is only weakly reachable, so a busy store rarely allocates and
 * an idle one retains nothing.
 *
 * <p>The buffer starts with room for a sync marker. Checksums depend on the file offset and are filled in at append
 * time.
 *
 * <p>Guarded by the write queue's lock while the group gathers. It is immutable once the leader has taken the group, so
 * the leader reads it without the lock while other threads evaluate conditions against it.
 */
public final class GroupRecords {

    /** The maximum size of a gathering buffer, in bytes. */
    public static final int CAPACITY = 1 << 20;

    /** The size of a new buffer. Small, because many groups can queue up behind a slow fsync. */
    private static final int INITIAL_CAPACITY = 16 * 1024;

    /** Position of the first record, after the room for a sync marker. */
    public static final int FIRST = RecordFormat.HEADER_LENGTH;

    /** The capacity of a new index, in records. */
    private static final int INITIAL_INDEX_SIZE = 16;

    /** Above this many records, replacing the index is faster than clearing it. */
    private static final int MAX_REUSED_INDEX_SIZE = 64 * 1024;

    /** No record. */
    static final int NONE = -1;

    /** In {@link #flags}, marks the tombstone of a key that a drop or its expiry has made absent before. */
    private static final byte PURGE = -1;

    /** A drop that record {@code index} begins. */
    public record Dropped(int index, Bounds range) {}

    /** The buffer in which every group starts. */
    private final ByteBuffer initial;

    /** The largest buffer so far. */
    private WeakReference<ByteBuffer> largest;

    private int largestCapacity;

    private ByteBuffer buffer;

    /**
     * A second view for all other threads, because the leader changes the limit of {@link #buffer} while they evaluate
     * conditions.
     */
    private ByteBuffer records;

    private int end = FIRST;
    private final KeySlice key = new KeySlice();

    private int count;
    private int puts;
    private long hintBytes;
    private long dropBytes;
    private long lastSequence;
    private boolean containsBatch;
    private boolean blob;
    private boolean dropRecords;
    private final ArrayList<Dropped> dropped = new ArrayList<>(0);

    // Per record: its position in the buffer, its length, its kind, and its keydir flags and fingerprint.
    private int[] at;
    private int[] length;
    private RecordKind[] kinds;
    private byte[] flags;
    private long[] high;
    private int[] low;

    // A chained hash table: the head of each bucket, and the successor of each record. It holds only the latest record
    // of each key, so chains stay short for hot keys.
    private int[] newest;
    private int[] next;

    private final Savepoint savepoint = new Savepoint();

    private boolean lent;

    /** The memory of the buffer if that is not on the heap. */
    private @Nullable Mapping offHeap;

    /** The segment offset that corresponds to position 0 of the buffer. */
    private long segmentOffset;

    public GroupRecords() {
        this(ByteBuffer.allocate(INITIAL_CAPACITY).order(ByteOrder.LITTLE_ENDIAN));
    }

    private GroupRecords(ByteBuffer initial) {
        int capacity = INITIAL_INDEX_SIZE;
        this.initial = initial;
        largest = new WeakReference<>(initial);
        largestCapacity = initial.capacity();
        buffer = initial.clear();
        records = buffer.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        at = new int[capacity];
        length = new int[capacity];
        kinds = new RecordKind[capacity];
        flags = new byte[capacity];
        high = new long[capacity];
        low = new int[capacity];
        next = new int[capacity];
        newest = buckets(capacity);
    }

    /** Returns an instance that keeps {@code bytes} of records off-heap, or on the heap if there is no such memory. */
    public static GroupRecords offHeap(StoreDirectory directory, int bytes) {
        GroupRecords group = new GroupRecords();
        try {
            Mapping memory = directory.allocate((long) FIRST + bytes);
            group.offHeap = memory;
            group.use(memory.buffer().duplicate().order(ByteOrder.LITTLE_ENDIAN));
        } catch (UncheckedIOException e) {
            // The heap may still have room.
        }
        return group;
    }

    /** If so, the instance is not reused, and must be {@linkplain #free freed}. */
    public boolean isOffHeap() {
        return offHeap != null;
    }

    /** Frees the records of an off-heap instance. Its overlay stays valid. */
    public void free() {
        buffer = initial; // so that a late read cannot crash the JVM
        records = initial;
        key.at(initial, 0, 0);
        Objects.requireNonNull(offHeap).release();
    }

    private static int[] buckets(int capacity) {
        int[] buckets = new int[Integer.highestOneBit(2 * capacity)];
        Arrays.fill(buckets, NONE);
        return buckets;
    }

    /** Whether {@code bytes} more fit within {@code limit}. */
    public boolean hasRoom(long bytes, int limit) {
        return end + bytes <= CAPACITY && (count == 0 || end + bytes <= limit);
    }

    /** Ensures capacity for more records. Changes nothing if allocation fails. */
    public void reserve(int bytes, int more) {
        if (end + bytes > buffer.capacity()) {
            use(largerBuffer(end + bytes).put(0, records, 0, end));
        }
        if (count + more > at.length) {
            growIndex(Math.max(count + more, 2 * at.length));
        }
    }

    private ByteBuffer largerBuffer(int needed) {
        ByteBuffer reusable = largest.get();
        if (reusable != null && reusable.capacity() >= needed) {
            return reusable.clear();
        }
        // After a garbage collection, goes straight back to the previous size instead of doubling step by step.
        int previous = Math.min(largestCapacity, CAPACITY);
        int capacity = Math.max(Math.max(needed, previous), Math.min(2 * buffer.capacity(), CAPACITY));
        ByteBuffer larger = ByteBuffer.allocate(capacity).order(ByteOrder.LITTLE_ENDIAN);
        largest = new WeakReference<>(larger);
        largestCapacity = capacity;
        return larger;
    }

    private void use(ByteBuffer next) {
        records = next.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        buffer = next;
    }

    private void growIndex(int capacity) {
        int[] longerAt = Arrays.copyOf(at, capacity);
        int[] longerLength = Arrays.copyOf(length, capacity);
        RecordKind[] longerKinds = Arrays.copyOf(kinds, capacity);
        byte[] longerFlags = Arrays.copyOf(flags, capacity);
        long[] longerHigh = Arrays.copyOf(high, capacity);
        int[] longerLow = Arrays.copyOf(low, capacity);
        int[] longerNext = Arrays.copyOf(next, capacity);
        int[] emptyNewest = buckets(capacity);
        // Assign only after every allocation has succeeded.
        at = longerAt;
        length = longerLength;
        kinds = longerKinds;
        flags = longerFlags;
        high = longerHigh;
        low = longerLow;
        next = longerNext;
        newest = emptyNewest;
        for (int i = 0; i < count; i++) {
            index(i);
        }
    }

    /** Adds the records of one request, of at most {@code bytes} together. Adds none if it throws (I22). */
    public void addAll(List<? extends NewRecord> request, int bytes, long firstSequence) {
        int more = request.size();
        reserve(bytes, more);
        savepoint.save();
        try {
            for (int i = 0; i < more; i++) {
                add(request.get(i), firstSequence + i, i < more - 1);
            }
        } catch (RuntimeException | Error e) {
            savepoint.restore();
            throw e;
        }
    }

    /** The state before the request that is being added. Restoring it needs no memory. */
    private final class Savepoint {
        private int savedCount;
        private int savedPuts;
        private long savedHintBytes;
        private long savedDropBytes;
        private long savedSequence;
        private boolean savedBatch;

        void save() {
            savedCount = count;
            savedPuts = puts;
            savedHintBytes = hintBytes;
            savedDropBytes = dropBytes;
            savedSequence = lastSequence;
            savedBatch = containsBatch;
        }

        void restore() {
            count = savedCount;
            puts = savedPuts;
            hintBytes = savedHintBytes;
            dropBytes = savedDropBytes;
            lastSequence = savedSequence;
            containsBatch = savedBatch;
            end = count == 0 ? FIRST : at[count - 1] + length[count - 1];
            while (!dropped.isEmpty() && dropped.get(dropped.size() - 1).index >= count) {
                dropped.remove(dropped.size() - 1);
            }
            blob = false;
            dropRecords = false;
            Arrays.fill(newest, NONE); // the removed records may have unlinked older ones
            for (int i = 0; i < count; i++) {
                index(i);
                blob |= isBlob(i);
                dropRecords |= isDrop(i);
            }
        }
    }

    /**
     * Adds a record, for which capacity must have been reserved. If it throws, the instance must be discarded.
     *
     * @param continues whether the next record belongs to the same batch
     */
    public void add(NewRecord record, long sequence, boolean continues) {
        int recordFlags = record.flags() | (continues ? RecordFormat.CONTINUES : 0);
        RecordFormat.putHeader(
                records, end, record.kind, recordFlags, sequence, record.key.length(), record.valueLength);
        if (record.expires()) {
            RecordFormat.putExpiry(records, end, record.expiry);
        }
        int keyAt = RecordFormat.keyOffset(end, recordFlags);
        int recordEnd = keyAt + record.key.length();
        records.put(keyAt, record.key.array(), record.key.offset(), record.key.length());
        if (record.value != null) {
            records.put(recordEnd, record.value, record.valuePosition, record.valueLength);
            recordEnd += record.valueLength;
        }
        if (record.dropped != null) {
            dropped.add(new Dropped(count, record.dropped));
        }
        at[count] = end;
        length[count] = record.recordLength();
        kinds[count] = record.kind;
        flags[count] = record.purges ? PURGE : (byte) record.locationFlags();
        high[count] = record.high;
        low[count] = record.low;
        index(count++);
        end = recordEnd;
        puts += record.isPut() ? 1 : 0;
        containsBatch |= continues;
        blob |= record.kind == RecordKind.BLOB;
        dropRecords |= isDrop(count - 1);
        hintBytes += record.hintBytes();
        dropBytes += record.dropped == null ? 0 : record.recordLength();
        lastSequence = sequence;
    }

    /** Inserts record {@code i} at the head of its bucket, and unlinks any older record of the same key. */
    private void index(int i) {
        if (isDrop(i)) {
            return;
        }
        int bucket = bucket(high[i]);
        next[i] = newest[bucket];
        newest[bucket] = i;
        int before = i;
        for (int j = next[i]; j != NONE; j = next[j]) {
            if (high[j] == high[i] && low[j] == low[i]) {
                next[before] = next[j];
                return;
            }
            before = j;
        }
    }

    private int bucket(long keyHigh) {
        return (int) keyHigh & (newest.length - 1);
    }

    /** Assigns consecutive sequences to the records of a large request, which was copied before they were known. */
    public void number(long firstSequence) {
        buffer.clear(); // a failed append may have left the limit anywhere
        for (int i = 0; i < count; i++) {
            RecordFormat.putSequence(records, at[i], firstSequence + i);
        }
        lastSequence = firstSequence + count - 1;
    }

    /** Returns an empty instance that reuses this memory. */
    public GroupRecords emptied() {
        if (lent || count > MAX_REUSED_INDEX_SIZE) {
            GroupRecords fresh = new GroupRecords(initial);
            fresh.largest = largest;
            fresh.largestCapacity = largestCapacity;
            return fresh;
        }
        if (buffer.capacity() > INITIAL_CAPACITY) {
            use(initial);
            key.at(records, 0, 0); // otherwise it would keep the large buffer reachable
        }
        for (int i = 0; i < count; i++) {
            newest[bucket(high[i])] = NONE;
        }
        buffer.clear();
        end = FIRST;
        count = 0;
        puts = 0;
        hintBytes = 0;
        dropBytes = 0;
        containsBatch = false;
        blob = false;
        dropRecords = false;
        dropped.clear();
        return this;
    }

    /** Returns the index of a key's latest record, or {@link #NONE}. */
    public int find(long keyHigh, int keyLow) {
        for (int i = newest[bucket(keyHigh)]; i != NONE; i = next[i]) {
            if (high[i] == keyHigh && low[i] == keyLow) {
                return i;
            }
        }
        return NONE;
    }

    /**
     * Returns these records as an overlay, which makes them visible atomically (I5). Merges never touch the active
     * segment, so the locations stay valid while the overlay is installed.
     *
     * @param segment the handle of the segment that the records were appended to
     */
    public Overlay changes(int segment) {
        lent = true;
        return (keyHigh, keyLow, into) -> {
            int i = find(keyHigh, keyLow);
            if (i == NONE) {
                return Overlay.Result.UNKNOWN;
            }
            if (!isPut(i)) {
                return Overlay.Result.ABSENT;
            }
            into.segment = segment;
            into.offset = offset(i);
            into.length = length[i];
            into.flags = flags[i];
            return Overlay.Result.PRESENT;
        };
    }

    public int count() {
        return count;
    }

    /** Returns the first record from {@code i} on that belongs to a key, or {@link #count} if there is none. */
    public int nextKey(int i) {
        int found = i;
        while (dropRecords && found < count && isDrop(found)) {
            found++;
        }
        return found;
    }

    public int puts() {
        return puts;
    }

    /** Whether the group contains a batch of several records, which must become visible together. */
    public boolean hasBatch() {
        return containsBatch;
    }

    /** Whether one of the records refers to a blob. */
    public boolean hasBlob() {
        return blob;
    }

    /** The bytes that these records add to their segment's hint. */
    long hintBytes() {
        return hintBytes;
    }

    /** The total length of the records that begin a drop. */
    long dropBytes() {
        return dropBytes;
    }

    public long lastSequence() {
        return lastSequence;
    }

    /** The sync marker and the records. The leader changes its position and limit. */
    public ByteBuffer buffer() {
        return buffer;
    }

    /** Where the records end in the buffer. */
    int end() {
        return end;
    }

    /** The size of the largest buffer, in bytes. It is not affected by garbage collection. */
    public int capacity() {
        return largestCapacity;
    }

    /** The total size of the records, excluding the sync marker. */
    public int bytes() {
        return end - FIRST;
    }

    /** Sets the segment offset that corresponds to position 0 of the buffer. */
    void appendedAt(long offset) {
        segmentOffset = offset;
    }

    /** The offset of record {@code i} in its segment. */
    public int offset(int i) {
        return (int) (at[i] + segmentOffset);
    }

    /** The position of record {@code i} in the buffer. */
    int at(int i) {
        return at[i];
    }

    public int length(int i) {
        return length[i];
    }

    public long high(int i) {
        return high[i];
    }

    public int low(int i) {
        return low[i];
    }

    public boolean isPut(int i) {
        return kinds[i].isPut();
    }

    /** Whether record {@code i} begins or ends a drop, and so belongs to no key. */
    private boolean isDrop(int i) {
        return kinds[i].scope() == RecordKind.Scope.RANGE;
    }

    /** Whether record {@code i} changes a key for readers. The tombstones that finish a drop do not. */
    public boolean changesKey(int i) {
        return !isDrop(i) && flags[i] != PURGE;
    }

    /** Whether any record begins or ends a drop. */
    public boolean hasDropRecords() {
        return dropRecords;
    }

    /** The drops that begin in this group, in order. Must not be modified. */
    public List<Dropped> dropped() {
        return dropped;
    }

    /** Returns the drops that begin and end in this group, which has been appended to that segment. */
    public DropChanges dropChanges(long segmentId) {
        DropChanges changes = new DropChanges();
        for (int i = 0; i < count; i++) {
            if (isDrop(i)) {
                changes.add(records, at[i], segmentId, offset(i));
            }
        }
        return changes;
    }

    public long sequence(int i) {
        return RecordFormat.sequence(records, at[i]);
    }

    /** The expiry of record {@code i} in epoch milliseconds, or {@link RecordFormat#NO_EXPIRY}. */
    public long expiry(int i) {
        return RecordFormat.expiry(records, at[i]);
    }

    /** The key of record {@code i}, valid until the next call. Leader only. */
    public Key key(int i) {
        return key.at(records, RecordFormat.keyPosition(records, at[i]), RecordFormat.keyLength(records, at[i]));
    }

    /** Returns a copy of the key of record {@code i}. Unlike {@link #key}, it is not restricted to the leader. */
    public byte[] copyKey(int i) {
        byte[] copy = new byte[RecordFormat.keyLength(records, at[i])];
        records.get(RecordFormat.keyPosition(records, at[i]), copy);
        return copy;
    }

    /** Returns a record without its value. The key is a copy. */
    public KeyChange change(int i) {
        return new KeyChange(copyKey(i), !isPut(i), expiry(i), sequence(i));
    }

    /** Whether record {@code i} has this key, and not just its fingerprint. */
    public boolean hasKey(int i, KeyBytes wanted) {
        byte[] own = copyKey(i);
        return Arrays.equals(own, 0, own.length, wanted.array(), wanted.offset(), wanted.offset() + wanted.length());
    }

    public boolean isBlob(int i) {
        return kinds[i] == RecordKind.BLOB;
    }

    /** Returns a copy of the value of put {@code i}. */
    public byte[] copyValue(int i) {
        byte[] copy = new byte[RecordFormat.valueLength(records, at[i])];
        records.get(at[i] + length[i] - copy.length, copy);
        return copy;
    }

    /** The blob that record {@code i} refers to, or null if its value is inline. */
    @Nullable
    public BlobReference blob(int i) {
        if (!isBlob(i)) {
            return null;
        }
        int recordFlags = RecordFormat.flags(records, at[i]);
        int value = RecordFormat.valueOffset(at[i], recordFlags, RecordFormat.keyLength(records, at[i]));
        return BlobReference.decode(records, value, RecordFormat.valueLength(records, at[i]));
    }
}
