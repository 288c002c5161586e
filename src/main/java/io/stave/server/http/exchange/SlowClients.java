package io.stave.server.http.exchange;

import io.stave.server.util.Memory;
import io.vertx.core.http.HttpConnection;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Ends connections on which requests come too slowly, and requests that hold memory for long which others need. Looks
 * at them once a second.
 */
public final class SlowClients {

    private static final Logger LOG = System.getLogger("io.stave");

    /** For so long a connection may say nothing between requests. */
    public static final int IDLE_SECONDS = 75;

    /** For so long the line and headers of a request may take. */
    static final int HEAD_SECONDS = 20;

    /** After so long a body must have come at {@link #BYTES_PER_SECOND}. */
    public static final int BODY_SECONDS = 20;

    /** The least that a body must bring, on average since it began. */
    public static final int BYTES_PER_SECOND = 1024;

    /** For so long a client may hold memory without a move while there is little. */
    static final int STUCK_SECONDS = 4;

    /** For so long a client may go on to send what was refused. */
    private static final int REFUSED_SECONDS = 10;

    private final Memory memory;
    private final Map<HttpConnection, ClientConnection> clients = new HashMap<>();

    public SlowClients(Memory memory) {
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

    /** {@return who has sent a request} */
    public ClientConnection of(HttpConnection connection) {
        ClientConnection known = clients.get(connection);
        if (known != null) {
            return known;
        }
        ClientConnection ended = new ClientConnection(connection, memory);
        ended.close(); // it may hold nothing, and so is refused
        return ended;
    }

    static boolean isTooSlow(Exchange exchange) {
        if (exchange.request().isEnded() || exchange.response().closed()) {
            return false;
        }
        int seconds = exchange.passed();
        boolean slow = exchange.response().ended()
                ? seconds > REFUSED_SECONDS
                : seconds > BODY_SECONDS && exchange.request().bytesRead() < (long) seconds * BYTES_PER_SECOND;
        if (slow && exchange.isCall()) {
            // Alone, for the other calls of the connection have nothing to do with it.
            exchange.fail(tooSlow());
            return false;
        }
        return slow;
    }

    private static HttpException tooSlow() {
        return new HttpException(
                408,
                "REQUEST_TOO_SLOW",
                "the body came with less than " + BYTES_PER_SECOND + " bytes a second; nothing was done");
    }

    /** To be called once a second. */
    public void check() {
        long now = System.nanoTime();
        // Many who hold little each are none of them greedy, and leave nothing for a long request.
        boolean scarce = memory.taken() > memory.most() / 2;
        for (ClientConnection client : List.copyOf(clients.values())) {
            Exchange stuck = client.stuck();
            if (client.isTooSlow()) {
                client.refuse(tooSlow());
                var unused = client.connection().close();
            } else if (client.share().isGreedy(now)) {
                end(client, client.greediest());
            } else if (scarce && stuck != null) {
                end(client, stuck);
            }
        }
    }

    /** One request after the other, for on a connection of HTTP/2 the others may be those of somebody else. */
    private static void end(ClientConnection client, @Nullable Exchange exchange) {
        LOG.log(
                Level.INFO,
                "ended what " + client.connection().remoteAddress()
                        + " has asked for: it held memory for seconds that others need");
        client.end(exchange);
    }
}
