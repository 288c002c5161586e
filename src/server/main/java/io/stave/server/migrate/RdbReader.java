package io.stave.server.migrate;

import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A streaming reader of RDB dumps from Redis, Valkey or KeyDB, up to RDB version 14 and Valkey 9. It decodes strings
 * and hashes and skips all other types.
 *
 * <pre>
 * "REDIS" version of 4 digits, or "VALKEY" version of 3
 * ( 254 database | 252 expiry | … | type key value )*
 * 255 checksum
 * </pre>
 *
 * <p>Most RDB versions added types, but none has changed an existing one.
 */
final class RdbReader {

    private static final int END = 255;
    private static final int FIRST_WITH_CHECKSUM = 5;
    private static final int STREAM_ID = 16;

    private static final String MODULE_NAME_ALPHABET =
            "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    private static final Pattern EOF_MARK = Pattern.compile("(\\p{XDigit}{40})?");

    /** Matches the name in the first line of a function library. */
    private static final Pattern LIBRARY = Pattern.compile("\\bname=(\\S+)");

    private final RdbInput in;
    private final ImportSink sink;
    private final RdbStringStream string;

    /** The field count of each hash template, by template id. */
    private final Map<Long, Long> templates = new HashMap<>();

    private boolean valkey;
    private long database;
    private long expiry = ImportSink.NEVER;
    private boolean baseOfFiles;
    private long commands;

    RdbReader(RdbInput in, ImportSink sink) {
        this.in = in;
        this.sink = sink;
        this.string = new RdbStringStream(in);
    }

    /** Whether this is the base file of a Redis 7 multi-part AOF, whose later writes are in other files. */
    boolean isAofBase() {
        return baseOfFiles;
    }

    /**
     * {@return the number of write commands after the dump} There are some if it is the preamble of a Redis 4 to 6 AOF.
     */
    long commands() {
        return commands;
    }

    /**
     * Reads the whole dump.
     *
     * @param step runs after each key
     */
    void read(Runnable step) throws IOException {
        int version = version();
        for (int type = in.read(); type != END; type = in.read()) {
            if (!readOpcode(type)) {
                entry(type);
                step.run();
            }
        }
        if (version >= FIRST_WITH_CHECKSUM) {
            long expected = in.checksum();
            long found = in.littleEndian(Long.BYTES);
            // Redis writes 0 if checksums are disabled.
            if (found != 0 && found != expected) {
                throw new RdbException(
                        "the dump is damaged: its checksum does not match, so any of its keys and values may be wrong");
            }
        }
        countCommands();
    }

    /**
     * Counts the RESP commands that follow the dump. Annotations starting with # may appear between them, and
     * {@code redis-cli --rdb -} appends a 40-digit mark. Anything else is an error, since it would be silently dropped.
     */
    private void countCommands() throws IOException {
        while (!in.atEnd()) {
            String line = line();
            if (line.startsWith("*")) {
                String name = "";
                for (long words = number(line); words > 0; words--) {
                    long length = number(line());
                    if (name.isEmpty()) {
                        name = new String(
                                in.readNBytes((int) Math.min(length, ImportSink.SAMPLE_LENGTH)),
                                StandardCharsets.US_ASCII);
                        length -= name.length();
                    }
                    in.skip(length + 2);
                }
                commands += List.of("SELECT", "MULTI", "EXEC").contains(name.toUpperCase(Locale.ROOT)) ? 0 : 1;
            } else if (!line.startsWith("#") && !EOF_MARK.matcher(line.trim()).matches()) {
                throw new RdbException(
                        "unexpected data after the end of the dump (possibly a second dump): import one dump at a time");
            }
        }
    }

    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        while (!in.atEnd() && line.length() <= ImportSink.SAMPLE_LENGTH) {
            int next = in.read();
            if (next == '\n') {
                break;
            }
            line.append((char) next);
        }
        return line.toString();
    }

    private long number(String line) throws IOException {
        if (!line.matches("[*$]\\d{1,10}\r")) {
            throw in.damaged("expected a command of an append-only file");
        }
        return Long.parseLong(line.substring(1, line.length() - 1));
    }

    private int version() throws IOException {
        byte[] magic = new byte[9];
        for (int i = 0; i < magic.length; i++) {
            if (in.atEnd()) {
                throw new RdbException("this is not a Redis dump: it has only " + i + " bytes");
            }
            magic[i] = (byte) in.read();
        }
        String text = new String(magic, StandardCharsets.ISO_8859_1);
        if (!text.matches("REDIS\\d{4}|VALKEY\\d{3}")) {
            throw new RdbException("this is not a Redis dump: it does not begin with REDIS and a version");
        }
        valkey = text.startsWith("V");
        return Integer.parseInt(text.substring(valkey ? 6 : 5));
    }

    /** Reads a metadata opcode. Returns false if {@code type} starts a key instead. */
    private boolean readOpcode(int type) throws IOException {
        switch (type) {
            case 254 -> database = in.number();
            case 253 -> expiry = 1000L * (int) in.littleEndian(Integer.BYTES);
            case 252 -> expiry = in.littleEndian(Long.BYTES);
            case 251 -> numbers(2); // number of keys, and of keys with an expiry
            case 250 -> {
                String name = new String(string.read(ImportSink.SAMPLE_LENGTH), StandardCharsets.ISO_8859_1);
                boolean set =
                        new String(string.read(ImportSink.SAMPLE_LENGTH), StandardCharsets.ISO_8859_1).equals("1");
                baseOfFiles |= set && name.equals("aof-base");
            }
            case 249 -> in.skip(1); // LFU frequency of the next key
            case 248 -> numbers(1); // LRU idle time of the next key
            case 247 -> {
                numbers(1);
                module();
            }
            case 245 -> {
                String code = new String(string.read(ImportSink.SAMPLE_LENGTH), StandardCharsets.UTF_8);
                Matcher name = LIBRARY.matcher(code);
                sink.library(name.find() ? name.group(1) : "");
            }
            case 244 -> numbers(3); // slot size information
            case 243, 242 -> {
                if (valkey) {
                    return false;
                }
                if (type == 243) { // module metadata for the next key
                    for (long classes = in.number(); classes != 0; classes--) {
                        in.skip(Integer.BYTES);
                        module();
                    }
                } else {
                    long template = in.number();
                    long fields = in.number();
                    templates.put(template, fields);
                    strings(fields);
                }
            }
            default -> {
                return false;
            }
        }
        return true;
    }

    private void entry(int type) throws IOException {
        long length = string.open();
        byte[] key = string.readNBytes(
                (int) Math.min(length, length > ImportSink.MAX_KEY_LENGTH ? ImportSink.SAMPLE_LENGTH : length));
        string.finish();
        HashFields fields = new HashFields(System.currentTimeMillis());
        if (type == 0) {
            long bytes = string.open();
            if (length > ImportSink.MAX_KEY_LENGTH) {
                sink.skipped(ImportSink.TOO_LONG, database, key);
            } else {
                sink.string(database, key, expiry, bytes, string);
            }
            string.finish();
        } else if (!hash(type, fields)) {
            sink.skipped("of type " + skipValue(type), database, key);
        } else if (length > ImportSink.MAX_KEY_LENGTH) {
            sink.skipped(ImportSink.TOO_LONG, database, key);
        } else {
            sink.hash(database, key, expiry, fields);
        }
        expiry = ImportSink.NEVER;
    }

    /** Reads a hash. Returns false, having read nothing, if {@code type} is not a supported hash encoding. */
    private boolean hash(int type, HashFields into) throws IOException {
        switch (type) {
            case 4 -> fields(into, false, 0);
            case 9 -> packed(into, 2, PackedStrings::ofZipmap);
            case 13 -> packed(into, 2, PackedStrings::ofZiplist);
            case 16 -> packed(into, 2, PackedStrings::ofListpack);
            case 22 -> fields(into, true, 0);
            case 23 -> packed(into, 3, PackedStrings::ofListpack);
            case 24 -> fields(into, true, in.littleEndian(Long.BYTES) - 1);
            case 25 -> {
                in.skip(Long.BYTES); // earliest field expiry
                packed(into, 3, PackedStrings::ofListpack);
            }
            default -> {
                return false;
            }
        }
        return true;
    }

    /**
     * Reads unpacked fields. Redis stores a field's expiry before the field, Valkey after it.
     *
     * @param base the origin of Redis's relative expiries, in epoch milliseconds
     */
    private void fields(HashFields into, boolean expiring, long base) throws IOException {
        for (long left = in.number(); left != 0; left--) {
            long life = expiring && !valkey ? in.number() : 0;
            byte[] name = text(into);
            byte[] value = text(into);
            long until = life == 0 ? HashFields.NEVER : base + life;
            if (expiring && valkey) {
                until = Math.max(HashFields.NEVER, in.littleEndian(Long.BYTES)); // -1 means no expiry
            }
            into.add(name, value, until);
        }
    }

    private byte @Nullable [] text(HashFields into) throws IOException {
        long length = string.open();
        byte[] text = into.accepts(length) ? string.readNBytes((int) length) : null;
        string.finish();
        return text;
    }

    /**
     * Reads fields that are packed into one string.
     *
     * @param parts strings per field: 2, or 3 if an expiry follows the value
     */
    private void packed(HashFields into, int parts, Function<byte[], List<byte[]>> form) throws IOException {
        byte[] packed = text(into);
        if (packed == null) {
            return;
        }
        try {
            List<byte[]> strings = form.apply(packed);
            for (int i = 0; i < strings.size(); i += parts) {
                long until = parts == 2
                        ? HashFields.NEVER
                        : Long.parseLong(new String(strings.get(i + 2), StandardCharsets.US_ASCII));
                into.add(strings.get(i), strings.get(i + 1), until);
            }
        } catch (BufferUnderflowException | IndexOutOfBoundsException | IllegalArgumentException e) {
            throw in.damaged("the fields of a hash cannot be unpacked");
        }
    }

    /** Skips a non-string value. Returns its type name as reported by {@code TYPE}. */
    private String skipValue(int type) throws IOException {
        switch (type) {
            case 1, 14 -> strings(in.number());
            case 2 -> strings(in.number());
            case 3 -> {
                for (long members = in.number(); members != 0; members--) {
                    string.skip();
                    int digits = in.read();
                    in.skip(digits < 253 ? digits : 0); // 253 to 255 encode NaN and the infinities
                }
            }
            case 5 -> {
                for (long members = in.number(); members != 0; members--) {
                    string.skip();
                    in.skip(Double.BYTES);
                }
            }
            case 7 -> {
                String name = moduleName(in.number());
                module();
                return name;
            }
            case 10, 11, 12, 17, 20, 30 -> string.skip();
            case 15, 19, 21, 26, 27 -> stream(type);
            case 18 -> {
                for (long nodes = in.number(); nodes != 0; nodes--) {
                    numbers(1);
                    string.skip();
                }
            }
            case 32 -> {
                Long fields = templates.get(in.number());
                if (fields == null) {
                    throw in.damaged("a hash refers to an undefined template");
                }
                strings(fields);
            }
            default ->
                throw new RdbException("the dump has a key of type " + type + " before byte " + in.position()
                        + ": it is damaged, or from a newer, unsupported Redis. Import from the running server instead, "
                        + "with redis://HOST");
        }
        return switch (type) {
            case 1, 10, 14, 18 -> "list";
            case 2, 11, 20 -> "set";
            case 3, 5, 12, 17 -> "zset";
            case 15, 19, 21, 26, 27 -> "stream";
            default -> "hash with a template, which can only be imported from a running Redis";
        };
    }

    private void numbers(int count) throws IOException {
        for (int i = 0; i < count; i++) {
            long unused = in.number();
        }
    }

    private void strings(long count) throws IOException {
        for (long left = count; left != 0; left--) {
            string.skip();
        }
    }

    /** Skips module data: values prefixed by a type code, terminated by 0. */
    private void module() throws IOException {
        for (long type = in.number(); type != 0; type = in.number()) {
            switch ((int) type) {
                case 1, 2 -> numbers(1);
                case 3 -> in.skip(Float.BYTES);
                case 4 -> in.skip(Double.BYTES);
                case 5 -> string.skip();
                default -> throw in.damaged("unknown module value type " + type);
            }
        }
    }

    /** Decodes a module type name: nine six-bit characters, followed by a ten-bit version. */
    private static String moduleName(long id) {
        StringBuilder name = new StringBuilder();
        for (int shift = 58; shift >= 10; shift -= 6) {
            name.append(MODULE_NAME_ALPHABET.charAt((int) (id >>> shift) & 0x3f));
        }
        return name.toString();
    }

    private void stream(int type) throws IOException {
        strings(2 * in.number());
        numbers(type == 15 ? 3 : 8);
        for (long groups = in.number(); groups != 0; groups--) {
            string.skip();
            numbers(type == 15 ? 2 : 3);
            for (long pending = in.number(); pending != 0; pending--) {
                in.skip(STREAM_ID + Long.BYTES);
                numbers(1);
            }
            for (long consumers = in.number(); consumers != 0; consumers--) {
                string.skip();
                in.skip(type < 21 ? Long.BYTES : 2 * Long.BYTES);
                ids(in.number());
            }
            if (type == 27) {
                ids(in.number());
            }
        }
        if (type >= 26) {
            numbers(2);
            for (long producers = in.number(); producers != 0; producers--) {
                string.skip();
                for (long messages = in.number(); messages != 0; messages--) {
                    string.skip();
                    numbers(2);
                }
            }
            numbers(2);
        }
    }

    private void ids(long count) throws IOException {
        for (long left = count; left != 0; left--) {
            in.skip(STREAM_ID);
        }
    }
}
