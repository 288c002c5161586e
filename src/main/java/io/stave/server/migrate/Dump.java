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
 * Reads a dump of Redis, Valkey or KeyDB from front to back, an RDB file of any version up to 14 or of Valkey 9.
 * Strings and hashes are read, of all other types only as much as it takes to pass over them.
 *
 * <pre>
 * "REDIS" version of 4 digits, or "VALKEY" version of 3
 * ( 254 database | 252 expiry | … | type key value )*
 * 255 checksum
 * </pre>
 *
 * <p>Types were added with most versions, and none was ever changed.
 */
final class Dump {

    private static final int END = 255;
    private static final int FIRST_WITH_CHECKSUM = 5;
    private static final int STREAM_ID = 16;

    private static final String MODULE_LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    private static final Pattern MARK = Pattern.compile("(\\p{XDigit}{40})?");

    /** In the first line of a library of functions. */
    private static final Pattern LIBRARY = Pattern.compile("\\bname=(\\S+)");

    private final DumpInput in;
    private final Sink sink;
    private final DumpString string;

    /** How many fields the templates of hashes have, by their numbers. */
    private final Map<Long, Long> templates = new HashMap<>();

    private boolean valkey;
    private long database;
    private long expiry = Sink.NEVER;
    private boolean baseOfFiles;
    private long commands;

    Dump(DumpInput in, Sink sink) {
        this.in = in;
        this.sink = sink;
        this.string = new DumpString(in);
    }

    /** Whether newer writes stand in other files: it is the first part of an append-only file of Redis 7. */
    boolean isBaseOfFiles() {
        return baseOfFiles;
    }

    /** {@return how many writes stand behind the dump, which make it an append-only file of Redis 4 to 6} */
    long commands() {
        return commands;
    }

    /**
     * Reads all of it.
     *
     * @param step runs after each key
     */
    void read(Runnable step) throws IOException {
        int version = version();
        for (int type = in.read(); type != END; type = in.read()) {
            if (!note(type)) {
                entry(type);
                step.run();
            }
        }
        if (version >= FIRST_WITH_CHECKSUM) {
            long expected = in.checksum();
            long found = in.littleEndian(Long.BYTES);
            // Redis writes 0 if it was told to save the time.
            if (found != 0 && found != expected) {
                throw new DumpException("the dump is damaged: it has another checksum than the one at its end, "
                        + "and nobody knows which of its keys and values are wrong");
            }
        }
        countCommands();
    }

    /**
     * Counts the commands behind the dump, in the form in which clients send them. There may be notes between them,
     * which begin with #, and 'redis-cli --rdb -' ends with a mark of 40 digits. Anything else would be left out.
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
                                in.readNBytes((int) Math.min(length, Sink.EXAMPLE)), StandardCharsets.US_ASCII);
                        length -= name.length();
                    }
                    in.skip(length + 2);
                }
                commands += List.of("SELECT", "MULTI", "EXEC").contains(name.toUpperCase(Locale.ROOT)) ? 0 : 1;
            } else if (!line.startsWith("#") && !MARK.matcher(line.trim()).matches()) {
                throw new DumpException("behind the end of the dump there is something else, as if another one was"
                        + " added: import one dump at a time");
            }
        }
    }

    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        while (!in.atEnd() && line.length() <= Sink.EXAMPLE) {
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
            throw in.damaged("no command of an append-only file begins here");
        }
        return Long.parseLong(line.substring(1, line.length() - 1));
    }

    private int version() throws IOException {
        byte[] magic = new byte[9];
        for (int i = 0; i < magic.length; i++) {
            if (in.atEnd()) {
                throw new DumpException("this is no dump of Redis: it has only " + i + " bytes");
            }
            magic[i] = (byte) in.read();
        }
        String text = new String(magic, StandardCharsets.ISO_8859_1);
        if (!text.matches("REDIS\\d{4}|VALKEY\\d{3}")) {
            throw new DumpException("this is no dump of Redis: it does not begin with REDIS and a version");
        }
        valkey = text.startsWith("V");
        return Integer.parseInt(text.substring(valkey ? 6 : 5));
    }

    /** Reads what is no entry; returns false if it is one. */
    private boolean note(int type) throws IOException {
        switch (type) {
            case 254 -> database = in.number();
            case 253 -> expiry = 1000L * (int) in.littleEndian(Integer.BYTES);
            case 252 -> expiry = in.littleEndian(Long.BYTES);
            case 251 -> numbers(2); // how many keys follow, and how many of them expire
            case 250 -> {
                String name = new String(string.read(Sink.EXAMPLE), StandardCharsets.ISO_8859_1);
                boolean set = new String(string.read(Sink.EXAMPLE), StandardCharsets.ISO_8859_1).equals("1");
                baseOfFiles |= set && name.equals("aof-base");
            }
            case 249 -> in.skip(1); // how often the next key is used
            case 248 -> numbers(1); // how long it was not used
            case 247 -> {
                numbers(1);
                module();
            }
            case 245 -> {
                String code = new String(string.read(Sink.EXAMPLE), StandardCharsets.UTF_8);
                Matcher name = LIBRARY.matcher(code);
                sink.library(name.find() ? name.group(1) : "");
            }
            case 244 -> numbers(3); // the size of a slot
            case 243, 242 -> {
                if (valkey) {
                    return false;
                }
                if (type == 243) { // what modules say about the next key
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
        byte[] key = string.readNBytes((int) Math.min(length, length > Sink.LONGEST_KEY ? Sink.EXAMPLE : length));
        string.finish();
        HashFields fields = new HashFields(System.currentTimeMillis());
        if (type == 0) {
            long bytes = string.open();
            if (length > Sink.LONGEST_KEY) {
                sink.leftOut(Sink.TOO_LONG, database, key);
            } else {
                sink.string(database, key, expiry, bytes, string);
            }
            string.finish();
        } else if (!hash(type, fields)) {
            sink.leftOut("of type " + pass(type), database, key);
        } else if (length > Sink.LONGEST_KEY) {
            sink.leftOut(Sink.TOO_LONG, database, key);
        } else {
            sink.hash(database, key, expiry, fields);
        }
        expiry = Sink.NEVER;
    }

    /** Reads a hash; returns false if the value is none, or in a form that is not known here, and nothing was read. */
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
                in.skip(Long.BYTES); // when the first field expires
                packed(into, 3, PackedStrings::ofListpack);
            }
            default -> {
                return false;
            }
        }
        return true;
    }

    /**
     * Reads fields one by one. Redis has the expiry of each before it, and Valkey behind it.
     *
     * @param base what the expiries of Redis are counted from, in milliseconds since 1970
     */
    private void fields(HashFields into, boolean expiring, long base) throws IOException {
        for (long left = in.number(); left != 0; left--) {
            long life = expiring && !valkey ? in.number() : 0;
            byte[] name = text(into);
            byte[] value = text(into);
            long until = life == 0 ? HashFields.NEVER : base + life;
            if (expiring && valkey) {
                until = Math.max(HashFields.NEVER, in.littleEndian(Long.BYTES)); // -1 stands for none
            }
            into.add(name, value, until);
        }
    }

    private byte @Nullable [] text(HashFields into) throws IOException {
        long length = string.open();
        byte[] text = into.takes(length) ? string.readNBytes((int) length) : null;
        string.finish();
        return text;
    }

    /**
     * Reads fields that are packed into one string.
     *
     * @param parts how many strings there are of each: 3 if the last one is when it expires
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

    /** Passes over a value that is no string; returns the name of its type, as {@code TYPE} answers it. */
    private String pass(int type) throws IOException {
        switch (type) {
            case 1, 14 -> strings(in.number());
            case 2 -> strings(in.number());
            case 3 -> {
                for (long members = in.number(); members != 0; members--) {
                    string.skip();
                    int digits = in.read();
                    in.skip(digits < 253 ? digits : 0); // above are infinity and what is no number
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
                    throw in.damaged("a hash has a template that there is not");
                }
                strings(fields);
            }
            default ->
                throw new DumpException("the dump has a key of type " + type + " before byte " + in.position()
                        + ": it is damaged, or of a newer Redis than is known here. Import from the running one instead, "
                        + "with redis://HOST");
        }
        return switch (type) {
            case 1, 10, 14, 18 -> "list";
            case 2, 11, 20 -> "set";
            case 3, 5, 12, 17 -> "zset";
            case 15, 19, 21, 26, 27 -> "stream";
            default -> "hash with a template, which only a running Redis tells";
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

    /** Passes over what a module has written: values, each behind a number that tells its type, and 0 at the end. */
    private void module() throws IOException {
        for (long type = in.number(); type != 0; type = in.number()) {
            switch ((int) type) {
                case 1, 2 -> numbers(1);
                case 3 -> in.skip(Float.BYTES);
                case 4 -> in.skip(Double.BYTES);
                case 5 -> string.skip();
                default -> throw in.damaged("modules write nothing of type " + type);
            }
        }
    }

    /** The name of a module's type: nine letters of six bits each, before ten bits for a version. */
    private static String moduleName(long id) {
        StringBuilder name = new StringBuilder();
        for (int shift = 58; shift >= 10; shift -= 6) {
            name.append(MODULE_LETTERS.charAt((int) (id >>> shift) & 0x3f));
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
