package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import io.stave.server.service.Command;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests a quota in a cluster whose shards have different leaders. */
@Tag("long")
@Timeout(600)
class ShardQuotaTest extends TestNodes {

    @Override
    Map<Namespace, Long> quotas() {
        return Map.of(Namespace.DEFAULT, 100_000L);
    }

    private boolean fits(String name, int bytes) {
        try {
            runOnce(0, new Command.Put(key(name), new byte[bytes]));
            return true;
        } catch (CompletionException e) {
            Reason reason = ((ServiceException) e.getCause()).reason();
            assertEquals(reason == Reason.BUSY ? Reason.BUSY : Reason.QUOTA_EXCEEDED, reason);
            return false;
        }
    }

    @Test
    void quotaHoldsAfterASplitWithAllKeysUnderOneHashTag() throws Exception {
        grow(2);
        runOnce(0, new Command.Put(key("{a}full"), new byte[90_000]));
        splitInto(2);
        assertNotEquals(nodes.get(0).shard(key("a")), nodes.get(0).shard(key("b")));
        until(() -> nodes.stream()
                .allMatch(node -> node.shards().here().stream()
                                .filter(shard -> shard.member().isLeader())
                                .count()
                        == 1));
        until(() -> fits("b", 9_000));
        assertFalse(fits("b", 11_000));
        runOnce(0, new Command.Delete(key("{a}full")));
        until(() -> fits("b", 49_000));
    }
}
