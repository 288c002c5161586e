package io.stave.server.commands;

import io.stave.cli.terminal.Terminal;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Option;

/** The base class of commands that operate on the server directory given by {@code --data}. */
abstract class DataCommand implements Callable<Integer> {

    final Terminal terminal;

    @Option(
            names = "--data",
            paramLabel = "DIR",
            defaultValue = "${env:STAVE_DATA:-stave-data}",
            description = "The server's directory. Default: $STAVE_DATA, or else stave-data.")
    Path data = Path.of("stave-data");

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    DataCommand(Terminal terminal) {
        this.terminal = terminal;
    }
}
