package io.stave.cli.common;

import io.stave.engine.io.FileErrors;
import java.io.IOException;

/** A command failure, with a message for the user and an exit code. */
public final class CommandException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final int exitCode;

    public CommandException(int exitCode, String message) {
        super(message);
        this.exitCode = exitCode;
    }

    /** Creates an exception that describes a file error. */
    public static CommandException of(int exitCode, IOException failure) {
        return new CommandException(exitCode, FileErrors.describe(failure));
    }

    public int exitCode() {
        return exitCode;
    }
}
