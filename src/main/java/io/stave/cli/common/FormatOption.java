package io.stave.cli.common;

import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Base class for the options that name the type of keys or of values. A type overrides the {@link BytesOptions}. */
public abstract class FormatOption {

    private final String noun;
    private final BytesOptions bytes;
    private long mismatches;

    @Spec(Spec.Target.MIXEE)
    private @Nullable CommandSpec command;

    FormatOption(String noun, BytesOptions bytes) {
        this.noun = noun;
        this.bytes = bytes;
    }

    /** The argument of the option, or null without it. */
    abstract @Nullable BytesFormat type();

    public final boolean isTyped() {
        return type() != null;
    }

    /** Whether the user has selected neither a type nor an encoding. */
    public final boolean isDefault() {
        return !isTyped() && bytes.form() == ByteEncoding.AUTO;
    }

    final BytesFormat format() {
        return Objects.requireNonNullElse(type(), bytes.form());
    }

    /** Formats bytes as {@link #parse} accepts them. */
    public final String show(byte[] data) {
        String shown = format().show(data);
        mismatches += format() instanceof TypedFormat && TypedFormat.isRaw(shown) ? 1 : 0;
        return shown;
    }

    /** Parses an argument, or throws a usage error. */
    public final byte[] parse(String text) {
        return parse(text, format()::parse);
    }

    final byte[] parse(String text, Function<String, byte[]> parser) {
        try {
            return parser.apply(text);
        } catch (IllegalArgumentException e) {
            throw usage(
                    isTyped()
                            ? "invalid " + noun + ": " + e.getMessage()
                            : "the " + noun + " is not valid "
                                    + (format() == ByteEncoding.BASE64 ? "base64" : "hexadecimal") + ": " + text);
        }
    }

    /** Throws a usage error if a type is named and its codec could not read these bytes, once they are stored. */
    public final void requireReadable(byte[] data) {
        if (type() instanceof TypedFormat typed && !typed.isReadable(data)) {
            throw usage("invalid " + noun + ": these bytes are not of type " + typed + "; to store them anyway, omit --"
                    + noun + "-type");
        }
        if (type() == ByteEncoding.AUTO && ByteEncoding.text(data) == null) { // the format of the type string
            throw usage("invalid " + noun
                    + ": '0x' and hexadecimal digits stand for bytes, and these are not a UTF-8 string; to store the text itself, pass --utf8 instead of --"
                    + noun + "-type, which overrides it");
        }
    }

    /** Explains on standard error why some of the output was raw bytes, if any was. */
    public final void reportMismatches(Terminal terminal) {
        if (mismatches > 0) {
            terminal.err()
                    .println("stave: " + Units.counted(mismatches, noun) + " shown as raw bytes: not of type " + type()
                            + mismatchAdvice());
        }
    }

    String mismatchAdvice() {
        return "";
    }

    final ParameterException usage(String message) {
        return new ParameterException(Objects.requireNonNull(command).commandLine(), message);
    }
}
