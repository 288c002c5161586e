package io.stave.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code stave help COMMAND}: equivalent to {@code stave COMMAND --help}. */
@Command(
        name = "help",
        header = "Show help for a command.",
        description = "",
        footer = {"", "Examples:", "  stave help merge", "  stave help hint show"})
public final class HelpCommand implements Callable<Integer> {

    @Spec
    private @Nullable CommandSpec spec;

    @Parameters(paramLabel = "COMMAND", description = "The command. Default: list all commands.")
    private List<String> command = new ArrayList<>();

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    @Override
    public Integer call() {
        List<String> words = new ArrayList<>(command);
        words.add("--help");
        return Objects.requireNonNull(spec, "set by picocli")
                .root()
                .commandLine()
                .execute(words.toArray(new String[0]));
    }
}
