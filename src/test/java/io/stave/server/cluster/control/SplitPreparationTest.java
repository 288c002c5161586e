package io.stave.server.cluster.control;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.cluster.wire.ControlMessage.Done;
import io.stave.server.service.ServiceException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SplitPreparationTest {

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
