package io.stave.server.admission;

import com.sun.management.UnixOperatingSystemMXBean;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.netty.channel.Channel;
import io.netty.handler.ipfilter.IpFilterRuleType;
import io.netty.handler.ipfilter.IpSubnetFilterRule;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.util.Memory;
import io.stave.server.util.SparePlace;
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

/** Which connections are taken: from allowed networks, and not more than the settings say. */
public final class Connections {

    private static final String TOO_MANY = "-ERR max number of clients reached\r\n";

    private static final Logger LOG = System.getLogger("io.stave");

    /** So many file handles the store, merges and backups need at a time, beside the hints that stay open. */
    private static final long KEPT_HANDLES = 24;

    /** One handle in so many is kept for hints of segments, which stay open once keys were listed. */
    private static final int HINTS_PART = 32;

    /** One in so many is for spare places of HTTP, where probes are answered when all others are taken. */
    private static final int SPARE_PART = 32;

    private static final int MOST_SPARE = 32;

    /** So many more clients of Redis are taken at a time, to be told that they are too many. */
    private static final int TOLD = 2;

    /** The limit where nobody has named one. */
    private static final int USUAL = 10_000;

    private static final int PAUSE_MILLIS = 2;

    private static final long NEW_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final List<IpSubnetFilterRule> allowed = new ArrayList<>();

    /** How many of each protocol. */
    private volatile int limit;

    /** How many more of HTTP, for probes. */
    private volatile int spare = MOST_SPARE;

    private final AtomicInteger https = new AtomicInteger();

    private final AtomicInteger redises = new AtomicInteger();

    /** Of both protocols. */
    private final Set<OpenConnection> all = ConcurrentHashMap.newKeySet();

    /**
     * Creates them.
     *
     * @param limit how many of each protocol are taken
     * @param networks that may connect, as {@code 10.0.0.0/8}; empty for all
     * @throws IllegalArgumentException if one is no network
     */
    public Connections(int limit, List<String> networks, MeterRegistry registry) {
        this.limit = limit;
        for (String network : networks) {
            allowed.add(rule(network));
        }
        gauge(registry, "http", https);
        gauge(registry, "redis", redises);
    }

    /**
     * Takes fewer connections than the settings allow, if there are no file handles or no memory for so many: what they
     * would take is what the store needs. To be called when the store is open, and before there are connections.
     */
    public void fit() {
        long most = Memory.connections();
        String why = "a heap of " + (HeapBudget.heap() >> 20) + " MiB has no memory for more; raise -Xmx";
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
            long handles = system.getMaxFileDescriptorCount();
            long open = system.getOpenFileDescriptorCount();
            spare = spare(handles);
            long each = places(handles, open);
            if (each < most) {
                most = each;
                why = "this process may open " + handles + " files and has " + open + " open before any connection; "
                        + "raise 'ulimit -n', or LimitNOFILE of a systemd unit";
            }
        }
        if (most < limit) {
            LOG.log(
                    limit == USUAL ? Level.INFO : Level.WARNING, // which nobody has asked for
                    "each protocol takes " + most + " connections at a time, and not " + limit
                            + " as --max-connections allows: " + why);
            limit = (int) most;
        }
    }

    /** {@return how many connections each protocol can have if so many files may be open, and so many are} */
    static long places(long handles, long open) {
        long kept = KEPT_HANDLES + handles / HINTS_PART + spare(handles) + TOLD;
        return Math.max(1, (handles - open - kept) / 2);
    }

    private static int spare(long handles) {
        return (int) Math.max(1, Math.min(handles / SPARE_PART, MOST_SPARE));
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
            throw new IllegalArgumentException("'" + network + "' is no network; write it like 10.0.0.0/8", e);
        }
    }

    private boolean isAllowed(Channel channel) {
        return allowed.isEmpty()
                || channel.remoteAddress() instanceof InetSocketAddress remote
                        && allowed.stream().anyMatch(rule -> rule.matches(remote));
    }

    /** {@return whether a connection is taken} Called by the threads that accept them. */
    boolean accept(Channel channel, boolean isHttp) {
        if (!isAllowed(channel)) {
            return false;
        }
        boolean isSpare = isFull(isHttp, 0) && !hasPlace(isHttp);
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
     * Accepts no more at a port while the spare places are taken too. Those who use one in vain are closed, so that the
     * next has his turn soon. To be called by the thread that accepts there.
     */
    void pauseIfFull(Channel server, boolean isHttp) {
        boolean full = isFull(isHttp, isHttp ? spare : TOLD);
        if (full) {
            for (OpenConnection connection : all) {
                if (connection.isHttp == isHttp) {
                    connection.giveUpPlace();
                }
            }
            var unused =
                    server.eventLoop().schedule(() -> pauseIfFull(server, isHttp), PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        }
        server.config().setAutoRead(!full);
    }

    /**
     * {@return whether there is a place, or one could be made} Clients of HTTP keep connections open for later
     * requests: the one that was silent for longest is closed, if any was for a while.
     */
    private boolean hasPlace(boolean isHttp) {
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
            found.channel.close(); // with the protocol's farewell, if it can be sent at once
            found.closeNow();
        }
        return taken < limit || found != null;
    }

    /**
     * Closes all connections but the newest, which may be probes: a server that has no memory left would else have to
     * end, and they with it. Returns how many there were.
     */
    public int closeAll() {
        long now = System.nanoTime();
        int count = 0;
        for (OpenConnection connection : all) {
            if (connection.age(now) > NEW_NANOS) {
                connection.closeNow();
                count++;
            }
        }
        return count;
    }

    /** Serves a client of the Redis protocol, or tells him that he is one too many. */
    public void redis(NetSocket socket, Handler<NetSocket> frontEnd) {
        if (SparePlace.of(((NetSocketInternal) socket).channelHandlerContext().channel()) != null) {
            var unused = socket.end(Buffer.buffer(TOO_MANY));
        } else {
            frontEnd.handle(socket);
        }
    }
}
