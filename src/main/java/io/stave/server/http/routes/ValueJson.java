package io.stave.server.http.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.server.service.Hash;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Type;
import java.io.IOException;
import java.time.Instant;

/** Values in the JSON of an answer. One that is too long for it has its {@code length} there instead. */
final class ValueJson {

    /** As JSON a value takes a third more, and is copied as it grows. */
    static final long MEMORY_FACTOR = 8;

    private ValueJson() {}

    /** Writes a value, and what it is, into an object that has begun. */
    static void write(JsonGenerator json, Value value) throws IOException {
        if (value.isLong()) {
            json.writeNumberField("length", value.length());
        } else if (value.type() == Type.HASH) {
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

    /** Writes when a key expires, if it does. */
    static void writeExpiry(JsonGenerator json, long expiry) throws IOException {
        if (expiry != Value.NEVER) {
            json.writeStringField("expires", Instant.ofEpochMilli(expiry).toString());
        }
    }
}
