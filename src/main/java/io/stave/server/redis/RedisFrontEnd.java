package io.stave.server.redis;

import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoop;
import io.netty.channel.RecvByteBufAllocator;
import io.stave.server.metrics.HotKeys;
import io.stave.server.redis.resp.Output;
import io.stave.server.util.Shared;
import io.vertx.core.Vertx;
import io.vertx.core.internal.ContextInternal;
import io.vertx.core.internal.net.NetSocketInternal;
import io.vertx.core.net.NetSocket;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Serves connections that speak the protocol of Redis. One for each event loop, which alone calls it. */
public final class RedisFrontEnd {

    private static final int CHECK_MILLIS = 1_000;
    private static final int INPUT_LENGTH = 128 << 10;
    private static final int LEAST_READ = 64;
    private static final int USUAL_READ = 2 << 10;

    private final Shared shared;
    private final Clients clients;
    private final Verbs verbs;
    private final HotKeys.Listener hotKeys;
    private final EventLoop eventLoop;
    private final Executor workers;
    private final Set<Connection> connections = new HashSet<>();

    // Of use to one connection at a time: what it reads and writes now.
    private final Output output;
    private final Rewrites rewrites;
    private final Tally tally;
    private final byte[] input = new byte[INPUT_LENGTH];

    private final RecvByteBufAllocator reads;

    private boolean warned;
    private long lastWarning;

    /** The last answer of the service that was not looked at yet; each names the one before. */
    private final AtomicReference<@Nullable Arrival> arrived = new AtomicReference<>();

    /** Creates it for the event loop that calls this. */
    public RedisFrontEnd(Vertx vertx, Shared shared, Verbs verbs) {
        this.shared = shared;
        this.output = new Output(shared.memory());
        this.rewrites = new Rewrites(shared.memory());
        int most = shared.memory().buffer();
        this.reads = new AdaptiveRecvByteBufAllocator(LEAST_READ, Math.min(USUAL_READ, most), most);
        this.clients = Clients.of(vertx);
        this.tally = new Tally(clients.traffic);
        this.verbs = verbs;
        this.hotKeys = shared.requests().recent().hotKeys().listener();
        this.eventLoop = ((ContextInternal) vertx.getOrCreateContext()).nettyEventLoop();
        this.workers = task -> {
            Callable<@Nullable Void> call = () -> {
                task.run();
                return null;
            };
            var unusedToo = vertx.executeBlocking(call, false);
        };
        long unused = vertx.setPeriodic(CHECK_MILLIS, id -> check(System.nanoTime()));
    }

    /** Serves a connection. */
    public void connect(NetSocket socket) {
        ChannelHandlerContext next = ((NetSocketInternal) socket).channelHandlerContext();
        Connection connection = new Connection(this, shared, socket, next);
        socket.closeHandler(ended -> connections.remove(connection));
        // That a client has gone is no news.
        socket.exceptionHandler(failure -> {});
        socket.shutdownHandler(timeout -> connection.end());
        connections.add(connection);
        // Past the buffers of Vert.x, which copies what it hands on.
        next.pipeline().addBefore(next.name(), "redis", connection);
    }

    Clients clients() {
        return clients;
    }

    /** How much is read at a time: not more than a connection may leave unread. */
    RecvByteBufAllocator reads() {
        return reads;
    }

    /** Carries out what takes longer than others of this event loop should wait. */
    Executor workers() {
        return workers;
    }

    Verbs verbs() {
        return verbs;
    }

    HotKeys.Listener hotKeys() {
        return hotKeys;
    }

    /** Where replies are written before they are sent. */
    Output output() {
        return output;
    }

    /** Where writes wait that need much memory. */
    Rewrites rewrites() {
        return rewrites;
    }

    /** Where commands are counted that have their replies. */
    Tally tally() {
        return tally;
    }

    /** Where to put what was read; as long as asked for. */
    byte[] input(int length) {
        return length > input.length ? new byte[length] : input;
    }

    /** Whether something that strangers can cause may be logged: once a minute. */
    boolean mayWarn() {
        long now = System.nanoTime();
        if (warned && now - lastWarning < TimeUnit.MINUTES.toNanos(1)) {
            return false;
        }
        warned = true;
        lastWarning = now;
        return true;
    }

    /** Has the event loop look at what the service has answered; on any thread. */
    void arrived(Arrival answer) {
        Arrival before;
        do {
            before = arrived.get();
            answer.next = before;
        } while (!arrived.compareAndSet(before, answer));
        if (before == null) {
            eventLoop.execute(this::takeArrivals);
        }
    }

    private void takeArrivals() {
        Arrival last = arrived.getAndSet(null);
        for (Arrival answer = last; answer != null; answer = answer.next) {
            try {
                answer.arrive();
            } catch (RuntimeException | OutOfMemoryError e) {
                answer.connection.fail(e); // and the others go on
            }
        }
        for (Arrival answer = last; answer != null; answer = answer.next) {
            try {
                if (answer.connection.replies().isReady()) {
                    answer.connection.run();
                }
            } catch (RuntimeException | OutOfMemoryError e) {
                answer.connection.fail(e);
            }
        }
    }

    /** Ends connections that have been stuck for too long. */
    void check(long now) {
        clients.traffic.second(now);
        for (Connection connection : List.copyOf(connections)) {
            connection.check(now);
        }
    }
}
