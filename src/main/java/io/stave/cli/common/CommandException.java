package io.stave.cli.common;

import io.stave.engine.io.FileErrors;
import java.io.IOException;

/** A command cannot do what it was asked to, for a reason that the message says. */
public final class CommandException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final int exitCode;

    /** With what to tell the user, and the shell. */
    public CommandException(int exitCode, String message) {
        super(message);
        this.exitCode = exitCode;
    }

    /** With what is wrong with a file. */
    public static CommandException of(int exitCode, IOException failure) {
        return new CommandException(exitCode, FileErrors.describe(failure));
    }

    /** What to tell the shell. */
    public int exitCode() {
        return exitCode;
    }
}
