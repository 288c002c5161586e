package io.stave.cli.commands;

import io.stave.CheckpointReport;
import io.stave.Stave;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.IModelTransformer;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.Parameters;

/** {@code stave restore}: creates a store from a checkpoint. */
@Command(
        name = "restore",
        header = "Create a new store from a checkpoint.",
        description = {
            "",
            "Verifies every record of the checkpoint, copies it, and verifies the copy. If the checkpoint"
                    + " is damaged, writes nothing and exits with 3.",
            ""
        },
        modelTransformer = RestoreCommand.CheckpointParameter.class,
        footer = {"", "Example:", "  stave restore /backup/my-store restored"})
public final class RestoreCommand extends ReportingCommand<CheckpointReport> {

    @Parameters(
            index = "1",
            paramLabel = "DIRECTORY",
            description = "The destination. Created if it does not exist; must not already contain a store.")
    private @Nullable Path directory;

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
    protected CheckpointReport find(ProgressReporter progress) {
        Path checkpoint = store();
        progress.begin("verifying " + checkpoint + " and copying it");
        try {
            return Stave.restore(checkpoint, Objects.requireNonNull(directory, "set by picocli"));
        } catch (IllegalArgumentException e) {
            throw usage(String.valueOf(e.getMessage()));
        }
    }

    @Override
    protected void show(CheckpointReport report, ReportPrinter printer) {
        CheckpointCommand.printReport(report, printer);
    }
}
