package io.stave;

import java.util.Objects;
import java.util.function.UnaryOperator;

/**
 * A {@link Range} of a {@link TypedReader}, with the same guarantees. Immutable and thread-safe.
 *
 * <pre>{@code
 * try (Range.Cursor<TypedEntry<Long, String>> newest = events.range(null, null).descending().entries()) {
 *     newest.stream().limit(10).forEach(event -> show(event.key(), event.value()));
 * }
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
    private final DecodingReader<K, V> source;
    private final Range range;

    TypedRange(DecodingReader<K, V> source, Range range) {
        this.source = source;
        this.range = range;
    }

    /**
     * Skips all keys up to and including one, in the direction of this range, as {@link Range#after} does.
     *
     * @param key the last key to skip; it need not exist
     * @return the rest of this range
     */
    public TypedRange<K, V> after(K key) {
        Objects.requireNonNull(key, "key must not be null; omit after() for the first page");
        return new TypedRange<>(source, range.after(source.keys().encode(key)));
    }

    /** {@return the same keys in the opposite order} */
    public TypedRange<K, V> descending() {
        return new TypedRange<>(source, range.descending());
    }

    /** {@return a cursor over the keys, which the caller closes; values are not decoded} */
    public Range.Cursor<K> keys() {
        return new MappedCursor<>(range.keys(), source.keys()::decode, UnaryOperator.identity());
    }

    /** {@return a cursor over the entries, which the caller closes} */
    public Range.Cursor<TypedEntry<K, V>> entries() {
        return new MappedCursor<>(range.entries(), source::decode, UnaryOperator.identity());
    }
}
