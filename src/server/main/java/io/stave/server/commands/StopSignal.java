package io.stave.server.commands;

import io.stave.StaveException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.lifecycle.Server;
import org.jspecify.annotations.Nullable;

/**
 * A shutdown hook that closes the server and exits with status 0, since a stop signal is not a failure. It does not
 * wait for a server that is still starting, which leaves its files as after a crash.
 */
final class StopSignal {

    private final Thread hook = new Thread(this::stop, "stave-stop");
    private volatile @Nullable Server server;

    /** Installs the hook. */
    StopSignal() {
        Runtime.getRuntime().addShutdownHook(hook);
    }

    /** Sets the server to close. */
    void started(Server running) {
        server = running;
    }

    /** Removes the hook after a failed start, so that it does not override the exit status. */
    void ignore() {
        try {
            boolean unused = Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // The JVM is already shutting down.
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
