package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.util.JRaftSignalHandler;

/**
 * Keeps the Raft engine from taking the signal USR2, by which the JVM stops threads for its flight recorder. The engine
 * does without the signal if one of its handlers cannot be made, and finds this one by its name in
 * {@code META-INF/services}.
 */
public final class NoSignals implements JRaftSignalHandler {

    /** For the engine. */
    public NoSignals() {
        throw new UnsupportedOperationException("the JVM needs the signal itself");
    }

    @Override
    public void handle(String signal) {
        throw new UnsupportedOperationException();
    }
}
