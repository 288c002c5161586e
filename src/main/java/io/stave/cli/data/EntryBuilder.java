package io.stave.cli.data;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.Durations;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Assembles and validates one entry at a time from its fields, independently of the file format. */
final class EntryBuilder {

    /** A timestamp as psql, strftime's %z, GNU date and Go print it: a space for the T, and any form of UTC offset. */
    private static final Pattern TIMESTAMP =
            Pattern.compile("(?i)([+-]?\\d{4,10}-\\d\\d-\\d\\d)[T ](\\d\\d:\\d\\d)(:\\d\\d(?:[.,]\\d{1,9})?)?"
                    + " ?(?:Z|UTC|GMT|([+-]\\d\\d(?::?\\d\\d){0,2})(?: [A-Z]{3,5})?)");

    /** Limits on the field names listed, and the text quoted, in a message. */
    private static final int MAX_NAMES_SHOWN = 10;

    private static final int MAX_EXCERPT_LENGTH = 40;

    private static final List<String> DUMP_FIELDS =
            List.of("offset", "length", "version", "kind", "batch", "key", "valueLength", "value");

    /** The meaning of an input field. */
    enum Field {
        KEY,
        KEY64,
        VALUE,
        VALUE64,
        EXPIRES,
        TTL,
        OTHER
    }

    /**
     * A parsed entry.
     *
     * @param value null if it was too large to buffer and has already been streamed to the store
     * @param expires null if the entry does not expire
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Entry(
            byte[] key, byte @Nullable [] value, @Nullable Instant expires) {}

    private final TextInput input;
    private final String keyName;
    private final String valueName;
    private final Map<String, Field> fields = new HashMap<>();

    /** Names of fields that are not imported. */
    private final Set<String> ignoredFields = new LinkedHashSet<>();

    private final List<String> names = new ArrayList<>();
    private byte @Nullable [] key;
    private byte @Nullable [] value;
    private boolean valueIsStored;
    private @Nullable Instant expires;
    private @Nullable Instant ttlExpiry;
    private @Nullable String problem;

    /** Takes keys and values from the named fields. The same names with the suffix {@code 64} hold base64. */
    EntryBuilder(TextInput input, String keyName, String valueName) {
        this.input = input;
        this.keyName = keyName;
        this.valueName = valueName;
        fields.put("ttl", Field.TTL);
        fields.put("expires", Field.EXPIRES);
        fields.put("expiry", Field.EXPIRES);
        fields.put(normalize(keyName) + "64", Field.KEY64);
        fields.put(normalize(valueName) + "64", Field.VALUE64);
        fields.put(normalize(keyName), Field.KEY);
        fields.put(normalize(valueName), Field.VALUE);
    }

    private static String normalize(String name) {
        return name.strip().toLowerCase(Locale.ROOT);
    }

    /** Looks up a field by name, ignoring case. */
    Field field(String name) {
        Field exact = fields.get(name);
        return exact != null ? exact : fields.getOrDefault(normalize(name), Field.OTHER);
    }

    /** Resets the builder for the next entry. */
    void begin() {
        names.clear();
        key = null;
        value = null;
        valueIsStored = false;
        expires = null;
        ttlExpiry = null;
        problem = null;
    }

    /** Records a field name for use in messages, and returns its meaning. */
    Field name(String name) {
        if (names.size() <= MAX_NAMES_SHOWN) {
            names.add(name);
        }
        return field(name);
    }

    /** Sets a field from its text. */
    void set(Field field, String text) {
        Instant before = expires();
        switch (field) {
            case KEY -> key(bytes(text));
            case KEY64 -> key(base64(text));
            case VALUE -> value(bytes(text));
            case VALUE64 -> value(base64(text));
            case EXPIRES -> expires = text.isBlank() ? expires : time(text);
            case TTL -> ttlExpiry = text.isBlank() ? ttlExpiry : parseTtl(text);
            default -> {}
        }
        if (valueIsStored && !Objects.equals(before, expires())) {
            reject("the expiry must precede a value larger than 16 MiB, because such values are streamed");
        }
    }

    private void key(byte[] bytes) {
        if (key != null) {
            reject("entry has two keys");
        }
        key = bytes;
    }

    /** Sets the value; null means that it has already been streamed to the store. */
    void value(byte @Nullable [] bytes) {
        if (hasValue()) {
            reject("entry has two values");
        }
        value = bytes;
        valueIsStored = bytes == null;
    }

    private byte[] bytes(String text) {
        String flaw = input.encodingError(text);
        if (flaw != null) {
            reject(flaw);
        }
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private byte[] base64(String text) {
        try {
            return Base64.getDecoder().decode(text.strip());
        } catch (IllegalArgumentException e) {
            reject("'" + excerpt(text) + "' is not base64");
            return new byte[0];
        }
    }

    /** Converts the variants that {@link #TIMESTAMP} matches to ISO 8601; returns any other text unchanged. */
    private static String toIso(String text) {
        Matcher parts = TIMESTAMP.matcher(text);
        if (!parts.matches()) {
            return text;
        }
        String seconds = Objects.requireNonNullElse(parts.group(3), ":00").replace(',', '.');
        String zone =
                parts.group(4) == null ? "Z" : ZoneOffset.of(parts.group(4)).getId();
        return parts.group(1) + "T" + parts.group(2) + seconds + zone;
    }

    private @Nullable Instant time(String text) {
        try {
            return Instant.parse(toIso(text.strip()));
        } catch (DateTimeException e) {
            reject("'" + excerpt(text) + "' is not a time like 2030-01-31T12:00:00Z");
            return null;
        }
    }

    /** Converts a TTL, in seconds or with a unit, to an expiry time. As in Redis, -1 means no expiry. */
    private @Nullable Instant parseTtl(String text) {
        String given = text.strip();
        if (given.equals("-1")) {
            return null;
        }
        try {
            Instant now = Instant.now();
            Instant end = given.matches("\\d{1,12}(\\.\\d{1,20})?")
                    ? now.plusMillis(Math.round(Double.parseDouble(given) * 1000))
                    : now.plus(Durations.parse(given));
            if (!end.isAfter(now)) {
                reject("time to live must be positive");
            }
            return end;
        } catch (IllegalArgumentException e) {
            reject("'" + excerpt(given)
                    + "' is not a time to live: use seconds, or a duration like 500ms, 90s, 15m, 12h or 7d");
            return null;
        }
    }

    /** Whether the fields are those of a line of {@code stave segment dump --json}. */
    boolean isDumpedRecord() {
        return names.containsAll(DUMP_FIELDS);
    }

    /** Takes the entry for a record of this kind from a dump, which shows binary data as {@code 0x} and hexadecimal. */
    void decodeDumped(String kind) {
        if (!kind.equals("put")) {
            reject("a dumped record of kind '" + excerpt(kind) + "' has no value to import");
        } else if (key != null && value != null) {
            key = ByteEncoding.AUTO.parse(new String(key, StandardCharsets.UTF_8));
            value = ByteEncoding.AUTO.parse(new String(value, StandardCharsets.UTF_8));
        }
    }

    /** Marks the entry as invalid. Only the first reason is kept. */
    void reject(String why) {
        if (problem == null) {
            problem = why;
        }
    }

    boolean isRejected() {
        return problem != null;
    }

    boolean hasValue() {
        return value != null || valueIsStored;
    }

    /** Returns whether no key, value or error has been seen yet. */
    boolean isEmpty() {
        return key == null && !hasValue() && problem == null;
    }

    byte @Nullable [] key() {
        return key;
    }

    /** Returns the expiry time. An absolute time takes precedence over a TTL. */
    @Nullable
    Instant expires() {
        return expires != null ? expires : ttlExpiry;
    }

    /**
     * Returns the entry.
     *
     * @throws MalformedEntryException if a field is missing or invalid
     */
    Entry end() throws MalformedEntryException {
        if (problem != null) {
            throw new MalformedEntryException(problem);
        }
        byte[] found = key;
        if (found == null || !hasValue()) {
            throw new MalformedEntryException(missing(found == null));
        }
        for (String name : names) {
            if (ignoredFields.size() <= MAX_NAMES_SHOWN && field(name) == Field.OTHER) {
                ignoredFields.add(name);
            }
        }
        return new Entry(found, value, expires());
    }

    private String missing(boolean noKey) {
        return "missing field '" + (noKey ? keyName : valueName) + "' "
                + (names.isEmpty() ? "(no fields found)" : "(found " + list(names) + ")") + "; use "
                + (noKey ? "--key-field" : "--value-field") + " to select another"
                + (noKey && !hasValue() && !names.isEmpty() ? ", or --map to import each field as an entry" : "");
    }

    /** Returns the ignored field names, separated by commas. */
    String ignoredFields() {
        return list(ignoredFields);
    }

    private static String list(Iterable<String> names) {
        List<String> shown = new ArrayList<>();
        names.forEach(name -> shown.add(shown.size() < MAX_NAMES_SHOWN ? excerpt(name) : "..."));
        return String.join(", ", shown);
    }

    /** Shortens input text for quoting in a message. */
    static String excerpt(String text) {
        String line = text.strip().replaceAll("\\s+", " ");
        return line.length() <= MAX_EXCERPT_LENGTH ? line : line.substring(0, MAX_EXCERPT_LENGTH) + "...";
    }
}
