package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.Connection;
import com.alipay.sofa.jraft.rpc.RaftRpcServerFactory;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.PingRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.rpc.RpcServer;
import com.alipay.sofa.jraft.rpc.impl.ConnectionClosedEventListener;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.Struct;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;

/** The RPC server for inbound peer connections. It authenticates requests, and dispatches or relays them. */
public final class PeerServer implements RpcServer {

    /** The limit on in-flight request bytes per connection. Beyond it, reading pauses until half have completed. */
    private static final long MAX_IN_FLIGHT_BYTES = PeerNetwork.MAX_QUEUE_BYTES;

    private static final int SNAPSHOT_THREADS = 4;

    private final PeerNetwork network;
    private final Endpoint at;
    private final Map<String, RpcProcessor<Object>> processors = new ConcurrentHashMap<>();
    private final Set<InboundConnection> peers = ConcurrentHashMap.newKeySet();

    /** Installs snapshots, which takes long enough to starve the shared workers. */
    private final ExecutorService snapshotInstallers =
            Executors.newFixedThreadPool(SNAPSHOT_THREADS, PeerNetwork.threads("stave-copy"));

    private volatile @Nullable Channel channel;

    public PeerServer(PeerNetwork network, Endpoint at) {
        this.network = network;
        this.at = at;
    }

    /** Registers the Raft request handlers for all groups on this node. */
    public void serveRaft() {
        RaftRpcServerFactory.addRaftRequestProcessors(this, network.workers(), network.workers(), Runnable::run);
        // These replace JRaft's own handlers.
        registerProcessor(new RequestVoteHandler(network.workers()));
        registerProcessor(new AppendEntriesHandler(network.workers()));
        registerProcessor(new InstallSnapshotHandler(network.workers()));
    }

    /** Registers the handler of the requests that are plain bytes. */
    public void serveBytes(Function<ByteString, CompletableFuture<ByteString>> service) {
        registerProcessor(new BytesHandler(service));
    }

    /** JRaft starts a member only at an address that is announced. */
    public static void announce(Endpoint address) {
        NodeManager.getInstance().addAddress(address);
    }

    public static void withdraw(Endpoint address) {
        boolean unused = NodeManager.getInstance().removeAddress(address);
    }

    @Override
    public void registerConnectionClosedEventListener(ConnectionClosedEventListener listener) {
        // JRaft keeps no per-connection state here.
    }

    @Override
    @SuppressWarnings("unchecked")
    public void registerProcessor(RpcProcessor<?> processor) {
        // Safe: a processor receives only the type that it declares.
        processors.put(processor.interest(), (RpcProcessor<Object>) processor);
    }

    @Override
    public int boundPort() {
        return at.getPort();
    }

    @Override
    public boolean isStarted() {
        return channel != null;
    }

    @Override
    public boolean init(@Nullable Void unused) {
        channel = network.listen(at, InboundConnection::new);
        return true;
    }

    @Override
    public void shutdown() {
        Channel open = channel;
        if (open != null) {
            var unused = open.close().awaitUninterruptibly();
        }
        disconnect();
        snapshotInstallers.shutdown();
    }

    /** Closes all current inbound connections. */
    public void disconnect() {
        peers.forEach(InboundConnection::close);
    }

    /** One inbound connection. */
    private final class InboundConnection extends SimpleChannelInboundHandler<ByteBuf> implements Connection {

        private final Map<String, Object> attributes = new ConcurrentHashMap<>();
        private final long accepted = System.nanoTime();
        private volatile @Nullable Channel channel;

        /** Whether the peer's frames have time and address. */
        private volatile boolean isRouted;

        // Confined to the event loop.
        private Set<String> names = Set.of();
        private String checked = "";
        private long inFlightBytes;
        private int lastNumber;
        private long noticed = accepted;
        private @Nullable ExecutorService appending;

        @Override
        public void channelActive(ChannelHandlerContext context) {
            channel = context.channel();
            peers.add(this);
            context.fireChannelActive();
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) throws IOException {
            if (event instanceof SslHandshakeCompletionEvent handshake && handshake.isSuccess()) {
                names = names(context.pipeline().get(SslHandler.class));
                isRouted = PeerNetwork.isRouted(context);
                PeerNetwork.decodeFrames(
                        context,
                        names.isEmpty() ? RpcFrame.MAX_UNAUTHENTICATED_REQUEST : RpcFrame.MAX_REQUEST,
                        this::notice);
            }
            context.fireUserEventTriggered(event);
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) throws IOException {
            int length = bytes.readableBytes();
            RpcFrame frame = RpcFrame.decode(bytes, isRouted);
            Message request = frame.message();
            lastNumber = frame.number();
            if (inFlightBytes > 0 && network.isSending() && System.nanoTime() - noticed > FrameDecoder.REPORT_NANOS) {
                notice(0, 0);
            }
            // ShardService takes a BytesValue, Control a Struct, and JRaft its own messages.
            RpcProcessor<Object> processor = processors.get(request.getClass().getName());
            if (request instanceof PingRequest && processor == null && !names.isEmpty()) {
                refuse(context, frame.number()); // Any response shows that the connection works.
                return;
            }
            if (frame.isResponse() || processor == null) {
                throw new IOException(
                        "expected a request, got " + request.getClass().getSimpleName());
            }
            if (names.isEmpty()
                    && !(request instanceof Struct asked
                            && ControlPlane.name(asked).equals(ControlPlane.JOIN)
                            && frame.address()
                                    .isEmpty())) { // otherwise an unauthenticated client could make this node connect
                // anywhere
                throw new IOException("a client without a certificate may only send a join request");
            }
            if (!names.isEmpty() && !(request instanceof Struct) && !network.isSameEpoch(names)) {
                refuse(context, frame.number());
                return;
            }
            boolean isPassedOn = frame.address().equals(at.toString());
            if (!isPassedOn) { // a relayed request was checked by the relaying node
                verifySender(sender(request));
            }
            if (isRefused(request instanceof ReadIndexRequest read ? read.getServerId() : sender(request))) {
                refuse(context, frame.number());
                return;
            }
            if (request instanceof RequestVoteRequest vote && !isIntroduced(vote.getServerId())) {
                refuse(context, frame.number());
                return;
            }
            inFlightBytes += length;
            if (inFlightBytes > MAX_IN_FLIGHT_BYTES) {
                var unused = context.channel().config().setAutoRead(false);
            }
            Request waiting = new Request(this, context.channel(), frame.number(), length);
            if (!isPassedOn && !frame.address().isEmpty()) {
                relay(frame, waiting);
                return;
            }
            Executor executor = request instanceof AppendEntriesRequest
                    ? appending()
                    : request instanceof InstallSnapshotRequest ? snapshotInstallers : processor.executor();
            (executor == null ? network.workers() : executor).execute(() -> {
                if (isLate(frame)) {
                    waiting.sendResponse(RpcFrame.notExecuted("the request arrived after its deadline"));
                } else {
                    processor.handleRequest(waiting, request);
                }
            });
        }

        /** Keeps the peer's calls from timing out; see {@link ProgressNotice}. */
        private void notice(long bytes, long nanos) {
            Channel open = channel;
            if (open != null && isRouted && !names.isEmpty()) {
                noticed = System.nanoTime();
                int unusedNumber = lastNumber ^ Integer.MIN_VALUE;
                var unused = open.writeAndFlush(
                        encode(unusedNumber, new ProgressNotice(bytes, nanos).encode(), open.alloc()));
            }
        }

        /** Whether the request's deadline has passed. */
        private boolean isLate(RpcFrame request) {
            return request.time() != 0 && time() >= request.time();
        }

        private void relay(RpcFrame frame, Request waiting) {
            if (isLate(frame)) {
                waiting.sendResponse(RpcFrame.notExecuted("the request arrived after its deadline"));
                return;
            }
            long left = frame.time() == 0 ? 0 : frame.time() - time();
            network.relay(frame.address(), frame.message(), left, (response, failure) -> {
                if (response != null) {
                    waiting.sendResponse(response);
                } else if (failure instanceof NotExecutedException) {
                    waiting.sendResponse(RpcFrame.notExecuted(failure.getMessage()));
                } else {
                    waiting.sendResponse(errorResponse(RaftError.EHOSTDOWN, String.valueOf(failure)));
                }
            });
        }

        /** The connection's clock, which the peer's {@link RemoteClock} tracks. */
        private long time() {
            return System.nanoTime() - accepted;
        }

        private ByteBuf encode(int number, Message response, ByteBufAllocator allocator) {
            return new RpcFrame(true, number, time(), "", response).encode(allocator, isRouted);
        }

        /** Keeps the connection open, since it also carries the control requests that start an epoch. */
        private void refuse(ChannelHandlerContext context, int number) {
            Message refusal = errorResponse(
                    RaftError.EPERM, "request rejected: one of the two nodes is not an accepted member of the cluster");
            var unused = context.writeAndFlush(encode(number, refusal, context.alloc()));
        }

        /** A single thread, so that a leader's entries are appended in order. */
        private Executor appending() {
            ExecutorService known = appending;
            if (known == null) {
                known = Executors.newSingleThreadExecutor(PeerNetwork.threads("stave-append"));
                appending = known;
            }
            return known;
        }

        private boolean isRefused(String sender) {
            PeerId peer = network.refusals().isEmpty() ? null : PeerId.parsePeer(sender);
            return peer != null
                    && !network.refusals().reason(peer.getEndpoint()).isEmpty();
        }

        private boolean isIntroduced(String candidate) {
            PeerId peer = PeerId.parsePeer(candidate);
            return peer != null && network.isIntroduced(peer.getEndpoint());
        }

        /** A leader or candidate must have a certificate for the host in its peer id. */
        private void verifySender(String sender) throws IOException {
            if (sender.isEmpty() || sender.equals(checked)) {
                return;
            }
            PeerId peer = PeerId.parsePeer(sender);
            if (peer == null || !names.contains(CertificateAuthority.normalizeHost(peer.getIp()))) {
                throw new IOException("a certificate for " + names + " cannot act as " + sender);
            }
            checked = sender;
        }

        private void done(int length) {
            inFlightBytes -= length;
            Channel open = channel;
            if (open != null && !open.config().isAutoRead() && inFlightBytes <= MAX_IN_FLIGHT_BYTES / 2) {
                var unused = open.config().setAutoRead(true);
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            peers.remove(this);
            if (appending != null) {
                appending.shutdown(); // finishes the queued appends in the background
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            SocketAddress from = context.channel().remoteAddress();
            // Ignore the port, which differs for each attempt.
            String host = from instanceof InetSocketAddress address ? address.getHostString() : "";
            network.warn("from " + host, "closing a connection from " + from + ": " + cause.getMessage());
            var unused = context.close();
        }

        @Override
        public @Nullable Object getAttribute(String key) {
            return attributes.get(key);
        }

        @Override
        public void setAttribute(String key, Object value) {
            attributes.put(key, value);
        }

        @Override
        public @Nullable Object setAttributeIfAbsent(String key, Object value) {
            return attributes.putIfAbsent(key, value);
        }

        @Override
        public void close() {
            Channel open = channel;
            if (open != null) {
                var unused = open.close();
            }
        }
    }

    /** A request awaiting its response. */
    private record Request(InboundConnection peer, Channel channel, int number, int length) implements RpcContext {
        @Override
        public void sendResponse(Object response) {
            var unused = channel.writeAndFlush(peer.encode(number, (Message) response, channel.alloc()))
                    .addListener(sent -> peer.done(length));
        }

        @Override
        public Connection getConnection() {
            return peer;
        }

        @Override
        public String getRemoteAddress() {
            return String.valueOf(channel.remoteAddress());
        }
    }

    private static Message errorResponse(RaftError reason, String why) {
        return ErrorResponse.newBuilder()
                .setErrorCode(reason.getNumber())
                .setErrorMsg(why)
                .build();
    }

    private static String sender(Message request) {
        if (request instanceof AppendEntriesRequest entries) {
            return entries.getServerId();
        }
        if (request instanceof RequestVoteRequest vote) {
            return vote.getServerId();
        }
        if (request instanceof InstallSnapshotRequest snapshot) {
            return snapshot.getServerId();
        }
        return request instanceof TimeoutNowRequest now ? now.getServerId() : "";
    }

    /** The subject alternative names of the peer's certificate, in lower case; empty without a certificate. */
    private static Set<String> names(SslHandler tls) throws IOException {
        Set<String> names = new HashSet<>();
        try {
            X509Certificate certificate =
                    (X509Certificate) tls.engine().getSession().getPeerCertificates()[0];
            Collection<List<?>> alternatives = certificate.getSubjectAlternativeNames();
            if (alternatives != null) {
                alternatives.forEach(
                        name -> names.add(String.valueOf(name.get(1)).toLowerCase(Locale.ROOT)));
            }
            return names;
        } catch (SSLPeerUnverifiedException e) {
            return names;
        } catch (CertificateParsingException e) {
            throw new IOException("cannot read the names in the peer's certificate", e);
        }
    }
}
