package io.stave.cli.data;

import io.stave.Options;
import io.stave.Range;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.KeyOptions;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave delete}: deletes a key, or all keys with a prefix. */
@Command(
        name = "delete",
        header = "Delete a key and its value, or all keys with a prefix.",
        description = {
            "",
            "Takes the store's lock, and exits with 4 if another process has the store open for writing. Exits"
                    + " with 1 if there is no such key. 'stave scan --keys --prefix' shows what a prefix"
                    + " would delete. An interrupted prefix delete removes only some of the keys; run it again to finish.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave delete my-store planet",
            "  stave delete --hex my-store 00ff   a two-byte key",
            "  stave delete --prefix=user/ my-store",
            "  stave delete --space=orders --key-type=string,long my-store ann,7"
        })
public final class DeleteCommand extends StoreCommand {

    @Parameters(index = "1", arity = "0..1", paramLabel = "KEY", description = KeyOptions.KEY)
    private @Nullable String key;

    @Option(names = "--prefix", paramLabel = "KEY", description = "Delete all keys that start with this.")
    private @Nullable String prefix;

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Mixin
    private final KeyOptions keys = new KeyOptions(bytes);

    public DeleteCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) {
        String given = key == null ? prefix : key;
        if (given == null || (key != null && prefix != null)) {
            throw usage("specify either a key or --prefix");
        }
        boolean one = key != null;
        byte[] stored = one ? keys.space().stored(keys.parse(given)) : keys.storedPrefix(given);
        // An empty prefix is probably an unset shell variable, and would delete everything.
        if ((one ? stored : keys.space().relative(stored)).length == 0 || stored.length > Stave.MAX_KEY_LENGTH) {
            throw usage("a key or prefix must be 1 to " + Stave.MAX_KEY_LENGTH + " bytes");
        }
        Consumer<StaveReader> requireKey = checkpoint -> {
            if (!(one ? checkpoint.contains(stored) : hasPrefix(checkpoint, stored))) {
                throw notFound(given, checkpoint);
            }
        };
        try (Stave store = openForWriting(Options.defaults().createIfMissing(false), requireKey, progress)) {
            long done = one ? store.delete(stored) : store.deletePrefix(stored);
            progress.close();
            if (done == 0) {
                throw notFound(given, store);
            }
            terminal.out().println("deleted" + (one ? ", version " + done : " " + Units.counted(done, "key")));
        }
        return ExitCode.OK;
    }

    private static boolean hasPrefix(StaveReader store, byte[] stored) {
        try (Range.Cursor<byte[]> found = store.prefix(stored).keys()) {
            return found.hasNext();
        }
    }

    private CommandException notFound(String given, StaveReader store) {
        return new CommandException(
                ExitCode.FAILED,
                (key != null ? "key not found: " : "no key starts with ") + keys.describeMissing(given, store));
    }
}
