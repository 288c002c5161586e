package io.stave;

import io.stave.internal.Bounds;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Reads one key space of a view, translating between the keys of the space and those of the store. */
final class PrefixedReader implements KeySpaceReader {
    private final ReadView view;

    /** The name of the space and a zero byte, or empty for the whole store. */
    private final byte[] prefix;

    PrefixedReader(ReadView view, byte[] prefix) {
        this.view = Objects.requireNonNull(view, "view");
        this.prefix = prefix;
    }

    static PrefixedReader named(ReadView view, String name) {
        if (name.isEmpty() || name.indexOf('\0') >= 0) {
            throw new IllegalArgumentException("space name must not be empty or contain a NUL character");
        }
        byte[] characters = Codec.STRING.encode(name);
        return new PrefixedReader(view, Arrays.copyOf(characters, characters.length + 1));
    }

    PrefixedReader in(ReadView other) {
        return new PrefixedReader(other, prefix);
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
        return view.get(key(key));
    }

    @Override
    public List<byte @Nullable []> getAll(List<byte[]> keys) {
        return view.getAll(keys.stream().map(this::key).toList());
    }

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        Entry entry = view.getEntry(key(key));
        return entry == null ? null : stripPrefix(entry);
    }

    @Override
    public boolean contains(byte[] key) {
        return view.contains(key(key));
    }

    @Override
    public @Nullable BlobReader openReader(byte[] key) {
        return view.openReader(key(key));
    }

    @Override
    public Range range(byte @Nullable [] from, byte @Nullable [] to) {
        return new SpaceRange(view.range(lowerBound(from), upperBound(to)));
    }

    @Override
    public Range prefix(byte[] prefix) {
        return new SpaceRange(view.prefix(key(prefix)));
    }

    byte[] key(byte[] key) {
        byte[] whole = Arrays.copyOf(prefix, prefix.length + key.length);
        System.arraycopy(key, 0, whole, prefix.length, key.length);
        return whole;
    }

    byte[] lowerBound(byte @Nullable [] from) {
        return from == null ? prefix : key(from);
    }

    /** Without a bound, a range ends with the space. */
    byte @Nullable [] upperBound(byte @Nullable [] to) {
        return to == null ? Bounds.endOfPrefix(prefix) : key(to);
    }

    /** Removes the name of this space from a store key. */
    byte[] stripPrefix(byte[] whole) {
        return prefix.length == 0 ? whole : Arrays.copyOfRange(whole, prefix.length, whole.length);
    }

    private Entry stripPrefix(Entry entry) {
        return new Entry(stripPrefix(entry.key()), entry.value(), entry.version(), entry.expiry());
    }

    /** A range within this space that strips the space's prefix from the keys. */
    private final class SpaceRange implements Range {
        private final Range range;

        SpaceRange(Range range) {
            this.range = range;
        }

        @Override
        public Range after(byte[] key) {
            return new SpaceRange(range.after(key(key)));
        }

        @Override
        public Range startAt(byte[] key) {
            return new SpaceRange(range.startAt(key(key)));
        }

        @Override
        public Range descending() {
            return new SpaceRange(range.descending());
        }

        @Override
        public long count() {
            return range.count();
        }

        @Override
        public Cursor<byte[]> keys() {
            return new MappedCursor<>(
                    range.keys(),
                    PrefixedReader.this::stripPrefix,
                    PrefixedReader.this::stripPrefix,
                    PrefixedReader.this::key);
        }

        @Override
        public Cursor<Entry> entries() {
            return new MappedCursor<>(
                    range.entries(),
                    PrefixedReader.this::stripPrefix,
                    PrefixedReader.this::stripPrefix,
                    PrefixedReader.this::key);
        }
    }
}
