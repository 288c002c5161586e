package io.stave.server.http.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.server.service.Hash;
import io.stave.server.service.Value;
import java.io.IOException;
import java.time.Instant;

/** Writes values into JSON responses. A value too large for JSON is represented by its {@code length}. */
final class ValueJson {

    /** Base64 adds a third, and the buffer is copied as it grows. */
    static final long MEMORY_FACTOR = 8;

    private ValueJson() {}

    /** Writes a value and its content type into an open JSON object. */
    static void write(JsonGenerator json, Value value) throws IOException {
        if (value.isChunked()) {
            json.writeNumberField("length", value.length());
        } else if (value.type() == Value.Type.HASH) {
            HashJson.write(json, Hash.of(value));
        } else {
            json.writeFieldName("value");
            json.writeBinary(value.bytes());
            json.writeStringField("encoding", "base64");
        }
        Representation representation = Representation.of(value);
        if (representation.type() != null) {
            json.writeStringField("content_type", representation.type());
        }
        if (representation.encoding() != null) {
            json.writeStringField("content_encoding", representation.encoding());
        }
    }

    /** Writes the expiry time, if any. */
    static void writeExpiry(JsonGenerator json, long expiry) throws IOException {
        if (expiry != Value.NEVER) {
            json.writeStringField("expires", Instant.ofEpochMilli(expiry).toString());
        }
    }
}
