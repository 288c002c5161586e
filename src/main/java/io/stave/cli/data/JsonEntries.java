package io.stave.cli.data;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.Json;
import io.stave.cli.data.EntryBuilder.Field;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Units;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads entries from JSON: a sequence or array of objects, or one object whose fields are the entries.
 *
 * <p>After a syntax error, reading resumes at the next object. Inside an array or map that point cannot be determined,
 * so reading stops.
 */
final class JsonEntries {

    /** Does not canonicalize field names: if they are keys, there may be millions. */
    private static final JsonFactory FACTORY = Json.FACTORY
            .rebuild()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .enable(JsonReadFeature.ALLOW_TRAILING_COMMA)
            .build();

    private static final long UNKNOWN = -1;

    private final TextInput input;
    private final EntryBuilder entry;
    private final boolean fieldsAreEntries;

    /** The character offset at which the current parser started. */
    private long parsedFrom;

    /** The line on which the current object or map entry starts; 0 between entries. */
    private long line;

    private boolean inArray;
    private boolean exported;
    private long declaredCount = UNKNOWN;

    /** Treats each object as an entry, or each field if {@code fieldsAreEntries} is set. */
    JsonEntries(TextInput input, EntryBuilder entry, boolean fieldsAreEntries) {
        this.input = input;
        this.entry = entry;
        this.fieldsAreEntries = fieldsAreEntries;
    }

    /** Reads to the end of the file, calling {@code step} after each object. */
    void read(EntryWriter writer, Runnable step) throws IOException {
        boolean more = true;
        while (more) {
            parsedFrom = input.charsRead();
            try (JsonParser json = FACTORY.createParser(input)) {
                json.disable(JsonParser.Feature.AUTO_CLOSE_SOURCE);
                more = parse(json, writer, step);
            } catch (JsonProcessingException | MalformedEntryException e) {
                more = recover(e, writer);
            } catch (OutOfMemoryError e) {
                writer.reject(line == 0 ? input.line() : line, TextInput.OUT_OF_MEMORY_MESSAGE);
                more = false;
            }
        }
    }

    /**
     * Parses to the end of the file. Stops early and returns true at a line with a trailing comma, as if copied from an
     * array, because the rest needs a new parser.
     */
    private boolean parse(JsonParser json, EntryWriter writer, Runnable step) throws IOException {
        line = 0;
        for (JsonToken token = json.nextToken(); token != null; token = json.nextToken()) {
            line = input.line();
            if (token == JsonToken.START_OBJECT && fieldsAreEntries) {
                fields(json, writer);
            } else if (token == JsonToken.START_OBJECT) {
                object(json, writer);
            } else if (token == JsonToken.START_ARRAY && !inArray) {
                inArray = true;
            } else if (token == JsonToken.END_ARRAY) {
                inArray = false;
            } else {
                json.skipChildren();
                writer.reject(line, "not a JSON object");
            }
            line = 0;
            step.run();
            if (!inArray
                    && input.isTrailingComma(parsedFrom + json.currentLocation().getCharOffset())) {
                input.skipLine();
                return true;
            }
        }
        return false;
    }

    /** Skips to where the next object may start. Returns false if that cannot be determined. */
    private boolean recover(IOException failure, EntryWriter writer) throws IOException {
        long at = input.line();
        long from = line == 0 ? at : line;
        String why = explain(failure);
        if (inArray || fieldsAreEntries) {
            writer.reject(from, why + "; the rest of the file was not read");
            return false;
        }
        if (from == at) {
            writer.reject(from, why);
            input.skipLine();
            return true;
        }
        // A truncated object is only detected on the following line, which may itself be valid.
        if (!input.unreadLine()) {
            input.skipLine();
        }
        String next = input.nextLine();
        while (next != null && !next.startsWith("{")) {
            next = input.nextLine();
        }
        long to = next == null ? input.line() : input.line() - 1;
        writer.reject(from, why + (to == from ? "" : " (skipped to line " + to + ")"));
        return next != null && input.unreadLine();
    }

    private String explain(IOException failure) {
        String flaw = input.encodingError(input.lastLine());
        if (flaw != null) {
            return flaw;
        }
        if (failure instanceof StreamConstraintsException) {
            return "a string exceeds " + TextInput.MAX_TEXT_LENGTH + " characters, or nesting is too deep";
        }
        if (failure instanceof JsonProcessingException parsing) {
            return "not JSON: " + parsing.getOriginalMessage();
        }
        return String.valueOf(failure.getMessage());
    }

    private void fields(JsonParser json, EntryWriter writer) throws IOException {
        while (json.nextToken() != JsonToken.END_OBJECT) {
            line = input.line();
            entry.begin();
            entry.set(Field.KEY, json.currentName());
            json.nextToken();
            value(json, Field.VALUE, writer);
            put(writer);
            line = 0;
        }
    }

    private void object(JsonParser json, EntryWriter writer) throws IOException {
        int schema = 0;
        String format = "";
        String kind = "";
        long entries = UNKNOWN;
        entry.begin();
        while (json.nextToken() != JsonToken.END_OBJECT) {
            String name = json.currentName();
            JsonToken token = json.nextToken();
            if (name.equals("schema") && token == JsonToken.VALUE_NUMBER_INT) {
                schema = json.getValueAsInt(Integer.MAX_VALUE);
                continue;
            }
            Field field = entry.name(name);
            if (field != Field.OTHER) {
                value(json, field, writer);
            } else if (name.equals("format")) {
                format = json.getValueAsString("");
            } else if (name.equals("kind")) {
                kind = json.getValueAsString("");
            } else if (name.equals("entries") && token == JsonToken.VALUE_NUMBER_INT) {
                entries = json.getValueAsLong(UNKNOWN);
            }
            json.skipChildren();
        }
        if (entry.isDumpedRecord()) {
            entry.decodeDumped(kind);
        }
        if (entry.isEmpty() && format.equals(ExportCommand.FORMAT)) {
            if (schema > Json.SCHEMA) {
                throw new CommandException(
                        ExitCode.FAILED,
                        "the file has schema " + schema + ", from a newer release; this release supports schema "
                                + Json.SCHEMA);
            }
            exported = true;
        } else if (entry.isEmpty() && entries != UNKNOWN) {
            declaredCount = entries;
        } else {
            put(writer);
        }
    }

    private void put(EntryWriter writer) throws IOException {
        try {
            writer.put(entry.end());
        } catch (MalformedEntryException e) {
            writer.reject(line, String.valueOf(e.getMessage()));
        }
    }

    /** Reads the current value: a string as its text, any other type as its JSON source. */
    private void value(JsonParser json, Field field, EntryWriter writer) throws IOException {
        JsonToken token = json.currentToken();
        boolean time = field == Field.EXPIRES || field == Field.TTL;
        if (token == JsonToken.VALUE_NULL) {
            if (!time) {
                entry.reject("'" + json.currentName() + "' is null");
            }
        } else if (token == JsonToken.VALUE_STRING && field == Field.VALUE64) {
            SpillingValueStream bytes = new SpillingValueStream(entry, writer);
            try {
                int unused = json.readBinaryValue(bytes);
            } catch (IllegalArgumentException e) {
                throw new MalformedEntryException("'" + json.currentName() + "' is not base64: " + e.getMessage());
            }
            entry.value(bytes.value());
        } else if (token.isScalarValue()) {
            entry.set(field, json.getText());
        } else if (field == Field.VALUE) {
            long start = json.currentLocation().getCharOffset() - 1;
            input.keep(parsedFrom + start);
            json.skipChildren();
            entry.set(field, input.kept(parsedFrom + json.currentLocation().getCharOffset()));
        } else {
            entry.reject("'" + json.currentName() + "' must be a string or a number");
            json.skipChildren();
        }
    }

    /** Checks the entry count against the export's trailer. Returns an error message, or an empty string. */
    String countMismatch(long found) {
        if (exported && declaredCount == UNKNOWN) {
            return "the file is truncated: the final line with the entry count is missing";
        }
        return declaredCount == UNKNOWN || declaredCount == found
                ? ""
                : "the file declares " + Units.count(declaredCount) + " entries, but contains " + Units.count(found);
    }

    /** Buffers a value of unknown length in memory, and switches to streaming it into the store once it is large. */
    private static final class SpillingValueStream extends OutputStream {

        /** A power of two, so that doubling stops at exactly 16 MiB. */
        private static final int INITIAL_CAPACITY = 1 << 14;

        private final EntryBuilder entry;
        private final EntryWriter writer;
        private ByteArrayOutputStream begin = new ByteArrayOutputStream(INITIAL_CAPACITY);
        private @Nullable OutputStream store;

        /** For a large value, the entry's key must already have been read. */
        SpillingValueStream(EntryBuilder entry, EntryWriter writer) {
            this.entry = entry;
            this.writer = writer;
        }

        @Override
        public void write(int one) throws IOException {
            write(new byte[] {(byte) one}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int count) throws IOException {
            OutputStream to = store;
            if (to == null && LargeValues.isLarge((long) begin.size() + count)) {
                to = begin();
                store = to;
            }
            (to == null ? begin : to).write(bytes, offset, count);
        }

        private OutputStream begin() throws IOException {
            if (entry.isRejected()) {
                return OutputStream.nullOutputStream();
            }
            byte[] key = entry.key();
            if (key == null) {
                throw new MalformedEntryException("the key must precede a value larger than 16 MiB");
            }
            OutputStream begun = writer.large(key, entry.expires());
            begin.writeTo(begun);
            begin = new ByteArrayOutputStream(0);
            return begun;
        }

        /** Returns the value, or null if it was streamed to the store. */
        byte @Nullable [] value() {
            return store == null ? begin.toByteArray() : null;
        }
    }
}
