package io.stave.cli.common;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The option that determines how values are entered and printed. */
public final class ValueOptions extends FormatOption {

    @Option(
            names = "--value-type",
            paramLabel = "TYPE",
            converter = TypedFormat.Converter.class,
            description = "The type of the values, named as for --key-type.")
    private @Nullable BytesFormat type;

    public ValueOptions(BytesOptions bytes) {
        super("value", bytes);
    }

    @Override
    @Nullable
    BytesFormat type() {
        return type;
    }
}
