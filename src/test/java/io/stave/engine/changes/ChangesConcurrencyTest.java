package io.stave.engine.changes;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.Options;
import io.stave.Range;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.engine.support.QuietLog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that followers converge to the store's content during concurrent writes and merges, and never see a partial
 * batch.
 */
@ExtendWith(QuietLog.class)
class ChangesConcurrencyTest {

    private static final int WRITES = 1_500;
    private static final byte[] END = "end".getBytes();

    @Test
    void changeFeedConsumersConvergeWithSyncDurability(@TempDir Path path) {
        run(path, Durability.SYNC);
    }

    @Test
    void changeFeedConsumersConvergeWithIntervalDurability(@TempDir Path path) {
        run(path, Durability.interval(Duration.ofMillis(5)));
    }

    private static void run(Path path, Durability durability) {
        Options options = Options.defaults()
                .segmentLength(64 << 10)
                .durability(durability)
                .keepChanges(Duration.ofDays(1));
        ExecutorService threads = Executors.newCachedThreadPool();
        try (Stave store = Stave.open(path, options);
                StaveReader beside = Stave.openReadOnly(path)) {
            List<CompletableFuture<Map<String, String>>> copies = new ArrayList<>();
            for (StaveReader from : List.of(store, store, beside)) {
                copies.add(CompletableFuture.supplyAsync(() -> follow(from), threads));
            }
            List<CompletableFuture<Void>> writers = new ArrayList<>();
            for (int i = 0; i < 3; i++) {
                Random random = new Random(i);
                writers.add(CompletableFuture.runAsync(() -> write(store, random), threads));
            }
            writers.forEach(CompletableFuture::join);
            store.put(END, END);
            Map<String, String> contents = new TreeMap<>();
            try (Range.Cursor<Entry> entries = store.prefix(new byte[0]).entries()) {
                entries.forEachRemaining(entry -> contents.put(new String(entry.key()), new String(entry.value())));
            }
            copies.forEach(copy -> assertEquals(contents, copy.join()));
        } finally {
            threads.shutdown();
        }
    }

    private static void write(Stave store, Random random) {
        for (int i = 0; i < WRITES; i++) {
            String key = "key" + random.nextInt(300);
            byte[] value = (i + " ".repeat(random.nextInt(200))).getBytes();
            int what = random.nextInt(10);
            if (what < 3) {
                store.delete(key.getBytes());
            } else if (what < 5) {
                store.apply(new Batch().put("left".getBytes(), value).put("right".getBytes(), value));
            } else {
                store.put(key.getBytes(), value);
            }
        }
    }

    /** Follows until the last write, and returns the copy. */
    private static Map<String, String> follow(StaveReader from) {
        Map<String, String> copy = new TreeMap<>();
        try (Changes.Cursor changes = from.changes(new byte[0]).after(0)) {
            long last = 0;
            long whole = 0;
            while (!copy.containsKey("end")) {
                Change change = changes.next(Duration.ofSeconds(1));
                if (changes.version() > whole) {
                    whole = changes.version();
                    assertEquals(copy.get("left"), copy.get("right"), "partial batch");
                }
                if (change != null) {
                    assertTrue(change.version() > last, "changes arrive in version order");
                    last = change.version();
                    byte[] value = change.value();
                    if (value == null) {
                        copy.remove(new String(change.key()));
                    } else {
                        copy.put(new String(change.key()), new String(value));
                    }
                }
            }
        }
        return copy;
    }
}
