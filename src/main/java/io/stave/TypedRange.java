package io.stave;

import io.stave.internal.Bounds;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A {@link Range} of a {@link TypedReader}, with the same guarantees. Immutable and thread-safe.
 *
 * <pre>{@code
 * List<TypedEntry<Long, String>> newest = events.range(null, null).descending().first(10);
 * }</pre>
 *
 * <p><b>Order.</b> Keys are ordered, and compared with the bounds, by their encoded bytes. The built-in codecs preserve
 * the order of their values, as {@link Codec} describes. Others may not: encoded as text or JSON, 10 sorts before 9.
 *
 * <p><b>Errors.</b> If a codec throws, {@code next} propagates the exception and the following call continues with the
 * next key. {@link Range.Cursor#skipDamage()} returns the skipped key in its encoded form.
 *
 * @param <K> the type of the keys
 * @param <V> the type of the values
 * @since 0.4
 */
public final class TypedRange<K, V> {
    private static final byte[] NO_COMPONENTS = {};

    private final DecodingReader<K, V> source;
    private final Bounds bounds;
    private final Range range;

    // The leading tuple components that all keys share: their encoding and their codecs.
    private final byte[] leading;
    private final List<Codec<?>> codecs;

    TypedRange(DecodingReader<K, V> source, Bounds bounds) {
        this(source, bounds, NO_COMPONENTS, List.of());
    }

    TypedRange(DecodingReader<K, V> source, Bounds bounds, byte[] leading, List<Codec<?>> codecs) {
        this.source = source;
        this.bounds = bounds;
        this.leading = leading;
        this.codecs = codecs;
        Range ascending = source.space().range(bounds.from(), bounds.to());
        this.range = bounds.descending() ? ascending.descending() : ascending;
    }

    private TypedRange<K, V> with(Bounds newBounds) {
        return new TypedRange<>(source, newBounds, leading, codecs);
    }

    /**
     * Narrows a range of {@linkplain Codec#tuple tuples} by the component that follows those passed to {@code prefix},
     * or else by the first component.
     *
     * <pre>{@code
     * jobs.prefix("mail", Codec.STRING).between(null, Instant.now(), Codec.INSTANT).first()
     * }</pre>
     *
     * @param from the inclusive lower bound of the component, or null for none, in either direction
     * @param to the exclusive upper bound of the component, or null for none
     * @param codec the codec of that component, or a tuple of it and those after it
     * @param <C> the type of the component
     * @return the keys of this range whose component is within the bounds
     * @throws IllegalArgumentException if the keys are not tuples, or the component has another codec instance
     * @since 0.6
     */
    public <C> TypedRange<K, V> between(@Nullable C from, @Nullable C to, Codec<C> codec) {
        Objects.requireNonNull(codec, "codec");
        List<Codec<?>> all = new ArrayList<>(codecs);
        all.add(codec);
        source.tuple("between").checkPrefix(all);
        return with(bounds.intersect(bound(from, codec), bound(to, codec)));
    }

    /** No encoded component is a prefix of another, so its bytes suffice as a bound. */
    private <C> byte @Nullable [] bound(@Nullable C component, Codec<C> codec) {
        if (component == null) {
            return null;
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.writeBytes(leading);
        TupleCodec.write(bytes, codec, component);
        return bytes.toByteArray();
    }

    /**
     * Skips all keys up to and including one, in the direction of this range, as {@link Range#after} does.
     *
     * @param key the last key to skip; it need not exist
     * @return the rest of this range
     */
    public TypedRange<K, V> after(K key) {
        Objects.requireNonNull(key, "key must not be null; omit after() for the first page");
        return with(bounds.after(source.keys().encode(key)));
    }

    /**
     * Skips the keys before one, in the direction of this range, as {@link Range#startAt} does.
     *
     * <pre>{@code
     * TypedEntry<Instant, Long> floor = prices.range(null, null).descending().startAt(time).first();
     * }</pre>
     *
     * @param key the first key to keep; it need not exist
     * @return the rest of this range
     * @since 0.8
     */
    public TypedRange<K, V> startAt(K key) {
        Objects.requireNonNull(key, "key");
        return with(bounds.startAt(source.keys().encode(key)));
    }

    /** {@return the same keys in the opposite order} */
    public TypedRange<K, V> descending() {
        return with(bounds.reversed());
    }

    /** {@return a cursor over the keys, which the caller closes; values are not decoded} */
    public Range.Cursor<K> keys() {
        return new MappedCursor<>(range.keys(), source.keys()::decode);
    }

    /** {@return a cursor over the entries, which the caller closes} */
    public Range.Cursor<TypedEntry<K, V>> entries() {
        return new MappedCursor<>(range.entries(), source::decode);
    }

    /**
     * Moves a cursor of this range to a key, like {@link Range.Cursor#seek}.
     *
     * @param cursor a cursor from {@link #keys} or {@link #entries}
     * @param key the first key to return; it need not exist
     * @since 0.9
     */
    public void seek(Range.Cursor<?> cursor, K key) {
        cursor.seek(source.keys().encode(Objects.requireNonNull(key, "key")));
    }

    /**
     * {@return the number of keys, as {@link Range#count()} returns it}
     *
     * @since 0.7
     */
    public long count() {
        return range.count();
    }

    /**
     * {@return the first entry in this range's order, or null if the range is empty}
     *
     * @since 0.6
     */
    public @Nullable TypedEntry<K, V> first() {
        Entry first = range.first();
        return first == null ? null : source.decode(first);
    }

    /**
     * Returns the first entries, as {@link Range#first(int)} does.
     *
     * @param limit the maximum number of entries
     * @return a new list, which is shorter than the limit only if the range is
     * @since 0.6
     */
    public List<TypedEntry<K, V>> first(int limit) {
        return range.first(limit).stream().map(source::decode).collect(Collectors.toCollection(ArrayList::new));
    }
}
