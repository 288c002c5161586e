package io.stave.cli;

import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.AutoComplete;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code stave completion}: prints a shell completion script. */
@Command(
        name = "completion",
        header = "Print a completion script for bash and zsh.",
        description = {"", "Completes commands and options. The same script works in both shells.", ""},
        footer = {
            "",
            "Examples:",
            "  source <(stave completion)                        current session",
            "  stave completion > /etc/bash_completion.d/stave   bash, permanently",
            "  echo 'source <(stave completion)' >> ~/.zshrc     zsh, permanently"
        })
public final class CompletionCommand implements Callable<Integer> {

    private final Terminal terminal;

    @Spec
    private @Nullable CommandSpec spec;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    public CompletionCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() {
        CommandSpec own = Objects.requireNonNull(spec, "set by picocli");
        terminal.out().print(AutoComplete.bash("stave", own.root().commandLine()));
        terminal.out().flush();
        return ExitCode.OK;
    }
}
