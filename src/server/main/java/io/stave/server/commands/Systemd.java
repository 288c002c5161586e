package io.stave.server.commands;

import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.function.BooleanSupplier;

/** Sends the readiness notification that systemd expects from a {@code Type=notify} service. */
final class Systemd {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final int POLL_INTERVAL_MILLIS = 100;

    private Systemd() {}

    /** Waits until the server is ready and notifies systemd, if it has requested that. */
    static void notifyWhenReady(BooleanSupplier ready) throws InterruptedException {
        if (System.getenv("NOTIFY_SOCKET") == null) {
            return;
        }
        while (!ready.getAsBoolean()) {
            Thread.sleep(POLL_INTERVAL_MILLIS);
        }
        try {
            // Java has no Unix datagram sockets, so use systemd's own tool.
            int unused = new ProcessBuilder("systemd-notify", "--ready")
                    .inheritIO()
                    .start()
                    .waitFor();
        } catch (IOException e) {
            LOG.log(Level.WARNING, "cannot notify systemd that the server is ready: " + e.getMessage());
        }
    }
}
