package io.stave.cli.common;

import io.stave.Codec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.StringJoiner;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Keys or values that an application has written with a built-in {@link Codec}, or with a tuple of them: {@code 42},
 * {@code ("ann", 7)}. Bytes that do not have the type are written as {@code raw:0x00ff}, so that a mistyped number is
 * never taken for bytes. Whatever {@link #show} returns parses back to the same bytes.
 */
public final class TypedFormat implements BytesFormat {

    /** The names of the types, for help texts. */
    static final String TYPES = "string, int, long, double, uuid, instant or bytes";

    private static final String RAW = "raw:";

    /** The length of the int that ends a {@link #chain}. */
    private static final int PADDING = Integer.BYTES;

    private final List<ScalarType> types;
    private final Codec<Object> tuple;

    private TypedFormat(List<ScalarType> types) {
        this.types = types;
        this.tuple = chain(types);
    }

    /**
     * Returns the format for a type such as {@code long} or {@code string,long}. Parentheses are ignored, because a
     * nested tuple is stored like a flat one.
     *
     * @throws IllegalArgumentException if a type is unknown
     */
    static BytesFormat of(String names) {
        List<ScalarType> types = Arrays.stream(names.replaceAll("[()]", "").split(",", -1))
                .map(name -> ScalarType.named(name.strip()))
                .toList();
        return types.equals(List.of(ScalarType.STRING)) ? ByteEncoding.AUTO : new TypedFormat(types);
    }

    /** Converts the argument of an option that names a type. */
    static final class Converter implements ITypeConverter<BytesFormat> {
        @Override
        public BytesFormat convert(String names) {
            try {
                return of(names);
            } catch (IllegalArgumentException e) {
                throw new TypeConversionException(e.getMessage());
            }
        }
    }

    /** Whether text that {@link #show} has returned stands for bytes that do not have the type. */
    static boolean isRaw(String shown) {
        return shown.startsWith(RAW);
    }

    @Override
    public String show(byte[] bytes) {
        List<Object> values = decode(bytes);
        if (values == null) {
            return RAW + ScalarType.BYTES.show(bytes);
        }
        if (!isTuple()) {
            return types.get(0).show(values.get(0));
        }
        StringJoiner shown = new StringJoiner(", ", "(", ")");
        for (int i = 0; i < values.size(); i++) {
            String text = types.get(i).show(values.get(i));
            shown.add(types.get(i) == ScalarType.STRING ? TupleSyntax.quote(text) : text);
        }
        return shown.toString();
    }

    /** Whether the codecs can decode these bytes. */
    boolean isReadable(byte[] bytes) {
        return read(bytes) != null;
    }

    @Override
    public byte[] parse(String text) {
        return parse(text, types.size());
    }

    /** Accepts the leading components of a tuple, which match only whole components. */
    @Override
    public byte[] parsePrefix(String text) {
        return parse(text, 1);
    }

    private byte[] parse(String text, int minComponents) {
        if (text.startsWith(RAW + "0x")) {
            return (byte[]) ScalarType.BYTES.parse(text.substring(RAW.length()));
        }
        List<String> components = isTuple() ? TupleSyntax.split(text) : List.of(text);
        if (components.size() < minComponents || components.size() > types.size()) {
            throw new IllegalArgumentException("expected " + (minComponents < types.size() ? "up to " : "")
                    + types.size() + " components (" + this + "), got " + components.size());
        }
        List<Object> values = new ArrayList<>();
        for (int i = 0; i < components.size(); i++) {
            values.add(types.get(i).parse(components.get(i)));
        }
        return encode(values);
    }

    private boolean isTuple() {
        return types.size() > 1;
    }

    private byte[] encode(List<Object> values) {
        if (!isTuple()) {
            return types.get(0).codec().encode(values.get(0));
        }
        Object links = 0;
        for (int i = values.size() - 1; i >= 0; i--) {
            links = new Link(values.get(i), links);
        }
        Codec<Object> codec = values.size() == types.size() ? tuple : chain(types.subList(0, values.size()));
        byte[] padded = codec.encode(links);
        return Arrays.copyOf(padded, padded.length - PADDING);
    }

    /** Returns null unless the bytes are exactly what the codecs would write; a NaN has other encodings too. */
    private @Nullable List<Object> decode(byte[] bytes) {
        List<Object> values = read(bytes);
        return values != null && Arrays.equals(encode(values), bytes) ? values : null;
    }

    private @Nullable List<Object> read(byte[] bytes) {
        List<Object> values = new ArrayList<>();
        try {
            if (isTuple()) {
                Object rest = tuple.decode(Arrays.copyOf(bytes, bytes.length + PADDING));
                while (rest instanceof Link link) {
                    values.add(link.value());
                    rest = link.rest();
                }
            } else {
                values.add(types.get(0).codec().decode(bytes));
            }
        } catch (IllegalArgumentException e) {
            return null;
        }
        return values;
    }

    private record Link(Object value, Object rest) {}

    /**
     * Builds a tuple of any length from nested pairs, so that the library alone defines the encoding. It ends with an
     * int that is never stored, since a prefix may have one component and the library has no such tuple.
     */
    private static Codec<Object> chain(List<ScalarType> types) {
        Codec<Object> rest = ScalarType.INT.codec();
        for (int i = types.size() - 1; i >= 0; i--) {
            rest = Codec.tuple(
                    Link::new, link -> ((Link) link).value(), types.get(i).codec(), link -> ((Link) link).rest(), rest);
        }
        return rest;
    }

    @Override
    public String toString() {
        return types.stream().map(ScalarType::toString).collect(Collectors.joining(","));
    }
}
