package io.stave.server.cluster.route;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.group.GroupEpoch;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests locating a shard from its nodes' reports while the shard map is stale. */
class ShardViewTest {

    private static final PeerId A = new PeerId("10.0.0.1", 7380, 1);
    private static final PeerId B = new PeerId("10.0.0.2", 7380, 2);
    private static final PeerId C = new PeerId("10.0.0.3", 7380, 3);
    private static final PeerId D = new PeerId("10.0.0.4", 7380, 4);
    private static final Part MAPPED = new Part(2, Slots.ALL, List.of(A, B, C), List.of(), 0, 0, 0);

    private final Map<Endpoint, List<ShardState>> reports = new HashMap<>();

    private void report(PeerId replica, boolean leads, PeerId... group) {
        ShardState state = new ShardState(
                2,
                replica,
                leads,
                1,
                List.of(group),
                List.of(),
                EntryId.NONE,
                0,
                9,
                0,
                9,
                "",
                false,
                new Result(0, ""),
                0,
                true,
                Rebuild.NONE);
        reports.put(replica.getEndpoint(), List.of(state));
    }

    private ShardInfo shard() {
        return new ShardView(List.of(), List.of(), reports).describe(MAPPED, null);
    }

    @Test
    void movedReplicaIsShownAtItsNewNode() {
        report(A, false, A, B, D);
        report(B, false, A, B, D);
        report(D, true, A, B, D);
        assertEquals(List.of("10.0.0.4:7380", "10.0.0.1:7380", "10.0.0.2:7380"), shard().nodes());
    }

    /** Otherwise an operator might stop another node and lose the majority. */
    @Test
    void nodeThatLostItsDiskIsNotCountedAsAReplica() {
        report(A, true, A, B, C);
        report(B, false, A, B, C);
        reports.put(C.getEndpoint(), List.of());
        assertEquals(List.of("10.0.0.1:7380", "10.0.0.2:7380"), shard().nodes());
        assertEquals(2, shard().voters());
    }

    @Test
    void shardWhoseLeaderIsDownIsReportedAsLeaderless() {
        report(A, false, A, B, C);
        assertFalse(shard().isLed());
        assertEquals(3, shard().voters(), "an unreachable node is still a member");
    }

    private boolean isLost(PeerId... nodes) {
        ShardView view = new ShardView(List.of(), List.of(), reports);
        Set<Endpoint> others = Stream.of(nodes).map(PeerId::getEndpoint).collect(Collectors.toSet());
        return view.hasLostQuorum(MAPPED, reports.get(A.getEndpoint()).get(0), others);
    }

    /** Otherwise one replica would recover alone and lose writes that its peers have acknowledged. */
    @Test
    void shardQuorumIsNotConsideredLostWhileNodesMayReturn() {
        report(A, false, A, B, C);
        assertTrue(isLost(A));
        assertFalse(isLost(A, B), "the node is down but still a member");
        ShardState opening = new ShardState(
                2,
                B,
                false,
                0,
                List.of(),
                List.of(),
                EntryId.NONE,
                0,
                0,
                0,
                0,
                "",
                false,
                new Result(0, ""),
                0,
                true,
                Rebuild.NONE);
        reports.put(B.getEndpoint(), List.of(opening));
        assertFalse(isLost(A), "the node is opening its replica");
        reports.put(B.getEndpoint(), List.of());
        assertTrue(isLost(A, B), "the node has returned without its data");
    }

    @Test
    void mostUpToDateReplicaIsChosenForRecovery() {
        reports.put(A.getEndpoint(), List.of(survivor(A, 7, 3)));
        reports.put(B.getEndpoint(), List.of(survivor(B, 9, 2)));
        reports.put(C.getEndpoint(), List.of(survivor(C, 8, 3)));
        reports.put(D.getEndpoint(), List.of(survivor(D, 0, 0)));
        assertEquals(List.of(C, A, B), names());
        report(D, true, D);
        assertEquals(List.of(), names(), "the shard has a leader");
    }

    private static ShardState survivor(PeerId replica, long index, long term) {
        return new ShardState(
                2,
                replica,
                false,
                1,
                List.of(A, B, C),
                List.of(),
                new EntryId(index, term),
                0,
                index,
                0,
                9,
                "",
                false,
                new Result(0, ""),
                0,
                true,
                Rebuild.NONE);
    }

    private List<PeerId> names() {
        return new ShardView(List.of(), List.of(), reports)
                .survivors(2).stream().map(ShardState::name).toList();
    }

    @Test
    void raftTermShowsWhetherAGroupHadALeaderSinceQuorumRecovery() {
        assertTrue(GroupEpoch.isInOrAfter(1, new EntryId(5, (1L << 32) + 1)));
        assertTrue(GroupEpoch.isInOrAfter(1, new EntryId(5, 2L << 32)));
        assertFalse(GroupEpoch.isInOrAfter(1, new EntryId(5, 77)));
    }

    /** Otherwise a stale replica would recover alone while the leader's node is unreachable. */
    @Test
    void shardIsNotRecoveredWhileAReplicaHasALeader() {
        report(A, false, A, B);
        ShardState old = new ShardState(
                2,
                D,
                false,
                1,
                List.of(D),
                List.of(),
                new EntryId(5, 1),
                0,
                5,
                0,
                9,
                "",
                false,
                new Result(0, ""),
                0,
                true,
                Rebuild.NONE);
        reports.put(D.getEndpoint(), List.of(old));
        assertEquals(List.of(), new ShardView(List.of(), List.of(), reports).survivors(2));
        reports.remove(A.getEndpoint());
        assertEquals(List.of(old), new ShardView(List.of(), List.of(), reports).survivors(2));
    }

    /** Otherwise a new shard would wait for it for minutes. */
    @Test
    void corruptReplicaIsNotRecreatedFromTheParentShard() {
        Part made = new Part(2, Slots.ALL, List.of(A, B), List.of(), 0, 0, 1);
        reports.put(A.getEndpoint(), List.of());
        assertTrue(new ShardView(List.of(A, B), List.of(), reports).canBeCreatedFromParent(A, made));
        ShardState damaged = new ShardState(
                2,
                A,
                false,
                1,
                List.of(A, B),
                List.of(),
                EntryId.NONE,
                0,
                5,
                0,
                9,
                "",
                true,
                new Result(0, ""),
                0,
                true,
                Rebuild.NONE);
        reports.put(A.getEndpoint(), List.of(damaged));
        assertFalse(new ShardView(List.of(A, B), List.of(), reports).canBeCreatedFromParent(A, made));
    }
}
