package io.stave.cli.common;

import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import java.io.IOException;
import picocli.CommandLine.Option;

/**
 * A command that reads: it finds out first, as a plain record, and then shows that to people, or to programs as JSON.
 *
 * @param <F> what it finds out
 */
public abstract class Inspection<F extends Record> extends StoreCommand {

    /** Findings that tell the shell something: others mean that all is well. */
    public interface Verdict {
        /** The exit code. */
        int exitCode();
    }

    @Option(names = "--json", description = "Print JSON instead of a table.")
    private boolean json;

    /** Writes to a terminal. */
    protected Inspection(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected final int run(Progress progress) throws IOException {
        F findings = find(progress);
        progress.close();
        if (json) {
            Json.print(document(findings), terminal.out());
        } else {
            show(findings, new ReportPrinter(terminal.out(), terminal.outStyle()));
        }
        return findings instanceof Verdict verdict ? verdict.exitCode() : ExitCode.OK;
    }

    /** Finds out; shows nothing. */
    protected abstract F find(Progress progress) throws IOException;

    /** Returns the record that {@code --json} prints. */
    protected Record document(F findings) {
        return findings;
    }

    /** Shows it to people. */
    protected abstract void show(F findings, ReportPrinter printer);
}
