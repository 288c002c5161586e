package io.stave.server.http.routes;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import com.fasterxml.jackson.core.io.JsonEOFException;
import io.stave.cli.common.Json;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.RequestTarget;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction.Requirement;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The operations of a batch request, and the parser of their JSON encoding:
 *
 * <pre>
 * {"operations": [
 *   {"op": "put", "key": "a", "value": "text", "ttl": "30s", "if": "absent"},
 *   {"op": "put", "key": "b", "value": "AAEC", "encoding": "base64", "content_type": "image/png"},
 *   {"op": "delete", "key64": "_w", "if": 17},
 *   {"op": "check", "key": "c", "if": "present"}]}
 * </pre>
 *
 * <p>All conditions are evaluated before the first operation is applied.
 */
public final class BatchOperations {

    public static final int MAX_OPERATIONS = 10_000;
    private static final int DECODE_BUFFER_CHARS = 8 << 10;

    /** Memory cost of an operation with its result and response, excluding key and value. */
    private static final long OVERHEAD = 500;

    public enum Kind {
        PUT,
        DELETE,
        CHECK
    }

    /** One operation of the batch. */
    public record Operation(Kind kind, NamespacedKey key) {}

    private final Namespace namespace;
    private final List<Operation> operations = new ArrayList<>();
    private final List<Command> commands = new ArrayList<>();
    private final List<Requirement> requirements = new ArrayList<>();

    /** For each requirement, the index of its operation. */
    private final List<Integer> places = new ArrayList<>();

    public BatchOperations(Namespace namespace) {
        this.namespace = namespace;
    }

    static BatchOperations parse(Namespace namespace, byte[] body) {
        BatchOperations batch = new BatchOperations(namespace);
        requireUtf8(body);
        try (JsonParser json = Json.FACTORY.createParser(body)) {
            boolean wrapped = json.nextToken() == JsonToken.START_OBJECT;
            if (wrapped) {
                if (!"operations".equals(json.nextFieldName())) {
                    throw malformed();
                }
                json.nextToken();
            }
            if (json.currentToken() != JsonToken.START_ARRAY) {
                throw malformed();
            }
            while (json.nextToken() != JsonToken.END_ARRAY) {
                batch.add(json);
            }
            if ((wrapped && json.nextToken() != JsonToken.END_OBJECT) || json.nextToken() != null) {
                throw malformed();
            }
            return batch;
        } catch (StreamConstraintsException e) {
            throw batch.invalidOperation(
                    "a number or field name is too long; write numbers of over 1,000 digits as strings");
        } catch (JsonProcessingException e) {
            // Jackson's own message is meant for programmers: it mentions parser features.
            throw HttpException.invalid("this is not JSON: it "
                    + (e instanceof JsonEOFException ? "ends too early" : "cannot be read") + ", in line "
                    + e.getLocation().getLineNr() + ", column "
                    + e.getLocation().getColumnNr());
        } catch (IOException e) {
            throw new IllegalStateException(e); // impossible for in-memory input
        }
    }

    /** Rejects invalid UTF-8, which a lenient parser might decode to a different key. */
    private static void requireUtf8(byte[] body) {
        CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
        ByteBuffer in = ByteBuffer.wrap(body);
        CharBuffer out = CharBuffer.allocate(DECODE_BUFFER_CHARS);
        CoderResult result = decoder.decode(in, out, true);
        while (result.isOverflow()) {
            result = decoder.decode(in, out.clear(), true);
        }
        if (result.isError()) {
            throw HttpException.invalid("JSON must be UTF-8, but byte " + (in.position() + 1) + " is invalid");
        }
    }

    private static HttpException malformed() {
        return HttpException.invalid(
                "a batch must look like {\"operations\": [{\"op\": \"put\", \"key\": \"a\", \"value\": \"text\"}, …]}");
    }

    private void add(JsonParser json) throws IOException {
        if (json.currentToken() != JsonToken.START_OBJECT) {
            throw malformed();
        }
        Fields fields = new Fields();
        while (json.nextToken() == JsonToken.FIELD_NAME) {
            String name = json.currentName();
            JsonToken value = json.nextToken();
            if (!value.isScalarValue() || value == JsonToken.VALUE_NULL) {
                throw invalidOperation("'" + name + "' must be a string or a number");
            }
            fields.set(
                    requireValidSurrogates("a name", name), requireValidSurrogates("'" + name + "'", json.getText()));
        }
        fields.finish();
    }

    /** {@return the text, if it has no unpaired surrogate} JSON can express those, but UTF-8 cannot. */
    private String requireValidSurrogates(String where, String text) {
        for (int i = 0; i < text.length(); i++) {
            if (Character.isSurrogate(text.charAt(i))) {
                if (!Character.isSurrogatePair(text.charAt(i), i + 1 < text.length() ? text.charAt(i + 1) : 0)) {
                    throw invalidOperation(String.format(
                            "character %d of %s is an unpaired surrogate, \\u%04x; the string may have been truncated",
                            text.codePointCount(0, i) + 1, where, (int) text.charAt(i)));
                }
                i++;
            }
        }
        return text;
    }

    public static HttpException tooManyOperations() {
        return new HttpException(413, "BATCH_TOO_LONG", "batch exceeds " + MAX_OPERATIONS + " operations; split it");
    }

    /** Adds an operation; a check has no command. */
    public void add(Kind kind, NamespacedKey key, Condition condition, @Nullable Command command) {
        if (operations.size() == MAX_OPERATIONS) {
            throw tooManyOperations();
        }
        if (condition != Condition.NONE) {
            requirements.add(new Requirement(key, condition));
            places.add(operations.size());
        } else if (command == null) {
            throw invalidOperation("a check requires a condition");
        }
        if (command != null) {
            commands.add(command);
        }
        operations.add(new Operation(kind, key));
    }

    private HttpException invalidOperation(String what) {
        return HttpException.invalid("operation " + (operations.size() + 1) + " of the batch: " + what);
    }

    /** The JSON fields of one operation. */
    private final class Fields {
        private @Nullable String op;
        private byte @Nullable [] key;
        private @Nullable String value;
        private @Nullable String type;
        private boolean base64;
        private @Nullable String contentType;
        private @Nullable String contentEncoding;
        private @Nullable String ttl;
        private Condition condition = Condition.NONE;

        void set(String name, String text) {
            switch (name) {
                case "op" -> op = text;
                case "key", "key64" -> {
                    if (key != null) {
                        throw invalidOperation("it has two keys");
                    }
                    key = name.equals("key") ? text.getBytes(StandardCharsets.UTF_8) : RequestTarget.base64(name, text);
                }
                case "value" -> value = text;
                case "encoding" -> {
                    if (!text.equals("base64")) {
                        throw invalidOperation("'encoding' must be base64, or omitted for text");
                    }
                    base64 = true;
                }
                case "type" -> type = text;
                case "content_type" -> contentType = text;
                case "content_encoding" -> contentEncoding = text;
                case "ttl" -> ttl = text;
                case "if" -> condition = condition(text);
                default ->
                    throw invalidOperation(
                            "unknown field '" + name
                                    + "'; allowed: op, key, key64, value, encoding, type, content_type, content_encoding, ttl, if");
            }
        }

        private Condition condition(String text) {
            return switch (text) {
                case "absent" -> Condition.ABSENT;
                case "present" -> Condition.PRESENT;
                default -> {
                    try {
                        yield Condition.version(Long.parseLong(text));
                    } catch (IllegalArgumentException e) {
                        throw invalidOperation("'if' must be absent, present, or a version");
                    }
                }
            };
        }

        void finish() {
            Kind kind = kind();
            if (key == null) {
                throw invalidOperation("it has no 'key'");
            }
            if (kind != Kind.PUT
                    && (value != null
                            || type != null
                            || contentType != null
                            || contentEncoding != null
                            || ttl != null)) {
                throw invalidOperation("only a put has a value, a content type or encoding, or a ttl");
            }
            NamespacedKey place = NamespacedKey.of(namespace, key);
            add(
                    kind,
                    place,
                    condition,
                    switch (kind) {
                        case PUT -> put(place);
                        case DELETE -> new Command.Delete(place);
                        case CHECK -> null;
                    });
        }

        private Kind kind() {
            for (Kind kind : Kind.values()) {
                if (kind.name().equalsIgnoreCase(op)) {
                    return kind;
                }
            }
            throw invalidOperation("'op' must be put, delete or check"
                    + (op == null ? "" : ", not '" + op.toLowerCase(Locale.ROOT) + "'"));
        }

        private Command put(NamespacedKey place) {
            if (value == null) {
                throw invalidOperation("a put requires a 'value'");
            }
            String kept = Representation.encode(contentType, contentEncoding);
            byte[] bytes = base64 ? RequestTarget.base64("value", value) : value.getBytes(StandardCharsets.UTF_8);
            long expiry = KeyWriteHandler.expiry(ttl);
            return HashJson.isHashType(type)
                    ? new Command.Put(place, HashJson.parse(bytes), expiry)
                    : new Command.Put(place, bytes, kept, expiry, Condition.NONE, false);
        }
    }

    /** Reserves the per-operation overhead, which the reservation for the body does not cover. */
    public void takeMemory(Exchange exchange) {
        if (!exchange.memory().tryReserve(OVERHEAD * operations.size())) {
            throw MemoryQueue.outOfMemory();
        }
    }

    public List<Operation> operations() {
        return operations;
    }

    public List<Command> commands() {
        return commands;
    }

    public List<Requirement> requirements() {
        return requirements;
    }

    /** The error response for a failed requirement. */
    public HttpException failed(int requirement) {
        return new HttpException(
                        412,
                        "PRECONDITION_FAILED",
                        "the condition of operation " + (places.get(requirement) + 1)
                                + " does not hold; the batch was not applied")
                .about(requirements.get(requirement).key().bytes());
    }
}
