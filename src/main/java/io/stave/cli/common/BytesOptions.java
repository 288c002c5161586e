package io.stave.cli.common;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Option;

/** The options that select the encoding of keys and values. */
public final class BytesOptions {

    @ArgGroup
    private @Nullable Choice choice;

    /** The mutually exclusive options. */
    static final class Choice {
        @Option(
                names = "--utf8",
                description = "Keys and values are UTF-8 text. Default: text where it is readable, else '0x' and"
                        + " hexadecimal digits.")
        private boolean utf8;

        @Option(names = "--hex", description = "Keys and values are hexadecimal digits.")
        private boolean hex;

        @Option(names = "--base64", description = "Keys and values are in base64.")
        private boolean base64;

        private ByteEncoding form() {
            return utf8 ? ByteEncoding.UTF8 : hex ? ByteEncoding.HEX : base64 ? ByteEncoding.BASE64 : ByteEncoding.AUTO;
        }
    }

    public ByteEncoding form() {
        return choice == null ? ByteEncoding.AUTO : choice.form();
    }
}
