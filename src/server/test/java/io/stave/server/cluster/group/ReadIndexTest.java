package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.error.RaftError;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

/** Tests the batching of read index requests. */
class ReadIndexTest {

    private final Queue<ReadIndexClosure> requests = new ArrayDeque<>();
    private final List<Integer> done = new ArrayList<>();
    private boolean outOfMemory;
    private final ReadIndex index = new ReadIndex((Node) Proxy.newProxyInstance(
            Node.class.getClassLoader(), new Class<?>[] {Node.class}, (node, method, arguments) -> {
                assertEquals("readIndex", method.getName());
                requests.add((ReadIndexClosure) arguments[1]);
                if (outOfMemory) {
                    throw new OutOfMemoryError();
                }
                return null;
            }));

    private void read(int number) {
        var unused = index.reached().whenComplete((status, failure) -> done.add(failure == null ? number : -number));
    }

    private void respond(Status status) {
        requests.remove().run(status);
    }

    @Test
    void queuedReadsShareOneReadIndexRequestAndCompleteInOrder() {
        read(1);
        read(2);
        read(3);
        read(4);
        assertEquals(1, requests.size());
        respond(Status.OK());
        assertEquals(List.of(1), done);
        read(5);
        assertEquals(1, requests.size());
        respond(Status.OK());
        assertEquals(List.of(1, 2, 3, 4), done);
        respond(new Status(RaftError.EPERM, "no leader"));
        assertEquals(List.of(1, 2, 3, 4, -5), done);
        assertTrue(requests.isEmpty());
        read(6);
        respond(Status.OK());
        assertEquals(List.of(1, 2, 3, 4, -5, 6), done);
    }

    /** Otherwise all later reads would wait forever. */
    @Test
    void outOfMemoryInAReadIndexRequestDoesNotBlockLaterReads() {
        outOfMemory = true;
        assertTrue(index.reached().isCompletedExceptionally());
        outOfMemory = false;
        read(2);
        respond(new Status(RaftError.ETIMEDOUT, "the first one"));
        read(3);
        assertEquals(List.of(), done);
        respond(Status.OK());
        respond(Status.OK());
        assertEquals(List.of(2, 3), done);
    }
}
