package io.stave.cli.backup;

import io.stave.backup.repository.Repository;
import io.stave.cli.common.BackupTargets;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.UserPath;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The base class of the subcommands, which all operate on a target. */
public abstract class TargetCommand implements Callable<Integer> {

    final Terminal terminal;

    @Parameters(index = "0", paramLabel = "TARGET", description = "A directory, or s3://BUCKET/PREFIX.")
    String target = "";

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    TargetCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    /** Returns the exit code. */
    abstract int run(ProgressReporter progress) throws IOException;

    @Override
    public final Integer call() throws IOException {
        try (ProgressReporter progress = new ProgressReporter(terminal)) {
            return run(progress);
        }
    }

    final Repository open(boolean create) throws IOException {
        return BackupTargets.open("TARGET", target, create);
    }

    /** The server's directory, if {@code --data} was not given. */
    static Path defaultData() {
        try {
            return UserPath.of(System.getenv().getOrDefault("STAVE_DATA", "stave-data"));
        } catch (IllegalArgumentException e) {
            throw usage("STAVE_DATA: " + e.getMessage());
        }
    }

    static void checkNotBoth(@Nullable Path store, @Nullable Path data) {
        if (store != null && data != null) {
            throw usage("--store names a store, and --data a server's directory: use only one of them");
        }
    }

    static CommandException usage(@Nullable String message) {
        return new CommandException(ExitCode.USAGE, String.valueOf(message));
    }

    final void print(String line) {
        terminal.out().println(line);
    }

    final void warn(String line) {
        terminal.err().println("stave: " + Text.safe(line));
    }
}
