package io.stave.cli.data;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.cli.common.ByteEncoding;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Writes an entry losslessly as a JSON object. Uses {@code key} and {@code value} for UTF-8 text, {@code key64} and
 * {@code value64} for base64, and {@code expires} if the entry expires.
 */
final class EntryJson {

    private static final String VALUE64 = "value64";
    private static final int UNKNOWN_LENGTH = -1;

    private EntryJson() {}

    /** Writes an entry's fields into the currently open object. */
    static void write(JsonGenerator json, byte[] key, byte @Nullable [] value, @Nullable Instant expires)
            throws IOException {
        bytes(json, "key", key);
        if (value != null) {
            bytes(json, "value", value);
        }
        if (expires != null) {
            json.writeStringField("expires", expires.toString());
        }
    }

    /**
     * Writes an entry whose value is too large to buffer. The value is always base64 and comes last, so that an import
     * can stream it into the store.
     */
    static void writeLarge(JsonGenerator json, byte[] key, InputStream value, @Nullable Instant expires)
            throws IOException {
        write(json, key, null, expires);
        json.writeFieldName(VALUE64);
        int unused = json.writeBinary(value, UNKNOWN_LENGTH);
    }

    private static void bytes(JsonGenerator json, String name, byte[] bytes) throws IOException {
        String text = isMostlyControls(bytes) ? null : ByteEncoding.text(bytes);
        if (text != null) {
            json.writeStringField(name, text);
        } else {
            json.writeBinaryField(name + "64", bytes);
        }
    }

    /** Returns whether the bytes would more than double in size as text, where a control character takes six bytes. */
    private static boolean isMostlyControls(byte[] bytes) {
        int controls = 0;
        for (byte b : bytes) {
            controls += b >= 0 && b < ' ' && b != '\n' && b != '\t' && b != '\r' ? 1 : 0;
        }
        return controls > bytes.length / 5;
    }
}
