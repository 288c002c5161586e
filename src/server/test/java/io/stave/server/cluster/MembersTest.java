package io.stave.server.cluster;

import static io.stave.server.cluster.TestNodes.until;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.Entry;
import io.stave.Options;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.server.cluster.group.ReplicaStateMachine;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Data;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests how nodes monitor each other and react, with three in-process nodes on hosts with injectable faults. */
@Tag("long")
@Timeout(600)
class MembersTest {

    private static final int COUNT = 3;
    private static final long AMPLE_SPACE = 1L << 40;
    private static final long DAY_MILLIS = 86_400_000;
    private static final NamespacedKey KEY = key("key");

    /** A host with its own clock and disk. */
    private static final class TestHost implements NodeHost {
        private volatile long clockOffsetMillis;
        private volatile long usable = AMPLE_SPACE;
        private volatile boolean hangs;
        private volatile boolean fails;

        @Override
        public Stave open(Path place, Options options) {
            if (fails) {
                throw new StoreIOException("the disk is gone", new IOException());
            }
            Stave store = Stave.open(place, options);
            return (Stave) Proxy.newProxyInstance(
                    Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                        if (method.getName().equals("apply")) {
                            until(() -> !hangs);
                            if (fails) {
                                throw new StoreIOException("the disk is gone", new IOException());
                            }
                        }
                        try {
                            return method.invoke(store, arguments);
                        } catch (InvocationTargetException e) {
                            throw e.getCause();
                        }
                    });
        }

        @Override
        public long millis() {
            return System.currentTimeMillis() + clockOffsetMillis;
        }

        @Override
        public long usableBytes() {
            return usable;
        }

        @Override
        public long totalBytes() {
            return 1L << 41;
        }
    }

    @TempDir
    private static Path directory;

    private static final List<String> ADDRESSES = new ArrayList<>();
    private static String invitation;
    private static final List<TestHost> HOSTS = new ArrayList<>();
    private static final List<ClusterService> NODES = new ArrayList<>();

    private static NamespacedKey key(String name) {
        return NamespacedKey.of(Namespace.DEFAULT, name.getBytes(US_ASCII));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    @BeforeAll
    @Timeout(600)
    static void createCluster() throws Exception {
        for (int node = 0; node < COUNT; node++) {
            ADDRESSES.add("127.0.0.1:" + NetworkTest.freePort());
            HOSTS.add(new TestHost());
        }
        invitation = ClusterBootstrap.create(root(0), ADDRESSES.get(0));
        NODES.add(open(0));
        for (int node = 1; node < COUNT; node++) {
            NODES.add(join(node));
        }
        // Nothing has been written, so no node lags.
        until(() -> NODES.stream().allMatch(node -> all(node.members(), member -> member.behind() == 0)));
    }

    private static ClusterService join(int node) throws IOException {
        ClusterBootstrap.join(root(node), invitation, ADDRESSES.get(node));
        ClusterService joining = open(node);
        until(() -> joining.health().ready());
        return joining;
    }

    @AfterAll
    static void close() {
        HOSTS.forEach(host -> host.hangs = false); // a failed test leaves it set
        NODES.forEach(ClusterService::close);
        NODES.clear();
    }

    /** Each test leaves all nodes open and healthy. */
    @BeforeEach
    void begin() {
        run(0, new Put(KEY, bytes("v")));
        until(() -> NODES.stream().allMatch(node -> all(node.members(), MembersTest::isHealthy)));
    }

    private static boolean isHealthy(MemberState member) {
        String problem = member.problem();
        return member.answers() && member.applied() > 0 && !member.shortOfSpace() && problem.isEmpty();
    }

    private static Path root(int node) {
        return directory.resolve("node" + node);
    }

    private static ClusterService open(int node) throws IOException {
        return ClusterService.open(root(node), HOSTS.get(node), Map.of(), "");
    }

    private static boolean all(List<MemberState> members, Predicate<MemberState> predicate) {
        return members.size() == COUNT && members.stream().allMatch(predicate);
    }

    private static Result run(int node, Command command) {
        return NODES.get(node)
                .execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .result();
    }

    /** Returns why a put was rejected, or null if it succeeded. */
    private static Reason tryPut(int node) {
        try {
            run(node, new Put(KEY, bytes("v")));
            return null;
        } catch (CompletionException e) {
            return ((ServiceException) e.getCause()).reason();
        }
    }

    private static int leader() {
        int[] leader = {-1};
        until(() -> {
            leader[0] = IntStream.range(0, COUNT)
                    .filter(node -> NODES.get(node).member().isLeader())
                    .findFirst()
                    .orElse(-1);
            return leader[0] >= 0;
        });
        return leader[0];
    }

    private static MemberState stateSeenBy(int by, int node) {
        return NODES.get(by).members().stream()
                .filter(member -> member.node().equals(ADDRESSES.get(node)))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void everyNodeReportsTheAddressesAndStatusOfItsPeers() throws IOException {
        NODES.get(1).announce("one:7379", "one:6379");
        until(() -> stateSeenBy(0, 1).http().equals("one:7379")
                && stateSeenBy(2, 1).redis().equals("one:6379"));
        until(() -> NODES.stream()
                .allMatch(node -> node.members().stream()
                        .filter(MemberState::leads)
                        .map(MemberState::node)
                        .toList()
                        .equals(List.of(ADDRESSES.get(leader())))));
        int leader = leader();
        int other = (leader + 1) % COUNT;
        MeterRegistry registry = new SimpleMeterRegistry();
        NODES.get(other).bindTo(registry);
        Gauge reachable = registry.get("stave.cluster.answering.members").gauge();
        until(() -> reachable.value() == COUNT);
        NODES.get(leader).close();
        until(() -> !stateSeenBy(other, leader).answers() && reachable.value() == COUNT - 1);
        assertTrue(stateSeenBy(other, other).answers());
        NODES.set(leader, open(leader));
    }

    @Test
    void fullDisksOnAMajorityOfNodesBlockPutsButNotDeletes() {
        int leader = leader();
        int full = (leader + 1) % COUNT;
        int fullLater = (leader + 2) % COUNT;
        HOSTS.get(full).usable = 0;
        until(() -> stateSeenBy(leader, full).shortOfSpace());
        assertEquals(null, tryPut(leader), "one full follower should not block writes");

        HOSTS.get(fullLater).usable = 0;
        until(() -> tryPut(leader) == Reason.DISK_FULL);
        assertTrue(run(leader, new Delete(KEY)).done());
        assertTrue(
                run(leader, new Put(NamespacedKey.clusterRecord("removed/nobody"), bytes("v")))
                        .done(),
                "otherwise a node with a larger disk could not join");

        HOSTS.get(full).usable = AMPLE_SPACE;
        until(() -> tryPut(leader) == null);
        HOSTS.get(fullLater).usable = AMPLE_SPACE;
    }

    @Test
    void leaderWithAFullDiskTransfersLeadership() {
        int leader = leader();
        HOSTS.get(leader).usable = 0;
        until(() -> !NODES.get(leader).member().isLeader() && leader() != leader);
        until(() -> tryPut(leader) == null);
        HOSTS.get(leader).usable = AMPLE_SPACE;
    }

    /** The snapshot that allows log compaction replaces the previous one. */
    @Test
    void raftLogIsCompactedWhenDiskSpaceIsLow() throws IOException {
        int follower = (leader() + 1) % COUNT;
        run(follower, new Put(KEY, bytes("w")));
        HOSTS.get(follower).usable = 0;
        until(() -> NODES.get(follower).member().logEntries() == 0);
        HOSTS.get(follower).usable = AMPLE_SPACE;
        try (Stream<Path> snapshots =
                Files.list(NodeDirectory.of(root(follower)).resolve("snapshots"))) {
            List<String> names =
                    snapshots.map(one -> one.getFileName().toString()).toList();
            assertEquals(1, names.size(), names::toString);
        }
        run(follower, new Put(KEY, bytes("x")));
        NODES.get(follower).close();
        NODES.set(follower, open(follower));
        assertArrayEquals(
                bytes("x"),
                NODES.get(follower).get(KEY, Consistency.QUORUM).join().bytes());
    }

    @Test
    void leaderWithAHungDiskTransfersLeadership() {
        int leader = leader();
        int other = (leader + 1) % COUNT;
        HOSTS.get(leader).hangs = true;
        assertTrue(run(other, new Put(KEY, bytes("v"))).done(), "the followers form a quorum");
        until(() -> !NODES.get(leader).member().isLeader() && leader() != leader);
        until(() -> tryPut(other) == null);
        until(() -> stateSeenBy(other, leader).problem().contains("disk"));
        assertFalse(NODES.get(leader).health().ready());
        HOSTS.get(leader).hangs = false;
        until(() -> stateSeenBy(other, leader).problem().isEmpty());
    }

    @Test
    void nodeWithAFailingDiskIsNotReadyUntilTheDiskRecovers() {
        int failing = leader();
        int other = (failing + 1) % COUNT;
        HOSTS.get(failing).fails = true;
        until(() ->
                tryPut(other) == null && !stateSeenBy(other, failing).problem().isEmpty());
        assertFalse(NODES.get(failing).health().ready());
        until(() -> tryPut(failing) == null);
        HOSTS.get(failing).fails = false;
        until(() -> stateSeenBy(other, failing).problem().isEmpty()
                && NODES.get(failing).health().ready());
    }

    @Test
    void leaderClockJumpDoesNotExpireKeysEarly() {
        int leader = leader();
        long later = System.currentTimeMillis() + DAY_MILLIS / 2;
        run(leader, new Put(KEY, bytes("v"), null, later, Condition.NONE, false));
        HOSTS.get(leader).clockOffsetMillis = DAY_MILLIS;
        until(() -> stateSeenBy(leader, leader).clockMillis() > DAY_MILLIS / 2);
        run(leader, new Put(key("other"), bytes("v")));
        for (ClusterService node : NODES) {
            assertNotNull(node.get(KEY, Consistency.QUORUM).join());
        }
        HOSTS.get(leader).clockOffsetMillis = 0;
    }

    @Test
    void divergedReplicaServesNoReadsUntilItRejoins() throws IOException {
        assertTrue(all(NODES.get(0).compare().join(), member -> member.data() == Data.EQUAL));

        int diverged = 1;
        NODES.get(diverged).close();
        try (Stave offlineStore = Stave.open(ReplicaStateMachine.data(NodeDirectory.of(root(diverged))))) {
            byte[] stored = key(offlineStore);
            byte[] value = offlineStore.get(stored);
            value[value.length - 1]++;
            offlineStore.put(stored, value);
        }
        NODES.set(diverged, open(diverged));
        until(() -> stateSeenBy(0, diverged).answers());
        NODES.get(0).compare().join();
        until(() -> stateSeenBy(0, diverged).data() == Data.DIFFERENT
                && stateSeenBy(2, diverged).data() == Data.DIFFERENT);
        until(() -> !stateSeenBy(0, diverged).problem().isEmpty());
        assertEquals(Data.EQUAL, stateSeenBy(0, 2).data());
        for (int start = 0; start < 2; start++) {
            ClusterService stopped = NODES.get(diverged);
            assertFalse(stopped.health().ready());
            assertThrows(
                    CompletionException.class,
                    () -> stopped.get(KEY, Consistency.ONE).join());
            assertThrows(
                    CompletionException.class,
                    () -> stopped.get(KEY, Consistency.QUORUM).join());
            until(() -> tryPut(0) == null);
            stopped.close();
            NODES.set(diverged, open(diverged));
        }

        wipeAndRejoin(diverged);
        assertArrayEquals(
                bytes("v"),
                NODES.get(diverged).get(KEY, Consistency.QUORUM).join().bytes());
        until(() -> stateSeenBy(diverged, diverged).problem().isEmpty()
                && NODES.get(diverged).health().ready());
    }

    @Test
    void replicaThatAComparisonFindsCorruptIsRebuilt() throws IOException {
        byte[] value = bytes("a value that is long enough to be found in a file");
        NODES.get(0)
                .execute(ServiceTransaction.of(new Put(KEY, value)), Consistency.ALL)
                .join();
        int damaged = 1; // not the node through which its peers join
        NODES.get(damaged).close();
        try (Stream<Path> files = Files.list(ReplicaStateMachine.data(NodeDirectory.of(root(damaged))))) {
            for (Path file :
                    files.filter(one -> one.toString().endsWith(".seg")).toList()) {
                String content = Files.readString(file, ISO_8859_1);
                Files.writeString(file, content.replace("long enough", "long enoogh"), ISO_8859_1);
            }
        }
        NODES.set(damaged, open(damaged));
        until(() -> stateSeenBy(0, damaged).answers());
        NODES.get((damaged + 1) % COUNT).compare().join();
        until(() -> {
            try {
                return Arrays.equals(
                        value, NODES.get(damaged).member().replica().get(KEY).bytes());
            } catch (ServiceException | StaveException stillDamaged) {
                return false;
            }
        });
        until(() -> stateSeenBy(0, damaged).problem().isEmpty()
                && NODES.get(damaged).health().ready());
    }

    private static void wipeAndRejoin(int node) throws IOException {
        NODES.get(node).close();
        try (Stream<Path> files = Files.walk(root(node))) {
            files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
        }
        NODES.set(node, join(node));
    }

    /** Returns the only user key. */
    private static byte[] key(Stave store) {
        try (Snapshot snapshot = store.snapshot();
                Snapshot.Cursor<Entry> entries = snapshot.entriesInDiskOrder(new byte[] {0}, Snapshot.Position.START)) {
            return entries.next().key();
        }
    }
}
