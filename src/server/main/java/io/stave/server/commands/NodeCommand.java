package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.nio.file.Path;

/** The base class of the {@code stave cluster} subcommands, which operate on a node's directory. */
abstract class NodeCommand extends DataCommand {

    NodeCommand(Terminal terminal) {
        super(terminal);
    }

    abstract void run() throws IOException, InterruptedException;

    @Override
    public final Integer call() throws IOException, InterruptedException {
        try {
            run();
            return ExitCode.OK;
        } catch (ServiceException | IllegalArgumentException | IllegalStateException e) {
            throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()));
        }
    }

    final void print(String... lines) {
        for (String line : lines) {
            terminal.out().println(line);
        }
    }

    final String dataOption() {
        return data.equals(Path.of("stave-data")) ? "" : " --data " + data;
    }
}
