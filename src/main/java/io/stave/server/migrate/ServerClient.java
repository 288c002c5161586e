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

/** Speaks to a Stave server over HTTP, alone or in a cluster, whose nodes all take writes. */
final class ServerClient {

    private static final int CONNECT_MILLIS = 10_000;
    private static final int ANSWER_MILLIS = 120_000;

    /** How long a server may refuse what it is asked, or not answer: a cluster may be looking for a leader. */
    private static final long PATIENCE_NANOS = 60_000_000_000L;

    private static final int PAUSE_MILLIS = 200;

    /** What a header can hold. Whatever else somebody gives must not come into a message. */
    private static final Pattern TOKEN = Pattern.compile("[!-~]+");

    private final Address address;
    private final @Nullable String token;
    private final SSLSocketFactory tls;

    ServerClient(Address address, @Nullable String token, SSLSocketFactory tls) {
        if (token != null && !TOKEN.matcher(token).matches()) {
            throw new CommandException(
                    ExitCode.USAGE, "the token has characters that are in no token: copy it once more, as a whole");
        }
        this.address = address;
        this.token = token;
        this.tls = tls;
    }

    /** Fails if there is no server, or none that answers. */
    void check() {
        try {
            byte[] unused = ask("GET", "/api/v1/namespaces", InputStream.nullInputStream(), 0, 0);
        } catch (IOException e) {
            IOException cause = e instanceof ConnectException ? e : unanswered(e);
            throw new CommandException(
                    ExitCode.FAILED,
                    cause.getMessage() + ": start one with 'stave serve', or say with --to where it is");
        }
    }

    /** Carries out operations, each by itself. Asked again if need be, for it makes no difference how often. */
    void batch(long database, byte[] operations) throws IOException {
        byte[] unused = ask(
                "POST",
                "/api/v1/batch?atomic=false&namespace=" + namespace(database),
                new ByteArrayInputStream(operations),
                operations.length,
                PATIENCE_NANOS);
    }

    /** Puts one value, of any length. */
    void put(long database, byte[] key, @Nullable String type, @Nullable String ttl, long length, InputStream value)
            throws IOException {
        byte[] unused = ask(
                "PUT",
                "/kv/?namespace=" + namespace(database) + "&key64="
                        + Base64.getUrlEncoder().withoutPadding().encodeToString(key)
                        + (type == null ? "" : "&type=" + type)
                        + (ttl == null ? "" : "&ttl=" + ttl),
                value,
                length,
                PATIENCE_NANOS);
    }

    /** Some keys in the order of their bytes, and what to ask for more with; null if these are the last. */
    record Keys(List<byte[]> keys, @Nullable String cursor) {}

    /** {@return the keys of a database behind a cursor, or the first ones if that is null} */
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

    /** {@return the databases that have keys: the namespaces that {@code SELECT} chooses with a number} */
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
        return ask("GET", path, new ByteArrayInputStream(new byte[0]), 0, PATIENCE_NANOS);
    }

    /** {@return the namespace that {@code SELECT} chooses with this number} */
    static String namespace(long database) {
        return database == 0 ? "default" : Long.toUnsignedString(database);
    }

    /** Sends a request until it succeeds or time is up; a body that cannot be read again is sent once. */
    private byte[] ask(String method, String path, InputStream body, long length, long patience) throws IOException {
        long began = System.nanoTime();
        while (true) {
            boolean last = System.nanoTime() - began >= patience || !body.markSupported();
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
                    // To its end, so that the connection is used again.
                    byte[] answer = in == null ? new byte[0] : in.readAllBytes();
                    if (status == 200) {
                        return answer;
                    }
                    if (last || status != 409 && status != 429 && status != 503) {
                        throw refusal(status, answer);
                    }
                }
            } catch (DumpException e) {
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

    /** {@return a request that is not sent yet} */
    HttpURLConnection open(String method, String path) throws IOException {
        URL url = new URL(address.tls() ? "https" : "http", address.host(), address.port(), path);
        HttpURLConnection connection = (HttpURLConnection) url.openConnection();
        if (connection instanceof HttpsURLConnection secure) {
            secure.setSSLSocketFactory(tls);
        }
        connection.setConnectTimeout(CONNECT_MILLIS);
        connection.setReadTimeout(ANSWER_MILLIS);
        connection.setInstanceFollowRedirects(false);
        connection.setRequestMethod(method);
        if (token != null) {
            connection.setRequestProperty("Authorization", "Bearer " + token);
        }
        return connection;
    }

    /** Fails with the name of the server, for the import speaks to Redis too. */
    void connect(HttpURLConnection connection) throws ConnectException {
        try {
            connection.connect();
        } catch (IOException e) {
            throw unanswered(e);
        }
    }

    private ConnectException unanswered(IOException why) {
        ConnectException failure =
                new ConnectException("no Stave server answers at " + address + " (" + reason(why) + ")");
        Throwable unused = failure.initCause(why);
        return failure;
    }

    /** {@return what an answer that is no success says} */
    CommandException refusal(int status, byte[] answer) {
        String message = "";
        try (JsonParser json = Json.FACTORY.createParser(answer)) {
            while (json.nextToken() != null) {
                if (json.currentToken() == JsonToken.FIELD_NAME && "message".equals(json.currentName())) {
                    message = json.nextTextValue();
                }
            }
        } catch (IOException e) {
            // It is no answer of Stave.
        }
        return new CommandException(
                ExitCode.FAILED,
                "the server at " + address + " refuses with " + status
                        + (message == null || message.isEmpty() ? ", and may be no Stave server" : ": " + message)
                        + (status == 401 ? "; put a token that may do this into the variable STAVE_TOKEN" : ""));
    }

    private static void pause() {
        try {
            Thread.sleep(PAUSE_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CommandException(ExitCode.FAILED, "interrupted");
        }
    }

    /** What went wrong, without the name of a class if it says enough. */
    static String reason(IOException e) {
        if (e instanceof UnknownHostException) {
            return "there is no such host";
        }
        if (e instanceof SSLHandshakeException && String.valueOf(e.getMessage()).contains("PKIX")) {
            return "Java does not know its certificate; name that with --ca";
        }
        if (e instanceof SSLException && String.valueOf(e.getMessage()).contains("unrecognized SSL message")) {
            return "it has no TLS; without it an address begins with http://";
        }
        return e.getMessage() == null ? e.toString() : e.getMessage();
    }
}
