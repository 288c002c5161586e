package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobReader;
import io.stave.Entry;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Snapshot;
import io.stave.StaveReader;
import io.stave.engine.lock.Platform;
import io.stave.simulation.KeyUniverse.Span;
import io.stave.simulation.Observation.Found;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads any view of the store in all the ways that it offers. */
final class Reads {

    private final KeyUniverse keys;

    Reads(KeyUniverse keys) {
        this.keys = keys;
    }

    /** Makes one read at or near a key. */
    Observation any(String name, ReadView view, int key, Dice dice) {
        Observation seen = new Observation(name);
        switch (dice.below(12)) {
            case 0, 1, 2, 3, 4 -> point(view, key, dice, seen);
            case 8 -> page(view, key, dice, seen);
            case 5 -> several(view, keys.around(key, dice), seen);
            case 6, 7 -> count(view, dice.of(keys.all(), keys.spaceOf(key), keys.around(key, dice)), seen);
            default -> {
                try (Scan scan = scan(view, keys.around(key, dice), dice)) {
                    seen.calledBy(scan.toString());
                    scan.advance(dice.upTo(2 * keys.count()), seen);
                    if (dice.oneIn(4)) {
                        scan.seek(key, keys.key(key), dice);
                        scan.advance(dice.upTo(20), seen);
                    }
                }
            }
        }
        return seen;
    }

    Observation get(ReadView view, int key) {
        Observation seen = new Observation("get " + key);
        seen.key(key, Found.of(view.getEntry(keys.key(key))));
        return seen;
    }

    Observation keys(ReadView view, Span span) {
        Observation seen = new Observation("keys " + span);
        try (Scan scan = new Scan(span, span.of(view), false, false)) {
            scan.advance(Integer.MAX_VALUE, seen);
        }
        return seen;
    }

    /** Reads all keys, by a scan and one by one. */
    Observation all(String name, ReadView view) {
        Observation seen = new Observation(name);
        try (Scan scan = new Scan(keys.all(), view.range(null, null), false, true)) {
            scan.advance(Integer.MAX_VALUE, seen);
        }
        for (int key = 0; key < keys.count(); key++) {
            seen.key(key, Found.of(view.get(keys.key(key))));
        }
        seen.count(0, keys.count(), view.size());
        return seen;
    }

    /** Reads a snapshot in disk order, with a second cursor from the middle on. */
    Observation inDiskOrder(Snapshot snapshot, int key, Dice dice) {
        Span span = dice.of(keys.withPrefix(new byte[0]), keys.spaceOf(key));
        Map<Integer, Found> found = new HashMap<>();
        boolean values = dice.oneIn(2);
        Snapshot.Position position = Snapshot.Position.START;
        for (int limit : new int[] {dice.upTo(keys.count()), Integer.MAX_VALUE}) {
            try (Snapshot.Cursor<?> cursor = values
                    ? snapshot.entriesInDiskOrder(span.prefix(), position)
                    : snapshot.keysInDiskOrder(span.prefix(), position)) {
                for (int i = 0; i < limit && cursor.hasNext(); i++) {
                    Object next = cursor.next();
                    assertNull(found.put(indexOf(next), found(next)), "a key is returned twice");
                }
                position = cursor.position();
            }
        }
        Observation seen = new Observation("snapshot " + snapshot.version() + " in disk order");
        for (int each = span.first(); each < span.end(); each++) {
            seen.key(each, found.remove(each));
        }
        assertEquals(Map.of(), found, "keys without the prefix");
        return seen;
    }

    private void point(ReadView view, int index, Dice dice, Observation seen) {
        byte[] key = keys.key(index);
        String call = dice.of("get", "getEntry", "contains", "openReader", "read");
        seen.calledBy(call + " " + index);
        seen.key(
                index,
                switch (call) {
                    case "getEntry" -> Found.of(view.getEntry(key));
                    case "contains" -> view.contains(key) ? Found.KEY : null;
                    case "openReader" -> stream(view.openReader(key));
                    case "read" -> Found.of(view instanceof StaveReader store ? borrow(store, key) : view.get(key));
                    default -> Found.of(view.get(key));
                });
    }

    private static byte @Nullable [] borrow(StaveReader store, byte[] key) {
        return store.read(key, (value, version) -> {
            Platform.yieldProcessor();
            byte[] copy = new byte[value.remaining()];
            value.get(copy);
            return copy;
        });
    }

    private static @Nullable Found stream(@Nullable BlobReader reader) {
        if (reader == null) {
            return null;
        }
        try (reader) {
            ByteBuffer value = ByteBuffer.allocate((int) reader.size());
            int middle = value.capacity() / 2;
            for (ByteBuffer half : List.of(
                    value.duplicate().position(middle), value.duplicate().limit(middle))) {
                reader.position(half.position());
                while (half.hasRemaining()) {
                    assertTrue(reader.read(half) > 0, "a value ends early");
                }
            }
            return new Found(value.array(), reader.version(), Value.expiry(reader.expiry()));
        }
    }

    private void several(ReadView view, Span span, Observation seen) {
        seen.calledBy("getAll " + span);
        List<byte[]> wanted =
                IntStream.range(span.first(), span.end()).mapToObj(keys::key).toList();
        if (view instanceof StaveReader store && wanted.size() % 2 == 0) {
            store.prefetch(wanted);
        }
        List<byte[]> values = view.getAll(wanted);
        for (int i = 0; i < wanted.size(); i++) {
            seen.key(span.first() + i, Found.of(values.get(i)));
        }
    }

    private void page(ReadView view, int key, Dice dice, Observation seen) {
        boolean inclusive = dice.oneIn(2);
        int limit = dice.upTo(20);
        seen.calledBy("the first " + limit + (inclusive ? " from " : " after ") + key);
        Range all = view.range(null, null);
        List<Entry> page = (inclusive ? all.startAt(keys.key(key)) : all.after(keys.key(key))).first(limit);
        int expected = inclusive ? key : key + 1;
        for (Entry entry : page) {
            int found = keys.indexOf(entry.key());
            assertTrue(found >= expected, "a page is out of order");
            IntStream.range(expected, found).forEach(absent -> seen.key(absent, null));
            seen.key(found, Found.of(entry));
            expected = found + 1;
        }
        if (page.size() < limit) {
            IntStream.range(expected, keys.count()).forEach(absent -> seen.key(absent, null));
        }
    }

    private void count(ReadView view, Span span, Observation seen) {
        seen.calledBy("count " + span);
        seen.count(span.first(), span.end(), span.of(view).count());
    }

    Scan scan(ReadView view, Span span, Dice dice) {
        return new Scan(span, span.of(view), dice.oneIn(3), dice.oneIn(2));
    }

    private int indexOf(Object element) {
        return keys.indexOf(element instanceof Entry entry ? entry.key() : (byte[]) element);
    }

    private static Found found(Object element) {
        return element instanceof Entry entry ? Found.of(entry) : Found.KEY;
    }

    /** A cursor, which also observes that the keys between its results are absent. */
    final class Scan implements AutoCloseable {
        private final Span span;
        private final int step;
        private final Range.Cursor<?> cursor;
        private int expected;

        private Scan(Span span, Range range, boolean descending, boolean values) {
            Range directed = descending ? range.descending() : range;
            this.span = span;
            this.step = descending ? -1 : 1;
            this.expected = descending ? span.end() - 1 : span.first();
            this.cursor = values ? directed.entries() : directed.keys();
        }

        /** Returns whether there may be more. */
        boolean advance(int limit, Observation seen) {
            for (int i = 0; i < limit; i++) {
                Object next = cursor.hasNext() ? cursor.next() : null;
                int key = next == null ? -1 : indexOf(next);
                for (; expected != key && isInSpan(expected); expected += step) {
                    seen.key(expected, null);
                }
                if (next == null) {
                    return false;
                }
                assertTrue(isInSpan(expected), () -> this + " returns key " + key + " out of order");
                seen.key(key, found(next));
                expected += step;
            }
            return true;
        }

        void seek(int key, byte[] bytes, Dice dice) {
            if (dice.oneIn(2)) {
                boolean unused = cursor.hasNext(); // the seek must discard the element that this fetches
            }
            cursor.seek(bytes);
            expected = step > 0 ? Math.max(key, span.first()) : Math.min(key, span.end() - 1);
        }

        private boolean isInSpan(int key) {
            return span.first() <= key && key < span.end();
        }

        @Override
        public void close() {
            cursor.close();
        }

        @Override
        public String toString() {
            return (step < 0 ? "descending scan " : "scan ") + span;
        }
    }
}
