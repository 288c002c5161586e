package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.NamespacedKey;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that each key event in a cluster is emitted once, by the leader. */
@Tag("long")
@Timeout(600)
class KeyWatchTest extends TestNodes {

    private void putExpiring(String name, int hours) {
        long lifetime = Command.in(TimeUnit.HOURS.toMillis(hours));
        long unused = run(0, new Put(key(name), new byte[1], null, lifetime, Condition.NONE, false));
    }

    @Test
    void keyExpiryEventsAreEmittedAfterALeaderChange() throws Exception {
        useFreshCluster();
        grow(3);
        putExpiring("before anybody listened", 1);
        List<Long> counted = new CopyOnWriteArrayList<>();
        List<NamespacedKey> expired = new CopyOnWriteArrayList<>();
        nodes.forEach(node -> node.listen(
                (transaction, outcome) -> {
                    if (transaction.commands().stream().anyMatch(Add.class::isInstance)) {
                        counted.add(outcome.result().number());
                    }
                },
                expired::add));
        for (int i = 0; i < 10; i++) {
            long unused = run(i, new Add(key("counter"), 1));
        }
        until(() -> counted.contains(10L));
        assertEquals(LongStream.rangeClosed(1, 10).boxed().toList(), counted);

        putExpiring("deleted", 1);
        long unused = run(1, new Delete(key("deleted")));
        putExpiring("renewed", 1);
        putExpiring("renewed", 10);
        putExpiring("last", 2);
        ClusterService first = leader();
        nodes.remove(first);
        first.close();
        assertEquals(11, run(0, new Add(key("counter"), 1)));
        advanceLogTime(3);
        until(() -> expired.contains(key("last")));
        assertEquals(List.of(key("before anybody listened"), key("last")), expired);
    }
}
