package io.stave.server.migrate;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.cli.common.Json;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.server.runtime.DaemonThreads;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * Puts strings and hashes into a server, many at a time, and counts what comes. One batch is under way while the next
 * one gathers, and never two: of a key that comes twice, the later value stays.
 */
final class BatchSink implements Sink, AutoCloseable {

    /** Values up to here go in batches. */
    private static final int SHORT = 1 << 17;

    /** Values up to here are held in memory, so that they can be sent again. */
    private static final int HELD = 1 << 20;

    /** When a batch is sent. The server takes up to 1 MiB. */
    private static final int FULL_BYTES = 1 << 19;

    private static final int FULL_COUNT = 5_000;

    private static final long LONGEST_TTL_SECONDS = 36_500L * 24 * 60 * 60;

    private final ServerClient server;
    private final ExecutorService sender = Executors.newSingleThreadExecutor(DaemonThreads.named("stave-import"));

    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream(2 * FULL_BYTES);
    private @Nullable JsonGenerator json;
    private int puts;
    private int deletes;
    private long gatheredFor;
    private @Nullable Future<Batch> underWay;

    private long sent;
    private long imported;
    private long deleted;
    private long expired;
    private final Map<String, LeftOut> leftOut = new LinkedHashMap<>();
    private long libraries;
    private String library = "";

    /** How many operations of each kind a batch has. */
    private record Batch(int puts, int deletes) {}

    /** Keys of one kind that are not brought over. */
    private static final class LeftOut {
        private long count;
        private final String example;

        LeftOut(String example) {
            this.example = example;
        }
    }

    BatchSink(ServerClient server) {
        this.server = server;
    }

    @Override
    public void string(long database, byte[] key, long expiry, long length, InputStream value) throws IOException {
        long now = System.currentTimeMillis();
        if (expiry <= now) {
            expired++;
            return;
        }
        put(database, key, null, expiry == NEVER ? null : ttl(expiry - now), length, value);
    }

    @Override
    public void hash(long database, byte[] key, long expiry, HashFields fields) throws IOException {
        long now = System.currentTimeMillis();
        String obstacle = fields.obstacle();
        if (expiry <= now) {
            expired++;
        } else if (obstacle != null) {
            leftOut(obstacle, database, key);
        } else if (fields.isEmpty()) {
            expired++; // each by itself
        } else {
            byte[] bytes = fields.hash().bytes();
            String ttl = expiry == NEVER ? null : ttl(expiry - now);
            put(database, key, "hash", ttl, bytes.length, new ByteArrayInputStream(bytes));
        }
    }

    /** Puts a value; a type of null is a string. */
    private void put(
            long database, byte[] key, @Nullable String type, @Nullable String ttl, long length, InputStream value)
            throws IOException {
        if (length <= SHORT) {
            byte[] whole = value.readNBytes((int) length);
            JsonGenerator batch = batch(database);
            batch.writeStartObject();
            batch.writeStringField("op", "put");
            batch.writeBinaryField("key64", key);
            batch.writeStringField("encoding", "base64");
            batch.writeBinaryField("value", whole);
            if (type != null) {
                batch.writeStringField("type", type);
            }
            if (ttl != null) {
                batch.writeStringField("ttl", ttl);
            }
            batch.writeEndObject();
            puts++;
            sendIfFull();
        } else {
            finish();
            sent++;
            InputStream body = length <= HELD ? new ByteArrayInputStream(value.readNBytes((int) length)) : value;
            server.put(database, key, type, ttl, length, body);
            imported++;
        }
    }

    /** Deletes a key of the server. */
    void delete(long database, byte[] key) throws IOException {
        JsonGenerator batch = batch(database);
        batch.writeStartObject();
        batch.writeStringField("op", "delete");
        batch.writeBinaryField("key64", key);
        batch.writeEndObject();
        deletes++;
        sendIfFull();
    }

    /** As the server reads it: milliseconds have nine digits at most, and seconds end after a hundred years. */
    private static String ttl(long millis) {
        return millis < 1_000_000_000 ? millis + "ms" : String.valueOf(Math.min(millis / 1000, LONGEST_TTL_SECONDS));
    }

    @Override
    public void leftOut(String kind, long database, byte[] key) {
        leftOut.computeIfAbsent(
                        kind,
                        unused -> new LeftOut(
                                "'" + Text.safe(new String(key, StandardCharsets.UTF_8)) + "' in database " + database))
                .count++;
    }

    @Override
    public void library(String name) {
        library = libraries++ == 0 ? Text.safe(name) : library;
    }

    /** {@return how many libraries of functions there are} */
    private String countedLibraries() {
        return Units.count(libraries) + (libraries == 1 ? " library" : " libraries") + " of functions";
    }

    /** {@return where to write an operation} */
    private JsonGenerator batch(long database) throws IOException {
        if (database != gatheredFor) {
            send();
            gatheredFor = database;
        }
        JsonGenerator open = json;
        if (open == null) {
            open = Json.FACTORY.createGenerator(bytes);
            open.writeStartArray();
            json = open;
        }
        return open;
    }

    private void sendIfFull() throws IOException {
        if (puts + deletes == FULL_COUNT || bytes.size() >= FULL_BYTES) {
            send();
        }
    }

    /** Sends what has gathered, when the batch before it is done. */
    private void send() throws IOException {
        await();
        if (json != null) {
            json.writeEndArray();
            json.close();
            json = null;
            byte[] operations = bytes.toByteArray();
            bytes.reset();
            Batch batch = new Batch(puts, deletes);
            sent += puts;
            puts = 0;
            deletes = 0;
            long database = gatheredFor;
            underWay = sender.submit(() -> {
                server.batch(database, operations);
                return batch;
            });
        }
    }

    /** Returns when the server has answered what is under way. */
    void await() throws IOException {
        Future<Batch> batch = underWay;
        underWay = null;
        if (batch != null) {
            try {
                Batch done = batch.get();
                imported += done.puts;
                deleted += done.deletes;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("interrupted", e);
            } catch (ExecutionException e) {
                if (e.getCause() instanceof IOException failure) {
                    throw failure;
                }
                if (e.getCause() instanceof RuntimeException failure) {
                    throw failure;
                }
                throw new IllegalStateException(e);
            }
        }
    }

    /** Returns when the server has everything that came so far. */
    void finish() throws IOException {
        send();
        await();
    }

    /** {@return how many keys came before a failure; a server may have taken a part of what it then refused} */
    String progress() {
        if (sent == 0) {
            return "nothing was imported";
        }
        return (sent == imported ? "" : imported == 0 ? "up to " : "between " + Units.count(imported) + " and ")
                + Units.counted(sent, "key") + (sent == 1 ? " was" : " were") + " imported before that";
    }

    /** {@return whether all was brought over, but keys that had expired} */
    boolean isComplete() {
        return leftOut.isEmpty() && libraries == 0;
    }

    /** {@return what was not brought over, a line for each kind} */
    List<String> remarks() {
        List<String> lines = new ArrayList<>();
        leftOut.forEach((kind, keys) ->
                lines.add("left out " + Units.counted(keys.count, "key") + " " + kind + ", such as " + keys.example));
        if (libraries > 0) {
            lines.add("left out " + countedLibraries() + ", such as '" + library + "'");
        }
        return lines;
    }

    /** {@return what was brought over, in one line} */
    String summary() {
        long others = leftOut.values().stream().mapToLong(keys -> keys.count).sum();
        List<String> missing = new ArrayList<>();
        if (others > 0) {
            missing.add(Units.counted(others, "key"));
        }
        if (libraries > 0) {
            missing.add(countedLibraries());
        }
        return "imported " + Units.counted(imported, "key")
                + (isComplete() ? "" : ", and left out " + String.join(" and ", missing) + " that Stave cannot hold")
                + (expired == 0 ? "" : "; " + Units.count(expired) + " had expired")
                + (deleted == 0 ? "" : "; deleted " + Units.counted(deleted, "key") + " that Redis does not have");
    }

    @Override
    public void close() {
        List<Runnable> unused = sender.shutdownNow();
    }
}
