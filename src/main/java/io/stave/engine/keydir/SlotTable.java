package io.stave.engine.keydir;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The hash table of one stripe, using ordered linear probing (O. Amble and D. E. Knuth, "Ordered hash tables", 1974).
 *
 * <pre>
 *    0                       8           12          16                      24
 *   +-----------------------+-----------+-----------+-----------------------+
 *   |  fingerprint, high    | fp., low  |  segment  | offset, length, flags |
 *   +-----------------------+-----------+-----------+-----------------------+
 * </pre>
 *
 * A slot is empty if its first word is zero. Occupied slots are sorted by that word. They all share the stripe bits,
 * which include the sign, so signed comparison is safe. Each entry is at or to the right of its home slot, with no
 * empty slot in between. The home slot is monotonic in the fingerprint, so a probe stops at the first empty or greater
 * slot. A miss is thus as cheap as a hit, and resizing is a single left-to-right copy. Probes do not wrap around:
 * entries pushed past the last home slot go into an overflow area, the tail.
 *
 * <p>During recovery, a parallel column holds 8 more bytes per slot: the record's sequence and tombstone bit.
 *
 * <p>Slots are addressed by byte offset ({@code at}), a multiple of {@link TableSizing#SLOT}. There is one writer at a
 * time. Concurrent readers may see any mix of old and new bytes, which {@link Stripe} then discards, so {@link #search}
 * must terminate and stay in bounds on arbitrary data.
 */
final class SlotTable {

    /** The table of an empty stripe. */
    static final SlotTable EMPTY = new SlotTable(0, 0, ByteBuffer.allocate(0), null);

    /** The table of a closed stripe. */
    static final SlotTable CLOSED = new SlotTable(0, 0, ByteBuffer.allocate(0), null);

    /** The number of leading fingerprint bits that select the stripe. */
    static final int STRIPE_BITS = 8;

    private static final int SLOT = TableSizing.SLOT;
    private static final int LOW = Long.BYTES;
    private static final int SEGMENT = Long.BYTES + Integer.BYTES;
    private static final int PACKED = Long.BYTES + Integer.BYTES + Integer.BYTES;
    private static final int SEQUENCE = Long.BYTES;

    /** The usual cache line size. */
    private static final int LINE = 64;

    private static final VarHandle LONG = MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
    private static final VarHandle INT = MethodHandles.byteBufferViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

    final int slots;

    /** The number of home slots. The remaining slots form the tail. */
    final int homes;

    private final int end;
    private final ByteBuffer buffer;
    private final @Nullable ByteBuffer sequences;

    private SlotTable(int slots, int homes, ByteBuffer buffer, @Nullable ByteBuffer sequences) {
        this.slots = slots;
        this.homes = homes;

        this.end = slots * SLOT;
        this.buffer = buffer;
        this.sequences = sequences;
    }

    /**
     * Returns the offset of the slot with this fingerprint, or the bitwise complement of its insertion point.
     *
     * <p>This method and the slot accessors may be called without the lock.
     */
    int search(long high, int low) {
        int at = home(high);
        for (; at < end; at += SLOT) {
            long there = high(at);
            if (there == high) {
                if (low(at) == low) {
                    return at;
                }
            } else if (there == 0 || there > high) {
                break;
            }
        }
        return ~at;
    }

    /** Touches the cache lines that a search for this fingerprint usually needs. The result is meaningless. */
    long prefetch(long high) {
        int at = home(high);
        return at + 3 * LINE < end ? high(at) + high(at + LINE) + high(at + 2 * LINE) + sequence(at) : 0;
    }

    int low(int at) {
        return (int) INT.get(buffer, at + LOW);
    }

    int segment(int at) {
        return (int) INT.get(buffer, at + SEGMENT);
    }

    long packed(int at) {
        return (long) LONG.get(buffer, at + PACKED);
    }

    /** Returns the first occupied slot at or after {@code at}, or -1. */
    int nextOccupied(int at) {
        for (int i = at; i < end; i += SLOT) {
            if (high(i) != 0) {
                return i;
            }
        }
        return -1;
    }

    /** Returns the first empty slot at or after {@code at}, or -1. */
    int gap(int at) {
        for (int i = at; i < end; i += SLOT) {
            if (high(i) == 0) {
                return i;
            }
        }
        return -1;
    }

    /**
     * Returns the first slot at or after {@code at} that is empty or in its home position, which is where a backward
     * shift stops.
     */
    int runEnd(int at) {
        for (int i = at; i < end; i += SLOT) {
            long there = high(i);
            if (there == 0 || home(there) == i) {
                return i;
            }
        }
        return end;
    }

    long sequence(int at) {
        ByteBuffer column = sequences;
        return column == null ? 0 : (long) LONG.get(column, at / SLOT * SEQUENCE);
    }

    void set(int at, long high, int low, int segment, long packed, long sequence) {
        LONG.set(buffer, at, high);
        INT.set(buffer, at + LOW, low);
        setLocation(at, segment, packed, sequence);
    }

    void setLocation(int at, int segment, long packed, long sequence) {
        INT.set(buffer, at + SEGMENT, segment);
        LONG.set(buffer, at + PACKED, packed);
        if (sequences != null) {
            LONG.set(sequences, at / SLOT * SEQUENCE, sequence);
        }
    }

    /** Copies the slots in {@code [from, until)} to {@code to}. The ranges may overlap. */
    void move(int from, int until, int to) {
        int bytes = until - from;
        buffer.put(to, buffer, from, bytes);
        if (sequences != null) {
            sequences.put(to / SLOT * SEQUENCE, sequences, from / SLOT * SEQUENCE, bytes / SLOT * SEQUENCE);
        }
    }

    /**
     * Returns a copy with {@code newSlots} slots, of which {@code tail} are overflow slots. The tail is extended if the
     * entries need it.
     *
     * @param keepSequences whether to copy the sequence column
     * @param keepTombstones whether to copy slots that have the tombstone bit
     */
    SlotTable copy(int newSlots, int tail, boolean keepSequences, boolean keepTombstones, TableMemory memory) {
        int newHomes = newSlots - tail;
        SlotTable copy = allocate(newSlots, newHomes, keepSequences, memory);
        int reach = copyTo(copy, keepTombstones);
        if (reach > newSlots) {
            copy.retire(memory);
            copy = allocate(TableSizing.slotsFor(reach), newHomes, keepSequences, memory);
            copyTo(copy, keepTombstones);
        }
        return copy;
    }

    /** Copies all slots verbatim, unless {@code target} is too small. */
    boolean copySlotsTo(ByteBuffer target) {
        if (target.capacity() < end) {
            return false;
        }
        target.put(0, buffer, 0, end);
        return true;
    }

    /** Returns a view without the sequence column, which the caller must retire through this table. */
    SlotTable withoutSequences() {
        return new SlotTable(slots, homes, buffer, null);
    }

    /** Visits the locations that have any of these flags. There must be no concurrent writes. */
    void forEach(int flags, Location into, Consumer<Location> visitor) {
        for (int at = 0; at < end; at += SLOT) {
            if (high(at) != 0 && (packed(at) & flags) != 0) {
                into.set(segment(at), packed(at));
                visitor.accept(into);
            }
        }
    }

    /** See {@link CompactKeydir#forEachEntry}. There must be no concurrent writes. */
    void forEachEntry(Location into, CompactKeydir.EntryVisitor visitor) {
        int count = end / SLOT;
        int stride = (int) (count * 0.618) + 1;
        while (count > 0
                && BigInteger.valueOf(stride).gcd(BigInteger.valueOf(count)).intValue() != 1) {
            stride++;
        }
        for (int i = 0, slot = 0; i < count; i++, slot = (slot + stride) % count) {
            int at = slot * SLOT;
            if (high(at) != 0) {
                into.set(segment(at), packed(at));
                visitor.visit(high(at), low(at), into);
            }
        }
    }

    void retire(TableMemory memory) {
        TableSizing.retire(buffer, memory);
        retireSequences(memory);
    }

    void retireSequences(TableMemory memory) {
        if (sequences != null) {
            TableSizing.retire(sequences, memory);
        }
    }

    /** The memory footprint in bytes. */
    long bytes() {
        return buffer.capacity() + (sequences == null ? 0L : sequences.capacity());
    }

    static SlotTable allocate(int slots, int homes, boolean withSequences, TableMemory memory) {
        ByteBuffer buffer = TableSizing.allocate(slots, SLOT, memory);
        if (!withSequences) {
            return new SlotTable(slots, homes, buffer, null);
        }
        try {
            return new SlotTable(slots, homes, buffer, TableSizing.allocate(slots, SEQUENCE, memory));
        } catch (Throwable e) {
            TableSizing.retire(buffer, memory);
            throw e;
        }
    }

    /** Copies the entries that fit into an empty table. Returns the number of slots needed for all of them. */
    private int copyTo(SlotTable target, boolean keepTombstones) {
        int next = 0;
        for (int at = 0; at < end; at += SLOT) {
            long high = high(at);
            if (high == 0 || (!keepTombstones && RecordOrder.isTombstone(sequence(at)))) {
                continue;
            }
            int to = Math.max(next, homeSlot(high, target.homes));
            next = to + 1;
            if (to < target.slots) {
                target.copySlot(to * SLOT, this, at, high);
            }
        }
        return next;
    }

    private void copySlot(int at, SlotTable source, int from, long high) {
        LONG.set(buffer, at, high);
        LONG.set(buffer, at + LOW, (long) LONG.get(source.buffer, from + LOW)); // also copies the segment
        LONG.set(buffer, at + PACKED, source.packed(from));
        if (sequences != null) {
            LONG.set(sequences, at / SLOT * SEQUENCE, source.sequence(from));
        }
    }

    long high(int at) {
        return (long) LONG.get(buffer, at);
    }

    private int home(long high) {
        return homeSlot(high, homes) * SLOT;
    }

    /**
     * Maps the 32 bits after the stripe bits to a home slot by multiply-shift, which is monotonic and preserves
     * uniformity.
     */
    static int homeSlot(long high, int homes) {
        return (int) ((((high << STRIPE_BITS) >>> Integer.SIZE) * homes) >>> Integer.SIZE);
    }
}
