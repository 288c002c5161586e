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
import io.stave.server.service.Key;
import io.stave.server.service.Namespace;
import io.stave.server.service.Transaction.Requirement;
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
 * Operations that take effect together, as they are written in JSON:
 *
 * <pre>
 * {"operations": [
 *   {"op": "put", "key": "a", "value": "text", "ttl": "30s", "if": "absent"},
 *   {"op": "put", "key": "b", "value": "AAEC", "encoding": "base64", "content_type": "image/png"},
 *   {"op": "delete", "key64": "_w", "if": 17},
 *   {"op": "check", "key": "c", "if": "present"}]}
 * </pre>
 *
 * <p>All conditions are judged before the first operation.
 */
public final class Operations {

    public static final int MOST_OPERATIONS = 10_000;
    private static final int DECODED_TOGETHER = 8 << 10;

    /** What an operation takes beside its key and value, with its result and what is answered. */
    private static final long OVERHEAD = 500;

    /** What an operation does. */
    public enum Kind {
        PUT,
        DELETE,
        CHECK
    }

    /** An operation, and where its command is if it has one. */
    public record Operation(Kind kind, Key key) {}

    private final Namespace namespace;
    private final List<Operation> operations = new ArrayList<>();
    private final List<Command> commands = new ArrayList<>();
    private final List<Requirement> requirements = new ArrayList<>();

    /** For each requirement, the place of its operation. */
    private final List<Integer> places = new ArrayList<>();

    /** A batch without operations yet. */
    public Operations(Namespace namespace) {
        this.namespace = namespace;
    }

    /** Reads a batch. */
    static Operations parse(Namespace namespace, byte[] body) {
        Operations batch = new Operations(namespace);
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
            if (wrapped && json.nextToken() != JsonToken.END_OBJECT || json.nextToken() != null) {
                throw malformed();
            }
            return batch;
        } catch (StreamConstraintsException e) {
            throw batch.wrong(
                    "a number or a name in it is too long; a number of over 1,000 digits is written as text, in quotes");
        } catch (JsonProcessingException e) {
            // The parser's own words are for programmers: they name its switches.
            throw HttpException.invalid("this is not JSON: it "
                    + (e instanceof JsonEOFException ? "ends too early" : "cannot be read") + ", in line "
                    + e.getLocation().getLineNr() + ", column "
                    + e.getLocation().getColumnNr());
        } catch (IOException e) {
            throw new IllegalStateException(e); // it reads from memory
        }
    }

    /** Refuses other bytes: a parser that makes characters of them might make those of another key. */
    private static void requireUtf8(byte[] body) {
        CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
        ByteBuffer in = ByteBuffer.wrap(body);
        CharBuffer out = CharBuffer.allocate(DECODED_TOGETHER);
        CoderResult result = decoder.decode(in, out, true);
        while (result.isOverflow()) {
            result = decoder.decode(in, out.clear(), true);
        }
        if (result.isError()) {
            throw HttpException.invalid("JSON is written in UTF-8, which byte " + (in.position() + 1) + " is not");
        }
    }

    private static HttpException malformed() {
        return HttpException.invalid(
                "a batch is {\"operations\": [{\"op\": \"put\", \"key\": \"a\", \"value\": \"text\"}, …]}");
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
                throw wrong("'" + name + "' is a text or a number");
            }
            fields.set(whole("a name", name), whole("'" + name + "'", json.getText()));
        }
        fields.finish();
    }

    /** {@return a text, if no character of it is only half there: JSON can write that, and bytes cannot} */
    private String whole(String where, String text) {
        for (int i = 0; i < text.length(); i++) {
            if (Character.isSurrogate(text.charAt(i))) {
                if (!Character.isSurrogatePair(text.charAt(i), i + 1 < text.length() ? text.charAt(i + 1) : 0)) {
                    throw wrong(String.format(
                            "character %d of %s is only half of one, \\u%04x; a text may have been cut off within it",
                            text.codePointCount(0, i) + 1, where, (int) text.charAt(i)));
                }
                i++;
            }
        }
        return text;
    }

    public static HttpException tooManyOperations() {
        return new HttpException(
                413, "BATCH_TOO_LONG", "a batch has at most " + MOST_OPERATIONS + " operations; send several");
    }

    /** Adds an operation; a check has no command. */
    public void add(Kind kind, Key key, Condition condition, @Nullable Command command) {
        if (operations.size() == MOST_OPERATIONS) {
            throw tooManyOperations();
        }
        if (condition != Condition.NONE) {
            requirements.add(new Requirement(key, condition));
            places.add(operations.size());
        } else if (command == null) {
            throw wrong("a check has a condition");
        }
        if (command != null) {
            commands.add(command);
        }
        operations.add(new Operation(kind, key));
    }

    private HttpException wrong(String what) {
        return HttpException.invalid("operation " + (operations.size() + 1) + " of the batch: " + what);
    }

    /** What is written of one operation. */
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
                        throw wrong("it has two keys");
                    }
                    key = name.equals("key") ? text.getBytes(StandardCharsets.UTF_8) : RequestTarget.base64(name, text);
                }
                case "value" -> value = text;
                case "encoding" -> {
                    if (!text.equals("base64")) {
                        throw wrong("'encoding' is base64, or left out for text");
                    }
                    base64 = true;
                }
                case "type" -> type = text;
                case "content_type" -> contentType = text;
                case "content_encoding" -> contentEncoding = text;
                case "ttl" -> ttl = text;
                case "if" -> condition = condition(text);
                default ->
                    throw wrong("there is no field '" + name
                            + "', but op, key, key64, value, encoding, type, content_type, content_encoding, ttl, if");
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
                        throw wrong("'if' is absent, present, or a version");
                    }
                }
            };
        }

        void finish() {
            Kind kind = kind();
            if (key == null) {
                throw wrong("it has no 'key'");
            }
            if (kind != Kind.PUT
                    && (value != null
                            || type != null
                            || contentType != null
                            || contentEncoding != null
                            || ttl != null)) {
                throw wrong("only a put has a value, a content type or encoding, or a ttl");
            }
            Key place = Key.of(namespace, key);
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
            throw wrong(
                    "'op' is put, delete or check" + (op == null ? "" : ", not '" + op.toLowerCase(Locale.ROOT) + "'"));
        }

        private Command put(Key place) {
            if (value == null) {
                throw wrong("a put has a 'value'");
            }
            String kept = Representation.kept(contentType, contentEncoding);
            byte[] bytes = base64 ? RequestTarget.base64("value", value) : value.getBytes(StandardCharsets.UTF_8);
            long expiry = ValueWriter.expiry(ttl);
            return HashJson.isNamed(type)
                    ? new Command.Put(place, HashJson.parse(bytes), expiry)
                    : new Command.Put(place, bytes, kept, expiry, Condition.NONE, false);
        }
    }

    /** Takes what many short operations need beyond what their text did. */
    public void takeMemory(Exchange exchange) {
        if (!exchange.memory().take(OVERHEAD * operations.size())) {
            throw MemoryQueue.tooLittle();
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

    /** What to answer if a requirement did not hold. */
    public HttpException failed(int requirement) {
        return new HttpException(
                        412,
                        "PRECONDITION_FAILED",
                        "the condition of operation " + (places.get(requirement) + 1)
                                + " does not hold; nothing of the batch was done")
                .about(requirements.get(requirement).key().bytes());
    }
}
