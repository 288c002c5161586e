package io.stave.server.service;

import io.stave.server.service.ServiceException.Reason;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A range of the 16,384 hash slots. Each shard of a cluster owns one range. As in Redis Cluster, a key's slot is the
 * CRC-16 of the key, or of the hash tag between its first braces.
 *
 * @param from the first slot, inclusive
 * @param to the end slot, exclusive
 */
public record Slots(int from, int to) {

    /** The total number of slots. */
    public static final int COUNT = 16_384;

    /** The record that stores a replica's range. If it is absent, the replica owns all slots. */
    public static final NamespacedKey KEY = NamespacedKey.clusterRecord("slots");

    /** The range of all slots. */
    public static final Slots ALL = new Slots(0, COUNT);

    /** The slot that {@link #of} returns for internal records that belong to none. */
    public static final int NO_SLOT = -1;

    private static final int POLYNOMIAL = 0x1021;
    private static final int BITS = 16;
    private static final int[] TABLE = new int[1 << Byte.SIZE];

    static {
        for (int i = 0; i < TABLE.length; i++) {
            int sum = i << (BITS - Byte.SIZE);
            for (int bit = 0; bit < Byte.SIZE; bit++) {
                sum = (sum & (1 << (BITS - 1))) == 0 ? sum << 1 : (sum << 1) ^ POLYNOMIAL;
            }
            TABLE[i] = sum & 0xFFFF;
        }
    }

    /** {@return the slot of a key or, for a per-key internal record, of its subject} */
    public static int of(NamespacedKey key) {
        NamespacedKey subject = key.subject();
        byte[] stored = subject.stored();
        return subject.isInternal() ? NO_SLOT : of(stored, stored.length - subject.length(), stored.length);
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
            sum = ((sum << Byte.SIZE) ^ TABLE[((sum >>> (BITS - Byte.SIZE)) ^ bytes[i]) & 0xFF]) & 0xFFFF;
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
     * {@return the common slot of a transaction's keys, or {@link #NO_SLOT} if none has a slot}
     *
     * @throws ServiceException if they span several slots
     */
    public static int of(ServiceTransaction transaction) {
        int[] slot = {NO_SLOT};
        transaction.forEachKey(key -> slot[0] = same(slot[0], key));
        return slot[0];
    }

    /** Returns the common slot of the keys, or throws. */
    public static int of(List<NamespacedKey> keys) {
        int slot = NO_SLOT;
        for (NamespacedKey key : keys) {
            slot = same(slot, key);
        }
        return slot;
    }

    private static int same(int slot, NamespacedKey key) {
        int next = of(key);
        if (slot != NO_SLOT && next != NO_SLOT && next != slot) {
            throw new ServiceException(
                    Reason.CROSS_SLOT,
                    "in a sharded cluster, keys used together must be in one slot: give them the same hash tag in braces, as in {user7}name and {user7}mail");
        }
        return Math.max(slot, next);
    }

    /** {@return whether the range contains a slot} Internal records are in every range. */
    public boolean has(int slot) {
        return slot == NO_SLOT || (slot >= from && slot < to);
    }

    /** {@return whether the range contains a key} */
    public boolean has(NamespacedKey key) {
        return equals(ALL) || has(of(key));
    }

    /** {@return whether the range contains all keys of a transaction} */
    public boolean has(ServiceTransaction transaction) {
        if (equals(ALL)) {
            return true;
        }
        boolean[] all = {true};
        transaction.forEachKey(key -> all[0] &= has(of(key)));
        return all[0];
    }

    /** {@return the possibly empty rest after removing a prefix or suffix, or null if {@code given} is neither} */
    @Nullable
    Slots without(Slots given) {
        if (given.from >= given.to || given.from < from || given.to > to) {
            return null;
        }
        return given.to == to ? new Slots(from, given.from) : given.from == from ? new Slots(given.to, to) : null;
    }

    public int count() {
        return to - from;
    }

    /** The stored encoding. */
    public byte[] encode() {
        return ByteBuffer.allocate(2 * Integer.BYTES).putInt(from).putInt(to).array();
    }

    /** Decodes the {@link #KEY} record. */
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
