package io.stave;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * Converts keys or values to and from bytes, for {@link Stave#typed} and {@link KeySpace#typed}.
 *
 * <pre>{@code
 * Codec<User> users = Codec.of(mapper::writeValueAsBytes, bytes -> mapper.readValue(bytes, User.class));
 * }</pre>
 *
 * <p>The built-in codecs are order-preserving: a smaller number encodes to bytes that sort first in
 * {@link StaveReader#range}. They throw {@link NullPointerException} for null.
 *
 * <p>Custom implementations must be thread-safe. A key codec must encode two keys to the same bytes if and only if they
 * are equal.
 *
 * @param <T> the type to encode
 * @since 0.2
 */
public interface Codec<T> {

    /** Strings as UTF-8, ordered by code point. Rejects unpaired surrogates, which UTF-8 cannot represent. */
    Codec<String> STRING = Codecs.STRING;

    /** Integers as 4 bytes, big-endian with the sign bit flipped so that negative numbers sort first. */
    Codec<Integer> INTEGER = Codecs.INTEGER;

    /**
     * Longs as 8 bytes, big-endian with the sign bit flipped. {@link Stave#increment(byte[], long)} uses this encoding.
     */
    Codec<Long> LONG = Codecs.LONG;

    /** Doubles as 8 bytes, ordered like {@link Double#compare}. */
    Codec<Double> DOUBLE = Codecs.DOUBLE;

    /** UUIDs as 16 bytes, ordered like their string representation. */
    Codec<java.util.UUID> UUID = Codecs.UUID;

    /**
     * Instants as 12 bytes in chronological order: the epoch second like {@link #LONG}, then the nanosecond.
     *
     * @since 0.6
     */
    Codec<Instant> INSTANT = Codecs.INSTANT;

    /** Byte arrays, passed through without copying. Arrays compare by identity, so they make poor map keys. */
    Codec<byte[]> BYTES = Codecs.BYTES;

    /**
     * {@return the encoded bytes, in an array that must not be modified afterwards}
     *
     * @param value the object to encode; never null
     * @throws IllegalArgumentException if the object cannot be encoded
     */
    byte[] encode(T value);

    /**
     * {@return the object that was passed to {@link #encode}; never null}
     *
     * @param bytes the result of {@code encode}, in an array that the codec may keep
     * @throws IllegalArgumentException if the bytes are not a valid encoding
     */
    T decode(byte[] bytes);

    /**
     * Creates a codec from a pair of functions, such as those of a JSON library.
     *
     * @param encode implements {@link #encode}
     * @param decode implements {@link #decode}
     * @param <T> the type to encode
     * @return a codec that wraps any {@link IOException} from the functions in an {@link UncheckedIOException}
     */
    static <T> Codec<T> of(Conversion<? super T, byte[]> encode, Conversion<byte[], ? extends T> decode) {
        Objects.requireNonNull(encode, "encode");
        Objects.requireNonNull(decode, "decode");
        return new Codec<>() {
            @Override
            public byte[] encode(T value) {
                return convert(encode, value);
            }

            @Override
            public T decode(byte[] bytes) {
                return convert(decode, bytes);
            }

            private static <F, R> R convert(Conversion<F, R> conversion, F from) {
                try {
                    return conversion.convert(from);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        };
    }

    /**
     * Creates a codec that stores one type as another, such as a wrapper as its only field.
     *
     * <pre>{@code
     * record UserId(long value) {}
     *
     * Codec<UserId> ids = Codec.mapped(UserId::new, UserId::value, Codec.LONG);
     * }</pre>
     *
     * <p>The bytes, and so the order, are exactly those of {@code codec}, also as a component of a tuple. A mapped
     * tuple is still a tuple.
     *
     * @param wrap creates an object from what is stored
     * @param unwrap returns what is stored for an object
     * @param codec the codec of what is stored
     * @param <T> the type to encode
     * @param <S> the type that is stored
     * @return the codec
     * @since 0.6
     */
    static <T, S> Codec<T> mapped(Function<S, T> wrap, Function<T, S> unwrap, Codec<S> codec) {
        return Codecs.mapped(
                Objects.requireNonNull(wrap, "wrap"),
                Objects.requireNonNull(unwrap, "unwrap"),
                Objects.requireNonNull(codec, "codec"));
    }

    /**
     * Returns a codec that stores the constants of an enum as their names, like {@link #STRING}. Constants can be added
     * and reordered later, but not renamed, and they sort alphabetically. For another order, give each a number and use
     * {@link #mapped}.
     *
     * @param type the enum
     * @param <E> the type of the enum
     * @return the codec, which is interchangeable with any other that this method returns for the same enum
     * @since 0.6
     */
    static <E extends Enum<E>> Codec<E> enumByName(Class<E> type) {
        return new Codecs.EnumName<>(Objects.requireNonNull(type, "type"));
    }

    /**
     * Creates a codec for composite keys of two components.
     *
     * <pre>{@code
     * record OrderKey(String customer, long id) {}
     *
     * Codec<OrderKey> keys =
     *         Codec.tuple(OrderKey::new, OrderKey::customer, Codec.STRING, OrderKey::id, Codec.LONG);
     * }</pre>
     *
     * <p>Keys sort by their first component and then by the second, each in the order of its codec, and
     * {@link TypedReader#prefix(Object, Codec)} matches whole components. A component may use any codec, including
     * another tuple, and must not be null. The encoding is stable across releases. It holds no names or types, so
     * stored keys can be read only with the same codecs in the same order.
     *
     * @param constructor creates a key from its components, which it must take in the order given here
     * @param first returns the first component of a key
     * @param firstCodec the codec of the first component
     * @param second returns the second component of a key
     * @param secondCodec the codec of the second component
     * @param <T> the key type, usually a record
     * @param <A> the type of the first component
     * @param <B> the type of the second component
     * @return the codec
     * @since 0.5
     */
    static <T, A, B> Codec<T> tuple(
            BiFunction<A, B, T> constructor,
            Function<T, A> first,
            Codec<A> firstCodec,
            Function<T, B> second,
            Codec<B> secondCodec) {
        Objects.requireNonNull(constructor, "constructor");
        Objects.requireNonNull(first, "first");
        Objects.requireNonNull(second, "second");
        return new TupleCodec<>(
                List.of(firstCodec, secondCodec),
                (out, value) -> {
                    TupleCodec.write(out, firstCodec, first.apply(value));
                    TupleCodec.write(out, secondCodec, second.apply(value));
                },
                in -> constructor.apply(TupleCodec.read(in, firstCodec), TupleCodec.read(in, secondCodec)));
    }

    /**
     * Creates a codec for composite keys of three components, like {@link #tuple(BiFunction, Function, Codec, Function,
     * Codec)}. For more, use a tuple as a component.
     *
     * @since 0.5
     */
    static <T, A, B, C> Codec<T> tuple(
            TupleConstructor<A, B, C, T> constructor,
            Function<T, A> first,
            Codec<A> firstCodec,
            Function<T, B> second,
            Codec<B> secondCodec,
            Function<T, C> third,
            Codec<C> thirdCodec) {
        Objects.requireNonNull(constructor, "constructor");
        Objects.requireNonNull(first, "first");
        Objects.requireNonNull(second, "second");
        Objects.requireNonNull(third, "third");
        return new TupleCodec<>(
                List.of(firstCodec, secondCodec, thirdCodec),
                (out, value) -> {
                    TupleCodec.write(out, firstCodec, first.apply(value));
                    TupleCodec.write(out, secondCodec, second.apply(value));
                    TupleCodec.write(out, thirdCodec, third.apply(value));
                },
                in -> constructor.apply(
                        TupleCodec.read(in, firstCodec),
                        TupleCodec.read(in, secondCodec),
                        TupleCodec.read(in, thirdCodec)));
    }

    /**
     * Creates a key from three components, as the constructor of a record does.
     *
     * @param <A> the type of the first component
     * @param <B> the type of the second component
     * @param <C> the type of the third component
     * @param <T> the key type
     * @since 0.5
     */
    @FunctionalInterface
    interface TupleConstructor<A, B, C, T> {
        /** {@return the key with these components} */
        T apply(A first, B second, C third);
    }

    /**
     * An encoding or decoding function for {@link Codec#of}.
     *
     * @param <F> the input type
     * @param <R> the result type
     * @since 0.2
     */
    @FunctionalInterface
    interface Conversion<F, R> {
        /**
         * {@return the converted object}
         *
         * @param from the object to convert; never null
         * @throws IOException if the conversion fails
         */
        R convert(F from) throws IOException;
    }
}
