package io.stave.cli.data;

import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.ReadOnlyStave;
import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.Durations;
import io.stave.cli.common.KeyOptions;
import io.stave.cli.common.RangeOptions;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stave changes}: streams puts and deletes as they happen. */
@Command(
        name = "changes",
        header = "Stream changes as they happen.",
        description = {
            "",
            "Prints a line for each change: its version, a tab, 'put' or 'delete', a tab, and the key. Starts at the current version, or after --after, and runs until interrupted. Takes no lock. Another process's writes appear within a second.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave changes --prefix=user/ my-store",
            "  stave changes --space=jobs --key-type=long my-store",
            "  stave changes --after=4711 --idle=0 my-store   changes since a version"
        })
public final class ChangesCommand extends StoreCommand {

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Mixin
    private final KeyOptions keys = new KeyOptions(bytes);

    @Option(names = "--prefix", paramLabel = "KEY", description = RangeOptions.PREFIX)
    private @Nullable String prefix;

    @Option(names = "--after", paramLabel = "VERSION", description = "Start after this version.")
    private @Nullable Long after;

    @Option(
            names = "--idle",
            paramLabel = "TIME",
            description = "Exit after this long without a change, such as 500ms or 90s. A plain number is seconds.")
    private @Nullable String idle;

    public ChangesCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) {
        byte[] first = keys.storedPrefix(prefix);
        Duration wait = idleTimeout();
        try (ReadOnlyStave store = openReadOnly(progress);
                Changes.Cursor changes =
                        store.changes(first).keysOnly().after(after == null ? store.version() : after)) {
            progress.close();

            boolean read = true;
            while (read) {
                Change change = changes.next(wait);
                if (change == null && idle != null) {
                    break;
                }
                read = change == null || print(change);
            }
            keys.reportMismatches(terminal);
            return ExitCode.OK;
        } catch (ChangesLostException e) {
            throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()));
        }
    }

    private Duration idleTimeout() {
        try {
            return idle == null ? Duration.ofDays(1) : Durations.parse(idle, ChronoUnit.SECONDS);
        } catch (IllegalArgumentException e) {
            throw usage("--idle: " + e.getMessage());
        }
    }

    /** Prints a line immediately. Returns false if the pipe is closed. */
    private boolean print(Change change) {
        String what = change.deleted() ? "delete" : "put";
        terminal.out()
                .println(change.version() + "\t" + what + "\t" + keys.listed(change.key(), terminal.interactive()));
        return !terminal.out().checkError();
    }
}
