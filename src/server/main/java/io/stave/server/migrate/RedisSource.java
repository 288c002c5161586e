package io.stave.server.migrate;

import static io.stave.server.migrate.RedisSourceConnection.bytes;
import static io.stave.server.migrate.RedisSourceConnection.requireSuccess;

import io.stave.cli.terminal.ProgressReporter;
import io.stave.server.migrate.RedisSourceConnection.ErrorReply;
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
 * Reads a running Redis with {@code SCAN}, {@code GET} and {@code HSCAN}, which managed services also allow. Concurrent
 * writes may or may not be seen.
 */
final class RedisSource {

    private static final byte[] COUNT = bytes("1000");
    private static final byte[] FIRST_FIELDS = bytes("100");
    private static final Pattern KEYS = Pattern.compile("(?m)^db(\\d+):keys=(\\d+)");

    private static final int PROBES = 1_000;

    /** Redis has 16 by default, but other servers may accept any database number. */
    private static final int MAX_DATABASES = 1_000;

    /** Limits the data requested per pipeline, because Redis buffers its replies in memory. */
    private static final long MAX_PIPELINE_BYTES = 1 << 20;

    private final RedisSourceConnection redis;
    private final ImportSink sink;
    private final Map<Long, Long> databases = new TreeMap<>();
    private final boolean part;
    /** Hashes per pipeline, adapted to the size of the previous ones. */
    private int hashBatchSize = INITIAL_HASH_BATCH;

    /** Whether this server may support per-field expiry. */
    private boolean fieldsMayExpire = true;

    private long selected;
    private long seen;

    private static final int INITIAL_HASH_BATCH = 16;
    private static final int MAX_HASH_BATCH = 500;

    /** A hash whose first page of fields has been read. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record PartialHash(
            byte[] key,
            long expiry,
            HashFields fields,
            @Nullable String cursor) {}

    /** One page of keys and the cursor of the next. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Page(byte[] cursor, List<byte[]> keys) {
        boolean isLast() {
            return cursor.length == 1 && cursor[0] == '0';
        }
    }

    /**
     * Discovers the databases. This also works for a user who may not run {@code INFO}.
     *
     * @param database the only database to read, or null for all
     */
    RedisSource(RedisSourceConnection redis, @Nullable Long database, ImportSink sink) throws IOException {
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

    /** Selects each database in turn until one does not exist or is denied. */
    private void findDatabases() throws IOException {
        databases.put(0L, 0L);
        for (long next = 1; next < MAX_DATABASES && !(select(next) instanceof ErrorReply); next++) {
            databases.put(next, 0L);
        }
    }

    /** Detects a sharded cluster by probing a thousand keys for a {@code MOVED} reply. */
    private boolean isPart() throws IOException {
        redis.send(bytes("READONLY")); // so that a replica serves reads too
        for (int i = 0; i < PROBES; i++) {
            redis.send(bytes("STRLEN"), bytes("stave-" + i));
        }
        Object unused = redis.reply();
        boolean moved = false;
        for (int i = 0; i < PROBES; i++) {
            moved |= redis.reply() instanceof ErrorReply refusal
                    && refusal.message().startsWith("MOVED");
        }
        return moved;
    }

    /** Whether this server holds only part of a cluster's keys. */
    boolean isPartOfCluster() {
        return part;
    }

    /** {@return how many keys were read} */
    long seen() {
        return seen;
    }

    /** Reads all databases. */
    void read(ProgressReporter progress) throws IOException {
        long keys = databases.values().stream().mapToLong(Long::longValue).sum();
        for (long database : databases.keySet()) {
            Object unused = requireSuccess(select(database));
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

    /** Selects a database unless it is already selected. Some services have only database 0 and no {@code SELECT}. */
    private @Nullable Object select(long database) throws IOException {
        if (database == selected) {
            return null;
        }
        redis.send(bytes("SELECT"), bytes(Long.toString(database)));
        Object reply = redis.reply();
        if (!(reply instanceof ErrorReply)) {
            selected = database;
        }
        return reply;
    }

    private void scan(byte[] cursor) throws IOException {
        redis.send(bytes("SCAN"), cursor, bytes("COUNT"), COUNT);
    }

    private Page page() throws IOException {
        List<?> reply = (List<?>) Objects.requireNonNull(requireSuccess(redis.reply()));
        List<byte[]> keys = new ArrayList<>();
        for (Object key : (List<?>) reply.get(1)) {
            keys.add((byte[]) key);
        }
        return new Page((byte[]) reply.get(0), keys);
    }

    /**
     * Reads the keys of a page. Returns the next page, which is pipelined with the length queries to save a round trip.
     */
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
            if (reply instanceof ErrorReply refusal && refusal.message().startsWith("WRONGTYPE")) {
                others.add(key);
            } else {
                strings.add(key);
                lengths.add((Long) requireSuccess(reply));
            }
        }
        Page next = page.isLast() ? null : page();
        int from = 0;
        long bytes = 0;
        for (int i = 0; i < strings.size(); i++) {
            bytes += lengths.get(i);
            if (bytes > MAX_PIPELINE_BYTES && i > from) {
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
            long life = (Long) Objects.requireNonNull(requireSuccess(redis.reply()));
            // No value means that the key has since been deleted or has expired.
            boolean unused = redis.value((length, value) -> {
                if (key.length > ImportSink.MAX_KEY_LENGTH) {
                    sink.skipped(ImportSink.TOO_LONG, database, Arrays.copyOf(key, ImportSink.SAMPLE_LENGTH));
                } else {
                    long expiry = life < 0 ? ImportSink.NEVER : System.currentTimeMillis() + life;
                    sink.string(database, key, expiry, length, value);
                }
            });
        }
    }

    private void hashes(long database, List<byte[]> keys) throws IOException {
        for (int from = 0; from < keys.size(); ) {
            List<byte[]> together = keys.subList(from, Math.min(keys.size(), from + hashBatchSize));
            from += together.size();
            for (byte[] key : together) {
                redis.send(bytes("PTTL"), key);
                redis.send(bytes("HSCAN"), key, bytes("0"), bytes("COUNT"), FIRST_FIELDS);
            }
            List<PartialHash> begun = new ArrayList<>();
            long length = 1;
            for (byte[] key : together) {
                long life = (Long) Objects.requireNonNull(requireSuccess(redis.reply()));
                HashFields fields = new HashFields(System.currentTimeMillis());
                String cursor = redis.fields(fields);
                long expiry = life < 0 ? ImportSink.NEVER : System.currentTimeMillis() + life;
                begun.add(new PartialHash(key, expiry, fields, cursor));
                length += fields.bytes();
            }
            hashBatchSize = (int) Math.max(1, Math.min(MAX_HASH_BATCH, together.size() * MAX_PIPELINE_BYTES / length));
            for (PartialHash hash : begun) {
                finish(database, hash);
            }
        }
    }

    /** Reads the remaining fields of a hash and passes it to the sink. */
    private void finish(long database, PartialHash hash) throws IOException {
        HashFields fields = hash.fields;
        String cursor = hash.cursor;
        while (cursor != null && !cursor.equals("0") && !fields.isTooLong()) {
            redis.send(bytes("HSCAN"), hash.key, bytes(cursor), bytes("COUNT"), COUNT);
            cursor = redis.fields(fields);
        }
        if (cursor == null || (fields.isEmpty() && !fields.isTooLong())) {
            return; // It has since been deleted or has expired.
        }
        if (fieldsMayExpire && !fields.isTooLong()) {
            lookForExpiries(hash.key, fields);
        }
        if (hash.key.length > ImportSink.MAX_KEY_LENGTH) {
            sink.skipped(ImportSink.TOO_LONG, database, Arrays.copyOf(hash.key, ImportSink.SAMPLE_LENGTH));
        } else {
            sink.hash(database, hash.key, hash.expiry, fields);
        }
    }

    /** Checks for per-field expiry, supported since Redis 7.4 and Valkey 9. */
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
            fieldsMayExpire = false; // the command is unknown or denied
        }
    }

    /** {@return the given keys that are neither strings nor hashes in Redis} Empty if the database does not exist. */
    List<byte[]> missing(long database, List<byte[]> keys) throws IOException {
        List<byte[]> missing = new ArrayList<>();
        if (select(database) instanceof ErrorReply) {
            return missing;
        }
        for (byte[] key : keys) {
            redis.send(bytes("TYPE"), key);
        }
        for (byte[] key : keys) {
            if (!List.of("string", "hash").contains(String.valueOf(requireSuccess(redis.reply())))) {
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
            Object type = requireSuccess(redis.reply());
            if ("hash".equals(type)) {
                hashes.add(key);
            } else if (!"none".equals(type)) {
                sink.skipped("of type " + type, database, key);
            }
        }
        hashes(database, hashes);
    }
}
