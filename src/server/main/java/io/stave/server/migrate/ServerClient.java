package io.stave.server.migrate;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.Json;
import io.stave.cli.terminal.ExitCode;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.URL;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/** An HTTP client for a standalone Stave server or any cluster node, since every node accepts writes. */
final class ServerClient {

    private static final int CONNECT_TIMEOUT_MILLIS = 10_000;
    private static final int READ_TIMEOUT_MILLIS = 120_000;

    /** How long to retry failed requests, since a cluster may be electing a leader. */
    private static final long RETRY_TIMEOUT_NANOS = 60_000_000_000L;

    private static final int RETRY_DELAY_MILLIS = 200;

    /** The characters valid in a header. An invalid token must not end up in an error message. */
    private static final Pattern TOKEN = Pattern.compile("[!-~]+");

    private final ServerUrl address;
    private final @Nullable String token;
    private final SSLSocketFactory tls;

    ServerClient(ServerUrl address, @Nullable String token, SSLSocketFactory tls) {
        if (token != null && !TOKEN.matcher(token).matches()) {
            throw new CommandException(
                    ExitCode.USAGE, "the token contains invalid characters: copy the whole token again");
        }
        this.address = address;
        this.token = token;
        this.tls = tls;
    }

    /** Throws if no server responds. */
    void check() {
        try {
            byte[] unused = request("GET", "/api/v1/namespaces", InputStream.nullInputStream(), 0, 0);
        } catch (IOException e) {
            IOException cause = e instanceof ConnectException ? e : unreachable(e);
            throw new CommandException(
                    ExitCode.FAILED,
                    cause.getMessage() + ": start one with 'stave serve', or give its address with --to");
        }
    }

    /** Executes a non-atomic batch. It is idempotent, so it is retried as needed. */
    void batch(long database, byte[] operations) throws IOException {
        byte[] unused = request(
                "POST",
                "/api/v1/batch?atomic=false&namespace=" + namespace(database),
                new ByteArrayInputStream(operations),
                operations.length,
                RETRY_TIMEOUT_NANOS);
    }

    /** Puts one value, of any length. */
    void put(long database, byte[] key, @Nullable String type, @Nullable String ttl, long length, InputStream value)
            throws IOException {
        byte[] unused = request(
                "PUT",
                "/kv/?namespace=" + namespace(database) + "&key64="
                        + Base64.getUrlEncoder().withoutPadding().encodeToString(key)
                        + (type == null ? "" : "&type=" + type)
                        + (ttl == null ? "" : "&ttl=" + ttl),
                value,
                length,
                RETRY_TIMEOUT_NANOS);
    }

    /** One page of keys in byte order, with the cursor of the next page, or null on the last. */
    record Keys(List<byte[]> keys, @Nullable String cursor) {}

    /** {@return the page of a database's keys after a cursor, or the first page for null} */
    Keys keys(long database, @Nullable String cursor) throws IOException {
        String path = "/api/v1/keys?namespace=" + namespace(database) + (cursor == null ? "" : "&cursor=" + cursor);
        List<byte[]> keys = new ArrayList<>();
        String next = null;
        try (JsonParser json = Json.FACTORY.createParser(get(path))) {
            while (json.nextToken() != null) {
                if (json.currentToken() == JsonToken.FIELD_NAME) {
                    String name = json.currentName();
                    JsonToken unused = json.nextToken();
                    switch (name) {
                        case "key" -> keys.add(json.getText().getBytes(StandardCharsets.UTF_8));
                        case "key64" -> keys.add(Base64.getUrlDecoder().decode(json.getText()));
                        case "cursor" -> next = json.getText();
                        default -> {}
                    }
                }
            }
        }
        return new Keys(keys, next);
    }

    /** {@return the non-empty databases, that is, the namespaces that {@code SELECT} maps to numbers} */
    List<Long> databases() throws IOException {
        List<Long> databases = new ArrayList<>();
        try (JsonParser json = Json.FACTORY.createParser(get("/api/v1/namespaces"))) {
            boolean inside = false;
            for (JsonToken token = json.nextToken(); token != null; token = json.nextToken()) {
                inside = token != JsonToken.END_ARRAY && (inside || token == JsonToken.START_ARRAY);
                if (inside && token == JsonToken.VALUE_STRING) {
                    String name = json.getText();
                    if (name.equals("default")) {
                        databases.add(0L);
                    } else if (name.matches("[1-9]\\d{0,8}")) {
                        databases.add(Long.valueOf(name));
                    }
                }
            }
        }
        return databases;
    }

    private byte[] get(String path) throws IOException {
        return request("GET", path, new ByteArrayInputStream(new byte[0]), 0, RETRY_TIMEOUT_NANOS);
    }

    /** {@return the namespace that {@code SELECT} maps to this number} */
    static String namespace(long database) {
        return database == 0 ? "default" : Long.toUnsignedString(database);
    }

    /** Retries a request until it succeeds or times out. A body that cannot be rewound is sent only once. */
    private byte[] request(String method, String path, InputStream body, long length, long retryNanos)
            throws IOException {
        long began = System.nanoTime();
        while (true) {
            boolean last = System.nanoTime() - began >= retryNanos || !body.markSupported();
            try {
                HttpURLConnection connection = open(method, path);
                if (!method.equals("GET")) {
                    connection.setDoOutput(true);
                    connection.setFixedLengthStreamingMode(length);
                }
                connect(connection);
                if (!method.equals("GET")) {
                    try (OutputStream out = connection.getOutputStream()) {
                        long unused = body.transferTo(out);
                    }
                }
                int status = connection.getResponseCode();
                try (InputStream in = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
                    // Drain the response so that the connection can be reused.
                    byte[] responseBody = in == null ? new byte[0] : in.readAllBytes();
                    if (status == 200) {
                        return responseBody;
                    }
                    if (last || (status != 409 && status != 429 && status != 503)) {
                        throw errorFor(status, responseBody);
                    }
                }
            } catch (RdbException e) {
                throw e;
            } catch (IOException e) {
                if (last) {
                    throw e;
                }
            }
            body.reset();
            pause();
        }
    }

    /** {@return an unsent request} */
    HttpURLConnection open(String method, String path) throws IOException {
        URL url = new URL(address.tls() ? "https" : "http", address.host(), address.port(), path);
        HttpURLConnection connection = (HttpURLConnection) url.openConnection();
        if (connection instanceof HttpsURLConnection secure) {
            secure.setSSLSocketFactory(tls);
        }
        connection.setConnectTimeout(CONNECT_TIMEOUT_MILLIS);
        connection.setReadTimeout(READ_TIMEOUT_MILLIS);
        connection.setInstanceFollowRedirects(false);
        connection.setRequestMethod(method);
        if (token != null) {
            connection.setRequestProperty("Authorization", "Bearer " + token);
        }
        return connection;
    }

    /** Connects. The error names the server, because an import also talks to Redis. */
    void connect(HttpURLConnection connection) throws ConnectException {
        try {
            connection.connect();
        } catch (IOException e) {
            throw unreachable(e);
        }
    }

    private ConnectException unreachable(IOException why) {
        ConnectException failure =
                new ConnectException("cannot reach a Stave server at " + address + " (" + reason(why) + ")");
        Throwable unused = failure.initCause(why);
        return failure;
    }

    /** {@return the exception for an error response} */
    CommandException errorFor(int status, byte[] responseBody) {
        String message = "";
        try (JsonParser json = Json.FACTORY.createParser(responseBody)) {
            while (json.nextToken() != null) {
                if (json.currentToken() == JsonToken.FIELD_NAME && "message".equals(json.currentName())) {
                    message = json.nextTextValue();
                }
            }
        } catch (IOException e) {
            // Not a Stave error response.
        }
        return new CommandException(
                ExitCode.FAILED,
                "the server at " + address + " rejected the request with " + status
                        + (message == null || message.isEmpty() ? ", and may not be a Stave server" : ": " + message)
                        + (status == 401 ? "; set STAVE_TOKEN to a token with the required permission" : ""));
    }

    private static void pause() {
        try {
            Thread.sleep(RETRY_DELAY_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CommandException(ExitCode.FAILED, "interrupted");
        }
    }

    /** Describes a failure, omitting the class name if there is a message. */
    static String reason(IOException e) {
        if (e instanceof UnknownHostException) {
            return "there is no such host";
        }
        if (e instanceof SSLHandshakeException && String.valueOf(e.getMessage()).contains("PKIX")) {
            return "its certificate is not trusted; pass it with --ca";
        }
        if (e instanceof SSLException && String.valueOf(e.getMessage()).contains("unrecognized SSL message")) {
            return "it does not use TLS; start the address with http://";
        }
        return e.getMessage() == null ? e.toString() : e.getMessage();
    }
}
