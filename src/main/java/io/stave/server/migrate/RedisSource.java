package io.stave.server.migrate;

import static io.stave.server.migrate.RedisConnection.accepted;
import static io.stave.server.migrate.RedisConnection.bytes;

import io.stave.cli.terminal.Progress;
import io.stave.server.migrate.RedisConnection.Refusal;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads a running Redis with {@code SCAN}, {@code GET} and {@code HSCAN}, which every service allows. What is written
 * meanwhile may be seen or not.
 */
final class RedisSource {

    private static final byte[] COUNT = bytes("1000");
    private static final byte[] FIRST_FIELDS = bytes("100");
    private static final Pattern KEYS = Pattern.compile("(?m)^db(\\d+):keys=(\\d+)");

    private static final int PROBES = 1_000;

    /** Redis has 16 unless it is told otherwise; other servers may have one for each number. */
    private static final int MOST_DATABASES = 1_000;

    /** How much is asked for at a time: Redis holds its answers in memory. */
    private static final long MOST_BYTES = 1 << 20;

    private final RedisConnection redis;
    private final Sink sink;
    private final Map<Long, Long> databases = new TreeMap<>();
    private final boolean part;
    /** How many hashes are asked for together, by how long the last ones were. */
    private int hashesTogether = FIRST_HASHES;

    /** Whether this server may have fields that expire. */
    private boolean fieldsMayExpire = true;

    private long selected;
    private long seen;

    private static final int FIRST_HASHES = 16;
    private static final int MOST_HASHES = 500;

    /** A hash of which the first fields have come. */
    private record Begun(
            byte[] key,
            long expiry,
            HashFields fields,
            @Nullable String cursor) {}

    /** Some keys, and how to ask for more. */
    private record Page(byte[] cursor, List<byte[]> keys) {
        boolean isLast() {
            return cursor.length == 1 && cursor[0] == '0';
        }
    }

    /**
     * Asks which databases there are. A user who may not ask for that can read the keys all the same.
     *
     * @param database the only one to read; null for all
     */
    RedisSource(RedisConnection redis, @Nullable Long database, Sink sink) throws IOException {
        this.redis = redis;
        this.sink = sink;
        redis.send(bytes("INFO"));
        Object reply = redis.reply();
        String info = reply instanceof byte[] text ? new String(text, StandardCharsets.UTF_8) : "";
        if (database == null && info.isEmpty()) {
            findDatabases();
        }
        Matcher keys = KEYS.matcher(info);
        while (keys.find()) {
            databases.put(Long.valueOf(keys.group(1)), Long.valueOf(keys.group(2)));
        }
        if (database != null) {
            long known = databases.getOrDefault(database, 0L);
            databases.clear();
            databases.put(database, known);
        }
        part = (info.isEmpty() || info.contains("redis_mode:cluster")) && isPart();
    }

    /** Chooses each until there is none of that number, or the user may choose none. */
    private void findDatabases() throws IOException {
        databases.put(0L, 0L);
        for (long next = 1; next < MOST_DATABASES && !(select(next) instanceof Refusal); next++) {
            databases.put(next, 0L);
        }
    }

    /** Whether others have keys of the same data: then some keys of a thousand are theirs. */
    private boolean isPart() throws IOException {
        redis.send(bytes("READONLY")); // so that a replica answers too
        for (int i = 0; i < PROBES; i++) {
            redis.send(bytes("STRLEN"), bytes("stave-" + i));
        }
        Object unused = redis.reply();
        boolean moved = false;
        for (int i = 0; i < PROBES; i++) {
            moved |= redis.reply() instanceof Refusal refusal
                    && refusal.message().startsWith("MOVED");
        }
        return moved;
    }

    /** Whether this is one of several servers that hold a part of the keys each. */
    boolean isPartOfCluster() {
        return part;
    }

    /** {@return how many keys were read} */
    long seen() {
        return seen;
    }

    /** Reads all databases. */
    void read(Progress progress) throws IOException {
        long keys = databases.values().stream().mapToLong(Long::longValue).sum();
        for (long database : databases.keySet()) {
            Object unused = accepted(select(database));
            scan(new byte[] {'0'});
            Page page = page();
            while (page != null) {
                Page next = read(database, page);
                seen += page.keys.size();
                progress.at(seen, keys);
                page = next;
            }
        }
    }

    /** Chooses a database, if it is not the one that is chosen: some services know 0 alone, and no such command. */
    private @Nullable Object select(long database) throws IOException {
        if (database == selected) {
            return null;
        }
        redis.send(bytes("SELECT"), bytes(Long.toString(database)));
        Object reply = redis.reply();
        if (!(reply instanceof Refusal)) {
            selected = database;
        }
        return reply;
    }

    private void scan(byte[] cursor) throws IOException {
        redis.send(bytes("SCAN"), cursor, bytes("COUNT"), COUNT);
    }

    private Page page() throws IOException {
        List<?> reply = (List<?>) Objects.requireNonNull(accepted(redis.reply()));
        List<byte[]> keys = new ArrayList<>();
        for (Object key : (List<?>) reply.get(1)) {
            keys.add((byte[]) key);
        }
        return new Page((byte[]) reply.get(0), keys);
    }

    /** Reads the keys of a page; returns the next one, which is asked for with the lengths to save time. */
    private @Nullable Page read(long database, Page page) throws IOException {
        for (byte[] key : page.keys) {
            redis.send(bytes("STRLEN"), key);
        }
        if (!page.isLast()) {
            scan(page.cursor);
        }
        List<byte[]> strings = new ArrayList<>();
        List<Long> lengths = new ArrayList<>();
        List<byte[]> others = new ArrayList<>();
        for (byte[] key : page.keys) {
            Object reply = redis.reply();
            if (reply instanceof Refusal refusal && refusal.message().startsWith("WRONGTYPE")) {
                others.add(key);
            } else {
                strings.add(key);
                lengths.add((Long) accepted(reply));
            }
        }
        Page next = page.isLast() ? null : page();
        int from = 0;
        long bytes = 0;
        for (int i = 0; i < strings.size(); i++) {
            bytes += lengths.get(i);
            if (bytes > MOST_BYTES && i > from) {
                strings(database, strings.subList(from, i));
                from = i;
                bytes = lengths.get(i);
            }
        }
        strings(database, strings.subList(from, strings.size()));
        others(database, others);
        return next;
    }

    private void strings(long database, List<byte[]> keys) throws IOException {
        for (byte[] key : keys) {
            redis.send(bytes("PTTL"), key);
            redis.send(bytes("GET"), key);
        }
        for (byte[] key : keys) {
            long life = (Long) Objects.requireNonNull(accepted(redis.reply()));
            // Without a value it was deleted meanwhile, or has expired.
            boolean unused = redis.value((length, value) -> {
                if (key.length > Sink.LONGEST_KEY) {
                    sink.leftOut(Sink.TOO_LONG, database, Arrays.copyOf(key, Sink.EXAMPLE));
                } else {
                    long expiry = life < 0 ? Sink.NEVER : System.currentTimeMillis() + life;
                    sink.string(database, key, expiry, length, value);
                }
            });
        }
    }

    private void hashes(long database, List<byte[]> keys) throws IOException {
        for (int from = 0; from < keys.size(); ) {
            List<byte[]> together = keys.subList(from, Math.min(keys.size(), from + hashesTogether));
            from += together.size();
            for (byte[] key : together) {
                redis.send(bytes("PTTL"), key);
                redis.send(bytes("HSCAN"), key, bytes("0"), bytes("COUNT"), FIRST_FIELDS);
            }
            List<Begun> begun = new ArrayList<>();
            long length = 1;
            for (byte[] key : together) {
                long life = (Long) Objects.requireNonNull(accepted(redis.reply()));
                HashFields fields = new HashFields(System.currentTimeMillis());
                String cursor = redis.fields(fields);
                long expiry = life < 0 ? Sink.NEVER : System.currentTimeMillis() + life;
                begun.add(new Begun(key, expiry, fields, cursor));
                length += fields.bytes();
            }
            hashesTogether = (int) Math.max(1, Math.min(MOST_HASHES, together.size() * MOST_BYTES / length));
            for (Begun hash : begun) {
                finish(database, hash);
            }
        }
    }

    /** Reads the other fields of a hash, and hands it over. */
    private void finish(long database, Begun hash) throws IOException {
        HashFields fields = hash.fields;
        String cursor = hash.cursor;
        while (cursor != null && !cursor.equals("0") && !fields.isTooLong()) {
            redis.send(bytes("HSCAN"), hash.key, bytes(cursor), bytes("COUNT"), COUNT);
            cursor = redis.fields(fields);
        }
        if (cursor == null || fields.isEmpty() && !fields.isTooLong()) {
            return; // It was deleted meanwhile, or has expired.
        }
        if (fieldsMayExpire && !fields.isTooLong()) {
            lookForExpiries(hash.key, fields);
        }
        if (hash.key.length > Sink.LONGEST_KEY) {
            sink.leftOut(Sink.TOO_LONG, database, Arrays.copyOf(hash.key, Sink.EXAMPLE));
        } else {
            sink.hash(database, hash.key, hash.expiry, fields);
        }
    }

    /** Asks when fields expire, which Redis has known from 7.4 on, and Valkey from 9. */
    private void lookForExpiries(byte[] key, HashFields fields) throws IOException {
        List<byte[]> names = fields.names();
        List<byte[]> words =
                new ArrayList<>(List.of(bytes("HPTTL"), key, bytes("FIELDS"), bytes(Integer.toString(names.size()))));
        words.addAll(names);
        redis.send(words.toArray(byte[][]::new));
        if (redis.reply() instanceof List<?> lives) {
            if (lives.stream().anyMatch(life -> life instanceof Long millis && millis >= 0)) {
                fields.expire();
            }
        } else {
            fieldsMayExpire = false; // there is no such command, or no right to it
        }
    }

    /** {@return those of some keys that are neither strings nor hashes here; none if there is no such database} */
    List<byte[]> missing(long database, List<byte[]> keys) throws IOException {
        List<byte[]> missing = new ArrayList<>();
        if (select(database) instanceof Refusal) {
            return missing;
        }
        for (byte[] key : keys) {
            redis.send(bytes("TYPE"), key);
        }
        for (byte[] key : keys) {
            if (!List.of("string", "hash").contains(String.valueOf(accepted(redis.reply())))) {
                missing.add(key);
            }
        }
        return missing;
    }

    private void others(long database, List<byte[]> keys) throws IOException {
        for (byte[] key : keys) {
            redis.send(bytes("TYPE"), key);
        }
        List<byte[]> hashes = new ArrayList<>();
        for (byte[] key : keys) {
            Object type = accepted(redis.reply());
            if ("hash".equals(type)) {
                hashes.add(key);
            } else if (!"none".equals(type)) {
                sink.leftOut("of type " + type, database, key);
            }
        }
        hashes(database, hashes);
    }
}
