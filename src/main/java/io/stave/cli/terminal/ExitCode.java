package io.stave.cli.terminal;

import io.stave.BackupException;
import io.stave.CorruptionException;
import io.stave.StoreLockedException;

/** The exit codes of the CLI. */
public final class ExitCode {

    /** Success. */
    public static final int OK = 0;

    /** The command failed, or data was lost. */
    public static final int FAILED = 1;

    /** The command line is invalid. */
    public static final int USAGE = 2;

    /** Data on disk is corrupt. */
    public static final int CORRUPTION = 3;

    /** Another process holds the store's lock. */
    public static final int LOCKED = 4;

    /** The process reading an export exited early. Matches the shell's code for SIGPIPE, 128 + 13. */
    public static final int BROKEN_PIPE = 141;

    private ExitCode() {}

    /** Maps an exception to an exit code. */
    public static int of(Throwable failure) {
        if (failure instanceof CorruptionException
                || (failure instanceof BackupException backup && backup.reason() == BackupException.Reason.DAMAGED)) {
            return CORRUPTION;
        }
        return failure instanceof StoreLockedException ? LOCKED : FAILED;
    }
}
