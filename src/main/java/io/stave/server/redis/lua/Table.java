package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A table. Values of the keys 1, 2, 3 and so on lie in an array; all others are found by the hash of their keys, and
 * come in the order in which the keys were added.
 */
public final class Table {

    private static final Object[] NOTHING = {};
    private static final int[] NO_PLACES = {0};
    private static final int FEW = 4;
    private static final int MIX = 0x9E3779B9;

    /** What one takes, and what each of its values does beside itself, in bytes. */
    static final int OVERHEAD = 64;

    public static final int ENTRY_BYTES = 40;

    /** Those of the keys from 1 on; the last one is not nil. */
    private Object[] array = NOTHING;

    private int count;

    /** Keys, each with its value behind it; one that was removed has the value nil. */
    private Object[] entries = NOTHING;

    private int used;
    private int removed;

    /** For each hash the number of an entry, from 1 on; 0 if there is none. A power of two. */
    private int[] places = NO_PLACES;

    private @Nullable Table metatable;
    private boolean sealed;

    /** The last measurement of memory that has counted it, see {@link Memory}. */
    int measured;

    /** A table with these values of the keys 1, 2, 3 and so on. */
    public static Table of(Object... values) {
        Table table = new Table();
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

    /** {@return another one with the same keys and values} */
    public Table copy() {
        Table copy = new Table();
        copy.array = array.clone();
        copy.count = count;
        copy.entries = entries.clone();
        copy.places = places.clone();
        copy.used = used;
        copy.removed = removed;
        return copy;
    }

    /** The value of a key, whatever the metatable says. */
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

    /** A number as an index; 0 if it cannot be one. */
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
        int mask = places.length - 1;
        for (int place = hash(wanted) & mask; places[place] != 0; place = place + 1 & mask) {
            if (entries[2 * (places[place] - 1)].equals(wanted)) {
                return places[place] - 1;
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

    /** Sets the value of a key that is neither nil nor not a number, whatever the metatable says. */
    public void set(Object key, Object value) {
        requireOpen();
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
            array = Arrays.copyOf(array, Math.max(FEW, 2 * count));
        }
        array[count++] = value;
    }

    /** A key has come into the array: its own entry is void, and those of the next keys follow it. */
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
        int mask = places.length - 1;
        int place = hash(key) & mask;
        while (places[place] != 0) {
            place = place + 1 & mask;
        }
        places[place] = number;
    }

    /** Makes room for as many entries as there are, and leaves out those that were removed. */
    private void rebuild() {
        Object[] old = entries;
        int end = used;
        int room = Math.max(FEW, Integer.highestOneBit(Math.max(1, used - removed)) * 2);
        entries = new Object[2 * room];
        places = new int[2 * room];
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

    /** How many values there are without a gap, as {@code #} has it. */
    public int length() {
        return count;
    }

    /**
     * The key and value behind a key, or the first ones behind {@link Nil#NIL}.
     *
     * @return null if there are no more
     * @throws IllegalArgumentException if the key is not in it
     */
    public Object @Nullable [] next(Object key) {
        int index = key instanceof Double number ? index(number) : 0;
        int entry = 0;
        if (key == NIL || index > 0 && index <= count) {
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
            entry = found + 1; // one that is not there was the last of the array, and is gone
        }
        while (entry < used && entries[2 * entry + 1] == NIL) {
            entry++;
        }
        return entry == used ? null : new Object[] {entries[2 * entry], entries[2 * entry + 1]};
    }

    @Nullable
    public Table metatable() {
        return metatable;
    }

    /** Gives it a metatable, or none. */
    public void metatable(@Nullable Table table) {
        requireOpen();
        metatable = table;
    }

    /** The function or value that the metatable has for an event; nil if none. */
    public Object metamethod(LuaString event) {
        return metatable == null ? NIL : metatable.get(event);
    }

    /** Has it refuse all changes from now on. */
    public void seal() {
        sealed = true;
    }

    private void requireOpen() {
        if (sealed) {
            throw new SealedException();
        }
    }

    /** Somebody wants to change a table that is sealed. */
    static final class SealedException extends RuntimeException {
        private static final long serialVersionUID = 1;

        SealedException() {
            super("Attempt to modify a readonly table", null, false, false);
        }
    }

    /** About how many bytes it takes, without its keys and values. */
    long bytes() {
        return OVERHEAD + 4L * array.length + 4L * entries.length + 4L * places.length;
    }

    /** Has its keys and values measured, and its metatable. */
    void measure(Memory memory) {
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

    /** Puts the values of the keys from 1 on into another order. */
    public void reorder(Consumer<Object[]> change) {
        requireOpen();
        Object[] values = Arrays.copyOf(array, count);
        change.accept(values);
        System.arraycopy(values, 0, array, 0, Math.min(count, values.length));
    }
}
