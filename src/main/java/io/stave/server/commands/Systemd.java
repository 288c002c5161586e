package io.stave.server.commands;

import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.function.BooleanSupplier;

/** Systemd, which waits for a service of {@code Type=notify} to say that it is ready. */
final class Systemd {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final int PAUSE_MILLIS = 100;

    private Systemd() {}

    /** Waits until the server is ready and says so, if systemd has started it and wants to know. */
    static void tellWhen(BooleanSupplier ready) throws InterruptedException {
        if (System.getenv("NOTIFY_SOCKET") == null) {
            return;
        }
        while (!ready.getAsBoolean()) {
            Thread.sleep(PAUSE_MILLIS);
        }
        try {
            // Java has no sockets of this kind, so systemd's own program sends the word.
            int unused = new ProcessBuilder("systemd-notify", "--ready")
                    .inheritIO()
                    .start()
                    .waitFor();
        } catch (IOException e) {
            LOG.log(Level.WARNING, "systemd does not hear that the server is ready: " + e.getMessage());
        }
    }
}
