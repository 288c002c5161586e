package io.stave.server.cluster.control;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.cluster.wire.ControlMessage.Done;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Slots;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SplitPreparationTest {

    @Test
    void splitIsProposedOnlyAfterThePreparation() {
        List<String> calls = new ArrayList<>();
        CompletableFuture<Void> prepared = new CompletableFuture<>();
        ClusterOperations cluster = (ClusterOperations) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {ClusterOperations.class}, (proxy, method, arguments) -> {
                    calls.add(method.getName());
                    return method.getName().equals("prepareSplit") ? prepared : new CompletableFuture<>();
                });
        new ShardStep.Split(1, 2, Slots.ALL, List.of(new PeerId("127.0.0.1", 1)), List.of(), false).execute(cluster);
        assertEquals(List.of("prepareSplit"), calls);
        prepared.complete(null);
        assertEquals(List.of("prepareSplit", "execute"), calls);
    }

    @Test
    void pollsUntilEachReplicaIsReadyOrHasFailed() {
        Map<Integer, Integer> pollsByPort = new ConcurrentHashMap<>();
        ControlClient control = (node, name, request) -> {
            int polls = pollsByPort.merge(node.getPort(), 1, Integer::sum);
            return node.getPort() == 3
                    ? CompletableFuture.failedFuture(
                            new ServiceException(ServiceException.Reason.UNAVAILABLE, "unsupported"))
                    : CompletableFuture.completedFuture(new Done(polls == node.getPort()).encode());
        };
        SplitPreparation.run(
                        control,
                        2,
                        Stream.of(1, 2, 3)
                                .map(port -> new PeerId("127.0.0.1", port))
                                .toList())
                .join();
        assertEquals(Map.of(1, 1, 2, 2, 3, 1), pollsByPort);
    }
}
