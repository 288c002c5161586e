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
import io.stave.server.runtime.HeapBudget;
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
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The connections between a node and the others, encrypted, with certificates both ways: a {@link Link} to each peer
 * for each {@link Lane}, and those that the {@link Listener} accepts.
 */
public final class Network implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int IO_THREADS = 2;
    private static final int WORKERS = 4;
    private static final int CONNECT_MILLIS = 1_000;
    private static final int HANDSHAKE_MILLIS = 3_000;

    /** So much later a call may time out. The timer wakes up this often on an idle node, too. */
    private static final int TICK_MILLIS = 50;

    /** So long no detour is tried after one in vain: all requests that wait for a lost leader would take it at once. */
    private static final long DETOUR_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** For so long an answer is waited for at most that is for another node. */
    private static final int PASSED_ON_MILLIS = 60_000;

    /**
     * So many bytes a queue may hold: a sixteenth of the heap, but two of the longest entries of the log, and at most
     * 64 MiB.
     */
    public static final int MOST_QUEUED = (int) HeapBudget.PEER_QUEUE.bytes();

    /** So many bytes may wait for a node; then nothing more is sent until half of them are gone. */
    private static final int MOST_WAITING = MOST_QUEUED / 2;

    /**
     * Netty's default one has the system clear memory for each message above 1 MiB, which takes longer than to send it.
     */
    private static final ByteBufAllocator BUFFERS = new PooledByteBufAllocator(true);

    /** A transfer counts as stalled after this time without progress. */
    private static final long SENDING_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * Longer than an election timeout: a leader whose heartbeats arrive, but whose entries do not, has to step down.
     */
    private static final long NO_HEARTBEATS_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final int MOST_FLUSHED_TOGETHER = 256;

    private volatile @Nullable SslContext asServer;
    private volatile SslContext asClient;
    private volatile @Nullable Identity identity;
    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(IO_THREADS, threads("stave-cluster-io"), NioIoHandler.newFactory());
    private final HashedWheelTimer timer =
            new HashedWheelTimer(threads("stave-cluster-timer"), TICK_MILLIS, TimeUnit.MILLISECONDS);
    private final ExecutorService workers = Executors.newFixedThreadPool(WORKERS, threads("stave-cluster-worker"));

    /** Find the addresses of hosts. The system may take long, and would hold up the connections of an event loop. */
    private final ExecutorService names = Executors.newCachedThreadPool(threads("stave-cluster-names"));

    private final ChannelGroup channels = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE, true);
    private final ConcurrentMap<Endpoint, Link> links = new ConcurrentHashMap<>();

    private final ConcurrentMap<Endpoint, Link> dataLinks = new ConcurrentHashMap<>();

    /** When the data lane to a node was given up although its control lane worked. */
    private final ConcurrentMap<Endpoint, Long> dataLost = new ConcurrentHashMap<>();

    private final Refusals refusals = new Refusals();
    private final Link.Events events = new LinkEvents();

    /** When a peer last confirmed a part of a large request. */
    private volatile long sending = System.nanoTime() - SENDING_NANOS;

    /** The nodes whose connection has ended, or did not come up, until there is another one. */
    private final Set<Endpoint> isCut = ConcurrentHashMap.newKeySet();

    /** By way of whom nodes are reached that do not answer this one. */
    private final ConcurrentMap<Endpoint, Link> detours = new ConcurrentHashMap<>();

    /** Those that remember nothing which this node has forgotten, see {@link PeerMemory}. */
    private final Set<Endpoint> introduced = ConcurrentHashMap.newKeySet();

    /** When a node was last not reached by way of another one either. */
    private final ConcurrentMap<Endpoint, Long> inVain = new ConcurrentHashMap<>();

    private final List<Consumer<Endpoint>> listeners = new CopyOnWriteArrayList<>();

    private final RepeatedWarnings warnings = new RepeatedWarnings(System::nanoTime);

    /** For a node. */
    public Network(Identity identity) throws SSLException {
        this(identity.forServer(), identity.forClient());
        this.identity = identity;
    }

    /** Shows another certificate on all connections from now on. Those that there are end when they have had time. */
    public void renew(Identity next) throws SSLException {
        asServer = next.forServer();
        asClient = next.forClient();
        identity = next;
        List<Link> former = Stream.concat(links.values().stream(), dataLinks.values().stream())
                .toList();
        links.clear();
        dataLinks.clear();
        var unused = timer.newTimeout(
                timeout -> former.forEach(Link::disconnect), 2L * HANDSHAKE_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Whether somebody whose certificate has these names may take part in what this node does. */
    boolean isOfSameEpoch(Set<String> names) {
        Identity known = identity;
        return known == null || known.isOfSameEpoch(names);
    }

    /**
     * Creates it.
     *
     * @param asServer null for somebody who is no node, and only asks
     */
    public Network(@Nullable SslContext asServer, SslContext asClient) {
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

    public Refusals refusals() {
        return refusals;
    }

    /** For what may wait for a disk or a lock. */
    public ExecutorService workers() {
        return workers;
    }

    /** Takes note that a node at this address remembers nothing that this one has forgotten. */
    public void introduced(Endpoint node) {
        introduced.add(node);
    }

    /** Whether this node may vote for another one, or ask it for its vote; see {@link PeerMemory}. */
    public boolean isIntroduced(Endpoint node) {
        return introduced.contains(node);
    }

    /** Has somebody told of each node to which there is a new connection. */
    public void addListener(Consumer<Endpoint> listener) {
        listeners.add(listener);
    }

    public void removeListener(Consumer<Endpoint> listener) {
        listeners.remove(listener);
    }

    /** The control lane to a node, which may still be connecting. */
    public Link link(Endpoint to) {
        return link(to, Lane.CONTROL);
    }

    /** The data lane, likewise. */
    public Link dataLink(Endpoint to) {
        return link(to, Lane.DATA);
    }

    private ConcurrentMap<Endpoint, Link> links(Lane lane) {
        return lane == Lane.CONTROL ? links : dataLinks;
    }

    private Link link(Endpoint to, Lane lane) {
        Link known = links(lane).get(to);
        if (known != null) {
            return known;
        }
        Link link = new Link(to, lane, timer, events);
        if (loops.isShuttingDown()) {
            link.fail(new IOException("this node is being closed"));
            return link;
        }
        Link other = links(lane).putIfAbsent(to, link);
        if (other != null) {
            return other;
        }
        if (Authority.isAddress(to.getIp())) {
            connect(link);
        } else {
            try {
                names.execute(() -> connect(link));
            } catch (RejectedExecutionException e) {
                link.fail(e); // This node is being closed.
            }
        }
        return link;
    }

    /** The same, but a new one if nothing has come over it for long. */
    private Link live(Endpoint to) {
        Link link = link(to);
        if (!link.isLost()) {
            return link;
        }
        disconnect(to);
        return link(to);
    }

    /** Sends a request to the peer of a control link, on the lane that suits it. */
    private void send(Link control, String address, Message request, long nanos, long millis, Link.Callback callback) {
        Endpoint to = control.to();
        Link data = dataLinks.get(to);
        if (data != null && data.isLost()) {
            dataLost.put(to, System.nanoTime());
            data.disconnect();
        }
        if (Lane.of(request) == Lane.CONTROL || !control.answers()) {
            Long lost = request instanceof AppendEntriesRequest ? dataLost.get(to) : null;
            if (lost != null && System.nanoTime() - lost < NO_HEARTBEATS_NANOS) {
                callback.accept(null, new UndoneException("data does not reach " + to));
            } else {
                control.call(address, request, nanos, millis, callback);
            }
            return;
        }
        Link link = dataLink(to);
        if (link.ready().isDone()) {
            link.call(address, request, nanos, millis, callback);
            return;
        }
        long begun = System.nanoTime();
        after(link.ready(), callback, () -> {
            long left = nanos == 0 ? 0 : Math.max(1, nanos - (System.nanoTime() - begun));
            link.call(address, request, left, millis, callback);
        });
    }

    /** Defers a call. Its callback also gets what the call would have thrown. */
    private static void after(CompletableFuture<?> condition, Link.Callback callback, Runnable call) {
        var unused = condition.whenComplete((result, failure) -> {
            try {
                call.run();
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
     * Sends a request to a node: by way of another one, if it does not answer this one.
     *
     * @param timeoutMillis how long to wait for the response, not counting the time that large messages take
     * @param callback is given an {@link UndoneException} if nothing was done
     */
    public void call(Endpoint to, Message request, long timeoutMillis, Link.Callback callback) {
        Link direct = live(to);
        if (!(request instanceof Struct)) {
            if (direct.isUp() && !direct.checked().isDone()) {
                after(direct.checked(), callback, () -> call(to, request, timeoutMillis, callback));
                return;
            }
            String refusal = refusals.reason(to);
            if (!refusal.isEmpty()) {
                callback.accept(null, new UndoneException(to + " " + refusal));
                return;
            }
        }
        long transfer = dataLinks.getOrDefault(to, direct).transferNanos(request);
        long arrival = Link.nanosOnItsWay(request, timeoutMillis);
        long nanos = arrival == 0 ? 0 : arrival + transfer;
        long millis = timeoutMillis + TimeUnit.NANOSECONDS.toMillis(transfer);
        Link detour = direct.answers() ? null : detour(to);
        if (detour == null) {
            send(direct, "", request, nanos, millis, callback);
        } else {
            send(detour, to.toString(), request, nanos, millis, (answer, failure) -> {
                if (failure instanceof UndoneException) {
                    inVain.put(to, System.nanoTime());
                    boolean unused = detours.remove(to, detour); // The next request takes another.
                }
                callback.accept(answer, failure);
            });
        }
    }

    /** Whether {@link #call} has a way that may lead to a node. */
    public boolean reaches(Endpoint to) {
        return live(to).answers() || detour(to) != null;
    }

    /** Somebody who may reach a node that does not answer this one; null if nobody is known. */
    private @Nullable Link detour(Endpoint to) {
        Link direct = links.get(to);
        if (!isCut.contains(to) && (direct == null || !direct.isUp())) {
            return null; // The first connection is coming up.
        }
        Long tried = inVain.get(to);
        if (tried != null && System.nanoTime() - tried < DETOUR_PAUSE_NANOS) {
            return null;
        }
        Link known = detours.get(to);
        if (known != null && known.answers()) {
            return known;
        }
        List<Link> others = links.values().stream()
                .filter(link -> link != known && !link.to().equals(to) && link.isRouted() && link.answers())
                .toList();
        if (others.isEmpty()) {
            return null;
        }
        Link next = others.get(ThreadLocalRandom.current().nextInt(others.size()));
        detours.put(to, next);
        return next;
    }

    /**
     * Passes on a request of a node that does not reach another one by itself.
     *
     * @param nanos within which it has to be there; 0 if that does not matter
     */
    void passOn(String address, Message request, long nanos, Link.Callback callback) {
        PeerId to = PeerId.parsePeer(address);
        Link link = to == null ? null : live(to.getEndpoint());
        if (link == null || !link.isRouted()) {
            // A node of the first release hangs up on who speaks in the name of another.
            callback.accept(null, new UndoneException("nothing can be passed on to " + address));
        } else {
            send(link, address, request, nanos, PASSED_ON_MILLIS, LateException.allowed(callback));
        }
    }

    private void connect(Link link) {
        Endpoint to = link.to();
        InetSocketAddress address = new InetSocketAddress(to.getIp(), to.getPort());
        if (address.isUnresolved()) {
            link.fail(new UnknownHostException("no address is known for " + to.getIp()));
            return;
        }
        var unused = new Bootstrap()
                .group(loops)
                .channel(NioSocketChannel.class)
                .option(ChannelOption.ALLOCATOR, BUFFERS)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
                .option(ChannelOption.WRITE_BUFFER_WATER_MARK, new WriteBufferWaterMark(MOST_WAITING / 2, MOST_WAITING))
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
            Link link = links(lane).get(to);
            if (link != null) {
                link.disconnect();
            }
        }
    }

    private final class LinkEvents implements Link.Events {
        @Override
        public void up(Link link) {
            if (link.lane() == Lane.CONTROL) {
                boolean unused = isCut.remove(link.to());
                refusals.check(link);
                workers.execute(() -> listeners.forEach(listener -> listener.accept(link.to())));
            }
        }

        @Override
        public void down(Link link) {
            if (links(link.lane()).remove(link.to(), link) && link.lane() == Lane.CONTROL) {
                boolean unused = isCut.add(link.to());
            }
        }

        @Override
        public void warn(String subject, String message) {
            Network.this.warn(subject, message);
        }

        @Override
        public void sending() {
            sending = System.nanoTime();
        }
    }

    /**
     * Where a node listens that others reach at an address: there, and at no other of this machine; if a name is given,
     * at all, for a machine may know its own name by an address that others cannot reach.
     */
    public static InetSocketAddress listeningAt(Endpoint address) {
        return Authority.isAddress(address.getIp())
                ? new InetSocketAddress(address.getIp(), address.getPort())
                : new InetSocketAddress(address.getPort());
    }

    /**
     * Listens for other nodes.
     *
     * @param at where they reach this one
     * @param handler makes what serves a connection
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
                        SslContext context = Objects.requireNonNull(asServer, "only a node listens");
                        build(channel, context.newHandler(channel.alloc()), handler.get());
                    }
                })
                .bind(listeningAt(at))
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
            // It is closed already, and whoever waits for it is told.
        }
        tls.setHandshakeTimeoutMillis(HANDSHAKE_MILLIS);
        var unused =
                channel.pipeline().addLast(tls, new FlushConsolidationHandler(MOST_FLUSHED_TOGETHER, true), handler);
    }

    /** Has a handler given whole frames from now on. */
    static void decodeFrames(ChannelHandlerContext handler, int longest, Inflow.Progress progress) {
        var unused = handler.pipeline().addBefore(handler.name(), null, new Inflow(longest, progress));
    }

    /** Whether both ends of a connection know times and addresses, when their handshake is done. */
    static boolean isRouted(ChannelHandlerContext handler) {
        return Frame.ROUTED.equals(handler.pipeline().get(SslHandler.class).applicationProtocol());
    }

    /** Closes all connections. */
    @Override
    public void close() {
        // Before the event loops end, which would leave some half open.
        var unusedChannels = channels.close().awaitUninterruptibly(1, TimeUnit.SECONDS);
        var unused = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(2, TimeUnit.SECONDS);
        workers.shutdown();
        names.shutdown();
        var unusedTimeouts = timer.stop();
    }
}
