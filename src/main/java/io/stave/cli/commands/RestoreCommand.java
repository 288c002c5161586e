package io.stave.cli.commands;

import io.stave.CheckpointReport;
import io.stave.Stave;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.repair.CheckpointGenerations;
import io.stave.engine.repair.Generation;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.IModelTransformer;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave restore}: creates a store from a checkpoint. */
@Command(
        name = "restore",
        header = "Create a new store from a checkpoint.",
        description = {
            "",
            "Verifies every record of the checkpoint, copies it, and verifies the copy. If the checkpoint"
                    + " is damaged, writes nothing and exits with 3. 'stave backup restore' restores a backup.",
            ""
        },
        modelTransformer = RestoreCommand.CheckpointParameter.class,
        footer = {"", "Example:", "  stave restore /backup/my-store restored"})
public final class RestoreCommand extends ReportingCommand<Record> {

    @Parameters(
            index = "1",
            paramLabel = "DIRECTORY",
            description = "The destination. Created if it does not exist; must not already contain a store.")
    private @Nullable Path directory;

    @Option(
            names = "--salvage",
            description = "Restore the intact records of a damaged checkpoint, and list the losses. Exits with 3 if"
                    + " there are any.")
    private boolean salvage;

    /** Replaces the inherited description of STORE, which here is the source. */
    public static final class CheckpointParameter implements IModelTransformer {
        @Override
        public CommandSpec transform(CommandSpec command) {
            PositionalParamSpec store = command.positionalParameters().get(0);
            return command.remove(store)
                    .addPositional(store.toBuilder()
                            .description("The checkpoint, or a store that no process has open. It is only read.")
                            .build());
        }
    }

    public RestoreCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected Record find(ProgressReporter progress) throws IOException {
        Path checkpoint = store();
        Path target = Objects.requireNonNull(directory, "set by picocli");
        progress.begin("verifying " + checkpoint + " and copying it");
        try {
            return salvage ? salvage(checkpoint, target, progress) : Stave.restore(checkpoint, target);
        } catch (IllegalArgumentException e) {
            throw usage(String.valueOf(e.getMessage()));
        }
    }

    private RepairFindings salvage(Path checkpoint, Path target, ProgressReporter progress) throws IOException {
        try (CheckpointGenerations generations = CheckpointGenerations.open(checkpoint)) {
            Generation source = generations.iterator().next();
            ReportPrinter printer = isJson()
                    ? new ReportPrinter(terminal.err(), terminal.errStyle())
                    : new ReportPrinter(terminal.out(), terminal.outStyle());
            return RepairedStore.salvage(target, source, generations, progress, printer);
        }
    }

    @Override
    protected void show(Record report, ReportPrinter printer) {
        if (report instanceof RepairFindings findings) {
            printer.line("Restored " + Units.counted(Objects.requireNonNull(findings.keys()), "key") + " to "
                    + Text.safe(findings.store()));
        } else {
            CheckpointCommand.printReport((CheckpointReport) report, printer);
        }
    }
}
