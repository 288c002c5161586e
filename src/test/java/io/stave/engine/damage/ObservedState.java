package io.stave.engine.damage;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.FormatVersionException;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.StoreIOException;
import io.stave.engine.model.ModelValue;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The observed content of an open store.
 *
 * @param held the entries that it returns
 * @param damaged the errors that it reports for unreadable keys
 */
record ObservedState(Map<Integer, ModelValue> held, Map<Integer, StaveException> damaged) {

    /** Looks up each key. */
    static ObservedState of(StaveReader store, Set<Integer> keys) {
        Map<Integer, ModelValue> held = new TreeMap<>();
        Map<Integer, StaveException> damaged = new TreeMap<>();
        for (int key : keys) {
            try {
                Entry entry = store.getEntry(StoreImageBuilder.key(key));
                if (entry != null) {
                    held.put(key, held(entry));
                }
            } catch (CorruptionException | FormatVersionException | StoreIOException e) {
                damaged.put(key, e);
            }
        }
        return new ObservedState(held, damaged);
    }

    /** Iterates over all entries, skipping damaged ones. */
    static Map<Integer, ModelValue> walk(Stave store, Set<Integer> keys) {
        Map<Integer, ModelValue> held = new TreeMap<>();
        Map<ByteBuffer, Integer> numbers = new HashMap<>();
        keys.forEach(key -> numbers.put(ByteBuffer.wrap(StoreImageBuilder.key(key)), key));
        try (Snapshot snapshot = store.snapshot();
                Snapshot.Cursor<Entry> entries = snapshot.entriesInDiskOrder()) {
            boolean more = true;
            while (more) {
                try {
                    more = entries.hasNext();
                    if (more) {
                        Entry entry = entries.next();
                        Integer number = numbers.get(ByteBuffer.wrap(entry.key()));
                        if (number == null) {
                            throw new AssertionError("unexpected key " + Arrays.toString(entry.key()));
                        }
                        held.put(number, held(entry));
                    }
                } catch (CorruptionException | FormatVersionException | StoreIOException e) {
                    if (entries.skipDamage() <= 0) {
                        throw new AssertionError("the scan cannot skip " + e, e);
                    }
                }
            }
        }
        return held;
    }

    /**
     * Whether an ordered scan agrees with the point lookups and repeats no key. It may return fewer keys only if a
     * damaged segment also lacks its hint.
     */
    boolean isInOrder(StaveReader store) {
        Map<ByteBuffer, ModelValue> expected = new HashMap<>();
        held.forEach((key, value) -> expected.put(ByteBuffer.wrap(StoreImageBuilder.key(key)), value));
        boolean all = true;
        byte[] last = {};
        try (Range.Cursor<Entry> entries = store.range(null, null).entries()) {
            boolean more = true;
            while (more) {
                try {
                    more = entries.hasNext();
                    if (more) {
                        Entry entry = entries.next();
                        if (Arrays.compareUnsigned(last, entry.key()) >= 0
                                || !held(entry).equals(expected.remove(ByteBuffer.wrap(entry.key())))) {
                            return false;
                        }
                        last = entry.key();
                    }
                } catch (CorruptionException | FormatVersionException | StoreIOException e) {
                    all &= entries.skipDamage() != null;
                }
            }
        }
        return !all || expected.isEmpty();
    }

    private static ModelValue held(Entry entry) {
        Instant expiry = entry.expiry();
        return new ModelValue(entry.version(), entry.value(), expiry == null ? 0 : expiry.toEpochMilli());
    }

    /** Whether all readable keys match the given state. */
    boolean isOf(Map<Integer, ModelValue> state) {
        if (damaged.isEmpty()) {
            return held.equals(state);
        }
        Map<Integer, ModelValue> readable = new TreeMap<>(state);
        readable.keySet().removeAll(damaged.keySet());
        return held.equals(readable) && state.keySet().containsAll(damaged.keySet());
    }
}
