package io.stave.server.commands;

import io.stave.StaveException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.run.Server;
import org.jspecify.annotations.Nullable;

/**
 * Closes the server when the process is asked to end, and ends it with 0: that is no failure. One that is still
 * starting is not waited for, and leaves its files as a crash would.
 */
final class StopSignal {

    private final Thread hook = new Thread(this::stop, "stave-stop");
    private volatile @Nullable Server server;

    /** Heeds the signal from now on. */
    StopSignal() {
        Runtime.getRuntime().addShutdownHook(hook);
    }

    /** Says what is to be closed. */
    void started(Server running) {
        server = running;
    }

    /** Leaves it to others how the process ends, for the server does not start. */
    void ignore() {
        try {
            boolean unused = Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // The process is being ended just now.
        }
    }

    private void stop() {
        Server running = server;
        int code = ExitCode.OK;
        try {
            if (running != null) {
                running.close();
            }
        } catch (StaveException e) {
            System.err.println("stave: " + e.getMessage());
            code = ExitCode.FAILED;
        }
        Runtime.getRuntime().halt(code);
    }
}
