package io.stave.server.http.exchange;

import io.stave.server.admission.MemoryBudget;
import io.vertx.core.http.HttpConnection;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Closes connections whose requests arrive too slowly, and aborts requests that keep scarce memory for too long. Runs
 * once per second.
 */
public final class SlowClients {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Idle timeout between requests. */
    public static final int IDLE_SECONDS = 75;

    /** Timeout for the request line and headers. */
    static final int HEAD_SECONDS = 20;

    /** Grace period before {@link #MIN_BYTES_PER_SECOND} is enforced. */
    public static final int BODY_SECONDS = 20;

    /** The minimum average transfer rate of a body. */
    public static final int MIN_BYTES_PER_SECOND = 1024;

    /** How long a client may hold memory without progress while memory is scarce. */
    static final int STALL_SECONDS = 4;

    /** How long a client may keep sending the body of a rejected request. */
    private static final int DRAIN_SECONDS = 10;

    private final MemoryBudget memory;
    private final Map<HttpConnection, ClientConnection> clients = new HashMap<>();

    public SlowClients(MemoryBudget memory) {
        this.memory = memory;
    }

    public void connected(HttpConnection connection) {
        clients.put(connection, new ClientConnection(connection, memory));
    }

    public void closed(HttpConnection connection) {
        ClientConnection client = clients.remove(connection);
        if (client != null) {
            client.close();
        }
    }

    /** {@return the state of a connection} */
    public ClientConnection of(HttpConnection connection) {
        ClientConnection known = clients.get(connection);
        if (known != null) {
            return known;
        }
        ClientConnection ended = new ClientConnection(connection, memory);
        ended.close(); // a closed connection gets no memory, so its request is rejected
        return ended;
    }

    static boolean isTooSlow(Exchange exchange) {
        if (exchange.request().isEnded() || exchange.response().closed()) {
            return false;
        }
        int seconds = exchange.passed();
        boolean slow = exchange.response().ended()
                ? seconds > DRAIN_SECONDS
                : seconds > BODY_SECONDS && exchange.request().bytesRead() < (long) seconds * MIN_BYTES_PER_SECOND;
        if (slow && exchange.isGrpcCall()) {
            // Fail only this call, not the others on the connection.
            exchange.fail(tooSlow());
            return false;
        }
        return slow;
    }

    private static HttpException tooSlow() {
        return new HttpException(
                408,
                "REQUEST_TOO_SLOW",
                "the body arrived at less than " + MIN_BYTES_PER_SECOND + " bytes per second; nothing was done");
    }

    /** Call once per second. */
    public void check() {
        long now = System.nanoTime();
        // Many small holders can starve a large request although none of them exceeds its share.
        boolean scarce = memory.reserved() > memory.maxPerConnection() / 2;
        for (ClientConnection client : List.copyOf(clients.values())) {
            Exchange stuck = client.stuck();
            if (client.isTooSlow()) {
                client.refuse(tooSlow());
                var unused = client.connection().close();
            } else if (client.share().isOverLimit(now)) {
                end(client, client.largestRequest());
            } else if (scarce && stuck != null) {
                end(client, stuck);
            }
        }
    }

    /** Aborts one request at a time, since an HTTP/2 connection may carry requests of several clients. */
    private static void end(ClientConnection client, @Nullable Exchange exchange) {
        LOG.log(
                Level.INFO,
                "aborted a request from " + client.connection().remoteAddress()
                        + ": it held memory for several seconds while other clients needed it");
        client.end(exchange);
    }
}
