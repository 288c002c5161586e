package io.stave.server.cluster.handoff;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.SimulatedMember;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Router;
import io.stave.server.cluster.route.ShardClient;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardSource;
import io.stave.server.cluster.wire.PeerLink;
import io.stave.server.replica.Replica;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.HandOff;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests how a follower stores a hand-off, when it delivers it, and what it returns while the leader has a later write
 * that the follower lacks.
 */
class PendingHandOffsTest {

    private static final NamespacedKey KEY = NamespacedKey.of(Namespace.DEFAULT, new byte[] {1});
    private static final PeerId SELF = new PeerId("127.0.0.1", 1);
    private static final PeerId LEADER = new PeerId("127.0.0.1", 2);

    /** Entries that the leader has acknowledged but this node has not applied. */
    private final List<byte[]> missed = new ArrayList<>();

    private final List<Runnable> timers = new ArrayList<>();
    private long nanos;
    private NodeContext node;
    private LocalShard shard;

    /** Has a clock of its own, as in a sharded cluster. */
    private LocalShard home;

    private HandOffService handOffs;

    private final NodeImpl raftNode = new NodeImpl("follower", SELF) {
        @Override
        public void readIndex(byte[] context, ReadIndexClosure done) {
            done.run(missed.isEmpty() ? Status.OK() : new Status(RaftError.ETIMEDOUT, "behind"), 1, null);
        }

        @Override
        public void shutdown() {}

        @Override
        public void join() {}
    };

    @BeforeEach
    void storeAHandOff(@TempDir Path directory) {
        NodeHost real = NodeHost.of(directory);
        node = SimulatedMember.node(
                directory, fake(NodeHost.class, (proxy, method, arguments) -> switch (method.getName()) {
                    case "nanos" -> nanos;
                    case "schedule" -> timers.add((Runnable) arguments[1]);
                    default -> method.invoke(real, arguments);
                }));
        shard = follower(directory);
        home = follower(directory.resolve("home"));
        handOffs = service();

        write(put("old"));
        catchUp();
        Item unused = node.handOffs()
                .store()
                .accept(
                        SELF.toString(),
                        shard.replica().handOff(put("kept"), shard.replica().time() + 1));
        assertEquals("kept", get());
    }

    private LocalShard follower(Path directory) {
        GroupContext context = GroupContext.of(GroupContext.HOME, directory, SELF, node, () -> {});
        context.leadership().onLeaderElected(LEADER, 1);
        return new LocalShard(
                context,
                new ShardClient(this::acknowledge, GroupContext.HOME),
                (group, log, listener, participates) -> {
                    Replica replica = new Replica(directory.resolve("data"), log, Runnable::run);
                    return SimulatedMember.of(
                            group, replica, SimulatedMember.machine(group, replica, raftNode), raftNode, null);
                },
                () -> {},
                () -> {});
    }

    private HandOffService service() {
        ShardSource shards = fake(ShardSource.class, (proxy, method, arguments) -> switch (method.getName()) {
            case "map" -> ShardMap.UNSHARDED;
            case "home" -> home;
            case "logTime" -> shard.context().clock().entryTime();
            default -> shard;
        });
        HandOffPeers peers = fake(
                HandOffPeers.class,
                (proxy, method, arguments) -> method.getName().equals("responding") ? List.of() : null);
        return new HandOffService(SELF, node, shards, peers, new Router(shards), () -> true);
    }

    @AfterEach
    void close() {
        handOffs.close();
        shard.close();
        home.close();
    }

    private static <T> T fake(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private void acknowledge(Endpoint leader, Message request, long millis, PeerLink.Callback callback) {
        missed.add(((BytesValue) request).getValue().toByteArray());
        Attempt<Outcome> done =
                Attempt.done(new Outcome(true, -1, List.of(Result.received(Result.Status.DONE, null, 0, 1))));
        callback.accept(BytesValue.of(ByteString.copyFrom(OutcomeCodec.encode(done))), null);
    }

    private static Put put(String value) {
        return new Put(KEY, value.getBytes(US_ASCII));
    }

    private void write(Command command) {
        assertTrue(
                handOffs.execute(ServiceTransaction.of(command), Consistency.QUORUM)
                        .isDone(),
                "the write should not wait for the local replica");
    }

    private String get() {
        Value value = handOffs.get(KEY).join();
        return value == null ? null : new String(value.bytes(), US_ASCII);
    }

    private void advanceOneMinute() {
        nanos += TimeUnit.MINUTES.toNanos(1);
        List<Runnable> due = List.copyOf(timers);
        timers.clear();
        due.forEach(Runnable::run);
    }

    private void catchUp() {
        Replica replica = shard.replica();
        for (byte[] entry : missed) {
            TransactionCodec.stamp(entry, replica.time() + 1_000);
            Attempt<Outcome> unused = replica.apply(replica.applied() + 1, ByteBuffer.wrap(entry));
            replica.commit();
        }
        missed.clear();
        advanceOneMinute();
        advanceOneMinute();
    }

    @Test
    void readsReturnAHintedHandOffUntilALaterPutIsAppliedLocally() {
        write(put("later"));
        assertEquals(
                0, node.handOffs().store().waitingCount(), "otherwise the hand-off could overwrite the later write");
        for (int minute = 0; minute < 3; minute++) {
            assertEquals("kept", get());
            advanceOneMinute();
        }
        catchUp();
        assertEquals("later", get());
        assertEquals(List.of(), timers);
    }

    /** Such a node may receive a copy, lead the group or apply the entry. */
    @Test
    void hintedHandOffOmitsTheVersionWhileOldReleaseNodesAreMembers() {
        node.featureVersions().agreed(FeatureVersions.KNOWN_VERSIONS - 1);
        assertEquals(HandOff.NO_VERSION, acceptWhileIsolated().known());
        node.featureVersions().agreed(FeatureVersions.KNOWN_VERSIONS);
        assertEquals(shard.replica().state().version(), acceptWhileIsolated().known());
    }

    /** Until then, the follower cannot know whether that group's clock has stopped. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void deliveryWaitsUntilBothLeadersHaveReportedTheirTime(boolean homeReportsFirst) {
        report(home);
        report(shard);
        HandOff unused = acceptWhileIsolated();

        report(homeReportsFirst ? home : shard);
        tickInContact();
        assertEquals(0, missed.size());

        report(homeReportsFirst ? shard : home);
        tickInContact();
        assertEquals(1, missed.size());
    }

    private void report(LocalShard group) {
        group.context().onLeaderTime(LEADER, 1_000_000 + TimeUnit.NANOSECONDS.toMillis(nanos));
    }

    private void tickInContact() {
        nanos += TimeUnit.SECONDS.toNanos(1);
        shard.contact().heard(nanos);
        handOffs.tick();
    }

    private HandOff acceptWhileIsolated() {
        assertTrue(shard.contact().isProbeDue());
        nanos += TimeUnit.MINUTES.toNanos(1);
        Outcome outcome = handOffs.execute(ServiceTransaction.of(put("alone")), Consistency.ONE)
                .join();
        assertEquals(Result.Status.HANDED_OFF, outcome.result().status());
        return node.handOffs().store().get(KEY).write();
    }

    @Test
    void readsReturnAHintedHandOffUntilALaterDeleteIsAppliedLocally() {
        write(new Delete(KEY));
        assertEquals("kept", get());
        catchUp();
        assertNull(get());
    }
}
