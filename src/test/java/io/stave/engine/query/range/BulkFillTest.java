package io.stave.engine.query.range;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.TypedStave;
import io.stave.engine.Engine;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each seek appears to take half a millisecond. Fills of single leaves cover a twentieth of the table at most. */
class BulkFillTest {

    private static final int KEYS = 150_000;

    @TempDir
    Path path;

    private final Random random = new Random(1);
    private final TreeSet<Integer> expected = new TreeSet<>();

    private Stave open(EngineSettings settings, long limit) throws IOException {
        AtomicLong time = new AtomicLong();
        IndexSettings index = new IndexSettings(new IndexMemory(limit), 8, () -> time.addAndGet(500_000));
        Stave store = Engine.open(
                RealDirectory.open(path), Options.defaults().durability(Durability.OS), settings.withIndex(index));
        Batch batch = new Batch();
        for (int key = 0; key < 2 * KEYS; key += 2) {
            batch.put(table(store), key, "");
            expected.add(key);
        }
        store.apply(batch);
        return store;
    }

    private static TypedStave<Integer, String> table(Stave store) {
        return store.space("table").typed(Codec.INTEGER, Codec.STRING);
    }

    private void scan(Stave store, int times) {
        for (int i = 0; i < times; i++) {
            int from = random.nextInt(2 * KEYS - 100);
            assertEquals(
                    expected.ceiling(from),
                    table(store).range(from, null).first().key());
        }
    }

    @Test
    void tableThatScansKeepMissingIsIndexedBesideWrites() throws IOException {
        try (Stave store = open(EngineSettings.DEFAULT, 64 << 20)) {
            scan(store, IndexSettings.DEFAULT.fillMisses() - 1);
            long singleFills = store.stats().rangeIndex().bytes();

            scan(store, IndexSettings.DEFAULT.fillMisses());
            Background.await(() -> {
                scan(store, 1);
                int key = random.nextInt(2 * KEYS);
                if (expected.add(key)) {
                    table(store).put(key, "");
                } else {
                    expected.remove(key);
                    table(store).delete(key);
                }
                return store.stats().rangeIndex().bytes() > 5 * singleFills;
            });

            List<Integer> found = new ArrayList<>();
            table(store).range(null, null).keys().forEachRemaining(found::add);
            assertEquals(List.copyOf(expected), found);
        }
    }

    /** What precedes a key's first zero byte may be a key space, but here it is one of thousands of customers. */
    @Test
    void tableWithAZeroByteInsideItsKeysIsIndexed() throws IOException {
        try (Stave store = open(INLINE, 64 << 20)) {
            Batch batch = new Batch();
            for (int order = 0; order < KEYS; order++) {
                batch.put(Codec.STRING.encode("customer" + order / 10 + "\0" + order % 10), new byte[0]);
            }
            store.apply(batch);
            Runnable page = () -> {
                byte[] customer = Codec.STRING.encode("customer" + random.nextInt(KEYS / 10) + "\0");
                assertEquals(10, store.prefix(customer).first(10).size());
            };
            for (int i = 1; i < IndexSettings.DEFAULT.fillMisses(); i++) {
                page.run();
            }
            long singleFills = store.stats().rangeIndex().bytes();

            for (int i = 0; i < IndexSettings.DEFAULT.fillMisses(); i++) {
                page.run();
            }
            assertTrue(store.stats().rangeIndex().bytes() > 5 * singleFills);
        }
    }

    @Test
    void bulkFillStopsBelowTheLimit() throws IOException {
        long limit = 1 << 20;
        try (Stave store = open(INLINE, limit)) {
            scan(store, 2 * IndexSettings.DEFAULT.fillMisses());
            assertTrue(store.stats().rangeIndex().bytes() > limit / 4 * 3);
            scan(store, 100);
            assertTrue(store.stats().rangeIndex().bytes() <= limit);
        }
    }
}
