package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.util.JRaftSignalHandler;

/**
 * Keeps JRaft from installing a handler for SIGUSR2, which the JVM uses to suspend threads for the flight recorder.
 * This is a JRaft signal handler, registered in {@code META-INF/services}, that deliberately fails to load, because
 * JRaft then leaves the signal alone.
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
