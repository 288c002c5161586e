package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.util.JRaftSignalHandler;

/**
 * Keeps JRaft from installing a handler for SIGUSR2, which the JVM uses to suspend threads for the flight recorder.
 * JRaft leaves the signal alone if any of its handlers fails to load, and finds this one through
 * {@code META-INF/services}.
 */
public final class NoSignals implements JRaftSignalHandler {

    /** Called by JRaft; always throws. */
    public NoSignals() {
        throw new UnsupportedOperationException("the JVM needs the signal itself");
    }

    @Override
    public void handle(String signal) {
        throw new UnsupportedOperationException();
    }
}
