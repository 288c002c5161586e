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
@Timeout(600)
class MembersTest {

    private static final int COUNT = 3;
    private static final long PLENTY = 1L << 40;
    private static final long DAY_MILLIS = 86_400_000;
    private static final NamespacedKey KEY = key("key");

    /** A host with its own clock and disk. */
    private static final class TestHost implements NodeHost {
        private volatile long ahead;
        private volatile long usable = PLENTY;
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
            return System.currentTimeMillis() + ahead;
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
    private static final List<TestHost> MACHINES = new ArrayList<>();
    private static final List<ClusterService> NODES = new ArrayList<>();

    private static NamespacedKey key(String name) {
        return NamespacedKey.of(Namespace.DEFAULT, name.getBytes(US_ASCII));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    @BeforeAll
    @Timeout(600)
    static void found() throws Exception {
        for (int node = 0; node < COUNT; node++) {
            ADDRESSES.add("127.0.0.1:" + NetworkTest.freePort());
            MACHINES.add(new TestHost());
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
        MACHINES.forEach(machine -> machine.hangs = false); // a failed test leaves it set
        NODES.forEach(ClusterService::close);
        NODES.clear();
    }

    /** Each test leaves all nodes open and healthy. */
    @BeforeEach
    void begin() {
        run(0, new Put(KEY, bytes("v")));
        until(() -> NODES.stream().allMatch(node -> all(node.members(), MembersTest::isWell)));
    }

    private static boolean isWell(MemberState member) {
        String problem = member.problem();
        return member.answers() && member.applied() > 0 && !member.shortOfSpace() && problem.isEmpty();
    }

    private static Path root(int node) {
        return directory.resolve("node" + node);
    }

    private static ClusterService open(int node) throws IOException {
        return ClusterService.open(root(node), MACHINES.get(node), Map.of(), "");
    }

    private static boolean all(List<MemberState> members, Predicate<MemberState> what) {
        return members.size() == COUNT && members.stream().allMatch(what);
    }

    private static Result run(int node, Command command) {
        return NODES.get(node)
                .execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .result();
    }

    /** Returns why a put was rejected, or null if it succeeded. */
    private static Reason refusal(int node) {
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

    private static MemberState seen(int by, int node) {
        return NODES.get(by).members().stream()
                .filter(member -> member.node().equals(ADDRESSES.get(node)))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void nodesSeeEachOthersStatus() throws IOException {
        NODES.get(1).announce("one:7379", "one:6379");
        until(() -> seen(0, 1).http().equals("one:7379") && seen(2, 1).redis().equals("one:6379"));
        until(() -> NODES.stream().allMatch(node -> node.members().stream()
                .filter(MemberState::leads)
                .map(MemberState::node)
                .toList()
                .equals(List.of(ADDRESSES.get(leader())))));
        int leader = leader();
        int other = (leader + 1) % COUNT;
        MeterRegistry registry = new SimpleMeterRegistry();
        NODES.get(other).bindTo(registry);
        Gauge answering = registry.get("stave.cluster.answering.members").gauge();
        until(() -> answering.value() == COUNT);
        NODES.get(leader).close();
        until(() -> !seen(other, leader).answers() && answering.value() == COUNT - 1);
        assertTrue(seen(other, other).answers());
        NODES.set(leader, open(leader));
    }

    @Test
    void mostlyFullDisksBlockPutsButNotDeletes() {
        int leader = leader();
        int full = (leader + 1) % COUNT;
        int fullLater = (leader + 2) % COUNT;
        MACHINES.get(full).usable = 0;
        until(() -> seen(leader, full).shortOfSpace());
        assertEquals(null, refusal(leader), "one full follower holds up nobody");

        MACHINES.get(fullLater).usable = 0;
        until(() -> refusal(leader) == Reason.DISK_FULL);
        assertTrue(run(leader, new Delete(KEY)).done());
        assertTrue(
                run(leader, new Put(NamespacedKey.clusterRecord("removed/nobody"), bytes("v")))
                        .done(),
                "else no larger node could come");

        MACHINES.get(full).usable = PLENTY;
        until(() -> refusal(leader) == null);
        MACHINES.get(fullLater).usable = PLENTY;
    }

    @Test
    @Tag("long")
    void leaderWithAFullDiskTransfersLeadership() {
        int leader = leader();
        MACHINES.get(leader).usable = 0;
        until(() -> !NODES.get(leader).member().isLeader() && leader() != leader);
        until(() -> refusal(leader) == null);
        MACHINES.get(leader).usable = PLENTY;
    }

    /** The snapshot that allows log compaction replaces the previous one. */
    @Test
    @Tag("long")
    void logIsCompactedWhileDiskSpaceIsLow() throws IOException {
        int follower = (leader() + 1) % COUNT;
        run(follower, new Put(KEY, bytes("w")));
        MACHINES.get(follower).usable = 0;
        until(() -> NODES.get(follower).member().logEntries() == 0);
        MACHINES.get(follower).usable = PLENTY;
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
    @Tag("long")
    void leaderWithAHungDiskTransfersLeadership() {
        int leader = leader();
        int other = (leader + 1) % COUNT;
        MACHINES.get(leader).hangs = true;
        assertTrue(run(other, new Put(KEY, bytes("v"))).done(), "the others have it");
        until(() -> !NODES.get(leader).member().isLeader() && leader() != leader);
        until(() -> refusal(other) == null);
        until(() -> seen(other, leader).problem().contains("disk"));
        assertFalse(NODES.get(leader).health().ready());
        MACHINES.get(leader).hangs = false;
        until(() -> seen(other, leader).problem().isEmpty());
    }

    @Test
    @Tag("long")
    void nodeWithAFailingDiskIsOutUntilItRecovers() {
        int failing = leader();
        int other = (failing + 1) % COUNT;
        MACHINES.get(failing).fails = true;
        until(() -> refusal(other) == null && !seen(other, failing).problem().isEmpty());
        assertFalse(NODES.get(failing).health().ready());
        until(() -> refusal(failing) == null);
        MACHINES.get(failing).fails = false;
        until(() -> seen(other, failing).problem().isEmpty()
                && NODES.get(failing).health().ready());
    }

    @Test
    void wrongClockDoesNotExpireKeys() {
        int leader = leader();
        long later = System.currentTimeMillis() + DAY_MILLIS / 2;
        run(leader, new Put(KEY, bytes("v"), null, later, Condition.NONE, false));
        MACHINES.get(leader).ahead = DAY_MILLIS;
        until(() -> seen(leader, leader).clockMillis() > DAY_MILLIS / 2);
        run(leader, new Put(key("other"), bytes("v")));
        for (ClusterService node : NODES) {
            assertNotNull(node.get(KEY, Consistency.QUORUM).join());
        }
        MACHINES.get(leader).ahead = 0;
    }

    @Test
    @Tag("long")
    void divergedReplicaIsStoppedUntilItRejoins() throws IOException {
        assertTrue(all(NODES.get(0).compare().join(), member -> member.data() == Data.EQUAL));

        int odd = 1;
        NODES.get(odd).close();
        try (Stave behindItsBack = Stave.open(ReplicaStateMachine.data(NodeDirectory.of(root(odd))))) {
            byte[] stored = key(behindItsBack);
            byte[] value = behindItsBack.get(stored);
            value[value.length - 1]++;
            behindItsBack.put(stored, value);
        }
        NODES.set(odd, open(odd));
        until(() -> seen(0, odd).answers());
        NODES.get(0).compare().join();
        until(() -> seen(0, odd).data() == Data.DIFFERENT && seen(2, odd).data() == Data.DIFFERENT);
        until(() -> !seen(0, odd).problem().isEmpty());
        assertEquals(Data.EQUAL, seen(0, 2).data());
        for (int start = 0; start < 2; start++) {
            ClusterService stopped = NODES.get(odd);
            assertFalse(stopped.health().ready());
            assertThrows(CompletionException.class, () -> stopped.get(KEY, Consistency.ONE)
                    .join());
            assertThrows(CompletionException.class, () -> stopped.get(KEY, Consistency.QUORUM)
                    .join());
            until(() -> refusal(0) == null);
            stopped.close();
            NODES.set(odd, open(odd));
        }

        joinAgain(odd);
        assertArrayEquals(
                bytes("v"), NODES.get(odd).get(KEY, Consistency.QUORUM).join().bytes());
        until(() ->
                seen(odd, odd).problem().isEmpty() && NODES.get(odd).health().ready());
    }

    @Test
    @Tag("long")
    void replicaThatReadsCorruptDataIsStopped() throws IOException {
        byte[] value = bytes("a value that is long enough to be found in a file");
        NODES.get(0)
                .execute(ServiceTransaction.of(new Put(KEY, value)), Consistency.ALL)
                .join();
        int damaged = 1; // not the node through which the others join
        NODES.get(damaged).close();
        try (Stream<Path> files = Files.list(ReplicaStateMachine.data(NodeDirectory.of(root(damaged))))) {
            for (Path file :
                    files.filter(one -> one.toString().endsWith(".seg")).toList()) {
                String content = Files.readString(file, ISO_8859_1);
                Files.writeString(file, content.replace("long enough", "long enoogh"), ISO_8859_1);
            }
        }
        NODES.set(damaged, open(damaged));
        until(() -> seen(0, damaged).answers());
        NODES.get((damaged + 1) % COUNT).compare().join();
        until(() -> seen((damaged + 1) % COUNT, damaged).problem().contains("join again"));
        assertThrows(ServiceException.class, () -> NODES.get(damaged).upload(KEY, Consistency.ONE));
        joinAgain(damaged);
    }

    private static void joinAgain(int node) throws IOException {
        NODES.get(node).close();
        try (Stream<Path> files = Files.walk(root(node))) {
            files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
        }
        NODES.set(node, join(node));
    }

    /** Returns the only user key. */
    private static byte[] key(Stave store) {
        try (Snapshot snapshot = store.snapshot();
                Snapshot.Cursor<Entry> entries = snapshot.entries(new byte[] {0})) {
            return entries.next().key();
        }
    }
}
