package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Message;
import com.google.protobuf.Struct;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.flush.FlushConsolidationHandler;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.HashedWheelTimer;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.GlobalEventExecutor;
import io.stave.server.cluster.node.PeerMemory;
import io.stave.server.jvm.HeapBudget;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A node's connections to its peers, all with mutual TLS: one {@link PeerLink} per peer and {@link Lane}, and those
 * that the {@link PeerServer} accepts. Requests to a peer that is not directly reachable are relayed through another.
 */
public final class PeerNetwork implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int IO_THREADS = 2;
    private static final int WORKERS = 4;
    private static final int CONNECT_TIMEOUT_MILLIS = 1_000;
    private static final int HANDSHAKE_TIMEOUT_MILLIS = 3_000;

    /** The resolution of call timeouts. The timer wakes up this often, even on an idle node. */
    private static final int TICK_MILLIS = 50;

    /**
     * The pause after a failed relay attempt. Otherwise all requests waiting for a lost leader would be relayed at
     * once.
     */
    private static final long RELAY_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** The response timeout of a relayed request. */
    private static final int RELAY_TIMEOUT_MILLIS = 60_000;

    /**
     * The byte limit of a queue: a sixteenth of the heap, but at least two maximum-size log entries and at most 64 MiB.
     */
    public static final int MAX_QUEUE_BYTES = (int) HeapBudget.PEER_QUEUE.bytes();

    /** The outbound buffer limit per link. Beyond it, nothing more is sent until half has drained. */
    private static final int WRITE_HIGH_WATER_MARK = MAX_QUEUE_BYTES / 2;

    /**
     * Netty's default allocator has the OS zero fresh memory for each message over 1 MiB, which takes longer than
     * sending it.
     */
    private static final ByteBufAllocator BUFFERS = new PooledByteBufAllocator(true);

    /** A transfer counts as stalled after this time without progress. */
    private static final long SENDING_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * Longer than an election timeout: a leader whose heartbeats arrive, but whose entries do not, has to step down.
     */
    private static final long NO_HEARTBEATS_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final int MAX_CONSOLIDATED_FLUSHES = 256;

    private volatile @Nullable SslContext asServer;
    private volatile SslContext asClient;
    private volatile @Nullable NodeIdentity identity;
    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(IO_THREADS, threads("stave-cluster-io"), NioIoHandler.newFactory());
    private final HashedWheelTimer timer =
            new HashedWheelTimer(threads("stave-cluster-timer"), TICK_MILLIS, TimeUnit.MILLISECONDS);
    private final ExecutorService workers = Executors.newFixedThreadPool(WORKERS, threads("stave-cluster-worker"));

    /** Resolves host names. A lookup may be slow, and would block an event loop. */
    private final ExecutorService resolvers = Executors.newCachedThreadPool(threads("stave-cluster-names"));

    private final ChannelGroup channels = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE, true);
    private final ConcurrentMap<Endpoint, PeerLink> links = new ConcurrentHashMap<>();

    private final ConcurrentMap<Endpoint, PeerLink> dataLinks = new ConcurrentHashMap<>();

    /** When a peer's data lane was abandoned although its control lane worked. */
    private final ConcurrentMap<Endpoint, Long> dataLost = new ConcurrentHashMap<>();

    private final RefusedPeers refusals = new RefusedPeers();
    private final PeerLink.Events events = new LinkEvents();

    /** When a peer last confirmed a part of a large request. */
    private volatile long sending = System.nanoTime() - SENDING_NANOS;

    /** The peers whose connection has closed or failed, until a new one is up. */
    private final Set<Endpoint> disconnected = ConcurrentHashMap.newKeySet();

    /** The current relay for each peer that is not directly reachable. */
    private final ConcurrentMap<Endpoint, PeerLink> relays = new ConcurrentHashMap<>();

    /** The peers that have confirmed that this node has lost no state; see {@link PeerMemory}. */
    private final Set<Endpoint> introduced = ConcurrentHashMap.newKeySet();

    /** When relaying to a peer last failed. */
    private final ConcurrentMap<Endpoint, Long> relayFailedAt = new ConcurrentHashMap<>();

    private final List<Consumer<Endpoint>> listeners = new CopyOnWriteArrayList<>();

    private final RepeatedWarnings warnings = new RepeatedWarnings(System::nanoTime);

    /** Creates a node's network. */
    public PeerNetwork(NodeIdentity identity) throws SSLException {
        this(identity.forServer(), identity.forClient());
        this.identity = identity;
    }

    /** Switches to a new certificate. Existing outbound connections are closed after a grace period. */
    public void renew(NodeIdentity next) throws SSLException {
        asServer = next.forServer();
        asClient = next.forClient();
        identity = next;
        List<PeerLink> former = Stream.concat(links.values().stream(), dataLinks.values().stream())
                .toList();
        links.clear();
        dataLinks.clear();
        var unused = timer.newTimeout(
                timeout -> former.forEach(PeerLink::disconnect), 2L * HANDSHAKE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Whether a peer whose certificate has these names is in this node's epoch. */
    boolean isSameEpoch(Set<String> names) {
        NodeIdentity known = identity;
        return known == null || known.isSameEpoch(names);
    }

    /**
     * Creates a network from TLS contexts.
     *
     * @param asServer null for a client that accepts no connections
     */
    public PeerNetwork(@Nullable SslContext asServer, SslContext asClient) {
        this.asServer = asServer;
        this.asClient = asClient;
    }

    public static ThreadFactory threads(String name) {
        return new DefaultThreadFactory(name, true);
    }

    /** Logs a warning about a connection, unless there was a recent one with the same subject. */
    void warn(String subject, String message) {
        String text = warnings.filter(subject, message);
        if (text != null) {
            LOG.log(Level.WARNING, text);
        }
    }

    public RefusedPeers refusals() {
        return refusals;
    }

    /** Runs tasks that may block on disk I/O or a lock. */
    public ExecutorService workers() {
        return workers;
    }

    /** Records that the peer at this address remembers no state that this node has lost. */
    public void introduced(Endpoint node) {
        introduced.add(node);
    }

    /** Whether this node may exchange votes with a peer; see {@link PeerMemory}. */
    public boolean isIntroduced(Endpoint node) {
        return introduced.contains(node);
    }

    /** Adds a listener that is notified of each new connection to a peer. */
    public void addListener(Consumer<Endpoint> listener) {
        listeners.add(listener);
    }

    public void removeListener(Consumer<Endpoint> listener) {
        listeners.remove(listener);
    }

    /** The control lane to a node, which may still be connecting. */
    public PeerLink link(Endpoint to) {
        return link(to, Lane.CONTROL);
    }

    /** The data lane to a node, which may still be connecting. */
    public PeerLink dataLink(Endpoint to) {
        return link(to, Lane.DATA);
    }

    private ConcurrentMap<Endpoint, PeerLink> links(Lane lane) {
        return lane == Lane.CONTROL ? links : dataLinks;
    }

    private PeerLink link(Endpoint to, Lane lane) {
        PeerLink known = links(lane).get(to);
        if (known != null) {
            return known;
        }
        PeerLink link = new PeerLink(to, lane, timer, events);
        if (loops.isShuttingDown()) {
            link.fail(new IOException("this node is shutting down"));
            return link;
        }
        PeerLink other = links(lane).putIfAbsent(to, link);
        if (other != null) {
            return other;
        }
        if (CertificateAuthority.isIpAddress(to.getIp())) {
            connect(link);
        } else {
            try {
                resolvers.execute(() -> connect(link));
            } catch (RejectedExecutionException e) {
                link.fail(e); // This node is shutting down.
            }
        }
        return link;
    }

    /** The control lane, reconnected if it has been silent for too long. */
    private PeerLink liveLink(Endpoint to) {
        PeerLink link = link(to);
        if (!link.isLost()) {
            return link;
        }
        disconnect(to);
        return link(to);
    }

    /**
     * Sends a request to the peer of a control link, on the lane that suits it. Own and relayed requests both pass
     * here, so this is where {@link RefusedPeers} applies.
     */
    private void send(
            PeerLink control, String address, Message request, long nanos, long millis, PeerLink.Callback callback) {
        Endpoint to = control.to();
        if (!(request instanceof Struct) && !control.checked().isDone()) {
            if (control.isUp()) {
                after(
                        control.checked(),
                        nanos,
                        callback,
                        left -> send(control, address, request, left, millis, callback));
            } else if (!rejectIfRefused(to, request, callback)) {
                // Decided here, because the link may come up before it is used.
                callback.accept(null, new NotExecutedException(to + " does not answer"));
            }
            return;
        }
        if (rejectIfRefused(to, request, callback)) {
            return;
        }
        PeerLink data = dataLinks.get(to);
        if (data != null && data.isLost()) {
            dataLost.put(to, System.nanoTime());
            data.disconnect();
        }
        if (Lane.of(request) == Lane.CONTROL || !control.isResponsive()) {
            Long lost = request instanceof AppendEntriesRequest ? dataLost.get(to) : null;
            if (lost != null && System.nanoTime() - lost < NO_HEARTBEATS_NANOS) {
                callback.accept(null, new NotExecutedException("the data connection to " + to + " is down"));
            } else {
                control.call(address, request, nanos, millis, callback);
            }
            return;
        }
        PeerLink link = dataLink(to);
        if (link.ready().isDone()) {
            link.call(address, request, nanos, millis, callback);
            return;
        }
        after(link.ready(), nanos, callback, left -> link.call(address, request, left, millis, callback));
    }

    /** Fails a request that must not reach a {@linkplain RefusedPeers refused peer}, and returns whether it did. */
    private boolean rejectIfRefused(Endpoint to, Message request, PeerLink.Callback callback) {
        String refusal = request instanceof Struct ? "" : refusals.reason(to);
        if (!refusal.isEmpty()) {
            callback.accept(null, new NotExecutedException(to + " " + refusal));
        }
        return !refusal.isEmpty();
    }

    /**
     * Defers a call, and passes it what is left of its transit limit. Its callback also gets what the call would have
     * thrown.
     */
    private static void after(
            CompletableFuture<?> condition, long nanos, PeerLink.Callback callback, LongConsumer call) {
        long begun = System.nanoTime();
        var unused = condition.whenComplete((result, failure) -> {
            try {
                call.accept(nanos == 0 ? 0 : Math.max(1, nanos - (System.nanoTime() - begun)));
            } catch (RuntimeException | OutOfMemoryError e) {
                callback.accept(null, e);
            }
        });
    }

    /** Whether a large request of this node is arriving at a peer slowly, but is making progress. */
    public boolean isSending() {
        return System.nanoTime() - sending < SENDING_NANOS;
    }

    /** {@return which links were too slow in the last minute; empty if none was} */
    public String slowLinks() {
        return SlowLinks.describe(dataLinks.values());
    }

    /**
     * Sends a request to a node, through a relay if it is not directly reachable.
     *
     * @param timeoutMillis the response timeout, excluding the transfer time of large messages
     * @param callback receives an {@link NotExecutedException} if the request was not executed
     */
    public void call(Endpoint to, Message request, long timeoutMillis, PeerLink.Callback callback) {
        PeerLink direct = liveLink(to);
        long transfer = dataLinks.getOrDefault(to, direct).transferNanos(request);
        long arrival = PeerLink.maxTransitNanos(request, timeoutMillis);
        long nanos = arrival == 0 ? 0 : arrival + transfer;
        long millis = timeoutMillis + TimeUnit.NANOSECONDS.toMillis(transfer);
        PeerLink detour = direct.isResponsive() ? null : relayFor(to);
        if (detour == null) {
            send(direct, "", request, nanos, millis, callback);
        } else if (!rejectIfRefused(to, request, callback)) {
            send(detour, to.toString(), request, nanos, millis, (response, failure) -> {
                if (failure instanceof NotExecutedException) {
                    relayFailedAt.put(to, System.nanoTime());
                    boolean unused = relays.remove(to, detour); // The next request picks another relay.
                }
                callback.accept(response, failure);
            });
        }
    }

    /** Whether {@link #call} has a direct or relayed route that may reach a node. */
    public boolean reaches(Endpoint to) {
        return liveLink(to).isResponsive() || relayFor(to) != null;
    }

    /** A peer that may be able to relay to a node; null if none is known. */
    private @Nullable PeerLink relayFor(Endpoint to) {
        PeerLink direct = links.get(to);
        if (!disconnected.contains(to) && (direct == null || !direct.isUp())) {
            return null; // The first connection is still being established.
        }
        Long tried = relayFailedAt.get(to);
        if (tried != null && System.nanoTime() - tried < RELAY_BACKOFF_NANOS) {
            return null;
        }
        PeerLink known = relays.get(to);
        if (known != null && known.isResponsive()) {
            return known;
        }
        List<PeerLink> others = links.values().stream()
                .filter(link -> link != known && !link.to().equals(to) && link.isRouted() && link.isResponsive())
                .toList();
        if (others.isEmpty()) {
            return null;
        }
        PeerLink next = others.get(ThreadLocalRandom.current().nextInt(others.size()));
        relays.put(to, next);
        return next;
    }

    /**
     * Relays a request for a peer that cannot reach its recipient directly.
     *
     * @param nanos the transit limit; 0 for none
     */
    void relay(String address, Message request, long nanos, PeerLink.Callback callback) {
        PeerId to = PeerId.parsePeer(address);
        PeerLink link = to == null ? null : liveLink(to.getEndpoint());
        if (link == null || !link.isRouted()) {
            // A node of the first release closes a connection that carries another node's requests.
            callback.accept(null, new NotExecutedException("cannot relay to " + address));
        } else {
            send(link, address, request, nanos, RELAY_TIMEOUT_MILLIS, LateResponseException.tolerate(callback));
        }
    }

    private void connect(PeerLink link) {
        Endpoint to = link.to();
        InetSocketAddress address = new InetSocketAddress(to.getIp(), to.getPort());
        if (address.isUnresolved()) {
            link.fail(new UnknownHostException("cannot resolve " + to.getIp()));
            return;
        }
        var unused = new Bootstrap()
                .group(loops)
                .channel(NioSocketChannel.class)
                .option(ChannelOption.ALLOCATOR, BUFFERS)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_TIMEOUT_MILLIS)
                .option(
                        ChannelOption.WRITE_BUFFER_WATER_MARK,
                        new WriteBufferWaterMark(WRITE_HIGH_WATER_MARK / 2, WRITE_HIGH_WATER_MARK))
                .handler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        SslHandler tls = asClient.newHandler(channel.alloc(), to.getIp(), to.getPort());
                        build(channel, tls, link);
                    }
                })
                .connect(address)
                .addListener((ChannelFutureListener) connected -> {
                    if (!connected.isSuccess()) {
                        link.fail(connected.cause());
                    }
                });
    }

    /** Closes the connections to a node that does not respond, and fails the calls that wait for it. */
    public void disconnect(Endpoint to) {
        for (Lane lane : Lane.values()) {
            PeerLink link = links(lane).get(to);
            if (link != null) {
                link.disconnect();
            }
        }
    }

    private final class LinkEvents implements PeerLink.Events {
        @Override
        public void up(PeerLink link) {
            if (link.lane() == Lane.CONTROL) {
                boolean unused = disconnected.remove(link.to());
                refusals.check(link);
                workers.execute(() -> listeners.forEach(listener -> listener.accept(link.to())));
            }
        }

        @Override
        public void down(PeerLink link) {
            if (links(link.lane()).remove(link.to(), link) && link.lane() == Lane.CONTROL) {
                boolean unused = disconnected.add(link.to());
            }
        }

        @Override
        public void warn(String subject, String message) {
            PeerNetwork.this.warn(subject, message);
        }

        @Override
        public void sending() {
            sending = System.nanoTime();
        }
    }

    /**
     * The address to bind for an advertised one. An IP address is bound exactly. A host name binds all interfaces,
     * because a machine may resolve its own name to an address that peers cannot reach.
     */
    public static InetSocketAddress bindAddress(Endpoint address) {
        return CertificateAuthority.isIpAddress(address.getIp())
                ? new InetSocketAddress(address.getIp(), address.getPort())
                : new InetSocketAddress(address.getPort());
    }

    /**
     * Listens for peer connections.
     *
     * @param at this node's advertised address
     * @param handler creates the handler for each connection
     */
    public Channel listen(Endpoint at, Supplier<ChannelHandler> handler) {
        Channel server = new ServerBootstrap()
                .group(loops)
                .channel(NioServerSocketChannel.class)
                .option(ChannelOption.SO_REUSEADDR, true)
                .childOption(ChannelOption.ALLOCATOR, BUFFERS)
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        SslContext context =
                                Objects.requireNonNull(asServer, "a client cannot accept peer connections");
                        build(channel, context.newHandler(channel.alloc()), handler.get());
                    }
                })
                .bind(bindAddress(at))
                .syncUninterruptibly()
                .channel();
        channels.add(server);
        return server;
    }

    private void build(SocketChannel channel, SslHandler tls, ChannelHandler handler) {
        channels.add(channel);
        try {
            channel.config().setKeepAlive(true);
        } catch (ChannelException e) {
            // The channel is already closed, which is reported separately.
        }
        tls.setHandshakeTimeoutMillis(HANDSHAKE_TIMEOUT_MILLIS);
        var unused =
                channel.pipeline().addLast(tls, new FlushConsolidationHandler(MAX_CONSOLIDATED_FLUSHES, true), handler);
    }

    /** Inserts the frame decoder in front of a handler. */
    static void decodeFrames(ChannelHandlerContext handler, int longest, FrameDecoder.ProgressListener progress) {
        var unused = handler.pipeline().addBefore(handler.name(), null, new FrameDecoder(longest, progress));
    }

    /** Whether the handshake has negotiated frames with time and address. */
    static boolean isRouted(ChannelHandlerContext handler) {
        return RpcFrame.ROUTED.equals(handler.pipeline().get(SslHandler.class).applicationProtocol());
    }

    @Override
    public void close() {
        // Before the event loops stop, which would leave some channels half open.
        var unusedChannels = channels.close().awaitUninterruptibly(1, TimeUnit.SECONDS);
        var unused = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(2, TimeUnit.SECONDS);
        workers.shutdown();
        resolvers.shutdown();
        var unusedTimeouts = timer.stop();
    }
}
