package io.stave.server.http.exchange;

import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.admission.ProbeSlot;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpVersion;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of one HTTP connection: its share of the server's memory budget and its in-flight requests. Confined to its
 * event loop.
 */
public final class ClientConnection {

    /** HTTP/2 error codes for a stream that was not processed, and for one that uses too much memory. */
    private static final long REFUSED_STREAM = 7;

    private static final long ENHANCE_YOUR_CALM = 11;

    private final HttpConnection connection;
    private final Share share;
    private final RequestHeadLimiter head;
    private @Nullable Exchange latest;

    /** Earlier requests still in flight, as HTTP/2 allows. */
    private final List<Exchange> earlier = new ArrayList<>(0);

    private boolean known;

    /** Memory needed by the last value read for this connection. */
    private long expected;

    /** Seconds since the last request. */
    private int waited;

    ClientConnection(HttpConnection connection, MemoryBudget memory) {
        this.connection = connection;
        this.share = memory.share();
        this.head = RequestHeadLimiter.watch(
                connection,
                memory,
                share,
                () -> latest != null && !latest.request().isEnded());
    }

    HttpConnection connection() {
        return connection;
    }

    /** {@return the connection's slot if it is reserved for health probes, or null} */
    public @Nullable ProbeSlot sparePlace() {
        return head.sparePlace();
    }

    Share share() {
        return share;
    }

    /** Records whether the last request was authenticated. Authenticated connections may hold more memory. */
    void known(boolean is) {
        if (is != known) {
            known = is;
            share.authenticated(is);
        }
    }

    public long expected() {
        return expected;
    }

    public void expect(long bytes) {
        expected = bytes;
    }

    /** Registers a request whose head has arrived. */
    public void began(Exchange exchange) {
        if (latest != null && !endIfComplete(latest)) {
            earlier.add(latest);
        }
        latest = exchange;
        waited = 0;
    }

    /** Drops a completed request. Vert.x holds a few KiB for it, which are no longer accounted for. */
    void over(Exchange exchange) {
        if (exchange != latest) {
            boolean unused = earlier.remove(exchange);
        }
    }

    private static boolean endIfComplete(Exchange exchange) {
        if (exchange.isComplete()) {
            exchange.end();
            return true;
        }
        return false;
    }

    /** Reserves memory for the request head. If none is available, rejects the request and returns false. */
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
            drop(); // unauthenticated, with no other calls to lose, or not reading its responses
        } else {
            exchange.atEnd(this::drop); // otherwise it would keep the rejected head in memory
            exchange.fail(MemoryQueue.outOfMemory());
        }
        return false;
    }

    /** Aborts a request that uses too much memory: only its stream in HTTP/2, otherwise the whole connection. */
    void end(@Nullable Exchange exchange) {
        if (exchange != null && exchange.request().version() == HttpVersion.HTTP_2) {
            var unused = exchange.response().reset(ENHANCE_YOUR_CALM);
            exchange.end();
        } else {
            refuse(MemoryQueue.outOfMemory());
            drop();
        }
    }

    /** Closes the connection immediately, discarding unsent data. */
    void drop() {
        head.close();
    }

    /** Releases the memory of all requests, including those that were not waiting for the client. */
    void close() {
        List<Exchange> all = new ArrayList<>(earlier);
        if (latest != null) {
            all.add(latest);
        }
        all.forEach(Exchange::end);
        share.close(all.stream().mapToLong(exchange -> exchange.memory().held()).sum());
    }

    /** Whether requests arrive so slowly that the connection should be closed. Call once per second. */
    boolean isTooSlow() {
        head.countBodies();
        Exchange request = latest;
        List.copyOf(earlier).forEach(ClientConnection::endIfComplete);
        if (List.copyOf(earlier).stream().anyMatch(SlowClients::isTooSlow)) {
            return true;
        }
        if (request == null) {
            return ++waited > SlowClients.HEAD_SECONDS;
        }
        if (SlowClients.isTooSlow(request)) {
            return true;
        }
        waited = endIfComplete(request) && earlier.isEmpty() ? waited + 1 : 0;
        return waited > SlowClients.IDLE_SECONDS + SlowClients.HEAD_SECONDS;
    }

    /** Fails the latest request if it is still arriving and no response has started. */
    void refuse(HttpException why) {
        Exchange exchange = latest;
        if (exchange != null
                && !exchange.request().isEnded()
                && !exchange.response().headWritten()) {
            exchange.fail(why);
        }
    }

    /** {@return a stalled request that holds memory, or null} Call once per second. */
    @Nullable
    Exchange stuck() {
        Exchange found = latest != null && latest.stuck() > SlowClients.STALL_SECONDS ? latest : null;
        for (Exchange exchange : earlier) {
            found = exchange.stuck() > SlowClients.STALL_SECONDS ? exchange : found;
        }
        return found;
    }

    /** {@return the in-flight request that holds the most memory, or null if none holds any} */
    @Nullable
    Exchange largestRequest() {
        Exchange found = latest;
        for (Exchange exchange : earlier) {
            found = found == null || exchange.memory().held() > found.memory().held() ? exchange : found;
        }
        return found == null || found.memory().held() == 0 ? null : found;
    }
}
