package io.stave.engine.range;

import java.io.IOException;
import java.util.Arrays;
import java.util.Collection;

/**
 * Merges sorted runs into one walk that shows each key once, with its newest record. A binary heap whose top is the run
 * with the next key. Not thread-safe.
 */
public final class MergedKeys {

    private static final byte[] NONE = {};

    private final Bounds bounds;
    private final KeyRun[] heap;
    private int size;

    private byte[] key = NONE;
    private int segment;
    private int offset;
    private int length;
    private long sequence;
    private boolean tombstone;
    private long expiry;

    MergedKeys(Bounds bounds, Collection<? extends KeyRun> runs) throws IOException {
        this.bounds = bounds;
        this.heap = new KeyRun[runs.size()];
        for (KeyRun run : runs) {
            if (run.seek(bounds)) {
                heap[size++] = run;
            }
        }
        for (int i = size / 2 - 1; i >= 0; i--) {
            sink(i);
        }
    }

    /** Goes to the next key; false if there is none within the bounds. */
    boolean next() throws IOException {
        if (size == 0) {
            return false;
        }
        KeyRun top = heap[0];
        key = Arrays.copyOfRange(top.bytes(), top.keyAt, top.keyAt + top.keyLength);
        if (bounds.isBehind(key)) {
            size = 0;
            return false;
        }
        sequence = 0;
        do {
            if (top.sequence > sequence) {
                take(top);
            }
            if (!top.next()) {
                heap[0] = heap[--size];
            }
            sink(0);
            top = heap[0];
        } while (size > 0 && top.compareKey(key) == 0);
        return true;
    }

    private void take(KeyRun newer) {
        segment = newer.segment;
        offset = newer.offset;
        length = newer.length;
        sequence = newer.sequence;
        tombstone = newer.tombstone;
        expiry = newer.expiry;
    }

    private void sink(int from) throws IOException {
        KeyRun run = heap[from];
        int at = from;
        for (int child = 2 * at + 1; child < size; child = 2 * at + 1) {
            if (child + 1 < size && isBefore(heap[child + 1], heap[child])) {
                child++;
            }
            if (!isBefore(heap[child], run)) {
                break;
            }
            heap[at] = heap[child];
            at = child;
        }
        heap[at] = run;
    }

    private boolean isBefore(KeyRun one, KeyRun other) throws IOException {
        int order = one.compareKey(other);
        return bounds.descending() ? order > 0 : order < 0;
    }

    /** The present key, in an array of its own. */
    public byte[] key() {
        return key;
    }

    /** The handle of the segment that holds the newest record of the key. */
    public int segment() {
        return segment;
    }

    /** The offset of that record in the segment. */
    public int offset() {
        return offset;
    }

    /** The length of that record. */
    public int length() {
        return length;
    }

    /** Its sequence. */
    public long sequence() {
        return sequence;
    }

    /** Whether it is a tombstone. */
    public boolean tombstone() {
        return tombstone;
    }

    /** Its expiry in epoch milliseconds, or {@link io.stave.segment.RecordFormat#NO_EXPIRY}. */
    public long expiry() {
        return expiry;
    }
}
