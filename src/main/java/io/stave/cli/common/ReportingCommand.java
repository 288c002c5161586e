package io.stave.cli.common;

import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import java.io.IOException;
import picocli.CommandLine.Option;

/**
 * Base class for commands that collect their result in a record, then print it as text or JSON.
 *
 * @param <F> the result type
 */
public abstract class ReportingCommand<F extends Record> extends StoreCommand {

    /** A result that determines the exit code. Any other result means success. */
    public interface HasExitCode {
        int exitCode();
    }

    @Option(names = "--json", description = "Print JSON instead of a table.")
    private boolean json;

    protected ReportingCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected final int run(ProgressReporter progress) throws IOException {
        F findings = find(progress);
        progress.close();
        if (json) {
            Json.print(document(findings), terminal.out());
        } else {
            show(findings, new ReportPrinter(terminal.out(), terminal.outStyle()));
        }
        return findings instanceof HasExitCode verdict ? verdict.exitCode() : ExitCode.OK;
    }

    /** Computes the result without printing it. */
    protected abstract F find(ProgressReporter progress) throws IOException;

    protected final boolean isJson() {
        return json;
    }

    /** Returns the record that {@code --json} prints. */
    protected Record document(F findings) {
        return findings;
    }

    /** Prints the result in human-readable form. */
    protected abstract void show(F findings, ReportPrinter printer);
}
