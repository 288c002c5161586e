package io.stave.crash.support;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** An HTTP or Redis connection to a server that can be cut at any byte. */
public final class ServerConnection implements AutoCloseable {

    /** A request: a value and the text before and after it. */
    public record Request(String before, byte[] value, String after) {
        public Request(String text) {
            this(text, new byte[0], "");
        }

        /** Returns an HTTP request for a key, which may be followed by query parameters. */
        public static Request http(String method, String key, byte[] value, String... headers) {
            StringBuilder head = new StringBuilder(method + " /kv/" + escape(key) + " HTTP/1.1\r\nHost: localhost\r\n");
            for (String header : headers) {
                head.append(header).append("\r\n");
            }
            return new Request(head + "Content-Length: " + value.length + "\r\n\r\n", value, "");
        }

        public static Request http(String method, String key, String value, String... headers) {
            return http(method, key, value.getBytes(ISO_8859_1), headers);
        }

        /** Returns an HTTP batch request for operations in JSON. */
        public static Request batch(String operations, String... headers) {
            Request request = http("POST", "", "[" + operations + "]", headers);
            return new Request(request.before.replace("/kv/", "/api/v1/batch"), request.value, "");
        }

        private static String escape(String key) {
            return key.replace("{", "%7B").replace("}", "%7D");
        }

        public long length() {
            return before.length() + value.length + after.length();
        }
    }

    /**
     * A response.
     *
     * @param status the HTTP status, or its equivalent for the Redis protocol
     * @param value the value, or null; for an array, that of the first element
     * @param elements the elements of an array
     * @param error the HTTP error code, or its equivalent for the Redis protocol; empty if there is none
     * @param headers the HTTP headers, with lower-case names
     */
    public record Response(
            int status, byte @Nullable [] value, List<Response> elements, String error, Map<String, String> headers) {

        private static final Pattern VERSION = Pattern.compile("version\":(\\d+)");

        public Response(int status, byte @Nullable [] value) {
            this(status, value, List.of(), "", Map.of());
        }

        public boolean isDone() {
            return status == 200 || status == 404;
        }

        public boolean isNothing() {
            return status == 404;
        }

        /** Whether a node accepted the write on its own, for later hand-off. */
        public boolean isHandedOff() {
            return status == 202;
        }

        public boolean isUnknown() {
            return error.equals(KnownErrors.UNKNOWN);
        }

        /** Whether a write's condition failed. */
        public boolean isUnmet() {
            return status == 412;
        }

        /** Whether the request combined keys that are not stored together. */
        public boolean isCrossSlot() {
            return error.equals(KnownErrors.CROSS_SLOT);
        }

        public boolean isRefused() {
            return status == 503 || status == 507 || status == 401;
        }

        public long number() {
            return value == null ? 0 : Long.parseLong(text());
        }

        public String text() {
            return value == null ? "" : new String(value, ISO_8859_1);
        }

        /** Returns the version of the value or write, or 0 if the response has none. */
        public long version() {
            String tag = headers.get("etag");
            if (tag != null) {
                return Long.parseLong(tag.replace("\"", ""));
            }
            boolean isJson = headers.getOrDefault("content-type", "").startsWith("application/json");
            Matcher version = VERSION.matcher(isJson ? text() : "");
            return version.find() ? Long.parseLong(version.group(1)) : 0;
        }

        @Override
        public String toString() {
            return status + " " + (value == null ? "nothing" : value.length + " bytes");
        }
    }

    private static final int CONNECT_MILLIS = 1_000;

    /** Receives each response with its timing. */
    public interface Listener {
        /**
         * Checks a response.
         *
         * @param response the response, or null after a timeout
         */
        void onResponse(Request request, @Nullable Response response, long start, long end);
    }

    private Listener listener = (request, response, start, end) -> {};

    /** The server's most recent rejection message. */
    private String refusal = "";

    /** Sent with each HTTP request; empty if none is needed. */
    private String token = "";

    private final InetSocketAddress server;
    private final boolean http;
    private final Socket socket;
    private final InputStream in;

    public ServerConnection(int port, boolean http) throws IOException {
        this(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), http, 0);
    }

    /** Connects with a response timeout; 0 means none. */
    public ServerConnection(InetSocketAddress server, boolean http, int timeoutMillis) throws IOException {
        this.server = server;
        this.http = http;
        this.socket = new Socket();
        try {
            this.socket.connect(server, CONNECT_MILLIS);
            this.socket.setTcpNoDelay(true);
            this.socket.setSoTimeout(timeoutMillis);
            this.in = new BufferedInputStream(socket.getInputStream(), 64 << 10);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /** Authenticates with a token, unless it is empty. Closes the connection if the server rejects it. */
    public ServerConnection logIn(String secret) throws IOException {
        boolean isIn = false;
        try {
            token = http ? secret : "";
            isIn = http || secret.isEmpty() || call("AUTH " + secret).isDone();
        } finally {
            if (!isIn) {
                close();
            }
        }
        if (!isIn) {
            throw new IOException("refused: " + refusal);
        }
        return this;
    }

    public void listener(Listener next) {
        listener = next;
    }

    public String refusal() {
        return refusal;
    }

    public boolean isHttp() {
        return http;
    }

    public Request get(String key) {
        return http ? Request.http("GET", key, "") : words("GET " + key);
    }

    public Request delete(String key) {
        return http ? Request.http("DELETE", key, "") : words("DEL " + key);
    }

    public Request put(String key, byte[] value, long expiry, boolean chunked) {
        if (http) {
            String head = "PUT /kv/" + key + " HTTP/1.1\r\nHost: localhost\r\n";
            return chunked && value.length > 0
                    ? new Request(
                            head + "Transfer-Encoding: chunked\r\n\r\n" + Integer.toHexString(value.length) + "\r\n",
                            value,
                            "\r\n0\r\n\r\n")
                    : new Request(head + "Content-Length: " + value.length + "\r\n\r\n", value, "");
        }
        boolean expires = expiry < Long.MAX_VALUE;
        return new Request(
                "*" + (expires ? 5 : 3) + "\r\n$3\r\nSET\r\n$" + key.length() + "\r\n" + key + "\r\n$" + value.length
                        + "\r\n",
                value,
                expires ? "\r\n$4\r\nPXAT\r\n$13\r\n" + expiry + "\r\n" : "\r\n");
    }

    private static Request words(String line) {
        return new Request(line + "\r\n");
    }

    public Response call(String line) throws IOException {
        return call(words(line));
    }

    public Response call(Request request) throws IOException {
        long start = System.nanoTime();
        Response response;
        try {
            send(request, request.length());
            response = read();
        } catch (SocketTimeoutException e) {
            listener.onResponse(request, null, start, System.nanoTime());
            throw e;
        }
        listener.onResponse(request, response, start, System.nanoTime());
        return response;
    }

    /** Executes commands in a Redis transaction and returns the reply to {@code EXEC}. */
    public Response transaction(Request... commands) throws IOException {
        Response begun = call("MULTI");
        if (!begun.isDone()) {
            return begun;
        }
        for (Request command : commands) {
            Response queued = call(command);
            if (!queued.isDone()) {
                Response unused = call("DISCARD");
                return queued;
            }
        }
        return call("EXEC");
    }

    /** Reads the next response. */
    public Response read() throws IOException {
        return http ? readHttp() : readRedis();
    }

    private void send(Request request, long length) throws IOException {
        String head = token.isEmpty()
                ? request.before
                : request.before.replaceFirst("\r\n", "\r\nAuthorization: Bearer " + token + "\r\n");
        long left = length + head.length() - request.before.length();
        for (byte[] part :
                new byte[][] {head.getBytes(ISO_8859_1), request.value, request.after.getBytes(ISO_8859_1)}) {
            int now = (int) Math.min(left, part.length);
            socket.getOutputStream().write(part, 0, now);
            left -= now;
        }
    }

    /** Sends the start of a request on a separate connection, then disconnects. */
    public void disconnectAfter(Request request, long length, SplittableRandom random) {
        try (ServerConnection other = new ServerConnection(server, http, 0)) {
            if (random.nextBoolean()) {
                other.socket.setSoLinger(true, 0);
            }
            other.token = token;
            other.send(request, length);
        } catch (IOException e) {
            // The server was killed, which the next request will notice too.
        }
    }

    private String line() throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException();
            }
            line.write(next);
        }
        return line.toString(ISO_8859_1).strip();
    }

    private byte[] bytes(int length) throws IOException {
        byte[] bytes = in.readNBytes(length);
        if (bytes.length < length) {
            throw new EOFException();
        }
        return bytes;
    }

    private Response readHttp() throws IOException {
        int status = Integer.parseInt(line().split(" ")[1]);
        Map<String, String> headers = new HashMap<>();
        for (String header = line(); !header.isEmpty(); header = line()) {
            int colon = header.indexOf(':');
            headers.put(
                    header.substring(0, colon).toLowerCase(Locale.ROOT),
                    header.substring(colon + 1).strip());
        }
        byte[] body = bytes(Integer.parseInt(headers.getOrDefault("content-length", "0")));
        if (status < 300) {
            return new Response(status, body, List.of(), "", headers);
        }
        refusal = status + " " + new String(body, ISO_8859_1);
        return new Response(status, null, List.of(), KnownErrors.ofHttp(status, refusal), headers);
    }

    private Response readRedis() throws IOException {
        String line = line();
        char type = line.charAt(0);
        if (line.equals("$-1") || line.equals("*-1")) {
            return new Response(404, null);
        }
        if (type == '$') {
            byte[] value = bytes(Integer.parseInt(line.substring(1)));
            byte[] unusedEnd = bytes(2);
            return new Response(200, value);
        }
        if (type == '*') {
            List<Response> elements = new ArrayList<>();
            for (int left = Integer.parseInt(line.substring(1)); left > 0; left--) {
                elements.add(readRedis());
            }
            return new Response(200, elements.isEmpty() ? null : elements.get(0).value, elements, "", Map.of());
        }
        if (type == ':') {
            return new Response(200, line.substring(1).getBytes(ISO_8859_1));
        }
        if (type != '-') {
            return new Response(200, null);
        }
        refusal = line;
        String error = KnownErrors.ofRedis(line);
        return new Response(KnownErrors.status(error), null, List.of(), error, Map.of());
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
