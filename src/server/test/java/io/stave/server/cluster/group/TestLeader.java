package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.replica.Replica;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A leader's {@link Appender} whose Raft node and monotonic clock are driven by the test. */
abstract class TestLeader {

    static final NamespacedKey KEY = NamespacedKey.of(Namespace.DEFAULT, new byte[] {1});

    /** Entries that are appended but not yet applied. */
    final Queue<Task> log = new ArrayDeque<>();

    long nanos;
    boolean leads = true;

    /** Whether the followers answer the heartbeats that confirm leadership. */
    boolean confirms = true;

    Replica replica;
    GroupContext context;
    Appender appender;

    /** A fake JRaft node that answers queries immediately and completes writes when the test says so. */
    private final Node raftNode = (Node) Proxy.newProxyInstance(
            Node.class.getClassLoader(),
            new Class<?>[] {Node.class},
            (node, method, arguments) -> switch (method.getName()) {
                case "apply" -> {
                    log.add((Task) arguments[0]);
                    yield null;
                }
                case "readIndex" -> {
                    if (confirms) {
                        ((ReadIndexClosure) arguments[1]).run(Status.OK(), 1, null);
                    }
                    yield null;
                }
                case "isLeader" -> leads;
                default -> throw new AssertionError(method);
            });

    @BeforeEach
    void lead(@TempDir Path directory) {
        NodeHost real = NodeHost.of(directory);
        NodeHost host = (NodeHost) Proxy.newProxyInstance(
                NodeHost.class.getClassLoader(),
                new Class<?>[] {NodeHost.class},
                (proxy, method, arguments) ->
                        method.getName().equals("nanos") ? nanos : method.invoke(real, arguments));
        NodeContext node = NodeContext.of(directory, Runnable::run, host, Map.of(), "");
        node.featureVersions().agreed(FeatureVersions.LATEST);
        context = GroupContext.of(GroupContext.HOME, directory, new PeerId("127.0.0.1", 1), node, () -> {});
        replica = new Replica(directory.resolve("data"), unused -> new CompletableFuture<>(), Runnable::run);
        appender = new Appender(context, replica, raftNode, new ReadIndex(raftNode));
        context.clock().becomeLeader(1);
    }

    @AfterEach
    void close() {
        replica.close();
    }
}
