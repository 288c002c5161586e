package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.storage.LogManager;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;

/** Gives access to a JRaft node's log manager, which JRaft does not expose. */
public final class JRaftLogAccess {

    private static final VarHandle FIELD = field();

    private JRaftLogAccess() {}

    private static VarHandle field() {
        try {
            return MethodHandles.privateLookupIn(NodeImpl.class, MethodHandles.lookup())
                    .findVarHandle(NodeImpl.class, "logManager", LogManager.class);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("unsupported JRaft version", e);
        }
    }

    public static LogManager of(NodeImpl node) {
        return (LogManager) FIELD.get(node);
    }

    /** A node's last applied index; 0 if it is not running, in which case it rejects the request anyway. */
    static long applied(NodeImpl node) {
        try {
            return node.getLastAppliedLogIndex();
        } catch (IllegalStateException e) {
            return 0; // If this were thrown, JRaft would log the request, including user data.
        }
    }
}
