package io.stave.cli.data;

import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.KeyOptions;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.common.ValueOptions;
import io.stave.cli.terminal.Terminal;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Base class for commands that operate on a single key. */
abstract class KeyCommand extends StoreCommand {

    @Parameters(index = "1", paramLabel = "KEY", description = KeyOptions.KEY)
    private @Nullable String key;

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Mixin
    final KeyOptions keys = new KeyOptions(bytes);

    @Mixin
    final ValueOptions values = new ValueOptions(bytes);

    KeyCommand(Terminal terminal) {
        super(terminal);
    }

    /** Returns the KEY argument as it was typed. */
    final String keyArgument() {
        return String.valueOf(key);
    }

    /** Parses and validates the KEY argument, and returns the key as it is stored. */
    final byte[] key() {
        return keys.storedKey(keyArgument());
    }
}
