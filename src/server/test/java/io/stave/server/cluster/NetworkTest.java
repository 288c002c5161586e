package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.PingRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.BoolValue;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import com.google.protobuf.Struct;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.stave.engine.io.ChildJvm;
import io.stave.engine.io.ChildJvm.Outcome;
import io.stave.server.cluster.control.RecoveryProtocol;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.MembershipProtocol;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.cluster.wire.LateResponseException;
import io.stave.server.cluster.wire.NodeIdentity;
import io.stave.server.cluster.wire.PeerLink;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.PeerServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests authentication, timeouts and threading of connections between nodes. */
@Tag("long")
public class NetworkTest {

    private static final long TIMEOUT_MILLIS = 60_000;

    private static final PingRequest PING =
            PingRequest.newBuilder().setSendTimestamp(1).build();

    private final Endpoint at = new Endpoint("127.0.0.1", freePort());
    private PeerNetwork server;
    private PeerServer listener;

    private static final CertificateAuthority AUTHORITY = CertificateAuthority.create();
    private static final NodeIdentity NODE = AUTHORITY.issue("127.0.0.1");

    /** Each parallel test JVM has its own port range, because a port looks free while its node restarts. */
    private static final int PORTS_OF_A_FORK = 4_000;

    private static final int FIRST_PORT = 15_000 + Integer.getInteger("stave.test.fork", 0) % 4 * PORTS_OF_A_FORK;
    private static final AtomicInteger PORTS =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(PORTS_OF_A_FORK));

    /** Returns a port below the ephemeral range, so that a restarted node can bind it again. */
    public static int freePort() {
        while (true) {
            int port = FIRST_PORT + PORTS.getAndIncrement() % PORTS_OF_A_FORK;
            try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
                return socket.getLocalPort();
            } catch (IOException e) {
                // The port is in use.
            }
        }
    }

    private record FixedResponder(String interest) implements RpcProcessor<Message> {
        @Override
        public void handleRequest(RpcContext context, Message request) {
            context.sendResponse(ErrorResponse.newBuilder().setErrorCode(7).build());
        }
    }

    private void listen(NodeIdentity identity) throws IOException {
        server = new PeerNetwork(identity);
        server.introduced(new Endpoint("127.0.0.1", 5));
        server.introduced(new Endpoint("elsewhere.example", 5));
        listener = new PeerServer(server, at);
        listener.registerProcessor(new FixedResponder(PingRequest.class.getName()));
        listener.registerProcessor(new FixedResponder(RequestVoteRequest.class.getName()));
        listener.init(null);
    }

    @BeforeEach
    void listen() throws IOException {
        listen(NODE);
    }

    @AfterEach
    void close() {
        listener.shutdown();
        server.close();
    }

    private CompletableFuture<Message> sendAsync(PeerNetwork client, Message request) throws Exception {
        return sendAsync(client, at, request, TIMEOUT_MILLIS);
    }

    /** Also accepts late responses, which are common under load. */
    private static CompletableFuture<Message> sendAsync(PeerNetwork client, Endpoint to, Message request, long millis)
            throws Exception {
        client.link(to).ready().get();
        CompletableFuture<Message> responded = new CompletableFuture<>();
        client.call(to, request, millis, LateResponseException.tolerate(completing(responded)));
        return responded;
    }

    private static PeerLink.Callback completing(CompletableFuture<Message> responded) {
        return (response, failure) -> {
            if (response != null) {
                responded.complete(response);
            } else {
                responded.completeExceptionally(failure);
            }
        };
    }

    private Message send(PeerNetwork client, Message request) throws Exception {
        return sendAsync(client, request).get();
    }

    private static RequestVoteRequest vote(String sender) {
        return RequestVoteRequest.newBuilder()
                .setGroupId("data")
                .setServerId(sender)
                .setPeerId("127.0.0.1:1")
                .setTerm(1)
                .setLastLogTerm(1)
                .setLastLogIndex(1)
                .setPreVote(false)
                .build();
    }

    @Test
    void nodesWithClusterCertificatesCanExchangeRpcs() throws Exception {
        try (PeerNetwork client = new PeerNetwork(NODE)) {
            assertEquals(7, ((ErrorResponse) send(client, PING)).getErrorCode());
            assertEquals(7, ((ErrorResponse) send(client, vote("127.0.0.1:5"))).getErrorCode());
        }
    }

    @Test
    void pendingRpcFailsWhenAnUnresponsivePeerIsDisconnected() throws Exception {
        listener.registerProcessor(new RpcProcessor<Message>() {
            @Override
            public void handleRequest(RpcContext context, Message request) {}

            @Override
            public String interest() {
                return TimeoutNowRequest.class.getName();
            }
        });
        TimeoutNowRequest request = TimeoutNowRequest.newBuilder()
                .setGroupId("data")
                .setServerId("127.0.0.1:5")
                .setPeerId("127.0.0.1:1")
                .setTerm(1)
                .build();
        try (PeerNetwork client = new PeerNetwork(NODE)) {
            CompletableFuture<Message> response = sendAsync(client, request);
            client.disconnect(at);
            assertThrows(ExecutionException.class, response::get);
            assertEquals(7, ((ErrorResponse) send(client, PING)).getErrorCode(), "a new connection should work");
        }
    }

    /** Counts the writes that it receives, processing them sequentially. */
    private static class CountingProcessor implements RpcProcessor<BytesValue> {
        private final AtomicInteger writes = new AtomicInteger();
        private final ExecutorService thread = Executors.newSingleThreadExecutor(PeerNetwork.threads("counting"));

        @Override
        public void handleRequest(RpcContext context, BytesValue request) {
            int unused = writes.incrementAndGet();
            context.sendResponse(BytesValue.of(request.getValue()));
        }

        @Override
        public String interest() {
            return BytesValue.class.getName();
        }

        @Override
        public Executor executor() {
            return thread;
        }
    }

    /** A request sent while the link was stalled would overwrite newer writes. */
    @Test
    void rpcThatTimedOutInTransitIsNotExecuted() throws Exception {
        CountingProcessor counting = new CountingProcessor();
        listener.registerProcessor(counting);
        BytesValue write = BytesValue.of(ByteString.copyFromUtf8("a"));
        try (StallingLink link = new StallingLink(at);
                PeerNetwork client = new PeerNetwork(NODE)) {
            assertEquals(
                    write,
                    sendAsync(client, link.address(), write, TIMEOUT_MILLIS).get());
            link.setStalled(true);
            CompletableFuture<Message> late = sendAsync(client, link.address(), write, 50);
            assertThrows(ExecutionException.class, late::get);
            link.setStalled(false);
            TestNodes.until(() -> client.link(link.address()).isResponsive()); // the late request is rejected
            assertEquals(
                    write,
                    sendAsync(client, link.address(), write, TIMEOUT_MILLIS).get());
            assertEquals(2, counting.writes.get());
        }
    }

    /** Its content may have expired. */
    @Test
    void delayedRpcResponseFailsWithLateResponseException() throws Exception {
        BytesValue write = BytesValue.of(ByteString.copyFromUtf8("a"));
        CountDownLatch responded = new CountDownLatch(1);
        try (StallingLink link = new StallingLink(at);
                PeerNetwork client = new PeerNetwork(NODE)) {
            listener.registerProcessor(new CountingProcessor() {
                @Override
                public void handleRequest(RpcContext context, BytesValue request) {
                    link.setStalled(true);
                    super.handleRequest(context, request);
                    responded.countDown();
                }
            });
            long begun = System.nanoTime();
            client.link(link.address()).ready().get();
            // The client may underestimate the remote clock by this much.
            long connecting = System.nanoTime() - begun;
            CompletableFuture<Message> late = new CompletableFuture<>();
            client.call(link.address(), write, TIMEOUT_MILLIS, completing(late));
            responded.await();
            long held = TimeUnit.MILLISECONDS.toNanos(PeerLink.LEEWAY_MILLIS + 1) + connecting;
            assertThrows(TimeoutException.class, () -> late.get(held, TimeUnit.NANOSECONDS));
            link.setStalled(false);
            Throwable failure = assertThrows(ExecutionException.class, late::get);
            assertEquals(LateResponseException.class, failure.getCause().getClass());
        }
    }

    /** The OS still sends buffered data after the connection is closed. */
    @Test
    void rpcThatFailedOnDisconnectIsNotExecutedLater() throws Exception {
        CountingProcessor counting = new CountingProcessor();
        listener.registerProcessor(counting);
        try (StallingLink link = new StallingLink(at);
                PeerNetwork client = new PeerNetwork(NODE)) {
            Message write = BytesValue.of(ByteString.copyFromUtf8("a"));
            assertEquals(
                    write,
                    sendAsync(client, link.address(), write, TIMEOUT_MILLIS).get());
            link.setStalled(true);
            CompletableFuture<Message> late = sendAsync(client, link.address(), write, 500);
            client.disconnect(link.address());
            assertThrows(ExecutionException.class, late::get);
            link.setStalled(false);
            assertEquals(write, send(client, write), "a new connection should work");
            assertEquals(2, counting.writes.get());
        }
    }

    /** A paused node accepts queued connections when it resumes, although the caller has given up. */
    @Test
    @Timeout(60)
    void disconnectWhileConnectingClosesTheSocket() throws Exception {
        Endpoint paused = new Endpoint("127.0.0.1", freePort());
        CountDownLatch ended = new CountDownLatch(1);
        Channel unusedChannel = server.listen(paused, () -> new ChannelInboundHandlerAdapter() {
            @Override
            public void channelInactive(ChannelHandlerContext context) {
                ended.countDown();
            }
        });
        try (PeerNetwork client = new PeerNetwork(NODE)) {
            PeerLink unused = client.link(paused);
            client.disconnect(paused);
            ended.await();
        }
    }

    /** Appends run sequentially and take long on a slow disk, even after their sender is gone. */
    @Test
    void slowAppendEntriesDoesNotBlockOtherRpcs() throws Exception {
        CountDownLatch appending = new CountDownLatch(1);
        CountDownLatch responded = new CountDownLatch(1);
        listener.registerProcessor(new RpcProcessor<Message>() {
            @Override
            public void handleRequest(RpcContext context, Message request) {
                appending.countDown();
                try {
                    responded.await();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            }

            @Override
            public String interest() {
                return AppendEntriesRequest.class.getName();
            }
        });
        AppendEntriesRequest entries = AppendEntriesRequest.newBuilder()
                .setGroupId("data")
                .setServerId("127.0.0.1:5")
                .setPeerId("127.0.0.1:1")
                .setTerm(1)
                .setPrevLogTerm(1)
                .setPrevLogIndex(1)
                .setCommittedIndex(1)
                .build();
        try (PeerNetwork first = new PeerNetwork(NODE)) {
            CompletableFuture<Message> unused = sendAsync(first, entries);
            appending.await();
            assertEquals(7, ((ErrorResponse) send(first, PING)).getErrorCode());
        }
        try (PeerNetwork second = new PeerNetwork(NODE);
                PeerNetwork third = new PeerNetwork(NODE)) {
            assertEquals(7, ((ErrorResponse) send(second, PING)).getErrorCode());
            assertEquals(7, ((ErrorResponse) send(third, PING)).getErrorCode());
        } finally {
            responded.countDown();
        }
    }

    /** This happens after a long downtime, when all of a node's shards are out of date. */
    @Test
    void nodeInstallingManySnapshotsStaysResponsive() throws Exception {
        CountDownLatch copied = new CountDownLatch(1);
        listener.registerProcessor(new RpcProcessor<Message>() {
            @Override
            public void handleRequest(RpcContext context, Message request) {
                try {
                    copied.await();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            }

            @Override
            public String interest() {
                return InstallSnapshotRequest.class.getName();
            }
        });
        InstallSnapshotRequest snapshot = InstallSnapshotRequest.newBuilder()
                .setGroupId("data")
                .setServerId("127.0.0.1:5")
                .setPeerId("127.0.0.1:1")
                .setTerm(1)
                .setMeta(SnapshotMeta.newBuilder().setLastIncludedIndex(1).setLastIncludedTerm(1))
                .setUri("remote://127.0.0.1:5/1")
                .build();
        try (PeerNetwork client = new PeerNetwork(NODE)) {
            for (int group = 0; group < 10; group++) {
                CompletableFuture<Message> unused = sendAsync(client, snapshot);
            }
            assertEquals(7, ((ErrorResponse) send(client, PING)).getErrorCode());
        } finally {
            copied.countDown();
        }
    }

    /** Simulates a DNS outage. */
    @Test
    void slowDnsLookupDoesNotBlockOtherRequests(@TempDir Path directory) throws Exception {
        Path hosts = directory.resolve("hosts");
        Process made = new ProcessBuilder("mkfifo", hosts.toString()).start();
        assertEquals(0, made.waitFor());
        Outcome child = ChildJvm.run(List.of(
                ChildJvm.thisJava().resolve("bin/java").toString(),
                "-Djdk.net.hosts.file=" + hosts, // never written, so every lookup blocks
                "-cp",
                System.getProperty("java.class.path"),
                DnsLookupMain.class.getName()));
        assertEquals("connected", child.out().strip(), child.err());
    }

    /** The main class of the child JVM. */
    static final class DnsLookupMain {

        private DnsLookupMain() {}

        public static void main(String[] arguments) throws Exception {
            Endpoint other = new Endpoint("127.0.0.1", freePort());
            try (PeerNetwork network = new PeerNetwork(NODE)) {
                Channel unused = network.listen(other, ChannelInboundHandlerAdapter::new);
                for (int node = 1; node <= 4; node++) {
                    PeerLink waiting = network.link(new Endpoint("node" + node + ".example", 7380));
                    assertFalse(waiting.isUp());
                }
                Channel connected = network.link(other).ready().get();
                System.out.println(connected.isActive() ? "connected" : "lost");
            }
            System.exit(0);
        }
    }

    @Test
    void voteRequestWhoseSenderDoesNotMatchItsCertificateIsRejected() throws Exception {
        try (PeerNetwork client = new PeerNetwork(AUTHORITY.issue("elsewhere.example"))) {
            assertEquals(7, ((ErrorResponse) send(client, vote("elsewhere.example:5"))).getErrorCode());
            assertThrows(ExecutionException.class, () -> send(client, vote("127.0.0.1:5")));
        }
    }

    @Test
    void candidateThatMayHaveLostStateGetsNoVote() throws Exception {
        try (PeerNetwork client = new PeerNetwork(NODE)) {
            Message response = send(client, vote("127.0.0.1:6"));
            assertEquals(RaftError.EPERM.getNumber(), ((ErrorResponse) response).getErrorCode());
        }
    }

    @Test
    void peerFromAnotherRecoveryEpochGetsNoVoteButStaysConnected() throws Exception {
        CompletableFuture<Struct> begun = new CompletableFuture<>();
        ControlPlane control = new ControlPlane(server);
        control.serve(RecoveryProtocol.BEGIN_EPOCH.name(), request -> begun);
        listener.registerProcessor(control);
        try (PeerNetwork client = new PeerNetwork(NODE)) {
            CompletableFuture<Struct> response =
                    new ControlPlane(client).ask(at, RecoveryProtocol.BEGIN_EPOCH.name(), Fields.of());
            assertEquals(7, ((ErrorResponse) send(client, vote("127.0.0.1:5"))).getErrorCode());
            server.renew(AUTHORITY.issue("127.0.0.1", 1));
            assertEquals(
                    RaftError.EPERM.getNumber(), ((ErrorResponse) send(client, vote("127.0.0.1:5"))).getErrorCode());
            begun.complete(Fields.of("last", 3));
            assertEquals(3, Fields.number(response.get(), "last"));
        }
    }

    @Test
    void nodesSupportIpv6Addresses() throws Exception {
        assumeTrue(
                NetworkInterface.getByInetAddress(InetAddress.getByName("::1")) != null,
                "this host has no IPv6 loopback address");
        close();
        PeerId self = NodeFile.address("[::1]:" + at.getPort());
        NodeIdentity node = AUTHORITY.issue(self.getIp());
        server = new PeerNetwork(node);
        server.introduced(self.getEndpoint());
        listener = new PeerServer(server, self.getEndpoint());
        listener.registerProcessor(new FixedResponder(RequestVoteRequest.class.getName()));
        listener.init(null);
        try (PeerNetwork client = new PeerNetwork(node)) {
            Message response = sendAsync(client, self.getEndpoint(), vote(self.toString()), TIMEOUT_MILLIS)
                    .get();
            assertEquals(7, ((ErrorResponse) response).getErrorCode());
        }
    }

    @Test
    void certificateFromAnotherCaIsRejected() throws Exception {
        NodeIdentity foreign = CertificateAuthority.create().issue("127.0.0.1");
        NodeIdentity trusting = new NodeIdentity(foreign.certificate(), foreign.key(), NODE.authority());
        try (PeerNetwork client = new PeerNetwork(trusting)) {
            assertThrows(Exception.class, () -> send(client, PING));
        }
        NodeIdentity doubting = new NodeIdentity(NODE.certificate(), NODE.key(), foreign.authority());
        try (PeerNetwork client = new PeerNetwork(doubting)) {
            assertThrows(ExecutionException.class, () -> send(client, PING));
        }
    }

    @Test
    void serverWithAMismatchedHostNameIsRejected() throws Exception {
        close();
        listen(AUTHORITY.issue("elsewhere.example"));
        try (PeerNetwork client = new PeerNetwork(NODE)) {
            CompletableFuture<?> ready = client.link(at).ready();
            assertThrows(CompletionException.class, ready::join);
        }
    }

    @Test
    void invitationWithoutACertificateAllowsOnlyJoinRequests() throws Exception {
        PeerId self = new PeerId("127.0.0.1", at.getPort());
        Invitation invitation = Invitation.of(AUTHORITY, self, "", Instant.now());
        ControlPlane control = new ControlPlane(server);
        for (String served : List.of(ControlPlane.JOIN, MembershipProtocol.REMOVE.name())) {
            control.serve(served, CompletableFuture::completedFuture);
        }
        listener.registerProcessor(control);
        try (PeerNetwork client =
                new PeerNetwork(null, Invitation.parse(invitation.toString()).forClient())) {
            ControlPlane asking = new ControlPlane(client);
            assertEquals(
                    "x",
                    Fields.text(
                            asking.ask(at, ControlPlane.JOIN, Fields.of("a", "x"))
                                    .get(),
                            "a"));
            assertThrows(
                    ExecutionException.class,
                    () -> asking.ask(at, MembershipProtocol.REMOVE.name(), Fields.of())
                            .get());
            assertThrows(Exception.class, () -> send(client, PING));
        }
        Invitation elsewhere = Invitation.of(CertificateAuthority.create(), self, "", Instant.now());
        try (PeerNetwork client = new PeerNetwork(null, elsewhere.forClient())) {
            assertThrows(
                    ExecutionException.class,
                    () -> new ControlPlane(client)
                            .ask(at, ControlPlane.JOIN, Fields.of())
                            .get());
        }
    }

    /** The CA certificate is public, and a new node would give its invitation secret to any server that presents it. */
    @Test
    void presentingTheCaCertificateDoesNotAuthenticateAServer() throws Exception {
        close();
        NodeIdentity foreign = CertificateAuthority.create().issue("127.0.0.1");
        listen(new NodeIdentity(foreign.certificate(), foreign.key(), NODE.authority()));
        Invitation invitation = Invitation.of(AUTHORITY, new PeerId("127.0.0.1", at.getPort()), "", Instant.now());
        try (PeerNetwork client = new PeerNetwork(null, invitation.forClient())) {
            CompletableFuture<?> ready = client.link(at).ready();
            assertThrows(CompletionException.class, ready::join);
        }
    }

    @Test
    void invitationSecretIsRejectedIfExpiredOrModified() {
        PeerId self = new PeerId("127.0.0.1", 1);
        Instant now = Instant.now();
        byte[] secret = Invitation.of(AUTHORITY, self, "10.0.0.1:2:3", now).secret();
        assertEquals("10.0.0.1:2:3", Invitation.check(secret, AUTHORITY, now.plus(Duration.ofHours(23))));
        assertThrows(
                IllegalArgumentException.class,
                () -> Invitation.check(secret, AUTHORITY, now.plus(Duration.ofHours(25))));
        assertThrows(
                IllegalArgumentException.class, () -> Invitation.check(secret, CertificateAuthority.create(), now));
        for (int i = 0; i < secret.length; i++) {
            byte[] changed = secret.clone();
            changed[i]++;
            assertThrows(IllegalArgumentException.class, () -> Invitation.check(changed, AUTHORITY, now));
        }
    }

    @Test
    void rpcWithAnUnknownMessageTypeIsRejectedBeforeSending() throws Exception {
        try (PeerNetwork client = new PeerNetwork(NODE)) {
            // A call that has to wait for the version check of a new connection fails through its callback.
            Exception failure = assertThrows(Exception.class, () -> send(client, BoolValue.of(true)));
            Throwable cause = failure instanceof ExecutionException ? failure.getCause() : failure;
            assertEquals(IllegalArgumentException.class, cause.getClass());
        }
    }
}
