package io.stave.server.http.exchange;

import io.stave.server.util.Memory.Share;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import java.util.Map;

/** The memory that a request holds, in the share of its connection. */
public final class RequestMemory {

    /** How often a letter of the line and headers is there. */
    private static final long LETTER = 2;

    /**
     * What a request takes beside its letters, if it is not the only one of its connection; with HTTP/2 it has two
     * queues and three windows of its own.
     */
    private static final int OVERHEAD = 2_500;

    private static final int OVERHEAD_OF_HTTP2 = 4_000;

    /** What a header takes beside its letters. */
    private static final int HEADER = 160;

    /** So many headers are in what a request takes in any case. */
    private static final int USUAL_HEADERS = 16;

    private final Share share;
    private long held;

    /** That part of it which stays until nothing more comes of the request. */
    private long head;

    RequestMemory(Share share) {
        this.share = share;
    }

    /** {@return whether the connection may hold so many bytes more; they are given back when the request ends} */
    public boolean take(long bytes) {
        boolean taken = share.take(bytes);
        held += taken ? bytes : 0;
        return taken;
    }

    /** Takes note of bytes that cannot be refused. */
    void add(long bytes) {
        share.add(bytes);
        held += bytes;
    }

    /** Gives back some of what was taken, if the end of the request has not done so. */
    public void give(long bytes) {
        long some = Math.min(bytes, held);
        share.give(some);
        held -= some;
    }

    /** {@return how many bytes were taken} */
    long held() {
        return held;
    }

    /** {@return what so many headers take beside their letters, above the usual} */
    static long ofHeaders(int count) {
        return (long) HEADER * Math.max(0, count - USUAL_HEADERS);
    }

    /** {@return whether there was memory for the line and headers} */
    boolean takeHead(HttpServerRequest request, boolean besideOthers) {
        long bytes = besideOthers ? request.version() == HttpVersion.HTTP_2 ? OVERHEAD_OF_HTTP2 : OVERHEAD : 0;
        bytes += LETTER * request.uri().length();
        int headers = 0;
        for (Map.Entry<String, String> header : request.headers()) {
            bytes += LETTER * (header.getKey().length() + header.getValue().length());
            headers++;
        }
        bytes += ofHeaders(headers);
        boolean taken = take(bytes);
        head = taken ? bytes : 0;
        return taken;
    }

    /** {@return whether it holds a body or an answer too} */
    boolean isMoreThanHead() {
        return held > head;
    }

    /** Gives back what was taken, with or without the line and headers. */
    void release(boolean all) {
        give(all ? held : held - head);
    }
}
