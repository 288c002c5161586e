package io.stave.cli.common;

import io.stave.Stave;
import io.stave.StaveReader;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options that determine how keys are entered and printed: their key space and their type. */
public final class KeyOptions extends FormatOption {

    /** Help text for a KEY parameter. */
    public static final String KEY =
            "The key: text, or '0x' and hexadecimal digits. See also --key-type, --utf8, --hex and --base64.";

    /** A key as {@link KeySpaces#readable} prints it, without the text that may follow hexadecimal digits. */
    private static final Pattern AS_IN_TABLES = Pattern.compile("\\[(.+?)] (?:(0x[0-9a-f]+) \".*\"|(.+))");

    /** The types whose text a user may enter without knowing that the stored key is binary. */
    private static final List<String> LIKELY_TYPES = List.of("long", "int", "uuid", "double");

    private static final String ADD_SPACE = "for the keys of a key space, add --space";

    @Mixin
    private final SpaceOption space = new SpaceOption();

    @Option(
            names = "--key-type",
            paramLabel = "TYPE",
            converter = TypedFormat.Converter.class,
            description = "The codec of the keys: " + TypedFormat.TYPES + ". For a tuple, list its components:"
                    + " with string,long a key is ann,7 or '(\"ann\", 7)'.")
    private @Nullable BytesFormat type;

    public KeyOptions(BytesOptions bytes) {
        super("key", bytes);
    }

    @Override
    @Nullable
    BytesFormat type() {
        return type;
    }

    public SpaceOption space() {
        return space;
    }

    /** Parses and validates a KEY argument, and returns the key as it is stored. */
    public byte[] storedKey(String text) {
        byte[] key = space.stored(parse(text));
        if (key.length == 0 || key.length > Stave.MAX_KEY_LENGTH) {
            throw usage("a key must be 1 to " + Stave.MAX_KEY_LENGTH + " bytes, got " + key.length);
        }
        return key;
    }

    /** Parses a prefix or a bound, and returns it as it is stored. Null selects the whole key space. */
    public byte[] storedPrefix(@Nullable String text) {
        return space.stored(text == null ? new byte[0] : parse(text, format()::parsePrefix));
    }

    /** Formats a stored key for a listing. Scripts get nothing but a key that they can pass back as an argument. */
    public String listed(byte[] stored, boolean interactive) {
        byte[] key = space.relative(stored);
        if (!interactive || !isDefault()) {
            return show(key);
        }
        return space.isSelected() ? KeySpaces.withText(key) : KeySpaces.readable(key, ByteEncoding.AUTO);
    }

    /** Formats a stored key for a command that inspects files, which prints the whole key unless it has a type. */
    public String inspected(byte[] stored) {
        return show(isTyped() ? space.relative(stored) : stored);
    }

    /** Rewrites the result of {@link #inspected} for a table. */
    public String readable(String inspected) {
        return isDefault() ? KeySpaces.readable(inspected, ByteEncoding.AUTO) : inspected;
    }

    /** Names a key or prefix that was not found, with advice if the store has it in another form. */
    public String describeMissing(String text, StaveReader store) {
        String shown = isTyped() ? text : show(parse(text));
        String described = space.isSelected() ? "[" + space.name() + "] " + shown : shown;
        Matcher copied = AS_IN_TABLES.matcher(described);
        if (!space.isSelected() && copied.matches()) {
            String key = copied.group(2) != null ? copied.group(2) : copied.group(3);
            return shown + "\nfor a key space, pass --space='" + copied.group(1) + "' and '" + key + "'";
        }
        byte[] literal = space.stored(ByteEncoding.UTF8.parse(text));
        if (format() == ByteEncoding.AUTO
                && text.startsWith("0x")
                && literal.length <= Stave.MAX_KEY_LENGTH
                && store.contains(literal)) {
            return described + "\nit exists as text: pass --utf8" + (isTyped() ? " instead of --key-type" : "");
        }
        String existing = existingType(text, store);
        if (existing != null) {
            return described + "\nit exists with --key-type=" + existing;
        }
        return isTyped() && !space.isSelected() ? described + "\n" + ADD_SPACE : described;
    }

    private @Nullable String existingType(String text, StaveReader store) {
        for (String name : LIKELY_TYPES) {
            try {
                if (store.contains(space.stored(TypedFormat.of(name).parse(text)))) {
                    return name;
                }
            } catch (IllegalArgumentException e) {
                // The text is not of this type.
            }
        }
        return null;
    }

    @Override
    String mismatchAdvice() {
        return space.isSelected() ? "" : "; " + ADD_SPACE;
    }
}
