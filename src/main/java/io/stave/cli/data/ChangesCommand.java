package io.stave.cli.data;

import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.ReadOnlyStave;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import java.time.Duration;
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
            "  stave changes --after=4711 --idle=0 my-store   changes since a version"
        })
public final class ChangesCommand extends StoreCommand {

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Option(
            names = "--prefix",
            paramLabel = "KEY",
            description = "Print only keys that start with this: text, or '0x' and hexadecimal digits.")
    private @Nullable String prefix;

    @Option(names = "--after", paramLabel = "VERSION", description = "Start after this version.")
    private @Nullable Long after;

    @Option(names = "--idle", paramLabel = "SECONDS", description = "Exit after this many seconds without a change.")
    private @Nullable Long idle;

    public ChangesCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) {
        ByteEncoding form = bytes.form();
        try (ReadOnlyStave store = openReadOnly(progress);
                Changes.Cursor changes = open(store, form)) {
            progress.close();
            Duration wait = idle == null ? Duration.ofDays(1) : Duration.ofSeconds(idle);
            boolean read = true;
            while (read) {
                Change change = changes.next(wait);
                if (change == null && idle != null) {
                    break;
                }
                read = change == null || print(change, form);
            }
            return ExitCode.OK;
        } catch (ChangesLostException e) {
            throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()));
        }
    }

    private Changes.Cursor open(ReadOnlyStave store, ByteEncoding form) {
        byte[] first = key(prefix, form);
        return store.changes(first == null ? new byte[0] : first)
                .keysOnly()
                .after(after == null ? store.version() : after);
    }

    /** Prints a line immediately. Returns false if the pipe is closed. */
    private boolean print(Change change, ByteEncoding form) {
        String what = change.deleted() ? "delete" : "put";
        terminal.out()
                .println(change.version() + "\t" + what + "\t"
                        + (terminal.interactive() ? KeySpaces.readable(change.key(), form) : form.show(change.key())));
        return !terminal.out().checkError();
    }
}
