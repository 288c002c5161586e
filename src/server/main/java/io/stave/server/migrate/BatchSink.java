package io.stave.server.migrate;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.cli.common.Json;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.server.jvm.DaemonThreads;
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
 * Writes imported strings and hashes to a server in batches, and counts them. Only one batch is in flight while the
 * next is being filled, so the later value wins if a key occurs twice.
 */
final class BatchSink implements ImportSink, AutoCloseable {

    /** Values up to this length are batched. */
    private static final int MAX_BATCHED_VALUE = 1 << 17;

    /** Values up to this length are buffered so that they can be retried. */
    private static final int MAX_BUFFERED_VALUE = 1 << 20;

    /** A batch is sent once it reaches this size. The server accepts up to 1 MiB. */
    private static final int BATCH_BYTES = 1 << 19;

    private static final int BATCH_OPERATIONS = 5_000;

    private static final long MAX_TTL_SECONDS = 36_500L * 24 * 60 * 60;

    private final ServerClient server;
    private final ExecutorService sender = Executors.newSingleThreadExecutor(DaemonThreads.named("stave-import"));

    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream(2 * BATCH_BYTES);
    private @Nullable JsonGenerator json;
    private int puts;
    private int deletes;
    private long batchDatabase;
    private @Nullable Future<Batch> inFlight;

    private long sent;
    private long imported;
    private long deleted;
    private long expired;
    private final Map<String, Skipped> leftOut = new LinkedHashMap<>();
    private long libraries;
    private String library = "";

    /** The operation counts of a batch. */
    private record Batch(int puts, int deletes) {}

    /** The keys skipped for one reason. */
    private static final class Skipped {
        private long count;
        private final String example;

        Skipped(String example) {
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
        String obstacle = fields.skipReason();
        if (expiry <= now) {
            expired++;
        } else if (obstacle != null) {
            skipped(obstacle, database, key);
        } else if (fields.isEmpty()) {
            expired++; // every field has expired
        } else {
            byte[] bytes = fields.hash().bytes();
            String ttl = expiry == NEVER ? null : ttl(expiry - now);
            put(database, key, "hash", ttl, bytes.length, new ByteArrayInputStream(bytes));
        }
    }

    /** Puts a value. A null type means string. */
    private void put(
            long database, byte[] key, @Nullable String type, @Nullable String ttl, long length, InputStream value)
            throws IOException {
        if (length <= MAX_BATCHED_VALUE) {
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
            InputStream body =
                    length <= MAX_BUFFERED_VALUE ? new ByteArrayInputStream(value.readNBytes((int) length)) : value;
            server.put(database, key, type, ttl, length, body);
            imported++;
        }
    }

    void delete(long database, byte[] key) throws IOException {
        JsonGenerator batch = batch(database);
        batch.writeStartObject();
        batch.writeStringField("op", "delete");
        batch.writeBinaryField("key64", key);
        batch.writeEndObject();
        deletes++;
        sendIfFull();
    }

    /** Formats a TTL within the server's limits: nine digits for milliseconds, 100 years for seconds. */
    private static String ttl(long millis) {
        return millis < 1_000_000_000 ? millis + "ms" : String.valueOf(Math.min(millis / 1000, MAX_TTL_SECONDS));
    }

    @Override
    public void skipped(String kind, long database, byte[] key) {
        leftOut.computeIfAbsent(
                        kind,
                        unused -> new Skipped(
                                "'" + Text.safe(new String(key, StandardCharsets.UTF_8)) + "' in database " + database))
                .count++;
    }

    @Override
    public void library(String name) {
        library = libraries++ == 0 ? Text.safe(name) : library;
    }

    /** {@return the number of function libraries, as a phrase} */
    private String countedLibraries() {
        return Units.count(libraries) + (libraries == 1 ? " library" : " libraries") + " of functions";
    }

    /** {@return the generator of the current batch} */
    private JsonGenerator batch(long database) throws IOException {
        if (database != batchDatabase) {
            send();
            batchDatabase = database;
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
        if (puts + deletes == BATCH_OPERATIONS || bytes.size() >= BATCH_BYTES) {
            send();
        }
    }

    /** Sends the current batch once the previous one has completed. */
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
            long database = batchDatabase;
            inFlight = sender.submit(() -> {
                server.batch(database, operations);
                return batch;
            });
        }
    }

    /** Waits for the batch in flight. */
    void await() throws IOException {
        Future<Batch> batch = inFlight;
        inFlight = null;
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

    /** Sends everything that is buffered and waits for it. */
    void finish() throws IOException {
        send();
        await();
    }

    /**
     * {@return a description of how many keys were imported before a failure} A failed batch may have been partly
     * applied.
     */
    String progress() {
        if (sent == 0) {
            return "nothing was imported";
        }
        return (sent == imported ? "" : imported == 0 ? "up to " : "between " + Units.count(imported) + " and ")
                + Units.counted(sent, "key") + (sent == 1 ? " was" : " were") + " imported before that";
    }

    /** {@return whether everything but expired keys was imported} */
    boolean isComplete() {
        return leftOut.isEmpty() && libraries == 0;
    }

    /** {@return one line for each kind of skipped data} */
    List<String> remarks() {
        List<String> lines = new ArrayList<>();
        leftOut.forEach((kind, keys) ->
                lines.add("left out " + Units.counted(keys.count, "key") + " " + kind + ", such as " + keys.example));
        if (libraries > 0) {
            lines.add("left out " + countedLibraries() + ", such as '" + library + "'");
        }
        return lines;
    }

    /** {@return a one-line summary of the import} */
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
