package io.stave.cli.data;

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

/** Gathers the fields of one entry after another, whatever the format of the file, and says why there is none if so. */
final class EntryBuilder {

    /** A timestamp as psql, strftime's %z, GNU date and Go print it: a space for the T, and any form of UTC offset. */
    private static final Pattern TIMESTAMP =
            Pattern.compile("(?i)([+-]?\\d{4,10}-\\d\\d-\\d\\d)[T ](\\d\\d:\\d\\d)(:\\d\\d(?:[.,]\\d{1,9})?)?"
                    + " ?(?:Z|UTC|GMT|([+-]\\d\\d(?::?\\d\\d){0,2})(?: [A-Z]{3,5})?)");

    /** How many names a message lists, and how much of a text it quotes. */
    private static final int NAMES_SHOWN = 10;

    private static final int TEXT_SHOWN = 40;

    /** What a field of a file stands for. */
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
     * An entry that was read.
     *
     * @param value null if it was too long for the memory and has gone to the store already
     * @param expires null if it does not
     */
    record Entry(
            byte[] key, byte @Nullable [] value, @Nullable Instant expires) {}

    private final TextInput input;
    private final String keyName;
    private final String valueName;
    private final Map<String, Field> fields = new HashMap<>();

    /** Fields of entries that are not imported. */
    private final Set<String> leftOut = new LinkedHashSet<>();

    private final List<String> names = new ArrayList<>();
    private byte @Nullable [] key;
    private byte @Nullable [] value;
    private boolean valueIsStored;
    private @Nullable Instant expires;
    private @Nullable Instant livesUntil;
    private @Nullable String problem;

    /** Finds keys and values in fields of these names, or of these names with 64 behind them if they are in base64. */
    EntryBuilder(TextInput input, String keyName, String valueName) {
        this.input = input;
        this.keyName = keyName;
        this.valueName = valueName;
        fields.put("ttl", Field.TTL);
        fields.put("expires", Field.EXPIRES);
        fields.put("expiry", Field.EXPIRES);
        fields.put(plain(keyName) + "64", Field.KEY64);
        fields.put(plain(valueName) + "64", Field.VALUE64);
        fields.put(plain(keyName), Field.KEY);
        fields.put(plain(valueName), Field.VALUE);
    }

    private static String plain(String name) {
        return name.strip().toLowerCase(Locale.ROOT);
    }

    /** What a field of this name stands for, in whatever case it is written. */
    Field field(String name) {
        Field exact = fields.get(name);
        return exact != null ? exact : fields.getOrDefault(plain(name), Field.OTHER);
    }

    /** Forgets the entry before. */
    void begin() {
        names.clear();
        key = null;
        value = null;
        valueIsStored = false;
        expires = null;
        livesUntil = null;
        problem = null;
    }

    /** Notes the name of a field; of one that means nothing here this is all there is to do. */
    Field name(String name) {
        if (names.size() <= NAMES_SHOWN) {
            names.add(name);
        }
        return field(name);
    }

    /** Takes the text of a field. */
    void set(Field field, String text) {
        Instant before = expires();
        switch (field) {
            case KEY -> key(bytes(text));
            case KEY64 -> key(base64(text));
            case VALUE -> value(bytes(text));
            case VALUE64 -> value(base64(text));
            case EXPIRES -> expires = text.isBlank() ? expires : time(text);
            case TTL -> livesUntil = text.isBlank() ? livesUntil : endOf(text);
            default -> {}
        }
        if (valueIsStored && !Objects.equals(before, expires())) {
            refuse("the time of expiry has to stand before a value of more than 16 MiB, which is put as it is read");
        }
    }

    private void key(byte[] bytes) {
        if (key != null) {
            refuse("it has two keys");
        }
        key = bytes;
    }

    /** Takes the bytes of the value; null if the store has them already. */
    void value(byte @Nullable [] bytes) {
        if (hasValue()) {
            refuse("it has two values");
        }
        value = bytes;
        valueIsStored = bytes == null;
    }

    private byte[] bytes(String text) {
        String flaw = input.flaw(text);
        if (flaw != null) {
            refuse(flaw);
        }
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private byte[] base64(String text) {
        try {
            return Base64.getDecoder().decode(text.strip());
        } catch (IllegalArgumentException e) {
            refuse("'" + shown(text) + "' is not base64");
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
            refuse("'" + shown(text) + "' is not a time like 2030-01-31T12:00:00Z");
            return null;
        }
    }

    /** Seconds, or a duration with its unit; -1 is what Redis says of a key that does not expire. */
    private @Nullable Instant endOf(String text) {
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
                refuse("a time to live has to be more than zero");
            }
            return end;
        } catch (IllegalArgumentException e) {
            refuse("'" + shown(given) + "' is not a time to live in seconds, or like 500ms, 90s, 15m, 12h or 7d");
            return null;
        }
    }

    /** Refuses the entry, for the first reason that is given. */
    void refuse(String why) {
        if (problem == null) {
            problem = why;
        }
    }

    /** Whether nothing can come of the entry any more. */
    boolean isRefused() {
        return problem != null;
    }

    /** Whether a value has been read. */
    boolean hasValue() {
        return value != null || valueIsStored;
    }

    /** Whether there is neither a key nor a value so far. */
    boolean isEmpty() {
        return key == null && !hasValue() && problem == null;
    }

    /** The key, if it has been read. */
    byte @Nullable [] key() {
        return key;
    }

    /** When the entry expires; the time itself counts more than a time to live. */
    @Nullable
    Instant expires() {
        return expires != null ? expires : livesUntil;
    }

    /**
     * Returns the entry.
     *
     * @throws MalformedEntryException if something is missing or wrong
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
            if (leftOut.size() <= NAMES_SHOWN && field(name) == Field.OTHER) {
                leftOut.add(name);
            }
        }
        return new Entry(found, value, expires());
    }

    private String missing(boolean noKey) {
        return "it has no field '" + (noKey ? keyName : valueName) + "', "
                + (names.isEmpty() ? "nor any other" : "but " + list(names)) + "; "
                + (noKey ? "--key-field" : "--value-field") + " names another"
                + (noKey && !hasValue() && !names.isEmpty() ? ", and with --map each field is an entry" : "");
    }

    /** The fields that are not imported, as a list; empty if there are none. */
    String leftOut() {
        return list(leftOut);
    }

    private static String list(Iterable<String> names) {
        List<String> shown = new ArrayList<>();
        names.forEach(name -> shown.add(shown.size() < NAMES_SHOWN ? shown(name) : "..."));
        return String.join(", ", shown);
    }

    /** A text of the file as a message quotes it. */
    static String shown(String text) {
        String line = text.strip().replaceAll("\\s+", " ");
        return line.length() <= TEXT_SHOWN ? line : line.substring(0, TEXT_SHOWN) + "...";
    }
}
