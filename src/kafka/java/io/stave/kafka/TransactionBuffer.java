package io.stave.kafka;

import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The writes of one Kafka transaction, by stored key, on the heap.
 *
 * <p>A {@link Cursor} shows one point in time without a copy: writes are numbered, and an overwritten one is kept if an
 * open cursor may need it. A commit replaces the buffer instead of clearing it, so cursors outlive commits.
 *
 * <p>Scans do not slow down as deletes accumulate: a cursor walks only the puts, and runs of deleted stored keys are
 * remembered as {@link ShadowedRanges}.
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

    // The last write of each key is in one of these two.
    private final TreeMap<byte[], Write> puts = new TreeMap<>(Arrays::compareUnsigned);
    private final TreeMap<byte[], Write> deletes = new TreeMap<>(Arrays::compareUnsigned);

    private final ShadowedRanges shadowed = new ShadowedRanges();
    private final Set<Cursor> cursors = new LinkedHashSet<>();
    private final Predicate<byte[]> stored;
    private long serial;
    private long newestCursorSerial;
    private long lastUndeleteSerial;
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
        (value == null ? deletes : puts)
                .compute(
                        key,
                        (same, old) -> old != null
                                ? replace(old.key(), copy, old)
                                : replace(key, copy, takeOpposite(key, copy)));
    }

    /** Removes the put that a delete replaces, or the reverse. */
    private @Nullable Write takeOpposite(byte[] key, byte @Nullable [] value) {
        Write old = (value == null ? puts : deletes).remove(key);
        if (old != null && value == null) {
            cursors.forEach(cursor -> cursor.retain(old));
        } else if (old != null) {
            lastUndeleteSerial = serial + 1;
        }
        return old;
    }

    private Write replace(byte[] key, byte @Nullable [] value, @Nullable Write old) {
        if (countsKeys) {
            addedKeys += Boolean.compare(value != null, old == null ? stored.test(key) : old.value() != null);
        }
        Write kept = old;
        while (kept != null && (cursors.isEmpty() || kept.serial() > newestCursorSerial)) {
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
        Write put = puts.get(key);
        return put != null ? put : deletes.get(key);
    }

    /** The last write of each key. */
    Stream<Write> writes() {
        return Stream.concat(puts.values().stream(), deletes.values().stream());
    }

    boolean isEmpty() {
        return puts.isEmpty() && deletes.isEmpty();
    }

    /** The heap that the writes take. */
    long bytes() {
        return bytes;
    }

    /** The change in the number of keys. That costs a lookup per key, so it is counted only from the first call on. */
    long addedKeys() {
        if (!countsKeys) {
            addedKeys = writes().mapToLong(write -> Boolean.compare(write.value() != null, stored.test(write.key())))
                    .sum();
            countsKeys = true;
        }
        return addedKeys;
    }

    Cursor cursor(Selection selection) {
        newestCursorSerial = serial;
        Cursor cursor = new Cursor(selection);
        cursors.add(cursor);
        return cursor;
    }

    /** The buffer as it was when this was opened: the selected puts in order, and which stored keys are deleted. */
    final class Cursor {

        private final Selection selection;
        private final long lastSerial = serial;

        /** The puts after the head whose keys have been deleted since. */
        private final TreeMap<byte[], Write> retained;

        private @Nullable Write head;
        private int nextCandidate;

        /** Saves the lookup for the stored keys before it. Null after the last delete. */
        private @Nullable Write nextDelete;

        private Cursor(Selection selection) {
            this.selection = selection;
            this.retained = new TreeMap<>(selection::compare);
            this.nextDelete = after(deletes, null);
            this.head = putAfter(null);
        }

        /** The current put, or null at the end. */
        @Nullable
        Write head() {
            return head;
        }

        void advance() {
            head = head == null ? null : putAfter(head.key());
        }

        private @Nullable Write putAfter(byte @Nullable [] key) {
            List<byte[]> candidates = selection.candidates();
            Write found = null;
            if (candidates != null) {
                while (found == null && nextCandidate < candidates.size()) {
                    found = selected(get(candidates.get(nextCandidate++)));
                }
                return found;
            }
            byte[] limit = retained.isEmpty() ? null : retained.firstKey();
            for (Write put = after(puts, key);
                    put != null && (limit == null || selection.compare(put.key(), limit) < 0);
                    put = after(puts, put.key())) {
                found = selected(put);
                if (found != null) {
                    return found;
                }
            }
            return limit == null ? null : retained.remove(limit);
        }

        /** Returns the next write within the bounds, or the first one if the key is null. */
        private @Nullable Write after(NavigableMap<byte[], Write> writes, byte @Nullable [] key) {
            Map.Entry<byte[], Write> next;
            if (selection.forward()) {
                next = key == null ? writes.ceilingEntry(selection.from()) : writes.higherEntry(key);
            } else {
                byte[] bound = key == null ? selection.to() : key;
                next = bound == null ? writes.lastEntry() : writes.lowerEntry(bound);
            }
            return next != null && selection.withinBounds(next.getKey()) ? next.getValue() : null;
        }

        private @Nullable Write visible(@Nullable Write last) {
            Write write = last;
            while (write != null && write.serial() > lastSerial) {
                write = write.previous();
            }
            return write;
        }

        private @Nullable Write selected(@Nullable Write last) {
            Write write = visible(last);
            return write != null && write.value() != null && selection.filter().test(write.key()) ? write : null;
        }

        private void retain(Write last) {
            if (head != null && selection.compare(last.key(), head.key()) > 0 && selection.withinBounds(last.key())) {
                Write put = selected(last);
                if (put != null) {
                    retained.put(put.key(), put);
                }
            }
        }

        /** Whether a stored key is deleted. The calls must follow the order of the selection. */
        boolean isDeleted(byte[] key) {
            if (lastUndeleteSerial <= lastSerial) {
                if (nextDelete == null || selection.compare(key, nextDelete.key()) < 0) {
                    return false;
                }
                nextDelete = after(deletes, key);
            }
            Write write = visible(get(key));
            return write != null && write.value() == null;
        }

        /** Returns the last key that may be skipped along with this one, or null if none is known. */
        byte @Nullable [] shadowedUpTo(byte[] key) {
            return shadowed.end(key, selection.forward(), lastSerial);
        }

        /** Tells later cursors that they may skip all stored keys within these inclusive bounds. */
        void markShadowed(byte[] first, byte[] last) {
            shadowed.add(first, last, lastSerial);
        }

        void close() {
            cursors.remove(this);
        }
    }
}
