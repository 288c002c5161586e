package io.stave.server.http.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.server.http.exchange.AnswerJson;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.service.Hash;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Type;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * Hashes, as clients of HTTP and gRPC see them: {@code {"type": "hash", "fields": {"name": "lamp"}}}. Fields whose name
 * or value is no text are under {@code fields64} instead, both in base64.
 */
public final class HashJson {

    /** What they are called. */
    public static final String TYPE = "hash";

    /** What HTTP calls that JSON. */
    private static final String CONTENT_TYPE = "application/vnd.stave.hash+json";

    /** So much memory the JSON takes for each byte, as it grows: there are short fields, and texts full of quotes. */
    private static final long MEMORY_FACTOR = 8;

    private static final Base64.Encoder BASE64 = Base64.getUrlEncoder().withoutPadding();

    private HashJson() {}

    /** {@return a value as its bytes are sent: itself, or the JSON of a hash} */
    public static Value shown(Value value) {
        if (value.type() != Type.HASH || value.isLong()) {
            return value;
        }
        byte[] json = AnswerJson.write(fields -> write(fields, Hash.of(value)));
        return Value.of(json, CONTENT_TYPE, value.written(), value.expiry(), value.version());
    }

    /** {@return how much memory it takes to send a value, if a string takes so many times its length} */
    public static long memory(Value value, long factor) {
        return value.bytes().length * (value.type() == Type.HASH ? Math.max(factor, MEMORY_FACTOR) : factor);
    }

    /** Writes the fields of a hash into an object that has begun. */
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

    /** {@return bytes as text; null if they are none, or have characters that no text has} */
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
     * Whether a value that is put is a hash.
     *
     * @param type what the client says; null if nothing
     */
    static boolean isNamed(@Nullable String type) {
        if (type != null && !type.equals(TYPE) && !type.equals("string")) {
            throw HttpException.invalid("'type' is string or hash");
        }
        return TYPE.equals(type);
    }

    /** Reads a hash as {@code stave import} sends it, in the form of {@link Hash}. */
    static Hash parse(byte[] bytes) {
        try {
            return Hash.parse(bytes);
        } catch (IllegalArgumentException e) {
            throw HttpException.invalid("the value is no hash: " + e.getMessage());
        }
    }
}
