package io.stave;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * The codec of {@link Codec#tuple}. Its bytes are a stored format, specified in {@code docs/internals/FORMAT.md}:
 *
 * <pre>
 * tuple     = component component...
 * component = the bytes of a built-in fixed-length codec
 *           | tuple
 *           | the bytes of any other codec, with 00 replaced by 00 FF, and then 00 01
 * </pre>
 *
 * <p>The escaping follows FoundationDB's tuple layer, but the terminator has two bytes. No encoded component is then a
 * prefix of another, so a plain prefix scan matches whole components.
 */
final class TupleCodec<T> implements Codec<T> {
    // What may follow a zero byte. END sorts first, so a component sorts before its extensions.
    private static final byte END = 0x01;
    private static final byte ESCAPED_ZERO = (byte) 0xFF;

    /** The codecs of the components, with nested tuples flattened. */
    private final List<Codec<?>> components;

    private final BiConsumer<ByteArrayOutputStream, T> writer;
    private final Function<ByteBuffer, T> reader;

    TupleCodec(List<Codec<?>> components, BiConsumer<ByteArrayOutputStream, T> writer, Function<ByteBuffer, T> reader) {
        this.components = flatten(components);
        this.writer = writer;
        this.reader = reader;
    }

    @Override
    public byte[] encode(T value) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        writer.accept(out, Objects.requireNonNull(value));
        return out.toByteArray();
    }

    @Override
    public T decode(byte[] bytes) {
        ByteBuffer in = ByteBuffer.wrap(bytes);
        T value = reader.apply(in);
        if (in.hasRemaining()) {
            throw malformed(in.position(), "the end of the tuple");
        }
        return value;
    }

    /** Returns a tuple of the same components for another type. */
    <M> TupleCodec<M> mapped(Function<T, M> wrap, Function<M, T> unwrap) {
        return new TupleCodec<>(
                components, (out, value) -> writer.accept(out, unwrap.apply(value)), reader.andThen(wrap));
    }

    /** Rejects a prefix whose codecs are not those of the leading components: it would match arbitrary keys. */
    void checkPrefix(List<Codec<?>> codecs) {
        List<Codec<?>> prefix = flatten(codecs);
        if (prefix.size() > components.size()) {
            throw new IllegalArgumentException(
                    "the prefix has " + prefix.size() + " components, but the keys have " + components.size());
        }
        for (int i = 0; i < prefix.size(); i++) {
            if (!isSame(prefix.get(i), components.get(i))) {
                throw new IllegalArgumentException(
                        "component " + (i + 1)
                                + " of the keys has another codec than the one given; use the instance that was passed to Codec.tuple");
            }
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private static boolean isSame(Codec<?> one, Codec<?> other) {
        return one == other
                || (one instanceof Codecs.EnumName<?> a
                        && other instanceof Codecs.EnumName<?> b
                        && a.type() == b.type());
    }

    /** Appends one component. */
    static <C> void write(ByteArrayOutputStream out, Codec<C> codec, C component) {
        byte[] bytes = codec.encode(Objects.requireNonNull(component, "tuple components must not be null"));
        if (codec instanceof Codecs.Fixed || codec instanceof TupleCodec) {
            out.writeBytes(bytes);
            return;
        }
        int start = 0;
        for (int i = 0; i < bytes.length; i++) {
            if (bytes[i] == 0) {
                out.write(bytes, start, i + 1 - start);
                out.write(ESCAPED_ZERO);
                start = i + 1;
            }
        }
        out.write(bytes, start, bytes.length - start);
        out.write(0);
        out.write(END);
    }

    /** Consumes one component. */
    static <C> C read(ByteBuffer in, Codec<C> codec) {
        if (codec instanceof TupleCodec<C> nested) {
            return nested.reader.apply(in);
        }
        return codec.decode(codec instanceof Codecs.Fixed<C> fixed ? readFixed(in, fixed) : readEscaped(in));
    }

    private static byte[] readFixed(ByteBuffer in, Codecs.Fixed<?> codec) {
        if (in.remaining() < codec.length()) {
            throw malformed(in.position(), codec.length() + " bytes for " + codec.what());
        }
        byte[] bytes = new byte[codec.length()];
        in.get(bytes);
        return bytes;
    }

    private static byte[] readEscaped(ByteBuffer in) {
        byte[] bytes = new byte[in.remaining()];
        for (int length = 0; in.remaining() >= 2; length++) {
            bytes[length] = in.get();
            if (bytes[length] == 0) {
                byte marker = in.get();
                if (marker == END) {
                    return Arrays.copyOf(bytes, length);
                }
                if (marker != ESCAPED_ZERO) {
                    throw malformed(in.position() - 1, "01 or FF after a zero byte");
                }
            }
        }
        throw malformed(in.limit(), "a terminator");
    }

    private static List<Codec<?>> flatten(List<Codec<?>> codecs) {
        List<Codec<?>> flat = new ArrayList<>();
        for (Codec<?> codec : codecs) {
            if (codec instanceof TupleCodec<?> nested) {
                flat.addAll(nested.components);
            } else {
                flat.add(codec);
            }
        }
        return flat;
    }

    private static IllegalArgumentException malformed(int offset, String expected) {
        return new IllegalArgumentException("malformed tuple: expected " + expected + " at offset " + offset
                + "; was it written with another codec?");
    }
}
