package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.storage.LogManager;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;

/** Reaches the log of a node as the Raft engine sees it, which the engine does not offer. */
public final class EngineLog {

    private static final VarHandle FIELD = field();

    private EngineLog() {}

    private static VarHandle field() {
        try {
            return MethodHandles.privateLookupIn(NodeImpl.class, MethodHandles.lookup())
                    .findVarHandle(NodeImpl.class, "logManager", LogManager.class);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("the Raft engine is of another version", e);
        }
    }

    public static LogManager of(NodeImpl node) {
        return (LogManager) FIELD.get(node);
    }

    /** The last entry that a node has applied; 0 if it does not work, and is going to refuse whatever it is asked. */
    static long applied(NodeImpl node) {
        try {
            return node.getLastAppliedLogIndex();
        } catch (IllegalStateException e) {
            return 0; // The engine would write the request to the log file, with the data in it.
        }
    }
}
