package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A Lua table. Keys 1, 2, 3 and so on are stored in an array part. All others are in a hash part, which iterates in
 * insertion order.
 */
public final class LuaTable {

    private static final Object[] EMPTY = {};
    private static final int[] EMPTY_SLOTS = {0};
    private static final int MIN_CAPACITY = 4;
    private static final int MIX = 0x9E3779B9;

    /** The fixed size of a table, and the overhead per entry, in bytes. */
    static final int OVERHEAD = 64;

    public static final int ENTRY_BYTES = 40;

    /** The array part. Its last used element is never nil. */
    private Object[] array = EMPTY;

    private int count;

    /** The hash part, as alternating keys and values. A removed key has the value nil. */
    private Object[] entries = EMPTY;

    private int used;
    private int removed;

    /** An open-addressing index of 1-based entry numbers; 0 marks a free slot. Its length is a power of two. */
    private int[] slots = EMPTY_SLOTS;

    private @Nullable LuaTable metatable;
    private boolean sealed;

    /** The id of the last memory measurement that counted this object; see {@link LuaMemoryMeter}. */
    int measured;

    /** Creates a table with these values at keys 1, 2, 3 and so on. */
    public static LuaTable of(Object... values) {
        LuaTable table = new LuaTable();
        table.array = values;
        table.count = values.length;
        table.trim();
        return table;
    }

    private void trim() {
        while (count > 0 && array[count - 1] == NIL) {
            count--;
        }
    }

    /** {@return a shallow copy, without the metatable} */
    public LuaTable copy() {
        LuaTable copy = new LuaTable();
        copy.array = array.clone();
        copy.count = count;
        copy.entries = entries.clone();
        copy.slots = slots.clone();
        copy.used = used;
        copy.removed = removed;
        return copy;
    }

    /** Returns a key's value, ignoring the metatable. */
    public Object get(Object key) {
        if (key instanceof Double number) {
            int index = index(number);
            if (index > 0 && index <= count) {
                return array[index - 1];
            }
        }
        int entry = used == 0 ? -1 : find(key);
        return entry < 0 ? NIL : entries[2 * entry + 1];
    }

    public Object get(int key) {
        return key > 0 && key <= count ? array[key - 1] : get((Object) (double) key);
    }

    public Object get(String key) {
        return get(LuaString.of(key));
    }

    /** Converts a number to an array index, or returns 0 if it is not a positive int. */
    private static int index(double number) {
        int index = (int) number;
        return index == number && index > 0 ? index : 0;
    }

    private static int hash(Object key) {
        int hash = key.hashCode() * MIX;
        return hash ^ hash >>> 16;
    }

    private int find(Object key) {
        Object wanted = key instanceof Double number && number == 0 ? (Object) 0.0 : key;
        int mask = slots.length - 1;
        for (int place = hash(wanted) & mask; slots[place] != 0; place = place + 1 & mask) {
            if (entries[2 * (slots[place] - 1)].equals(wanted)) {
                return slots[place] - 1;
            }
        }
        return -1;
    }

    public void set(String key, Object value) {
        set(LuaString.of(key), value);
    }

    public void set(int key, Object value) {
        set((Object) (double) key, value);
    }

    /** Sets a key's value, ignoring the metatable. The key must not be nil or NaN. */
    public void set(Object key, Object value) {
        requireUnsealed();
        int index = key instanceof Double number ? index(number) : 0;
        if (index > 0 && index <= count) {
            array[index - 1] = value;
            if (index == count && value == NIL) {
                trim();
            }
            return;
        }
        if (index == count + 1 && value != NIL) {
            append(value);
            if (used > removed) {
                moveIntoArray(index);
            }
            return;
        }
        int entry = used == 0 ? -1 : find(key);
        if (entry >= 0) {
            boolean wasThere = entries[2 * entry + 1] != NIL;
            entries[2 * entry + 1] = value;
            removed += (value == NIL ? 1 : 0) - (wasThere ? 0 : 1);
        } else if (value != NIL) {
            add(key instanceof Double number && number == 0 ? (Object) 0.0 : key, value);
        }
    }

    private void append(Object value) {
        if (count == array.length) {
            array = Arrays.copyOf(array, Math.max(MIN_CAPACITY, 2 * count));
        }
        array[count++] = value;
    }

    /** After an append, removes that key from the hash part and moves any consecutive keys into the array. */
    private void moveIntoArray(int first) {
        int entry = find((Object) (double) first);
        if (entry >= 0) {
            remove(entry);
        }
        for (entry = find((Object) (double) (count + 1));
                entry >= 0 && entries[2 * entry + 1] != NIL;
                entry = find((Object) (double) (count + 1))) {
            append(entries[2 * entry + 1]);
            remove(entry);
        }
    }

    private void remove(int entry) {
        removed += entries[2 * entry + 1] == NIL ? 0 : 1;
        entries[2 * entry + 1] = NIL;
    }

    private void add(Object key, Object value) {
        if (2 * used == entries.length) {
            rebuild();
        }
        entries[2 * used] = key;
        entries[2 * used + 1] = value;
        used++;
        place(key, used);
    }

    private void place(Object key, int number) {
        int mask = slots.length - 1;
        int place = hash(key) & mask;
        while (slots[place] != 0) {
            place = place + 1 & mask;
        }
        slots[place] = number;
    }

    /** Rehashes into a table with room to grow, dropping removed entries. */
    private void rebuild() {
        Object[] old = entries;
        int end = used;
        int room = Math.max(MIN_CAPACITY, Integer.highestOneBit(Math.max(1, used - removed)) * 2);
        entries = new Object[2 * room];
        slots = new int[2 * room];
        used = 0;
        removed = 0;
        for (int i = 0; i < end; i++) {
            if (old[2 * i + 1] != NIL) {
                entries[2 * used] = old[2 * i];
                entries[2 * used + 1] = old[2 * i + 1];
                used++;
                place(old[2 * i], used);
            }
        }
    }

    /** Returns the length of the array part, which is the result of {@code #}. */
    public int length() {
        return count;
    }

    /**
     * Returns the key and value after the given key, or the first pair for {@link Nil#NIL}.
     *
     * @return null if there are no more
     * @throws IllegalArgumentException if the key is not in the table
     */
    public Object @Nullable [] next(Object key) {
        int index = key instanceof Double number ? index(number) : 0;
        int entry = 0;
        if (key == NIL || (index > 0 && index <= count)) {
            for (int i = index; i < count; i++) {
                if (array[i] != NIL) {
                    return new Object[] {(double) (i + 1), array[i]};
                }
            }
        } else {
            int found = used == 0 ? -1 : find(key);
            if (found < 0 && index == 0) {
                throw new IllegalArgumentException("invalid key to 'next'");
            }
            entry = found + 1; // if not found, it was at the end of the array and has been removed
        }
        while (entry < used && entries[2 * entry + 1] == NIL) {
            entry++;
        }
        return entry == used ? null : new Object[] {entries[2 * entry], entries[2 * entry + 1]};
    }

    @Nullable
    public LuaTable metatable() {
        return metatable;
    }

    /** Sets or clears the metatable. */
    public void metatable(@Nullable LuaTable table) {
        requireUnsealed();
        metatable = table;
    }

    /** Returns the metamethod for an event, or nil. */
    public Object metamethod(LuaString event) {
        return metatable == null ? NIL : metatable.get(event);
    }

    /** Makes the table read-only. */
    public void seal() {
        sealed = true;
    }

    private void requireUnsealed() {
        if (sealed) {
            throw new SealedException();
        }
    }

    /** Thrown on an attempt to modify a sealed table. */
    static final class SealedException extends RuntimeException {
        private static final long serialVersionUID = 1;

        SealedException() {
            super("Attempt to modify a readonly table", null, false, false);
        }
    }

    /** Returns the approximate size, excluding keys and values. */
    long bytes() {
        return OVERHEAD + 4L * array.length + 4L * entries.length + 4L * slots.length;
    }

    /** Adds the keys, values and metatable to a measurement. */
    void measure(LuaMemoryMeter memory) {
        for (int i = 0; i < count; i++) {
            memory.add(array[i]);
        }
        for (int i = 0; i < 2 * used; i++) {
            memory.add(entries[i]);
        }
        if (metatable != null) {
            memory.add(metatable);
        }
    }

    /** Lets a function reorder a copy of the array part, then stores the result. */
    public void reorder(Consumer<Object[]> change) {
        requireUnsealed();
        Object[] values = Arrays.copyOf(array, count);
        change.accept(values);
        System.arraycopy(values, 0, array, 0, Math.min(count, values.length));
    }
}
