package io.stave.server.http.exchange;

import io.stave.server.util.Memory;
import io.stave.server.util.Memory.Share;
import io.stave.server.util.SparePlace;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpVersion;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One connection: the memory that it holds, and the requests that are under way on it. For its event loop. */
public final class ClientConnection {

    /** Why a stream of HTTP/2 ends of which nothing was done, and one that takes too much. */
    private static final long REFUSED_STREAM = 7;

    private static final long ENHANCE_YOUR_CALM = 11;

    private final HttpConnection connection;
    private final Share share;
    private final UnreadHead head;
    private @Nullable Exchange latest;

    /** Others that are still under way, which HTTP/2 allows. */
    private final List<Exchange> earlier = new ArrayList<>(0);

    private boolean known;

    /** How much memory the last value took that was read for it. */
    private long expected;

    /** For how many seconds it has said nothing. */
    private int waited;

    ClientConnection(HttpConnection connection, Memory memory) {
        this.connection = connection;
        this.share = memory.share();
        this.head = UnreadHead.watch(
                connection,
                memory,
                share,
                () -> latest != null && !latest.request().isEnded());
    }

    HttpConnection connection() {
        return connection;
    }

    /** {@return its place if it is there for a probe alone, or null} */
    public @Nullable SparePlace sparePlace() {
        return head.sparePlace();
    }

    Share share() {
        return share;
    }

    /** Says whether the sender of the last request may do something here: then it may hold more. */
    void known(boolean is) {
        if (is != known) {
            known = is;
            share.known(is);
        }
    }

    public long expected() {
        return expected;
    }

    public void expect(long bytes) {
        expected = bytes;
    }

    /** Takes note of a request whose line and headers have come. */
    public void began(Exchange exchange) {
        if (latest != null && !endIfOver(latest)) {
            earlier.add(latest);
        }
        latest = exchange;
        waited = 0;
    }

    /** Forgets a request that is over: what Vert.x knows of it takes some KiB, which are not counted any more. */
    void over(Exchange exchange) {
        if (exchange != latest) {
            boolean unused = earlier.remove(exchange);
        }
    }

    private static boolean endIfOver(Exchange exchange) {
        if (exchange.isOver()) {
            exchange.end();
            return true;
        }
        return false;
    }

    /** Takes the memory for the line and headers of a request. Returns false if there is none, and it was refused. */
    public boolean admit(Exchange exchange) {
        boolean isBehind = !earlier.isEmpty();
        if (exchange.memory().takeHead(exchange.request(), isBehind)) {
            return true;
        }
        boolean http2 = exchange.request().version() == HttpVersion.HTTP_2;
        if (http2 && known) {
            var unused = exchange.response().reset(REFUSED_STREAM);
            latest = earlier.isEmpty() ? null : earlier.remove(earlier.size() - 1);
        } else if (http2 || isBehind) {
            drop(); // a stranger, who has no other calls to lose, or somebody who does not read his answers
        } else {
            exchange.atEnd(this::drop); // or it would go on to hold what was refused
            exchange.fail(MemoryQueue.tooLittle());
        }
        return false;
    }

    /** Ends a request that takes too much, or the whole connection if it has no others. */
    void end(@Nullable Exchange exchange) {
        if (exchange != null && exchange.request().version() == HttpVersion.HTTP_2) {
            var unused = exchange.response().reset(ENHANCE_YOUR_CALM);
            exchange.end();
        } else {
            refuse(MemoryQueue.tooLittle());
            drop();
        }
    }

    /** Ends the connection at once, whatever it has yet to send. */
    void drop() {
        head.close();
    }

    /** Gives back what its requests held, also if they waited for something else than the client. */
    void close() {
        List<Exchange> all = new ArrayList<>(earlier);
        if (latest != null) {
            all.add(latest);
        }
        all.forEach(Exchange::end);
        share.close(all.stream().mapToLong(exchange -> exchange.memory().held()).sum());
    }

    /** Whether to give it up, for requests come too slowly. To be called once a second. */
    boolean isTooSlow() {
        head.countBodies();
        Exchange request = latest;
        List.copyOf(earlier).forEach(ClientConnection::endIfOver);
        if (List.copyOf(earlier).stream().anyMatch(SlowClients::isTooSlow)) {
            return true;
        }
        if (request == null) {
            return ++waited > SlowClients.HEAD_SECONDS;
        }
        if (SlowClients.isTooSlow(request)) {
            return true;
        }
        waited = endIfOver(request) && earlier.isEmpty() ? waited + 1 : 0;
        return waited > SlowClients.IDLE_SECONDS + SlowClients.HEAD_SECONDS;
    }

    /** Says why no more is taken, if the request that has come last has no answer yet. */
    void refuse(HttpException why) {
        Exchange exchange = latest;
        if (exchange != null
                && !exchange.request().isEnded()
                && !exchange.response().headWritten()) {
            exchange.fail(why);
        }
    }

    /** {@return a request for which memory is held in vain, or null} To be called once a second. */
    @Nullable
    Exchange stuck() {
        Exchange found = latest != null && latest.stuck() > SlowClients.STUCK_SECONDS ? latest : null;
        for (Exchange exchange : earlier) {
            found = exchange.stuck() > SlowClients.STUCK_SECONDS ? exchange : found;
        }
        return found;
    }

    /** {@return the request under way that holds most memory, or null if none holds any} */
    @Nullable
    Exchange greediest() {
        Exchange found = latest;
        for (Exchange exchange : earlier) {
            found = found == null || exchange.memory().held() > found.memory().held() ? exchange : found;
        }
        return found == null || found.memory().held() == 0 ? null : found;
    }
}
