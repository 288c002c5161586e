package io.stave.cluster;

import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.NodeManager;
import io.stave.service.Command.Add;
import io.stave.service.Key;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Copies of the data that take the place of the log. */
class SnapshotsTest extends TestNodes {

    /** Has a node take one; returns whether it has. It may set the margin back at any time. */
    static boolean snapshot(ReplicatedStore node) {
        Node engine = NodeManager.getInstance().get("data", node.member().self());
        engine.getOptions().setSnapshotLogIndexMargin(0);
        CompletableFuture<Boolean> answer = new CompletableFuture<>();
        engine.snapshot(status -> answer.complete(status.isOk()));
        return answer.join();
    }

    /** Its data is another store by then than the one that it has copied before. */
    @Test
    @Tag("long")
    void aNodeThatHasTakenOverACopyMakesCopiesAgain() throws Exception {
        beginAnew();
        Key counter = key("counter");
        join();
        join();
        run(0, new Add(counter, 1));
        until(() -> snapshot(nodes.get(2)));
        nodes.get(2).checkpoint().join();
        nodes.get(2).close();
        for (int i = 0; i < 2; i++) {
            // The second one cuts off the log before the first.
            run(0, new Add(counter, 1));
            until(() -> snapshot(nodes.get(0)));
            until(() -> snapshot(nodes.get(1)));
        }
        nodes.set(2, open(2));
        until(() -> nodes.get(2).health().ready());
        assertTrue(nodes.get(2).member().replica().applied() > 0);
        run(0, new Add(counter, 1));
        until(() -> snapshot(nodes.get(2)));
        nodes.get(2).checkpoint().join();
    }
}
