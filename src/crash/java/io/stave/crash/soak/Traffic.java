package io.stave.crash.soak;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.Options;
import io.stave.Range;
import io.stave.Stave;
import io.stave.WriteOptions;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Iterator;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The workload of a soak, and the model of what its store must contain. The amount of live data is constant: documents
 * that never change, accounts and blobs that are overwritten or deleted, a queue of jobs, and sessions that expire.
 *
 * <p>A turnover writes about as much of each kind of changing data as is live, or more, and takes a day on the store's
 * clock.
 */
final class Traffic {

    private static final int DOCUMENT_SEGMENTS = 200;
    private static final int DOCUMENT_LENGTH = 2_000;
    private static final int SEGMENT_LENGTH = 128 << 10;
    private static final int ACCOUNTS = 500;
    private static final int QUEUE_DEPTH = 200;
    private static final int BLOBS = 4;
    private static final int BLOB_THRESHOLD = 4 << 10;
    private static final int DELETE_ONE_IN = 8;
    private static final Duration TURNOVER = Duration.ofDays(1);

    /** Each check reads every Nth document, so that all turnovers do the same work. */
    private static final int DOCUMENT_STRIDE = 40;

    /** The prefix of all keys but the documents. */
    private static final String CHANGING = "changing/";

    private record Value(long seed, int length, @Nullable Instant expiry) {
        byte[] bytes() {
            byte[] bytes = new byte[length];
            new SplittableRandom(seed).nextBytes(bytes);
            return bytes;
        }
    }

    private final int scale;
    private final SplittableRandom random;
    private final NavigableMap<String, Value> model = new TreeMap<>();

    /** The store's clock. Its background threads read it too. */
    private volatile Instant now = Instant.parse("2030-01-01T00:00:00Z");

    private int documents;
    private long jobs;
    private int checks;
    private long operations;

    /** The scale multiplies the number of segments, keys and writes. */
    Traffic(int scale, long seed) {
        this.scale = scale;
        random = new SplittableRandom(seed);
    }

    Options options() {
        return Options.defaults()
                .durability(Durability.OS)
                .segmentLength(SEGMENT_LENGTH)
                .blobThreshold(BLOB_THRESHOLD)
                .clock(() -> now);
    }

    /** Returns the number of reads and writes so far. */
    long operations() {
        return operations;
    }

    /** Writes the documents into an empty store. */
    void load(Stave store) {
        while (store.stats().segments().size() <= scale * DOCUMENT_SEGMENTS) {
            for (int batches = 0; batches < 16; batches++) {
                Batch batch = new Batch();
                for (; batch.count() < 16; documents++) {
                    batch.put(bytes(documentKey(documents)), document(documents).bytes());
                }
                store.apply(batch);
            }
        }
    }

    void turnOver(Stave store) {
        int steps = scale * ACCOUNTS;
        for (int step = 0; step < steps; step++) {
            now = now.plus(TURNOVER.dividedBy(steps));
            putOrDelete(store, key("account", random.nextInt(steps)), random.nextInt(100, 300));
            String account = key("account", random.nextInt(steps));
            checkGet(store, account, model.get(account));

            put(store, key("job", jobs + QUEUE_DEPTH), 20, null);
            delete(store, key("job", jobs++));
            if (step % 2 == 0) {
                put(store, key("session", jobs), 50, now.plusSeconds(random.nextLong(1, TURNOVER.toSeconds())));
            }
            if (step % (steps / BLOBS) == 0) {
                putOrDelete(store, key("blob", step), random.nextInt(2 * BLOB_THRESHOLD, 4 * BLOB_THRESHOLD));
            }
        }
    }

    /** Compares all changing data and some of the documents with the model. A scan also finds resurrected keys. */
    void check(Stave store) {
        model.values().removeIf(value -> value.expiry != null && !value.expiry.isAfter(now));
        Iterator<String> keys = model.keySet().iterator();
        try (Range.Cursor<Entry> entries = store.prefix(bytes(CHANGING)).entries()) {
            while (keys.hasNext() || entries.hasNext()) {
                String expected = keys.hasNext() ? keys.next() : "the end";
                Entry entry = entries.hasNext() ? entries.next() : null;
                String found = entry == null ? "the end" : new String(entry.key(), StandardCharsets.US_ASCII);
                if (entry == null || !found.equals(expected)) {
                    throw new AssertionError("scan: expected " + expected + ", got " + found);
                }
                checkValue(found, model.get(found), entry.value());
            }
        }
        for (int number = checks++ % DOCUMENT_STRIDE; number < documents; number += DOCUMENT_STRIDE) {
            checkGet(store, documentKey(number), document(number));
        }
    }

    private void putOrDelete(Stave store, String key, int length) {
        if (random.nextInt(DELETE_ONE_IN) == 0) {
            delete(store, key);
        } else {
            put(store, key, length, null);
        }
    }

    private void put(Stave store, String key, int length, @Nullable Instant expiry) {
        Value value = new Value(random.nextLong(), length, expiry);
        store.put(bytes(key), value.bytes(), WriteOptions.defaults().expiry(expiry));
        model.put(key, value);
        operations++;
    }

    private void delete(Stave store, String key) {
        store.delete(bytes(key));
        model.remove(key);
        operations++;
    }

    private void checkGet(Stave store, String key, @Nullable Value expected) {
        checkValue(key, expected, store.get(bytes(key)));
    }

    private void checkValue(String key, @Nullable Value expected, byte @Nullable [] found) {
        if (!Arrays.equals(expected == null ? null : expected.bytes(), found)) {
            throw new AssertionError(
                    key + ": expected " + expected + ", got " + (found == null ? null : found.length + " other bytes"));
        }
        operations++;
    }

    private static Value document(int number) {
        return new Value(number, DOCUMENT_LENGTH, null);
    }

    private static String documentKey(int number) {
        return "document/" + number;
    }

    /** Keys have a fixed length, or the live data would grow with their numbers. */
    private static String key(String kind, long number) {
        return CHANGING + kind + "/" + (1_000_000_000_000L + number);
    }

    private static byte[] bytes(String key) {
        return key.getBytes(StandardCharsets.US_ASCII);
    }
}
