package io.stave.server.service;

import io.stave.server.service.Hash.Cursor;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** Finds fields in an encoded hash: by scanning for the first few lookups, then through a table of offsets. */
final class HashIndex {

    static final int ABSENT = -1;

    /** Building the table costs about as much as this number of scans. */
    private static final int MAX_SCANS = 4;

    private static final long MULTIPLIER = 0x9E3779B97F4A7C15L;

    private final Hash hash;

    /** Random, so that clients cannot choose names that collide. It affects no result. */
    private final long seed = ThreadLocalRandom.current().nextLong();

    /** Open addressing with linear probing; a slot holds the offset of a field plus one, or 0. */
    private int @Nullable [] table;

    private int scans;
    private int size = -1;

    // One command looks up the same array several times.
    private byte @Nullable [] lastName;
    private int lastOffset;

    HashIndex(Hash hash) {
        this.hash = hash;
    }

    int size() {
        if (size < 0) {
            size = hash.size();
        }
        return size;
    }

    /** {@return the offset of a field, or {@link #ABSENT}} */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    int find(byte[] name) {
        if (name != lastName) {
            lastOffset = table == null && scans++ < MAX_SCANS ? scan(name) : probe(name);
            lastName = name;
        }
        return lastOffset;
    }

    private int scan(byte[] name) {
        for (Cursor fields = hash.fields(); fields.next(); ) {
            if (fields.hasName(name)) {
                return fields.start();
            }
        }
        return ABSENT;
    }

    private int probe(byte[] name) {
        if (table == null) {
            table = build();
        }
        int mask = table.length - 1;
        for (int slot = hash(name, 0, name.length) & mask; table[slot] != 0; slot = (slot + 1) & mask) {
            if (hash.fieldAt(table[slot] - 1).hasName(name)) {
                return table[slot] - 1;
            }
        }
        return ABSENT;
    }

    private int[] build() {
        int[] slots = new int[2 * Integer.highestOneBit(size() + size() / 2 + 1)];
        int mask = slots.length - 1;
        for (Cursor fields = hash.fields(); fields.next(); ) {
            int slot = hash(hash.bytes(), fields.nameEnd() - fields.nameLength(), fields.nameEnd()) & mask;
            while (slots[slot] != 0) {
                slot = (slot + 1) & mask;
            }
            slots[slot] = fields.start() + 1;
        }
        return slots;
    }

    private int hash(byte[] bytes, int from, int to) {
        long mixed = seed;
        for (int i = from; i < to; i++) {
            mixed = (mixed ^ Byte.toUnsignedInt(bytes[i])) * MULTIPLIER;
            mixed ^= mixed >>> Integer.SIZE;
        }
        return (int) mixed;
    }
}
