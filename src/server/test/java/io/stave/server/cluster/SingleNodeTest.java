package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.RecoveryProtocol;
import io.stave.server.cluster.group.ClusterClock;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.cluster.wire.PeerLink;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests cluster behavior that needs only one node. */
@Tag("long")
@Timeout(600)
class SingleNodeTest extends TestNodes {

    private long put() throws Exception {
        return nodes.get(0)
                .execute(ServiceTransaction.of(new Put(key("k"), new byte[1])), Consistency.QUORUM)
                .get(1, TimeUnit.MINUTES)
                .result()
                .version();
    }

    /** JRaft replays the whole log. */
    @Test
    void raftLogEntriesAreNotReappliedAfterARestart() throws Exception {
        for (int sum = 1; sum <= 3; sum++) {
            assertEquals(sum, run(0, new Add(key("counter"), 1)));
            restart(0);
        }
    }

    /** The lost nodes may have issued the next versions, for locks that are still held. */
    @Test
    void quorumRecoverySkipsVersionsThatLostNodesMayHaveIssued() throws Exception {
        assertTrue(put() < 1L << 40);
        String self = nodes.get(0).member().self().toString();
        Struct begin = Fields.of("epoch", 1, "members", List.of(self), "lost", List.of("127.0.0.1:1:5"));
        Struct begun = new ControlPlane(nodes.get(0).network())
                .ask(nodes.get(0).member().self().getEndpoint(), RecoveryProtocol.BEGIN_EPOCH.name(), begin)
                .get(1, TimeUnit.MINUTES);
        assertTrue(begun.containsFields("last"));
        assertTrue(put() > 1L << 40);
    }

    private static List<ShardState> leaderReport(int shard, long logTime) {
        PeerId leader = new PeerId("127.0.0.2", 1);
        return List.of(new ShardState(
                shard,
                leader,
                true,
                1,
                List.of(),
                List.of(),
                EntryId.NONE,
                logTime,
                0,
                0,
                0,
                "",
                false,
                new Result(0, ""),
                0,
                true,
                Rebuild.NONE));
    }

    /** Otherwise a hand-off on this node would wait until the leader changes. */
    @Test
    void shardTimeFallsBackToTheWallClockIfItsLeaderReportsNone() {
        Endpoint node = new Endpoint("127.0.0.2", 1);
        Shards shards = nodes.get(0).shards();
        ClusterClock clock = shards.home().context().node().clock();
        until(clock::isKnown);
        long before = clock.millis();
        shards.replicas(Map.of(node, leaderReport(8, 0)));
        assertTrue(shards.logTime(8) > before - 10_000);
        assertTrue(
                shards.logTime(8) < clock.millis() - 3_000,
                "a lock may have been acquired since the leader's last response");
        shards.replicas(Map.of(node, leaderReport(9, 5_000)));
        assertEquals(5_000 - PeerLink.LEEWAY_MILLIS, shards.logTime(9));
    }

    /** Otherwise a hand-off on this node would overwrite the child shard's data, which has lower versions. */
    @Test
    void reportedShardVersionIsIgnoredUntilTheNodeLearnsOfTheSplit() throws Exception {
        useFreshCluster();
        splitInto(1);
        Shards shards = nodes.get(0).shards();
        long known = shards.version(2);
        PeerId leader = new PeerId("127.0.0.2", 1);
        for (int slots : List.of(Slots.COUNT / 2, Slots.COUNT)) {
            ShardState reported = new ShardState(
                    2,
                    leader,
                    true,
                    1,
                    List.of(),
                    List.of(),
                    EntryId.NONE,
                    1,
                    known + 9_000,
                    slots,
                    0,
                    "",
                    false,
                    new Result(0, ""),
                    0,
                    true,
                    Rebuild.NONE);
            shards.replicas(Map.of(leader.getEndpoint(), List.of(reported)));
            assertEquals(slots == Slots.COUNT, shards.version(2) >= known + 9_000);
        }
    }

    private static final long HOUR = TimeUnit.HOURS.toMillis(1);

    private void put(String key, long expiry) {
        long unused = run(0, new Put(key(key), key.getBytes(US_ASCII), null, expiry, Condition.NONE, false));
    }

    private Value get(String key) {
        return nodes.get(0).get(key(key), Consistency.QUORUM).join();
    }

    private long wallClockTimeOfLog() {
        long ofLog = nodes.get(0).shards().logTime(GroupContext.HOME);
        return nodes.get(0).member().replica().state().timeOfDay(ofLog);
    }

    private boolean expiresAt(String key, long expiry) {
        Value value = get(key);
        return value != null && Math.abs(value.expiry() - expiry) <= 1_500;
    }

    @Test
    void wallClockJumpAffectsAbsoluteExpiriesButNotRelativeTtls() {
        until(() -> nodes.get(0).acceptsHandOffs()); // Implies that all nodes are known to run this release.
        // Another test may have advanced log time by hours. The log records the offset within a second.
        until(() -> Math.abs(wallClockTimeOfLog() - System.currentTimeMillis()) < 1_000);
        long now = System.currentTimeMillis();
        put("hour", Command.in(HOUR));
        put("noon", now + 3 * HOUR);
        put("soon", Value.NEVER);
        long unused = run(0, new SetExpiry(key("soon"), now + HOUR, SetExpiry.When.ALWAYS));
        until(() -> expiresAt("noon", now + 3 * HOUR));

        assertNotNull(get("soon"));
        wallClockOffsetMillis = 2 * HOUR; // The clock was slow and is now corrected.
        until(() -> get("soon") == null);
        until(() -> expiresAt("noon", now + 3 * HOUR));
        assertNotNull(get("hour"));

        wallClockOffsetMillis = -2 * HOUR; // The clock was fast.
        until(() -> expiresAt("noon", now + 3 * HOUR));
        assertNotNull(get("hour"));
        assertTrue(get("soon") == null, "an expired key must stay expired");
        wallClockOffsetMillis = 0;
    }

    /** No log entry has advanced log time yet. */
    @Test
    void transactionOnAnIdleClusterDoesNotSeeExpiredKeys() {
        until(() -> nodes.get(0).acceptsHandOffs()); // Implies that TTLs are stored in the log.
        put("lock", Command.in(HOUR));
        advanceLogTime(2);
        ServiceTransaction read = ServiceTransaction.of(new Command.Get(key("lock")));
        Outcome outcome = nodes.get(0).execute(read, Consistency.QUORUM).join();
        assertEquals(Status.ABSENT, outcome.result().status());
    }
}
