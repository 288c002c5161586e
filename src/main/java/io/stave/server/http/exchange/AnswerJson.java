package io.stave.server.http.exchange;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.cli.common.Json;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;

/** Answers in JSON: one object, and a line end for those who read it in a terminal. */
public final class AnswerJson {

    /** Writes the fields of an answer. */
    public interface Fields {
        void write(JsonGenerator json) throws IOException;
    }

    private static final int USUAL_LENGTH = 128;

    private AnswerJson() {}

    /** Returns an object with these fields, and a line end. */
    public static byte[] write(Fields fields) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(USUAL_LENGTH);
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

    /** Writes a key as text, or if it is none as {@code key64}, which requests take likewise. */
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
