package io.stave.server.service;

import io.stave.server.service.ServiceException.Reason;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A range of the 16,384 slots among which keys are spread. A cluster of several shards gives each of them a range. The
 * slot of a key is that of Redis Cluster: CRC-16 of the key, or of the part between its first braces.
 *
 * @param from the first
 * @param to the one behind the last
 */
public record Slots(int from, int to) {

    /** How many there are. */
    public static final int COUNT = 16_384;

    /** Where a replica keeps which slots it has; all if there is no such record. */
    public static final Key KEY = Key.ofServers("slots");

    /** All of them. */
    public static final Slots ALL = new Slots(0, COUNT);

    /** What {@link #of} says of a record that belongs to the service, and lies in no slot. */
    public static final int NO_SLOT = -1;

    private static final int POLYNOMIAL = 0x1021;
    private static final int BITS = 16;
    private static final int[] TABLE = new int[1 << Byte.SIZE];

    static {
        for (int i = 0; i < TABLE.length; i++) {
            int sum = i << BITS - Byte.SIZE;
            for (int bit = 0; bit < Byte.SIZE; bit++) {
                sum = (sum & 1 << BITS - 1) == 0 ? sum << 1 : sum << 1 ^ POLYNOMIAL;
            }
            TABLE[i] = sum & 0xFFFF;
        }
    }

    /** {@return the slot of a key, or of that which a record is about} */
    public static int of(Key key) {
        Key subject = key.subject();
        byte[] stored = subject.stored();
        return subject.isOfService() ? NO_SLOT : of(stored, stored.length - subject.length(), stored.length);
    }

    private static int of(byte[] bytes, int from, int to) {
        int first = from;
        int end = to;
        int open = find(bytes, '{', from, to);
        int close = find(bytes, '}', open, to);
        if (close < to && close > open + 1) {
            first = open + 1;
            end = close;
        }
        int sum = 0;
        for (int i = first; i < end; i++) {
            sum = (sum << Byte.SIZE ^ TABLE[(sum >>> BITS - Byte.SIZE ^ bytes[i]) & 0xFF]) & 0xFFFF;
        }
        return sum & COUNT - 1;
    }

    private static int find(byte[] bytes, char wanted, int from, int to) {
        int place = from;
        while (place < to && bytes[place] != wanted) {
            place++;
        }
        return place;
    }

    /**
     * {@return the slot of all keys of a transaction, or {@link #NO_SLOT} if it has none}
     *
     * @throws ServiceException if there are several
     */
    public static int of(Transaction transaction) {
        int[] slot = {NO_SLOT};
        transaction.forEachKey(key -> slot[0] = same(slot[0], key));
        return slot[0];
    }

    /** Likewise of some keys. */
    public static int of(List<Key> keys) {
        int slot = NO_SLOT;
        for (Key key : keys) {
            slot = same(slot, key);
        }
        return slot;
    }

    private static int same(int slot, Key key) {
        int next = of(key);
        if (slot != NO_SLOT && next != NO_SLOT && next != slot) {
            throw new ServiceException(
                    Reason.CROSS_SLOT,
                    "in a cluster of several shards, keys that are used together have to lie in one slot: give them "
                            + "the same part in braces, as in {user7}name and {user7}mail");
        }
        return Math.max(slot, next);
    }

    /** {@return whether a slot is one of these; records of the service are everywhere} */
    public boolean has(int slot) {
        return slot == NO_SLOT || slot >= from && slot < to;
    }

    /** {@return whether a key lies in one of these} */
    public boolean has(Key key) {
        return equals(ALL) || has(of(key));
    }

    /** {@return whether all keys of a transaction lie in them} */
    public boolean has(Transaction transaction) {
        if (equals(ALL)) {
            return true;
        }
        boolean[] all = {true};
        transaction.forEachKey(key -> all[0] &= has(of(key)));
        return all[0];
    }

    /** {@return what is left without some at the end or the beginning, maybe none; null if they are not there} */
    @Nullable
    Slots without(Slots given) {
        if (given.from >= given.to || given.from < from || given.to > to) {
            return null;
        }
        return given.to == to ? new Slots(from, given.from) : given.from == from ? new Slots(given.to, to) : null;
    }

    /** {@return how many there are} */
    public int count() {
        return to - from;
    }

    /** As they are stored. */
    public byte[] encode() {
        return ByteBuffer.allocate(2 * Integer.BYTES).putInt(from).putInt(to).array();
    }

    /** Reads the record {@link #KEY}. */
    public static Slots of(@Nullable Value record) {
        return record == null ? ALL : decode(ByteBuffer.wrap(record.bytes()));
    }

    public static Slots decode(ByteBuffer stored) {
        return new Slots(stored.getInt(), stored.getInt());
    }

    @Override
    public String toString() {
        return count() == 0 ? "none" : from + "-" + (to - 1);
    }
}
