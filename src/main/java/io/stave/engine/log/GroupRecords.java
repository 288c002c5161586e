package io.stave.engine.log;

import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyRange;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.Overlay;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The records of a {@code WriteGroup}: their bytes as they go to the file, and an index of their keys. The memory is on
 * the heap and is reused for later groups. Between groups a buffer that has grown is only weakly reachable, so a busy
 * store rarely allocates one and an idle store keeps none.
 *
 * <p>The buffer begins with space for a sync marker. Checksums are filled in when the records are appended, because
 * they depend on the offset.
 *
 * <p>Guarded by the lock of the write queue while the group gathers. Nothing is added once the leader has taken the
 * group, so that it may read without the lock while others decide conditions by it.
 */
public final class GroupRecords {

    /** The most bytes of a buffer that writes are gathered in. */
    public static final int CAPACITY = 1 << 20;

    /** The bytes of a new buffer: small, because many groups may queue up behind a slow force. */
    private static final int FIRST_CAPACITY = 16 * 1024;

    /** Where the first record begins: behind the space for a sync marker. */
    public static final int FIRST = RecordFormat.HEADER_LENGTH;

    /** The number of records that a new index has space for. */
    private static final int FIRST_COUNT = 16;

    /** An index of more records is replaced instead of emptied, which is faster. */
    private static final int LONGEST_EMPTIED = 64 * 1024;

    /** No record. */
    static final int NONE = -1;

    /** Stands in {@link #flags} for a tombstone. */
    private static final byte TOMBSTONE = -1;

    /** The buffer in which every group starts. */
    private final ByteBuffer initial;

    /** The largest buffer so far. */
    private WeakReference<ByteBuffer> largest;

    private int largestCapacity;

    private ByteBuffer buffer;

    /**
     * The same bytes for all other threads, because the leader moves the limit of {@link #buffer} while they decide
     * conditions.
     */
    private ByteBuffer records;

    private int end = FIRST;
    private final KeyRange key = new KeyRange();

    private int count;
    private int puts;
    private long hintBytes;
    private long lastSequence;
    private boolean severalTogether;
    private boolean blob;

    // For each record: where it begins in the buffer, its length, and the flags and fingerprint for the keydir.
    private int[] at;
    private int[] length;
    private byte[] flags;
    private long[] high;
    private int[] low;

    // A hash table with chains: the newest record of each bucket, and for each record the next one of its bucket. It
    // holds the newest record of each key only, so that searches stay short however often one key was written.
    private int[] newest;
    private int[] next;

    /** Whether an {@link Overlay} uses the index, so that readers may still look into it and it must not be reused. */
    private boolean lent;

    /** What to add to a position in the buffer to get the offset in the segment. */
    private long segmentOffset;

    public GroupRecords() {
        this(ByteBuffer.allocate(FIRST_CAPACITY).order(ByteOrder.LITTLE_ENDIAN));
    }

    private GroupRecords(ByteBuffer initial) {
        int capacity = FIRST_COUNT;
        this.initial = initial;
        largest = new WeakReference<>(initial);
        largestCapacity = initial.capacity();
        buffer = initial.clear();
        records = buffer.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        at = new int[capacity];
        length = new int[capacity];
        flags = new byte[capacity];
        high = new long[capacity];
        low = new int[capacity];
        next = new int[capacity];
        newest = buckets(capacity);
    }

    private static int[] buckets(int capacity) {
        int[] buckets = new int[Integer.highestOneBit(2 * capacity)];
        Arrays.fill(buckets, NONE);
        return buckets;
    }

    /** Whether {@code bytes} more fit below {@code limit}. */
    public boolean hasRoom(long bytes, int limit) {
        return end + bytes <= CAPACITY && (count == 0 || end + bytes <= limit);
    }

    /** Makes space for records. If there is no memory for it, nothing has changed. */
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
        byte[] longerFlags = Arrays.copyOf(flags, capacity);
        long[] longerHigh = Arrays.copyOf(high, capacity);
        int[] longerLow = Arrays.copyOf(low, capacity);
        int[] longerNext = Arrays.copyOf(next, capacity);
        int[] emptyNewest = buckets(capacity);
        // All or nothing: there may have been no memory for one of them.
        at = longerAt;
        length = longerLength;
        flags = longerFlags;
        high = longerHigh;
        low = longerLow;
        next = longerNext;
        newest = emptyNewest;
        for (int i = 0; i < count; i++) {
            index(i);
        }
    }

    /**
     * Adds a record for which there is space. If its value cannot be read, nothing was added.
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
        // Nothing below can fail.
        at[count] = end;
        length[count] = record.recordLength();
        flags[count] = record.isPut() ? (byte) record.locationFlags() : TOMBSTONE;
        high[count] = record.high;
        low[count] = record.low;
        index(count++);
        end = recordEnd;
        puts += record.isPut() ? 1 : 0;
        severalTogether |= continues;
        blob |= record.kind == RecordFormat.BLOB;
        hintBytes += HintWriter.bytesFor(record.key.length(), record.expires());
        lastSequence = sequence;
    }

    /** Puts record {@code i} at the front of its bucket, and removes an older one of the same key. */
    private void index(int i) {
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

    /** Assigns consecutive sequences to all records, for a large request that was copied before they were known. */
    public void number(long firstSequence) {
        buffer.clear(); // an append that failed may have left its limit anywhere
        for (int i = 0; i < count; i++) {
            RecordFormat.putSequence(records, at[i], firstSequence + i);
        }
        lastSequence = firstSequence + count - 1;
    }

    /** Returns the same memory without records, for another group. */
    public GroupRecords emptied() {
        if (lent || count > LONGEST_EMPTIED) {
            GroupRecords fresh = new GroupRecords(initial);
            fresh.largest = largest;
            fresh.largestCapacity = largestCapacity;
            return fresh;
        }
        if (buffer.capacity() > FIRST_CAPACITY) {
            use(initial);
            key.at(records, 0, 0); // or it would keep the large buffer reachable
        }
        for (int i = 0; i < count; i++) {
            newest[bucket(high[i])] = NONE;
        }
        buffer.clear();
        end = FIRST;
        count = 0;
        puts = 0;
        hintBytes = 0;
        severalTogether = false;
        blob = false;
        return this;
    }

    /** The newest record of a key, or {@link #NONE}. */
    public int find(long keyHigh, int keyLow) {
        for (int i = newest[bucket(keyHigh)]; i != NONE; i = next[i]) {
            if (high[i] == keyHigh && low[i] == keyLow) {
                return i;
            }
        }
        return NONE;
    }

    /**
     * Returns what these records change, for readers to see all at once (I5). No merge touches the active segment, so
     * the locations hold as long as the overlay is in place.
     *
     * @param segment the handle of the segment that they were appended to
     */
    public Overlay changes(int segment) {
        lent = true;
        return (keyHigh, keyLow, into) -> {
            int i = find(keyHigh, keyLow);
            if (i == NONE) {
                return Overlay.Answer.UNKNOWN;
            }
            if (isTombstone(i)) {
                return Overlay.Answer.ABSENT;
            }
            into.segment = segment;
            into.offset = offset(i);
            into.length = length[i];
            into.flags = flags[i];
            return Overlay.Answer.PRESENT;
        };
    }

    public int count() {
        return count;
    }

    public int puts() {
        return puts;
    }

    /** Whether several of the records must become visible together. */
    public boolean hasBatch() {
        return severalTogether;
    }

    /** Whether one of the records refers to a blob. */
    public boolean hasBlob() {
        return blob;
    }

    /** The bytes that the records add to the hint of their segment. */
    long hintBytes() {
        return hintBytes;
    }

    public long lastSequence() {
        return lastSequence;
    }

    /** Sync marker and records. The leader moves position and limit. */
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

    /** Bytes of all records, sync marker not included. */
    public int bytes() {
        return end - FIRST;
    }

    /** Tells at which offset of the segment position 0 of the buffer comes to lie. */
    void appendedAt(long offset) {
        segmentOffset = offset;
    }

    /** Where record {@code i} lies in its segment. */
    public int offset(int i) {
        return (int) (at[i] + segmentOffset);
    }

    /** Where record {@code i} begins in the buffer. */
    int at(int i) {
        return at[i];
    }

    /** The length of record {@code i}. */
    public int length(int i) {
        return length[i];
    }

    public long high(int i) {
        return high[i];
    }

    public int low(int i) {
        return low[i];
    }

    public boolean isTombstone(int i) {
        return flags[i] == TOMBSTONE;
    }

    public long sequence(int i) {
        return RecordFormat.sequence(records, at[i]);
    }

    /** When the value of record {@code i} expires, in epoch milliseconds; {@link RecordFormat#NO_EXPIRY} if never. */
    public long expiry(int i) {
        boolean expires = (RecordFormat.flags(records, at[i]) & RecordFormat.EXPIRY) != 0;
        return expires ? RecordFormat.expiry(records, at[i]) : RecordFormat.NO_EXPIRY;
    }

    /** The key of record {@code i}, valid until the next call; the leader only. */
    public Key key(int i) {
        int recordFlags = RecordFormat.flags(records, at[i]);
        return key.at(records, RecordFormat.keyOffset(at[i], recordFlags), RecordFormat.keyLength(records, at[i]));
    }

    /** The blob that record {@code i} refers to, or null if it holds its value. */
    @Nullable
    public BlobReference blob(int i) {
        if (isTombstone(i) || (flags[i] & Location.BLOB) == 0) {
            return null;
        }
        int recordFlags = RecordFormat.flags(records, at[i]);
        int value = RecordFormat.valueOffset(at[i], recordFlags, RecordFormat.keyLength(records, at[i]));
        return BlobReference.decode(records, value, RecordFormat.valueLength(records, at[i]));
    }
}
