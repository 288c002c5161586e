package io.stave.server.cluster.wire;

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
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;

/** Serves what other nodes ask of this one. */
public final class Listener implements RpcServer {

    /** So many bytes of requests of a node may be under way; then nothing more is read from it until half are done. */
    private static final long MOST_UNDER_WAY = Network.MOST_QUEUED;

    private static final int COPIED_TOGETHER = 4;

    private final Network network;
    private final Endpoint at;
    private final Map<String, RpcProcessor<Object>> processors = new ConcurrentHashMap<>();
    private final Set<Peer> peers = ConcurrentHashMap.newKeySet();

    /** Take over all data of a group each, which takes long: the workers would have no time for anything else. */
    private final ExecutorService copying =
            Executors.newFixedThreadPool(COPIED_TOGETHER, Network.threads("stave-copy"));

    private volatile @Nullable Channel channel;

    public Listener(Network network, Endpoint at) {
        this.network = network;
        this.at = at;
    }

    /** Has the requests of the Raft engine answered, for all groups on this node. */
    public void serveEngine() {
        RaftRpcServerFactory.addRaftRequestProcessors(this, network.workers(), network.workers(), Runnable::run);
        // In the place of the engine's own.
        registerProcessor(new VoteRequests(network.workers()));
        registerProcessor(new AppendRequests(network.workers()));
        registerProcessor(new SnapshotRequests(network.workers()));
    }

    @Override
    public void registerConnectionClosedEventListener(ConnectionClosedEventListener listener) {
        // The engine keeps nothing for a connection.
    }

    @Override
    @SuppressWarnings("unchecked")
    public void registerProcessor(RpcProcessor<?> processor) {
        // It is only given what it says it is interested in.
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
        channel = network.listen(at, Peer::new);
        return true;
    }

    @Override
    public void shutdown() {
        Channel open = channel;
        if (open != null) {
            var unused = open.close().awaitUninterruptibly();
        }
        disconnect();
        copying.shutdown();
    }

    /** Ends the connections that there are. */
    public void disconnect() {
        peers.forEach(Peer::close);
    }

    /** A connection from another node. */
    private final class Peer extends SimpleChannelInboundHandler<ByteBuf> implements Connection {

        private final Map<String, Object> attributes = new ConcurrentHashMap<>();
        private final long accepted = System.nanoTime();
        private volatile @Nullable Channel channel;

        /** Whether the other node knows times and addresses. */
        private volatile boolean isRouted;

        // For the event loop.
        private Set<String> names = Set.of();
        private String checked = "";
        private long underWay;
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
                isRouted = Network.isRouted(context);
                Network.decodeFrames(context, names.isEmpty() ? Frame.MAX_STRANGER : Frame.MAX_REQUEST, this::notice);
            }
            context.fireUserEventTriggered(event);
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) throws IOException {
            int length = bytes.readableBytes();
            Frame frame = Frame.decode(bytes, isRouted);
            Message request = frame.message();
            lastNumber = frame.number();
            if (underWay > 0 && network.isSending() && System.nanoTime() - noticed > Inflow.REPORT_NANOS) {
                notice(0, 0);
            }
            // ShardService takes a BytesValue, Control a Struct, and JRaft its own messages.
            RpcProcessor<Object> processor = processors.get(request.getClass().getName());
            if (request instanceof PingRequest && processor == null && !names.isEmpty()) {
                refuse(context, frame.number()); // Any response shows that the connection works.
                return;
            }
            if (frame.answer() || processor == null) {
                throw new IOException("no request, but a " + request.getClass().getSimpleName());
            }
            if (names.isEmpty()
                    && !(request instanceof Struct asked
                            && Control.name(asked).equals(Control.JOIN)
                            && frame.address().isEmpty())) { // or this node would connect to wherever a stranger says
                throw new IOException("somebody without a certificate asks for more than to join");
            }
            if (!names.isEmpty() && !(request instanceof Struct) && !network.isOfSameEpoch(names)) {
                refuse(context, frame.number());
                return;
            }
            boolean isPassedOn = frame.address().equals(at.toString());
            if (!isPassedOn) { // or the one has seen to it that has passed it on
                check(sender(request));
            }
            if (isRefused(request instanceof ReadIndexRequest read ? read.getServerId() : sender(request))) {
                refuse(context, frame.number());
                return;
            }
            if (request instanceof RequestVoteRequest vote && !isIntroduced(vote.getServerId())) {
                refuse(context, frame.number());
                return;
            }
            underWay += length;
            if (underWay > MOST_UNDER_WAY) {
                var unused = context.channel().config().setAutoRead(false);
            }
            Request waiting = new Request(this, context.channel(), frame.number(), length);
            if (!isPassedOn && !frame.address().isEmpty()) {
                passOn(frame, waiting);
                return;
            }
            Executor executor = request instanceof AppendEntriesRequest
                    ? appending()
                    : request instanceof InstallSnapshotRequest ? copying : processor.executor();
            (executor == null ? network.workers() : executor).execute(() -> {
                if (isLate(frame)) {
                    waiting.sendResponse(Frame.undone("the request came late"));
                } else {
                    processor.handleRequest(waiting, request);
                }
            });
        }

        /** Keeps the peer's calls from timing out, see {@link ProgressNotice}. */
        private void notice(long bytes, long nanos) {
            Channel open = channel;
            if (open != null && isRouted && !names.isEmpty()) {
                noticed = System.nanoTime();
                int unusedNumber = lastNumber ^ Integer.MIN_VALUE;
                var unused = open.writeAndFlush(
                        encode(unusedNumber, new ProgressNotice(bytes, nanos).encode(), open.alloc()));
            }
        }

        /** Whether nobody waits any more for what has come. */
        private boolean isLate(Frame request) {
            return request.time() != 0 && time() >= request.time();
        }

        private void passOn(Frame frame, Request waiting) {
            if (isLate(frame)) {
                waiting.sendResponse(Frame.undone("the request came late"));
                return;
            }
            long left = frame.time() == 0 ? 0 : frame.time() - time();
            network.passOn(frame.address(), frame.message(), left, (answer, failure) -> {
                if (answer != null) {
                    waiting.sendResponse(answer);
                } else if (failure instanceof UndoneException) {
                    waiting.sendResponse(Frame.undone(failure.getMessage()));
                } else {
                    waiting.sendResponse(refusal(RaftError.EHOSTDOWN, String.valueOf(failure)));
                }
            });
        }

        /** The time as {@link RemoteClock} has it at the other end. */
        private long time() {
            return System.nanoTime() - accepted;
        }

        private ByteBuf encode(int number, Message answer, ByteBufAllocator allocator) {
            return new Frame(true, number, time(), "", answer).encode(allocator, isRouted);
        }

        /** The connection stays: what nodes ask each other while an epoch begins goes over it too. */
        private void refuse(ChannelHandlerContext context, int number) {
            Message refusal = refusal(RaftError.EPERM, "the cluster goes on without that node, or this one");
            var unused = context.writeAndFlush(encode(number, refusal, context.alloc()));
        }

        /** Entries of a leader are appended in their order. */
        private Executor appending() {
            ExecutorService known = appending;
            if (known == null) {
                known = Executors.newSingleThreadExecutor(Network.threads("stave-append"));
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

        /** Who leads or wants to has to have a certificate for the name by which it goes. */
        private void check(String sender) throws IOException {
            if (sender.isEmpty() || sender.equals(checked)) {
                return;
            }
            PeerId peer = PeerId.parsePeer(sender);
            if (peer == null || !names.contains(Authority.inCertificate(peer.getIp()))) {
                throw new IOException("a certificate for " + names + " speaks for " + sender);
            }
            checked = sender;
        }

        private void done(int length) {
            underWay -= length;
            Channel open = channel;
            if (open != null && !open.config().isAutoRead() && underWay <= MOST_UNDER_WAY / 2) {
                var unused = open.config().setAutoRead(true);
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            peers.remove(this);
            if (appending != null) {
                appending.shutdown(); // when it has done what has come; nobody waits for that
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            SocketAddress from = context.channel().remoteAddress();
            // Each attempt comes from another port.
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

    /** A request that waits for its answer. */
    private record Request(Peer peer, Channel channel, int number, int length) implements RpcContext {
        @Override
        public void sendResponse(Object answer) {
            var unused = channel.writeAndFlush(peer.encode(number, (Message) answer, channel.alloc()))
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

    private static Message refusal(RaftError reason, String why) {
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

    /** The names and addresses that the certificate of the other side is for, in small letters; none if it has none. */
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
            throw new IOException("a certificate whose names cannot be read", e);
        }
    }
}
