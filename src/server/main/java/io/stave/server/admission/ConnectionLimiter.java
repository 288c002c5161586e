package io.stave.server.admission;

import com.sun.management.UnixOperatingSystemMXBean;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.netty.channel.Channel;
import io.netty.handler.ipfilter.IpFilterRuleType;
import io.netty.handler.ipfilter.IpSubnetFilterRule;
import io.stave.server.jvm.HeapBudget;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.net.NetSocketInternal;
import io.vertx.core.net.NetSocket;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Admission control for connections: enforces the network allowlist and the per-protocol connection limit. */
public final class ConnectionLimiter {

    private static final String TOO_MANY = "-ERR max number of clients reached\r\n";

    private static final Logger LOG = System.getLogger("io.stave");

    /** File descriptors reserved for the store, merges and backups, in addition to the files that reads keep open. */
    private static final long RESERVED_HANDLES = 24;

    /** One descriptor in this many is reserved for the hints of ordered reads and the segments of cold reads. */
    private static final int READ_HANDLES_DIVISOR = 16;

    /** One descriptor in this many is reserved for spare HTTP slots, which serve health probes at the limit. */
    private static final int SPARE_DIVISOR = 32;

    private static final int MAX_SPARE = 32;

    /** Extra Redis connections that are accepted only to send them the "max number of clients" error. */
    private static final int REDIS_REJECTION_SLOTS = 2;

    /** The default of {@code --max-connections}. */
    private static final int DEFAULT_LIMIT = 10_000;

    private static final int PAUSE_MILLIS = 2;

    private static final long NEW_CONNECTION_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final List<IpSubnetFilterRule> allowed = new ArrayList<>();

    /** The limit per protocol. */
    private volatile int limit;

    /** Additional HTTP slots for health probes. */
    private volatile int spare = MAX_SPARE;

    private final AtomicInteger https = new AtomicInteger();

    private final AtomicInteger redises = new AtomicInteger();

    /** The open connections of both protocols. */
    private final Set<OpenConnection> all = ConcurrentHashMap.newKeySet();

    /**
     * Creates the limiter.
     *
     * @param limit the connection limit per protocol
     * @param networks the networks that may connect, such as {@code 10.0.0.0/8}; empty for all
     * @throws IllegalArgumentException if a network is malformed
     */
    public ConnectionLimiter(int limit, List<String> networks, MeterRegistry registry) {
        this.limit = limit;
        for (String network : networks) {
            allowed.add(rule(network));
        }
        gauge(registry, "http", https);
        gauge(registry, "redis", redises);
    }

    /**
     * Lowers the limit to what the file descriptors and the heap allow, so that connections cannot starve the store.
     * Call after the store is open and before accepting connections.
     */
    public void fitToResources() {
        long max = MemoryBudget.maxConnections();
        String why = "a heap of " + (HeapBudget.heap() >> 20) + " MiB is too small for more; raise -Xmx";
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
            long handles = system.getMaxFileDescriptorCount();
            long open = system.getOpenFileDescriptorCount();
            spare = spare(handles);
            long each = maxConnections(handles, open);
            if (each < max) {
                max = each;
                why = "this process may open " + handles + " files and has " + open + " open before any connection; "
                        + "raise 'ulimit -n', or LimitNOFILE of a systemd unit";
            }
        }
        if (max < limit) {
            LOG.log(
                    limit == DEFAULT_LIMIT ? Level.INFO : Level.WARNING, // the operator did not set this limit
                    "limiting each protocol to " + max + " connections instead of the " + limit
                            + " that --max-connections allows: " + why);
            limit = (int) max;
        }
    }

    /** {@return the connections per protocol that fit, given the descriptor limit and the number already open} */
    static long maxConnections(long handles, long open) {
        long kept = RESERVED_HANDLES + handles / READ_HANDLES_DIVISOR + spare(handles) + REDIS_REJECTION_SLOTS;
        return Math.max(1, (handles - open - kept) / 2);
    }

    private static int spare(long handles) {
        return (int) Math.max(1, Math.min(handles / SPARE_DIVISOR, MAX_SPARE));
    }

    private static void gauge(MeterRegistry registry, String protocol, AtomicInteger count) {
        Gauge unused = Gauge.builder("stave.server.connections", count, AtomicInteger::get)
                .description("Open connections")
                .tag("protocol", protocol)
                .register(registry);
    }

    private static IpSubnetFilterRule rule(String network) {
        String[] parts = network.strip().split("/", 2);
        try {
            InetAddress address = InetAddress.getByName(parts[0]);
            int longest = 8 * address.getAddress().length;
            int length = parts.length == 1 ? longest : Integer.parseInt(parts[1]);
            if (!parts[0].matches("[0-9a-fA-F:.]+") || length < 0 || length > longest) {
                throw new NumberFormatException();
            }
            return new IpSubnetFilterRule(address, length, IpFilterRuleType.ACCEPT);
        } catch (UnknownHostException | NumberFormatException e) {
            throw new IllegalArgumentException("'" + network + "' is not a network; write it like 10.0.0.0/8", e);
        }
    }

    private boolean isAllowed(Channel channel) {
        return allowed.isEmpty()
                || (channel.remoteAddress() instanceof InetSocketAddress remote
                        && allowed.stream().anyMatch(rule -> rule.matches(remote)));
    }

    /** {@return whether a connection is admitted} Called by the acceptor threads. */
    boolean accept(Channel channel, boolean isHttp) {
        if (!isAllowed(channel)) {
            return false;
        }
        boolean isSpare = isFull(isHttp, 0) && !findOrEvictSlot(isHttp);
        OpenConnection connection = new OpenConnection(channel, isHttp, isSpare);
        AtomicInteger open = isHttp ? https : redises;
        open.incrementAndGet();
        all.add(connection);
        channel.closeFuture().addListener(closed -> {
            all.remove(connection);
            open.decrementAndGet();
        });
        return true;
    }

    private boolean isFull(boolean isHttp, int more) {
        return (isHttp ? https : redises).get() >= limit + more;
    }

    /**
     * Stops accepting on a port while its spare slots are also taken, and closes connections that overstay in one so
     * that the next gets its turn. Call from that port's acceptor thread.
     */
    void pauseIfFull(Channel server, boolean isHttp) {
        boolean full = isFull(isHttp, isHttp ? spare : REDIS_REJECTION_SLOTS);
        if (full) {
            for (OpenConnection connection : all) {
                if (connection.isHttp == isHttp) {
                    connection.releaseExpiredSlot();
                }
            }
            var unused =
                    server.eventLoop().schedule(() -> pauseIfFull(server, isHttp), PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        }
        server.config().setAutoRead(!full);
    }

    /**
     * {@return whether a slot is free or could be freed} HTTP clients keep idle connections open, so the one that is
     * furthest past its idle allowance is evicted.
     */
    private boolean findOrEvictSlot(boolean isHttp) {
        long now = System.nanoTime();
        int taken = 0;
        long longest = 0;
        OpenConnection found = null;
        for (OpenConnection connection : all) {
            if (connection.spare != null || connection.isHttp != isHttp) {
                continue;
            }
            taken++;
            long overdue = isHttp ? connection.overdue(now) : 0;
            if (overdue > longest) {
                longest = overdue;
                found = connection;
            }
        }
        if (taken >= limit && found != null) {
            all.remove(found);
            var unused = found.channel.close(); // gracefully, if that can be done without waiting
            found.closeNow();
        }
        return taken < limit || found != null;
    }

    /**
     * Closes all connections but the newest, which may be probes, and returns how many. This is the last resort before
     * the server runs out of memory and drops them anyway.
     */
    public int closeAll() {
        long now = System.nanoTime();
        int count = 0;
        for (OpenConnection connection : all) {
            if (connection.age(now) > NEW_CONNECTION_NANOS) {
                connection.closeNow();
                count++;
            }
        }
        return count;
    }

    /** Serves a Redis client, or tells it that the connection limit is reached. */
    public void redis(NetSocket socket, Handler<NetSocket> frontEnd) {
        if (ProbeSlot.of(((NetSocketInternal) socket).channelHandlerContext().channel()) != null) {
            var unused = socket.end(Buffer.buffer(TOO_MANY));
        } else {
            frontEnd.handle(socket);
        }
    }
}
