package io.stave;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.time.Instant;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** Implementations of the built-in {@link Codec}s. */
final class Codecs {

    static final Codec<String> STRING = new Text();

    static final Codec<Integer> INTEGER = new Fixed<>(
            "an int",
            Integer.BYTES,
            (bytes, value) -> bytes.putInt(value ^ Integer.MIN_VALUE),
            bytes -> bytes.getInt() ^ Integer.MIN_VALUE);

    static final Codec<Long> LONG = new Fixed<>(
            "a long",
            Long.BYTES,
            (bytes, value) -> bytes.putLong(value ^ Long.MIN_VALUE),
            bytes -> bytes.getLong() ^ Long.MIN_VALUE);

    static final Codec<Double> DOUBLE = new Fixed<>(
            "a double",
            Double.BYTES,
            (bytes, value) -> bytes.putLong(flipIfNegative(Double.doubleToLongBits(value)) ^ Long.MIN_VALUE),
            bytes -> Double.longBitsToDouble(flipIfNegative(bytes.getLong() ^ Long.MIN_VALUE)));

    static final Codec<java.util.UUID> UUID = new Fixed<>(
            "a UUID",
            2 * Long.BYTES,
            (bytes, value) -> bytes.putLong(value.getMostSignificantBits()).putLong(value.getLeastSignificantBits()),
            bytes -> new java.util.UUID(bytes.getLong(), bytes.getLong()));

    static final Codec<Instant> INSTANT = new Fixed<>(
            "an instant",
            Long.BYTES + Integer.BYTES,
            (bytes, value) ->
                    bytes.putLong(value.getEpochSecond() ^ Long.MIN_VALUE).putInt(value.getNano()),
            bytes -> instant(bytes.getLong() ^ Long.MIN_VALUE, bytes.getInt()));

    static final Codec<byte[]> BYTES = new Codec<>() {
        @Override
        public byte[] encode(byte[] value) {
            return Objects.requireNonNull(value);
        }

        @Override
        public byte[] decode(byte[] bytes) {
            return bytes;
        }
    };

    private Codecs() {}

    /**
     * Wraps a codec to reject null in both directions. A JSON codec treats null as an ordinary value, but to the store
     * it means that the key is absent or should be removed.
     */
    static <T> Codec<T> withoutNull(Codec<T> codec) {
        return new WithoutNull<>(codec);
    }

    /** Keeps the kind of the codec, which determines how a tuple stores it. */
    static <T, S> Codec<T> mapped(Function<S, T> wrap, Function<T, S> unwrap, Codec<S> codec) {
        Function<S, T> from = stored -> Objects.requireNonNull(wrap.apply(stored), "the wrap function returned null");
        Function<T, S> to = value -> Objects.requireNonNull(
                unwrap.apply(Objects.requireNonNull(value)), "the unwrap function returned null");
        if (codec instanceof Fixed<S> fixed) {
            return new Fixed<>(
                    fixed.what,
                    fixed.length,
                    (bytes, value) -> fixed.put.accept(bytes, to.apply(value)),
                    fixed.get.andThen(from));
        }
        if (codec instanceof TupleCodec<S> tuple) {
            return tuple.mapped(from, to);
        }
        return Codec.of(value -> codec.encode(to.apply(value)), bytes -> from.apply(codec.decode(bytes)));
    }

    private static Instant instant(long second, int nano) {
        if (second < Instant.MIN.getEpochSecond()
                || second > Instant.MAX.getEpochSecond()
                || nano < 0
                || nano > Instant.MAX.getNano()) {
            throw new IllegalArgumentException("second " + second + " and nanosecond " + nano
                    + " are not an instant; was it written with another codec?");
        }
        return Instant.ofEpochSecond(second, nano);
    }

    /**
     * Reverses the order of negative doubles. They are stored as sign and magnitude, so larger bits mean a smaller
     * number.
     */
    private static long flipIfNegative(long bits) {
        return bits ^ (bits >> (Long.SIZE - 1) & Long.MAX_VALUE);
    }

    /**
     * Strict UTF-8: unlike {@link String}, it fails on malformed input instead of substituting a replacement character.
     */
    private static final class Text implements Codec<String> {
        @Override
        public byte[] encode(String value) {
            for (int i = 0; i < value.length(); i++) {
                if (Character.isSurrogate(value.charAt(i))) {
                    return encodeStrictly(value);
                }
            }
            return value.getBytes(UTF_8);
        }

        /** Much slower than {@code getBytes}, which replaces an unpaired surrogate. */
        private static byte[] encodeStrictly(String value) {
            try {
                ByteBuffer bytes = UTF_8.newEncoder().encode(CharBuffer.wrap(value));
                byte[] exact = new byte[bytes.remaining()];
                bytes.get(exact);
                return exact;
            } catch (CharacterCodingException e) {
                throw new IllegalArgumentException("text with an unpaired surrogate cannot be encoded as UTF-8", e);
            }
        }

        @Override
        public String decode(byte[] bytes) {
            String text = new String(bytes, UTF_8);
            return text.indexOf('\uFFFD') < 0 ? text : decodeStrictly(bytes);
        }

        /** Tells a replacement character that was stored from one that stands for malformed bytes. */
        private static String decodeStrictly(byte[] bytes) {
            try {
                return UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
            } catch (CharacterCodingException e) {
                throw new IllegalArgumentException(
                        "these " + bytes.length + " bytes are not valid UTF-8; were they written with another codec?",
                        e);
            }
        }
    }

    /** The codec of {@link Codec#enumByName}. */
    record EnumName<E extends Enum<E>>(Class<E> type) implements Codec<E> {
        @Override
        public byte[] encode(E value) {
            return STRING.encode(value.name());
        }

        @Override
        public E decode(byte[] bytes) {
            return Enum.valueOf(type, STRING.decode(bytes));
        }
    }

    private record WithoutNull<T>(Codec<T> codec) implements Codec<T> {
        @Override
        public byte[] encode(T value) {
            Objects.requireNonNull(value, "keys and values must not be null; to clear a value, remove its key");
            return Objects.requireNonNull(codec.encode(value), "the codec returned null instead of bytes");
        }

        @Override
        public T decode(byte[] bytes) {
            return Objects.requireNonNull(codec.decode(bytes), "the codec decoded the stored bytes to null");
        }
    }

    /** A codec with a fixed-length encoding, which a {@link TupleCodec} stores without escaping. */
    record Fixed<T>(String what, int length, BiConsumer<ByteBuffer, T> put, Function<ByteBuffer, T> get)
            implements Codec<T> {
        @Override
        public byte[] encode(T value) {
            ByteBuffer bytes = ByteBuffer.allocate(length);
            put.accept(bytes, value);
            return bytes.array();
        }

        @Override
        public T decode(byte[] bytes) {
            if (bytes.length != length) {
                throw new IllegalArgumentException("expected " + length + " bytes for " + what + ", got " + bytes.length
                        + "; was it written with another codec?");
            }
            return get.apply(ByteBuffer.wrap(bytes));
        }
    }
}
