package io.stave.server.http.exchange;

import io.stave.server.admission.MemoryBudget.Share;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import java.util.Map;

/**
 * Accounts for the memory that one HTTP request uses. Each reservation is charged to the connection's {@link Share} of
 * the server's memory budget, and whatever is still reserved is released when the request ends.
 */
public final class RequestMemory {

    /** Number of copies of each character of the request head. */
    private static final long COPIES_PER_CHAR = 2;

    /**
     * Fixed cost of each additional request on a connection. An HTTP/2 stream also has two queues and three windows.
     */
    private static final int OVERHEAD = 2_500;

    private static final int HTTP2_OVERHEAD = 4_000;

    /** Fixed cost of a header. */
    private static final int HEADER_OVERHEAD = 160;

    /** Number of headers covered by a request's base cost. */
    private static final int FREE_HEADERS = 16;

    private final Share share;
    private long held;

    /** The part that stays reserved until the request has been fully received. */
    private long head;

    RequestMemory(Share share) {
        this.share = share;
    }

    /** {@return whether the bytes were reserved} They are released when the request ends. */
    public boolean tryReserve(long bytes) {
        boolean taken = share.tryReserve(bytes);
        held += taken ? bytes : 0;
        return taken;
    }

    /** Charges bytes unconditionally. */
    void add(long bytes) {
        share.add(bytes);
        held += bytes;
    }

    /** Releases part of the reservation, unless the end of the request already has. */
    public void free(long bytes) {
        long some = Math.min(bytes, held);
        share.release(some);
        held -= some;
    }

    long held() {
        return held;
    }

    /** {@return the overhead of the headers beyond those in the base cost} */
    static long ofHeaders(int count) {
        return (long) HEADER_OVERHEAD * Math.max(0, count - FREE_HEADERS);
    }

    /** {@return whether memory for the request head was reserved} */
    boolean takeHead(HttpServerRequest request, boolean besideOthers) {
        long bytes = besideOthers ? request.version() == HttpVersion.HTTP_2 ? HTTP2_OVERHEAD : OVERHEAD : 0;
        bytes += COPIES_PER_CHAR * request.uri().length();
        int headers = 0;
        for (Map.Entry<String, String> header : request.headers()) {
            bytes += COPIES_PER_CHAR
                    * (header.getKey().length() + header.getValue().length());
            headers++;
        }
        bytes += ofHeaders(headers);
        boolean taken = tryReserve(bytes);
        head = taken ? bytes : 0;
        return taken;
    }

    /** {@return whether memory is also held for a body or a response} */
    boolean isMoreThanHead() {
        return held > head;
    }

    /** Releases the reservation, optionally keeping the part for the request head. */
    void release(boolean all) {
        free(all ? held : held - head);
    }
}
