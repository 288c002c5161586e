package io.stave.engine.io;

import java.io.Closeable;

/** A held lock of a simulated directory. Closing it is idempotent. */
final class SimulatedLock implements Closeable {
    private final SimulatedDirectory directory;
    private final String name;
    private boolean held = true;

    SimulatedLock(SimulatedDirectory directory, String name) {
        this.directory = directory;
        this.name = name;
    }

    @Override
    public void close() {
        synchronized (directory) {
            if (held) {
                held = false;
                directory.unlocked(name);
            }
        }
    }
}
