package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.wire.TransferThrottle;
import io.stave.server.replica.Replica;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how committed entries are applied. */
class ReplicaStateMachineTest {

    private static final NamespacedKey KEY = NamespacedKey.of(Namespace.DEFAULT, new byte[] {1});
    private static final byte[] PUT = TransactionCodec.encode(ServiceTransaction.of(new Put(KEY, new byte[1])));

    private final Proposal proposal = new Proposal(new TransferThrottle(System::nanoTime));
    private Replica replica;
    private ReplicaStateMachine stateMachine;

    /** The number of entries that JRaft was told to treat as not applied. */
    private long rolledBack;

    @BeforeEach
    void open(@TempDir Path directory) {
        NodeContext node = NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), "");
        PeerId self = new PeerId("127.0.0.1", 1);
        replica = new Replica(directory.resolve("data"), unused -> new CompletableFuture<>(), Runnable::run);
        stateMachine = new ReplicaStateMachine(
                GroupContext.of(GroupContext.HOME, directory, self, node, () -> {}), replica, () -> 0);
    }

    @AfterEach
    void close() {
        replica.close();
    }

    /** Applies entries starting at the first index, all with the same waiting proposal. */
    private void apply(byte[]... entries) {
        int[] next = {0};
        stateMachine.onApply((Iterator) Proxy.newProxyInstance(
                Iterator.class.getClassLoader(),
                new Class<?>[] {Iterator.class},
                (proxy, method, given) -> switch (method.getName()) {
                    case "hasNext" -> next[0] < entries.length;
                    case "getIndex" -> 1L + next[0];
                    case "getData" -> ByteBuffer.wrap(entries[next[0]]);
                    case "done" -> proposal;
                    case "next" -> ByteBuffer.wrap(entries[next[0]++]);
                    case "setErrorAndRollback" -> {
                        rolledBack = (long) given[0];
                        yield null;
                    }
                    default -> throw new AssertionError(method);
                }));
    }

    @Test
    void writeIsReadableWhenItIsAcknowledged() {
        List<Long> applied = new ArrayList<>();
        var unused = proposal.result().thenAccept(response -> applied.add(replica.applied()));
        apply(PUT);
        assertEquals(List.of(1L), applied);
    }

    /** Other replicas can apply it, so skipping it would make them diverge. */
    @Test
    void replicaStopsAtAnEntryItCannotApply() {
        apply(PUT, new byte[] {99});
        assertEquals(2, rolledBack);
        assertEquals(0, replica.applied());
        assertFalse(proposal.result().isDone());
        assertTrue(stateMachine.failure().contains("cannot apply the Raft log"), stateMachine.failure());
    }
}
