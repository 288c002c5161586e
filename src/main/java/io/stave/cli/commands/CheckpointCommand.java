package io.stave.cli.commands;

import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.common.StorePaths;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.backup.Restore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave checkpoint}: backs up a store. */
@Command(
        name = "checkpoint",
        header = "Back up a store to another directory.",
        description = {
            "",
            "Hard-links files where the file system allows it; otherwise copies them and verifies the copies. Linked files are shared with the store, so chown and chmod affect both. If the directory holds an earlier checkpoint of the store, only new files are added. Takes the store's lock, and exits with 4 if another process has the store open for writing. That process can call Stave.checkpoint itself, and 'stave backup create' works next to it. If STORE is itself a checkpoint, it is only read, and stays one.",
            ""
        },
        footer = {"", "Example:", "  stave checkpoint my-store /backup/my-store"})
public final class CheckpointCommand extends ReportingCommand<CheckpointReport> {

    @Parameters(index = "1", paramLabel = "DIRECTORY", description = "The destination. Created if it does not exist.")
    private @Nullable Path directory;

    @Option(
            names = "--copy",
            description = "Copy files instead of linking them, so the checkpoint has its own owner and permissions.")
    private boolean copy;

    public CheckpointCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected CheckpointReport find(ProgressReporter progress) throws IOException {
        Path target = Objects.requireNonNull(directory, "set by picocli");
        if (Files.exists(target) && Files.isSameFile(store(), target)) {
            throw usage(target + " is the store itself; choose another directory for its checkpoint");
        }
        try {
            if (StorePaths.isCheckpoint(store())) {
                progress.begin("verifying " + store() + " and copying it");
                return Restore.asCheckpoint(store(), target, !copy);
            }
            try (Stave store = openForMaintenance(Options.defaults(), progress)) {
                progress.begin("taking a checkpoint in " + target);
                return store.checkpoint(target, CheckpointOptions.defaults().link(!copy));
            }
        } catch (IllegalArgumentException e) {
            throw usage(String.valueOf(e.getMessage()));
        }
    }

    @Override
    protected void show(CheckpointReport report, ReportPrinter printer) {
        printReport(report, printer);
    }

    /** Prints the destination and how many files were linked or copied. */
    static void printReport(CheckpointReport report, ReportPrinter printer) {
        Style style = printer.style();
        printer.line(
                style.good(style.tick()) + " " + Text.safe(report.directory().toString()) + " holds "
                        + style.bold(Units.bytes(report.bytes())) + " in " + Units.counted(report.segments(), "segment")
                        + (report.blobs() == 0 ? "" : " and " + Units.counted(report.blobs(), "blob"))
                        + ", up to version " + Units.count(report.version()));
        printer.line(Units.count(report.kept()) + " unchanged, " + Units.count(report.linked()) + " linked, "
                + Units.count(report.copied()) + " copied (" + Units.bytes(report.bytesCopied()) + ") in "
                + Units.duration(report.duration()));
        Path preserved = report.preserved();
        if (preserved != null) {
            printer.line("The checkpoint from before the repair is in " + Text.safe(preserved.toString()) + ".");
        }
        if (report.linked() > 0) {
            printer.line(
                    "Linked files are shared with the store, so chown and chmod affect both. Use --copy to avoid this.");
        }
    }
}
