package io.stave.server.cluster.group;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.conf.ConfigurationManager;
import com.alipay.sofa.jraft.core.BallotBox;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.NodeMetrics;
import com.alipay.sofa.jraft.core.Replicator;
import com.alipay.sofa.jraft.core.ReplicatorType;
import com.alipay.sofa.jraft.core.Scheduler;
import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.codec.v2.LogEntryV2CodecFactory;
import com.alipay.sofa.jraft.error.LogEntryCorruptedException;
import com.alipay.sofa.jraft.option.LogManagerOptions;
import com.alipay.sofa.jraft.option.LogStorageOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.ReplicatorOptions;
import com.alipay.sofa.jraft.rpc.RaftClientService;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.storage.LogManager;
import com.alipay.sofa.jraft.storage.impl.LogManagerImpl;
import com.alipay.sofa.jraft.util.ThreadId;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.ShardClient;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.PeerNetwork;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs real JRaft classes on a log whose last entry was written before startup and corrupted afterwards. */
class DamagedLogTest {

    private static final String VALUE = "what a disk is going to change";

    @TempDir
    private Path directory;

    private final LogManager logManager = new LogManagerImpl();
    private final List<AppendEntriesRequest> sent = new ArrayList<>();
    private RaftLogStore store;

    @BeforeEach
    void restartAndDamage() throws IOException {
        store = new RaftLogStore(directory, NodeHost.of(directory));
        append(store.of(1));
        store.close();
        LogManagerOptions options = new LogManagerOptions();
        options.setGroupId("damaged");
        options.setLogStorage(store.of(1));
        options.setConfigurationManager(new ConfigurationManager());
        options.setLogEntryCodecFactory(LogEntryV2CodecFactory.getInstance());
        options.setRaftOptions(new RaftOptions());
        options.setNodeMetrics(new NodeMetrics(false));
        assertTrue(logManager.init(options));
        damage(directory);
    }

    private static void append(RaftLog log) {
        LogStorageOptions options = new LogStorageOptions();
        options.setConfigurationManager(new ConfigurationManager());
        options.setLogEntryCodecFactory(LogEntryV2CodecFactory.getInstance());
        assertTrue(log.init(options));
        LogEntry entry = new LogEntry(EntryType.ENTRY_TYPE_DATA);
        entry.setId(new LogId(1, 7));
        entry.setData(ByteBuffer.wrap(VALUE.getBytes(ISO_8859_1)));
        assertTrue(log.appendEntry(entry));
    }

    private static void damage(Path root) throws IOException {
        try (DirectoryStream<Path> segments = Files.newDirectoryStream(root.resolve("log"), "*.seg")) {
            for (Path segment : segments) {
                int place = Files.readString(segment, ISO_8859_1).indexOf(VALUE);
                if (place >= 0) {
                    try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
                        assertEquals(1, file.write(ByteBuffer.wrap(new byte[] {'#'}), place));
                    }
                }
            }
        }
    }

    @AfterEach
    void stop() throws InterruptedException {
        logManager.shutdown();
        logManager.join();
        store.close();
    }

    /** With a follower's lock leaked, the leader could neither step down nor shut down. */
    @Test
    void replicatorReleasesItsLockAndSendsNoTermForACorruptEntry() {
        ThreadId follower = Replicator.start(leader(), new RaftOptions());
        assertFalse(follower.isLocked(), "after a probe");
        Replicator.sendHeartbeat(follower, null);
        assertFalse(follower.isLocked(), "after a heartbeat");
        assertEquals(2, sent.size());
        for (AppendEntriesRequest request : sent) {
            assertEquals(1, request.getPrevLogIndex());
            assertTrue(request.getPrevLogTerm() < 0, "no follower may match its own entry against the corrupt one");
        }
    }

    /** Otherwise two nodes with the same corrupt entry would agree on it. */
    @Test
    void readingACorruptRaftLogEntryThrows() {
        assertThrows(LogEntryCorruptedException.class, () -> logManager.getTerm(1));
        assertThrows(LogEntryCorruptedException.class, () -> logManager.getEntry(1));
    }

    /** A damaged replica stops if its peers suffice; a follower then gets the entry from them. */
    @Test
    void raftLogCorruptionIsReportedOnlyToTheAffectedShard(@TempDir Path root) throws Exception {
        PeerId self = new PeerId("127.0.0.1", 1);
        NodeContext node = NodeContext.of(root, Runnable::run, NodeHost.of(root), Map.of(), "");
        NodeManager.getInstance().addAddress(self.getEndpoint());
        try (RaftLogStore logs = node.log();
                PeerNetwork network =
                        new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"))) {
            append(logs.of(2));
            try (LocalShard damaged = start(2, root, self, node, network);
                    LocalShard other = start(3, root, self, node, network)) {
                damage(root);
                assertThrows(LogEntryCorruptedException.class, damaged.member().epoch()::last);
                assertTrue(damaged.supervisor().damage().contains("damaged"));
                assertEquals("", other.supervisor().damage());
            }
        } finally {
            boolean unused = NodeManager.getInstance().removeAddress(self.getEndpoint());
        }
    }

    private static LocalShard start(int number, Path root, PeerId self, NodeContext node, PeerNetwork network)
            throws IOException {
        Path own = Files.createDirectory(root.resolve("shard" + number));
        return new LocalShard(
                GroupContext.of(number, own, self, node, () -> {}),
                new ShardClient(network::call, number),
                (group, log, listener, participates) -> RaftMember.start(group, network, log, listener, participates),
                () -> {},
                () -> {});
    }

    /** A leader whose timers never fire and whose requests are only recorded. */
    private ReplicatorOptions leader() {
        PeerId self = new PeerId("127.0.0.1", 1);
        ReplicatorOptions options = new ReplicatorOptions();
        options.setGroupId("damaged");
        options.setServerId(self);
        options.setPeerId(new PeerId("127.0.0.1", 2));
        options.setReplicatorType(ReplicatorType.Follower);
        options.setTerm(8);
        options.setLogManager(logManager);
        options.setBallotBox(new BallotBox());
        options.setNode(new NodeImpl("damaged", self) {
            @Override
            public NodeMetrics getNodeMetrics() {
                return new NodeMetrics(false);
            }
        });
        options.setTimerManager(fake(Scheduler.class, (proxy, method, arguments) -> null));
        options.setRaftRpcService(fake(RaftClientService.class, (proxy, method, arguments) -> {
            if (method.getName().equals("appendEntries")) {
                sent.add((AppendEntriesRequest) arguments[1]);
                return null;
            }
            return true;
        }));
        return options;
    }

    private static <T> T fake(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }
}
