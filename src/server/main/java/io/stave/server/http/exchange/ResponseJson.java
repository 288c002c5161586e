package io.stave.server.http.exchange;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.cli.common.Json;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;

/** Serializes JSON responses: one object, followed by a newline for terminal users. */
public final class ResponseJson {

    /** Writes the fields of a response. */
    public interface Fields {
        void write(JsonGenerator json) throws IOException;
    }

    private static final int INITIAL_CAPACITY = 128;

    private ResponseJson() {}

    public static byte[] write(Fields fields) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(INITIAL_CAPACITY);
        try (JsonGenerator json = Json.FACTORY.createGenerator(bytes)) {
            json.writeStartObject();
            fields.write(json);
            json.writeEndObject();
            json.writeRaw('\n');
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    /** Writes a key as {@code key} if it is valid UTF-8, otherwise as {@code key64}. Requests accept both. */
    public static void writeKey(JsonGenerator json, byte[] key) throws IOException {
        String text = new String(key, StandardCharsets.UTF_8);
        if (Arrays.equals(text.getBytes(StandardCharsets.UTF_8), key)) {
            json.writeStringField("key", text);
        } else {
            json.writeStringField(
                    "key64", Base64.getUrlEncoder().withoutPadding().encodeToString(key));
        }
    }
}
