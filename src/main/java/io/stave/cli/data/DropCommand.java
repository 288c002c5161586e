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
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stave drop}: atomically deletes a key space, or all keys with a prefix. */
@Command(
        name = "drop",
        header = "Delete a key space, or all keys with a prefix, at once.",
        description = {
            "",
            "Unlike 'stave delete --prefix', this is atomic, and takes the same time for any number of keys. Afterwards,"
                    + " releases before 0.8 refuse the store. Takes the store's lock, and exits with 4 if another process"
                    + " has the store open for writing. Exits with 1, and changes nothing, if there is no such key.",
            "",
            "To free the space now, run 'stave merge'. Otherwise the keys are garbage, which a process that keeps the"
                    + " store open for writing merges in the background once there is enough of it. A short-lived"
                    + " one, such as 'stave put', usually exits before that.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave drop --space=orders my-store",
            "  stave drop --prefix=user/ my-store",
            "  stave drop --space=orders --key-type=string,long --prefix=ann my-store"
        })
public final class DropCommand extends StoreCommand {

    @Option(names = "--prefix", paramLabel = "KEY", description = "Drop the keys that start with this.")
    private @Nullable String prefix;

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Mixin
    private final KeyOptions keys = new KeyOptions(bytes);

    public DropCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) {
        if (prefix == null && !keys.space().isSelected()) {
            throw usage("specify --space, --prefix or both");
        }
        byte[] stored = keys.storedPrefix(prefix);
        // An empty prefix is probably an unset shell variable, and would drop everything.
        if ((prefix != null && keys.space().relative(stored).length == 0) || stored.length > Stave.MAX_KEY_LENGTH) {
            throw usage("a prefix must be 1 to " + Stave.MAX_KEY_LENGTH + " bytes");
        }
        Options options = Options.defaults().createIfMissing(false);
        try (Stave store = openForWriting(options, checkpoint -> requireAnyKey(checkpoint, stored), progress)) {
            requireAnyKey(store, stored);
            long version = store.dropPrefix(stored);
            progress.close();
            terminal.out().println("dropped, version " + version);
        }
        return ExitCode.OK;
    }

    /** A mistyped name must not change the format of the store. */
    private void requireAnyKey(StaveReader store, byte[] stored) {
        try (Range.Cursor<byte[]> found = store.prefix(stored).keys()) {
            if (!found.hasNext()) {
                throw new CommandException(
                        ExitCode.FAILED,
                        prefix == null
                                ? "the key space '" + keys.space().name() + "' has no keys"
                                : "no key starts with " + keys.describeMissing(prefix, store));
            }
        }
    }
}
