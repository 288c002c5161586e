package io.stave.engine.support;

import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * Turns off the store's logging in tests that provoke thousands of failures. For property tests, which cannot use
 * {@link QuietLog}.
 */
public final class Silence {

    // An unreferenced logger is garbage collected, and loses its level.
    private static final Logger LOG = Logger.getLogger("io.stave");

    private Silence() {}

    /** Turns logging off. */
    public static void enable() {
        LOG.setLevel(Level.OFF);
    }
}
