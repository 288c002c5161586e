package io.stave.cli.terminal;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Thrown when a write to standard output fails. Unchecked, because {@link java.io.PrintStream} swallows IOExceptions.
 */
public final class OutputException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final int exitCode;

    OutputException(IOException cause) {
        super("cannot write to standard output: " + cause.getMessage(), cause);
        this.exitCode = ExitCode.FAILED;
    }

    /** Signals a broken pipe: the output is incomplete, but no error is printed. */
    OutputException() {
        this.exitCode = ExitCode.BROKEN_PIPE;
    }

    /** Returns the error to print, or null for a broken pipe. */
    @Override
    public @Nullable String getMessage() {
        return super.getMessage();
    }

    public int exitCode() {
        return exitCode;
    }
}
