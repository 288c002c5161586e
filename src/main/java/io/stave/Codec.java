package io.stave;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Objects;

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
