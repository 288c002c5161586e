package io.stave.server.http.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.ResponseJson;
import io.stave.server.service.Hash;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * The JSON encoding of hashes for HTTP and gRPC clients: {@code {"type": "hash", "fields": {"name": "lamp"}}}. Fields
 * with a binary name or value go under {@code fields64} instead, with both in base64.
 */
public final class HashJson {

    /** The type name in the API. */
    public static final String TYPE = "hash";

    private static final String CONTENT_TYPE = "application/vnd.stave.hash+json";

    /** Heap cost per byte while the JSON is built, allowing for short fields and heavily escaped text. */
    private static final long MEMORY_FACTOR = 8;

    private static final Base64.Encoder BASE64 = Base64.getUrlEncoder().withoutPadding();

    private HashJson() {}

    /** {@return the value as sent to clients: a hash as JSON, anything else unchanged} */
    public static Value render(Value value) {
        if (value.type() != Value.Type.HASH || value.isChunked()) {
            return value;
        }
        byte[] json = ResponseJson.write(fields -> write(fields, Hash.of(value)));
        return Value.of(json, CONTENT_TYPE, value.written(), value.expiry(), value.version());
    }

    /** {@return the memory needed to send a value, given the cost per byte of a string} */
    public static long memory(Value value, long factor) {
        return value.bytes().length * (value.type() == Value.Type.HASH ? Math.max(factor, MEMORY_FACTOR) : factor);
    }

    /** Writes the fields of a hash into an open JSON object. */
    static void write(JsonGenerator json, Hash hash) throws IOException {
        json.writeStringField("type", TYPE);
        json.writeObjectFieldStart("fields");
        boolean isText = true;
        for (Hash.Cursor fields = hash.fields(); fields.next(); ) {
            String name = text(fields.name());
            String value = text(fields.value());
            if (name != null && value != null) {
                json.writeStringField(name, value);
            } else {
                isText = false;
            }
        }
        json.writeEndObject();
        if (isText) {
            return;
        }
        json.writeObjectFieldStart("fields64");
        for (Hash.Cursor fields = hash.fields(); fields.next(); ) {
            if (text(fields.name()) == null || text(fields.value()) == null) {
                json.writeStringField(BASE64.encodeToString(fields.name()), BASE64.encodeToString(fields.value()));
            }
        }
        json.writeEndObject();
    }

    /** {@return the bytes as text, or null if they are not UTF-8 or contain control characters} */
    private static @Nullable String text(byte[] bytes) {
        for (byte character : bytes) {
            if (character >= 0 && character < ' ' && character != '\n' && character != '\r' && character != '\t') {
                return null;
            }
        }
        String text = new String(bytes, StandardCharsets.UTF_8);
        return Arrays.equals(text.getBytes(StandardCharsets.UTF_8), bytes) ? text : null;
    }

    /**
     * Whether a put's {@code type} denotes a hash.
     *
     * @param type null if not specified
     */
    static boolean isHashType(@Nullable String type) {
        if (type != null && !type.equals(TYPE) && !type.equals("string")) {
            throw HttpException.invalid("'type' must be string or hash");
        }
        return TYPE.equals(type);
    }

    /** Parses a hash in the encoding of {@link Hash}, as sent by {@code stave import}. */
    static Hash parse(byte[] bytes) {
        try {
            return Hash.parse(bytes);
        } catch (IllegalArgumentException e) {
            throw HttpException.invalid("the value is not a valid hash: " + e.getMessage());
        }
    }
}
