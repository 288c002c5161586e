package io.stave.server.migrate;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.stave.cli.common.Json;
import io.stave.server.http.routes.Representation;
import io.stave.server.service.Hash;
import io.stave.server.service.Namespace;
import io.stave.server.service.Value;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The HTTP client with which a {@link Follower} reads keys and changes from its source: the Stave server or cluster
 * that it replicates into a local store. Requests are not retried: an {@link IOException} signals a transient failure,
 * and a {@link io.stave.cli.common.CommandException} a permanent one.
 */
final class SourceServer {

    private static final int READ_TIMEOUT_MILLIS = 30_000;
    private static final int TOO_MANY_REQUESTS = 429;
    private static final int MIN_SERVER_ERROR = 500;

    private final ServerClient server;

    SourceServer(ServerClient server) {
        this.server = server;
    }

    /**
     * A key as reported by the server.
     *
     * @param valueVersion the version of the value, which may be newer than the change
     * @param bytes the value in its type's encoding; null if not included
     * @param length the length of a value too large to include; otherwise -1
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Entry(
            byte[] key,
            long version,
            long valueVersion,
            boolean deleted,
            Value.Type type,
            byte @Nullable [] bytes,
            long length,
            @Nullable String contentType,
            long expiry) {}

    /**
     * A page of keys or changes.
     *
     * @param cursor where to continue; null after the last key
     * @param changes the change cursor for writes that the listing may miss
     * @param more whether more changes are already available
     * @param lagging whether the node may lack changes that the cluster has acknowledged
     */
    record Page(
            List<Entry> entries,
            @Nullable String cursor,
            @Nullable String changes,
            boolean more,
            boolean lagging) {}

    /** {@return the non-empty namespaces that the token may read} */
    List<Namespace> namespaces() throws IOException {
        List<Namespace> found = new ArrayList<>();
        try (JsonParser json = Json.FACTORY.createParser(fetch("/api/v1/namespaces"))) {
            boolean inside = false;
            for (JsonToken token = json.nextToken(); token != null; token = json.nextToken()) {
                inside = token != JsonToken.END_ARRAY && (inside || token == JsonToken.START_ARRAY);
                if (inside && token == JsonToken.VALUE_STRING) {
                    found.add(Namespace.of(json.getText()));
                }
            }
        }
        return found;
    }

    /** {@return the first page of keys and values, or the page after a cursor} */
    Page list(Namespace namespace, @Nullable String cursor, int limit) throws IOException {
        return page(fetch("/api/v1/keys?values=true&limit=" + limit + "&namespace=" + namespace
                + (cursor == null ? "&changes=true" : "&cursor=" + cursor)));
    }

    /** {@return the changes after a cursor, as soon as there are any, or null if the cursor is rejected} */
    @Nullable
    Page changes(Namespace namespace, String after, int limit, long waitMillis) throws IOException {
        HttpURLConnection connection = send("/api/v1/changes?values=true&limit=" + limit + "&namespace=" + namespace
                + "&after=" + after + (waitMillis == 0 ? "" : "&wait=" + waitMillis + "ms"));
        if (connection.getResponseCode() == HttpURLConnection.HTTP_GONE) {
            read(connection.getErrorStream());
            return null;
        }
        return page(fetch(connection));
    }

    /** {@return whether the server can continue from a cursor} */
    boolean accepts(Namespace namespace, String cursor) throws IOException {
        HttpURLConnection connection = send("/api/v1/changes?limit=1&namespace=" + namespace + "&after=" + cursor);
        if (connection.getResponseCode() == HttpURLConnection.HTTP_GONE) {
            read(connection.getErrorStream());
            return false;
        }
        byte[] unused = fetch(connection);
        return true;
    }

    /** {@return a cursor for the current state} */
    String currentCursor(Namespace namespace) throws IOException {
        return String.valueOf(
                page(fetch("/api/v1/changes?namespace=" + namespace)).cursor());
    }

    /** {@return a value of up to 1 MiB, or null if it is now missing or larger} */
    @Nullable
    Entry get(Namespace namespace, byte[] key) throws IOException {
        HttpURLConnection connection = send("/api/v1/keys?namespace=" + namespace + "&key64=" + base64(key));
        int status = connection.getResponseCode();
        if (status == HttpURLConnection.HTTP_NOT_FOUND || status == HttpURLConnection.HTTP_NOT_ACCEPTABLE) {
            read(connection.getErrorStream());
            return null;
        }
        try (JsonParser json = Json.FACTORY.createParser(fetch(connection))) {
            JsonToken unused = json.nextToken();
            return entry(json);
        }
    }

    /** Receives the chunks of a large value. All but the last have {@link Value#CHUNK_LENGTH} bytes. */
    interface ChunkConsumer {
        void add(byte[] piece);
    }

    /**
     * Downloads a large value, resuming if the connection drops.
     *
     * @return false if the key no longer has this value
     */
    boolean read(Namespace namespace, Entry wanted, ChunkConsumer pieces) throws IOException {
        byte[] piece = new byte[Value.CHUNK_LENGTH];
        int filled = 0;
        long position = 0;
        while (position < wanted.length) {
            long before = position;
            try {
                HttpURLConnection connection =
                        server.open("GET", "/kv/?namespace=" + namespace + "&key64=" + base64(wanted.key));
                connection.setReadTimeout(READ_TIMEOUT_MILLIS);
                connection.setRequestProperty("If-Match", "\"" + wanted.valueVersion + "\"");
                connection.setRequestProperty("Range", "bytes=" + position + "-");
                server.connect(connection);
                int status = connection.getResponseCode();
                if (status == HttpURLConnection.HTTP_NOT_FOUND || status == HttpURLConnection.HTTP_PRECON_FAILED) {
                    read(connection.getErrorStream());
                    return false;
                }
                requireSuccess(connection);
                if (status != HttpURLConnection.HTTP_PARTIAL) {
                    throw new IOException("the server does not support ranges, and may not be a Stave server");
                }
                try (InputStream in = connection.getInputStream()) {
                    int count = in.read(piece, filled, piece.length - filled);
                    while (count > 0) {
                        filled += count;
                        position += count;
                        if (filled == piece.length || position == wanted.length) {
                            pieces.add(Arrays.copyOf(piece, filled));
                            filled = 0;
                        }
                        count = in.read(piece, filled, piece.length - filled);
                    }
                }
            } catch (IOException e) {
                if (position == before) {
                    throw e;
                }
            }
            if (position == before) {
                throw new IOException("the server's response was truncated");
            }
        }
        return true;
    }

    private static String base64(byte[] key) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(key);
    }

    private HttpURLConnection send(String path) throws IOException {
        HttpURLConnection connection = server.open("GET", path);
        connection.setReadTimeout(READ_TIMEOUT_MILLIS);
        server.connect(connection);
        return connection;
    }

    private byte[] fetch(String path) throws IOException {
        return fetch(send(path));
    }

    private byte[] fetch(HttpURLConnection connection) throws IOException {
        requireSuccess(connection);
        return read(connection.getInputStream());
    }

    private void requireSuccess(HttpURLConnection connection) throws IOException {
        int status = connection.getResponseCode();
        if (status >= HttpURLConnection.HTTP_BAD_REQUEST) {
            RuntimeException refusal = server.errorFor(status, read(connection.getErrorStream()));
            if (status >= MIN_SERVER_ERROR || status == TOO_MANY_REQUESTS) {
                throw new IOException(refusal.getMessage());
            }
            throw refusal;
        }
    }

    /** Drains the response so that the connection can be reused. */
    private static byte[] read(@Nullable InputStream responseBody) throws IOException {
        if (responseBody == null) {
            return new byte[0];
        }
        try (responseBody) {
            return responseBody.readAllBytes();
        }
    }

    private static Page page(byte[] responseBody) throws IOException {
        List<Entry> entries = new ArrayList<>();
        String cursor = null;
        String changes = null;
        boolean more = false;
        boolean lagging = false;
        try (JsonParser json = Json.FACTORY.createParser(responseBody)) {
            JsonToken unused = json.nextToken();
            while (json.nextToken() == JsonToken.FIELD_NAME) {
                String name = json.currentName();
                if (json.nextToken() == JsonToken.START_ARRAY) {
                    while (json.nextToken() == JsonToken.START_OBJECT) {
                        entries.add(entry(json));
                    }
                } else {
                    switch (name) {
                        case "cursor" -> cursor = json.getText();
                        case "changes" -> changes = json.getText();
                        case "lag_millis" -> lagging = json.getLongValue() > 0;
                        case "more" -> more = json.getBooleanValue();
                        default -> json.skipChildren();
                    }
                }
            }
        }
        return new Page(entries, cursor, changes, more, lagging);
    }

    /** Parses the rest of an open JSON object. */
    private static Entry entry(JsonParser json) throws IOException {
        byte[] key = {};
        long version = 0;
        long valueVersion = 0;
        boolean deleted = false;
        byte[] bytes = null;
        long length = -1;
        List<Hash.Field> fields = null;
        String contentType = null;
        String contentEncoding = null;
        long expiry = Value.NEVER;
        while (json.nextToken() == JsonToken.FIELD_NAME) {
            String name = json.currentName();
            JsonToken unused = json.nextToken();
            switch (name) {
                case "key" -> key = json.getText().getBytes(StandardCharsets.UTF_8);
                case "key64" -> key = Base64.getUrlDecoder().decode(json.getText());
                case "version" -> version = json.getLongValue();
                case "value_version" -> valueVersion = json.getLongValue();
                case "deleted" -> deleted = json.getBooleanValue();
                case "value" -> bytes = json.getBinaryValue();
                case "length" -> length = json.getLongValue();
                case "fields", "fields64" -> {
                    fields = fields == null ? new ArrayList<>() : fields;
                    addFields(json, name.equals("fields64"), fields);
                }
                case "content_type" -> contentType = json.getText();
                case "content_encoding" -> contentEncoding = json.getText();
                case "expires" -> expiry = Instant.parse(json.getText()).toEpochMilli();
                default -> json.skipChildren();
            }
        }
        return new Entry(
                key,
                version,
                valueVersion == 0 ? version : valueVersion,
                deleted,
                fields == null ? Value.Type.STRING : Value.Type.HASH,
                fields == null ? bytes : Hash.of(fields).bytes(),
                length,
                Representation.encode(contentType, contentEncoding),
                expiry);
    }

    private static void addFields(JsonParser json, boolean base64, List<Hash.Field> into) throws IOException {
        while (json.nextToken() == JsonToken.FIELD_NAME) {
            String name = json.currentName();
            String value = json.nextTextValue();
            into.add(
                    base64
                            ? new Hash.Field(
                                    Base64.getUrlDecoder().decode(name),
                                    Base64.getUrlDecoder().decode(value))
                            : new Hash.Field(
                                    name.getBytes(StandardCharsets.UTF_8), value.getBytes(StandardCharsets.UTF_8)));
        }
    }
}
