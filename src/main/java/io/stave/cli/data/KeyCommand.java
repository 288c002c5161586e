package io.stave.cli.data;

import io.stave.Stave;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.SpaceOption;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.Terminal;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Base class for commands that operate on a single key. */
abstract class KeyCommand extends StoreCommand {

    @Parameters(
            index = "1",
            paramLabel = "KEY",
            description = "The key: text, or '0x' and hexadecimal digits. For other encodings see --utf8, --hex and"
                    + " --base64.")
    private @Nullable String key;

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Mixin
    final SpaceOption space = new SpaceOption();

    KeyCommand(Terminal terminal) {
        super(terminal);
    }

    final ByteEncoding form() {
        return bytes.form();
    }

    /** Parses and validates the KEY argument. */
    final byte[] key() {
        byte[] parsed = space.stored(parse("key", String.valueOf(key)));
        if (parsed.length == 0 || parsed.length > Stave.MAX_KEY_LENGTH) {
            throw usage("a key must be 1 to " + Stave.MAX_KEY_LENGTH + " bytes, got " + parsed.length);
        }
        return parsed;
    }

    /** Parses an argument in the selected encoding. */
    final byte[] parse(String what, String text) {
        try {
            return form().parse(text);
        } catch (IllegalArgumentException e) {
            throw usage("the " + what + " is not valid " + (form() == ByteEncoding.BASE64 ? "base64" : "hexadecimal")
                    + ": " + text);
        }
    }
}
