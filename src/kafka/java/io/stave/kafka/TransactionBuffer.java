package io.stave.kafka;

import java.util.Arrays;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The writes of one Kafka transaction, by stored key, on the heap.
 *
 * <p>A {@link Cursor} shows one point in time without a copy: writes are numbered, and an overwritten one is kept if an
 * open cursor may need it. A commit replaces the buffer instead of clearing it, so cursors outlive commits.
 *
 * <p>The store's lock guards it.
 */
final class TransactionBuffer {

    // Object sizes with compressed references.
    private static final int NODE_BYTES = 40;
    private static final int WRITE_BYTES = 32;
    private static final int ARRAY_HEADER_BYTES = 16;

    /**
     * A put, or a delete if the value is null.
     *
     * @param previous an earlier write of the same key that a cursor may need
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared or modified
    record Write(
            byte[] key,
            byte @Nullable [] value,
            long serial,
            @Nullable Write previous) {

        /** Applications may modify the arrays that they get. */
        byte @Nullable [] copyOfValue() {
            return value == null ? null : value.clone();
        }

        private long bytes() {
            return WRITE_BYTES + arrayBytes(value);
        }
    }

    private final TreeMap<byte[], Write> writes = new TreeMap<>(Arrays::compareUnsigned);
    private final Predicate<byte[]> stored;
    private long serial;
    private long newestCursorSerial;
    private int openCursors;
    private boolean countsKeys;
    private long addedKeys;
    private long bytes;

    /** {@code stored} tells whether a key exists without the buffer. */
    TransactionBuffer(Predicate<byte[]> stored) {
        this.stored = stored;
    }

    /** Takes ownership of the key, and copies the value. */
    void put(byte[] key, byte @Nullable [] value) {
        byte[] copy = value == null ? null : value.clone();
        writes.compute(key, (same, old) -> replace(old == null ? key : old.key(), copy, old));
    }

    private Write replace(byte[] key, byte @Nullable [] value, @Nullable Write old) {
        if (countsKeys) {
            addedKeys += Boolean.compare(value != null, old == null ? stored.test(key) : old.value() != null);
        }
        Write kept = old;
        while (kept != null && (openCursors == 0 || kept.serial() > newestCursorSerial)) {
            bytes -= kept.bytes();
            kept = kept.previous();
        }
        Write write = new Write(key, value, ++serial, kept);
        bytes += write.bytes() + (old == null ? NODE_BYTES + arrayBytes(key) : 0);
        return write;
    }

    private static long arrayBytes(byte @Nullable [] array) {
        return array == null ? 0 : ARRAY_HEADER_BYTES + ((array.length + 7L) & -8);
    }

    @Nullable
    Write get(byte[] key) {
        return writes.get(key);
    }

    /** The last write of each key. */
    Collection<Write> writes() {
        return writes.values();
    }

    boolean isEmpty() {
        return writes.isEmpty();
    }

    /** The heap that the writes take. */
    long bytes() {
        return bytes;
    }

    /** The change in the number of keys. That costs a lookup per key, so it is counted only from the first call on. */
    long addedKeys() {
        if (!countsKeys) {
            addedKeys = writes().stream()
                    .mapToLong(write -> Boolean.compare(write.value() != null, stored.test(write.key())))
                    .sum();
            countsKeys = true;
        }
        return addedKeys;
    }

    Cursor cursor(Selection selection) {
        openCursors++;
        newestCursorSerial = serial;
        return new Cursor(selection);
    }

    /** The selected writes, deletes included, as they were when it was opened. */
    final class Cursor {

        private final Selection selection;
        private final long lastSerial = serial;
        private @Nullable Write head;

        private Cursor(Selection selection) {
            this.selection = selection;
            byte[] to = selection.to();
            if (selection.forward()) {
                head = find(writes.ceilingEntry(selection.from()));
            } else {
                head = find(to == null ? writes.lastEntry() : writes.lowerEntry(to));
            }
        }

        /** The current write, or null at the end. */
        @Nullable
        Write head() {
            return head;
        }

        void advance() {
            head = head == null ? null : find(after(head.key()));
        }

        private Map.@Nullable Entry<byte[], Write> after(byte[] key) {
            return selection.forward() ? writes.higherEntry(key) : writes.lowerEntry(key);
        }

        private @Nullable Write find(Map.@Nullable Entry<byte[], Write> first) {
            for (Map.Entry<byte[], Write> entry = first;
                    entry != null && selection.withinBounds(entry.getKey());
                    entry = after(entry.getKey())) {
                Write write = entry.getValue();
                while (write != null && write.serial() > lastSerial) {
                    write = write.previous();
                }
                if (write != null && selection.filter().test(write.key())) {
                    return write;
                }
            }
            return null;
        }

        /** Must be called once. */
        void close() {
            openCursors--;
        }
    }
}
