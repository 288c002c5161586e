package io.stave.cli.common;

import io.stave.Codec;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;

/** The built-in codecs by the names that the command line gives them, and the text form of their values. */
enum ScalarType {
    STRING(Codec.STRING, "a string", text -> text),
    INT(Codec.INTEGER, "an int (a whole number of 32 bits)", Integer::valueOf),
    LONG(Codec.LONG, "a long (a whole number of 64 bits)", Long::valueOf),
    DOUBLE(Codec.DOUBLE, "a double", Double::valueOf),
    UUID(Codec.UUID, "a UUID", ScalarType::uuid),
    INSTANT(Codec.INSTANT, "an instant such as 2030-01-31T09:00:00Z", Instant::parse),
    BYTES(Codec.BYTES, "'0x' and pairs of hexadecimal digits", ScalarType::bytes);

    private static final String HEX_PREFIX = "0x";

    @SuppressWarnings("ImmutableEnumChecker") // stateless
    private final Codec<Object> codec;

    @SuppressWarnings("ImmutableEnumChecker") // stateless
    private final Function<String, ?> parser;

    private final String description;

    @SuppressWarnings("unchecked") // the codec only gets what the parser or the codec itself has returned
    <T> ScalarType(Codec<T> codec, String description, Function<String, T> parser) {
        this.codec = (Codec<Object>) codec;
        this.description = description;
        this.parser = parser;
    }

    /** Looks up a type, ignoring case. Accepts the names of the constants in {@link Codec} too. */
    static ScalarType named(String name) {
        String wanted = name.equalsIgnoreCase("integer") ? INT.name() : name;
        for (ScalarType type : values()) {
            if (type.name().equalsIgnoreCase(wanted)) {
                return type;
            }
        }
        List<String> names = Arrays.stream(values()).map(ScalarType::toString).toList();
        throw new IllegalArgumentException("unknown type '" + name + "'; the types are " + String.join(", ", names));
    }

    Codec<Object> codec() {
        return codec;
    }

    Object parse(String text) {
        try {
            return parser.apply(text);
        } catch (IllegalArgumentException | DateTimeException e) {
            throw new IllegalArgumentException("expected " + description + ", got '" + text + "'", e);
        }
    }

    String show(Object value) {
        return value instanceof byte[] bytes ? HEX_PREFIX + HexFormat.of().formatHex(bytes) : value.toString();
    }

    /** The JDK also accepts groups that are too short, which would turn a typo into another key. */
    private static java.util.UUID uuid(String text) {
        java.util.UUID uuid = java.util.UUID.fromString(text);
        if (!uuid.toString().equalsIgnoreCase(text)) {
            throw new IllegalArgumentException();
        }
        return uuid;
    }

    private static byte[] bytes(String text) {
        if (!text.startsWith(HEX_PREFIX)) {
            throw new IllegalArgumentException();
        }
        return HexFormat.of().parseHex(text, HEX_PREFIX.length(), text.length());
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
