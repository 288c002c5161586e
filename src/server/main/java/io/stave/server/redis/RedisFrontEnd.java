package io.stave.server.redis;

import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoop;
import io.netty.channel.RecvByteBufAllocator;
import io.stave.server.frontend.ServerContext;
import io.stave.server.metrics.HotKeys;
import io.stave.server.redis.resp.RespOutput;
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

/** Serves Redis protocol connections. Each event loop has its own instance, which only that loop calls. */
public final class RedisFrontEnd {

    private static final int CHECK_INTERVAL_MILLIS = 1_000;
    private static final int INPUT_LENGTH = 128 << 10;
    private static final int MIN_READ_SIZE = 64;
    private static final int INITIAL_READ_SIZE = 2 << 10;

    private final ServerContext shared;
    private final SessionRegistry clients;
    private final RedisCommandTable verbs;
    private final HotKeys.Sampler hotKeys;
    private final EventLoop eventLoop;
    private final Executor workers;
    private final Set<RedisConnection> connections = new HashSet<>();

    // Scratch state, used by whichever connection is currently running.
    private final RespOutput output;
    private final ValueLoadLimiter rewrites;
    private final CommandCounter tally;
    private final byte[] input = new byte[INPUT_LENGTH];

    private final RecvByteBufAllocator reads;

    private boolean warned;
    private long lastWarning;

    /** The top of a lock-free stack of completions that the event loop has yet to process. */
    private final AtomicReference<@Nullable LoopCompletion> arrived = new AtomicReference<>();

    /** Creates the front end for the calling event loop. */
    public RedisFrontEnd(Vertx vertx, ServerContext shared, RedisCommandTable verbs) {
        this.shared = shared;
        this.output = new RespOutput(shared.memory());
        this.rewrites = new ValueLoadLimiter(shared.memory());
        int max = shared.memory().buffer();
        this.reads = new AdaptiveRecvByteBufAllocator(MIN_READ_SIZE, Math.min(INITIAL_READ_SIZE, max), max);
        this.clients = SessionRegistry.of(vertx);
        this.tally = new CommandCounter(clients.traffic);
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
        long unused = vertx.setPeriodic(CHECK_INTERVAL_MILLIS, id -> check(System.nanoTime()));
    }

    /** Starts serving a connection. */
    public void connect(NetSocket socket) {
        ChannelHandlerContext next = ((NetSocketInternal) socket).channelHandlerContext();
        RedisConnection connection = new RedisConnection(this, shared, socket, next);
        socket.closeHandler(ended -> connections.remove(connection));
        // Client disconnects are not worth logging.
        socket.exceptionHandler(failure -> {});
        socket.shutdownHandler(timeout -> connection.end());
        connections.add(connection);
        // Bypass Vert.x, which copies the buffers that it passes on.
        next.pipeline().addBefore(next.name(), "redis", connection);
    }

    SessionRegistry clients() {
        return clients;
    }

    /** Sizes socket reads so that one read never exceeds a connection's buffer limit. */
    RecvByteBufAllocator reads() {
        return reads;
    }

    /** Returns the executor for tasks that would block the event loop. */
    Executor workers() {
        return workers;
    }

    RedisCommandTable verbs() {
        return verbs;
    }

    HotKeys.Sampler hotKeys() {
        return hotKeys;
    }

    /** Returns the shared buffer in which replies are encoded. */
    RespOutput output() {
        return output;
    }

    /** Returns the limiter for memory-intensive writes. */
    ValueLoadLimiter rewrites() {
        return rewrites;
    }

    /** Returns the counter of completed commands. */
    CommandCounter tally() {
        return tally;
    }

    /** Returns an input buffer of at least the given length. */
    byte[] input(int length) {
        return length > input.length ? new byte[length] : input;
    }

    /** Rate-limits warnings that unauthenticated clients can trigger to one per minute. */
    boolean mayWarn() {
        long now = System.nanoTime();
        if (warned && now - lastWarning < TimeUnit.MINUTES.toNanos(1)) {
            return false;
        }
        warned = true;
        lastWarning = now;
        return true;
    }

    /** Queues a completion for the event loop. May be called on any thread. */
    void arrived(LoopCompletion completion) {
        LoopCompletion before;
        do {
            before = arrived.get();
            completion.next = before;
        } while (!arrived.compareAndSet(before, completion));
        if (before == null) {
            eventLoop.execute(this::drainCompletions);
        }
    }

    private void drainCompletions() {
        LoopCompletion last = arrived.getAndSet(null);
        for (LoopCompletion completion = last; completion != null; completion = completion.next) {
            try {
                completion.deliver();
            } catch (RuntimeException | OutOfMemoryError e) {
                completion.connection.fail(e); // continue with the other connections
            }
        }
        while (last != null) {
            LoopCompletion completion = last;
            last = completion.next;
            completion.next = null; // one that stays pending must not keep the results of the others alive
            try {
                if (completion.connection.replies().isReady()) {
                    completion.connection.run();
                }
            } catch (RuntimeException | OutOfMemoryError e) {
                completion.connection.fail(e);
            }
        }
    }

    /** Updates the traffic rates and closes stalled connections. */
    void check(long now) {
        clients.traffic.second(now);
        for (RedisConnection connection : List.copyOf(connections)) {
            connection.check(now);
        }
    }
}
