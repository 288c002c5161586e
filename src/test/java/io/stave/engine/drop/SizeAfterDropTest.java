package io.stave.engine.drop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.KeySpace;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** After a drop, a size costs about as much as the smaller of what was dropped and what remains. */
class SizeAfterDropTest extends DropStores {

    private static final int KEYS = 10_000;
    private static final Options LARGE = OPTIONS.segmentLength(1 << 20).durability(Durability.OS);

    private static final IndexSettings NO_INDEX = new IndexSettings(new IndexMemory(0), 8, () -> 0);

    private final GateDirectory files = new GateDirectory(disk);
    private final Stave store =
            Engine.open(files, LARGE, SETTINGS.withDropStepKeys(100).withIndex(NO_INDEX));
    private final KeySpace table = store.space("table");

    /** The reads of a size that counts all keys. */
    private int readsToCount;

    private static byte[] row(int number) {
        return bytes(100_000 + number + "-"
                + Long.toHexString(number * 0x9E3779B97F4A7C15L).repeat(4));
    }

    private void fillAndCount(WriteOptions options) {
        files.resident(false); // so that hints are read with calls that it counts
        Batch batch = new Batch();
        for (int i = 0; i < KEYS; i++) {
            batch.put(table, row(i), new byte[1], options);
        }
        store.apply(batch.dropPrefix(bytes("x")));
        store.merge();
        readsToCount = reads(KEYS, table::size);
    }

    @AfterEach
    void close() {
        store.close();
    }

    private int reads(long expected, LongSupplier size) {
        int before = files.count(FileOp.READ, name -> true);
        assertEquals(expected, size.getAsLong());
        return files.count(FileOp.READ, name -> true) - before;
    }

    private void assertCheap(long expected) {
        int reads = reads(expected, table::size);
        assertTrue(reads < readsToCount / 4, reads + " reads, and " + readsToCount + " to count all");
        assertEquals(0, reads(expected, table::size), "the next call");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void unfinishedDropIsSubtractedOrTheRestIsCounted(boolean expiring) {
        WriteOptions defaults = WriteOptions.defaults();
        fillAndCount(expiring ? defaults.timeToLive(Duration.ofDays(1)) : defaults);
        KeySpace other = store.space("other");
        other.put(row(0), new byte[1], defaults.timeToLive(Duration.ofDays(1)));
        assertEquals(1, other.size());

        table.dropRange(row(100), row(300));
        assertCheap(KEYS - 200);
        table.put(row(100), new byte[1]);
        assertCheap(KEYS - 199);

        table.dropRange(row(50), null);
        assertCheap(50);
        assertEquals(2, store.stats().sizes().spaces(), "other spaces keep their counts");
        store.merge();
        assertCheap(50);
    }

    @Test
    void finishedDropCostsNothing() {
        fillAndCount(WriteOptions.defaults());
        table.dropRange(row(1000), row(4000));
        store.merge();

        assertEquals(0, reads(KEYS - 3000, table::size));
    }

    @Test
    void truncationDoesNotReadTheEarlierOnes() {
        fillAndCount(WriteOptions.defaults());
        table.dropRange(null, row(4000));
        assertEquals(KEYS - 4000, table.size());

        table.dropRange(null, row(4100));
        assertCheap(KEYS - 4100);
    }

    @Test
    void keyWhoseTombstoneIsWrittenButNotPublishedIsSubtracted() throws Exception {
        fillAndCount(WriteOptions.defaults());
        store.put(bytes("starts the segment"), new byte[1]);
        table.dropRange(null, row(10));
        GateDirectory.Gate sync = files.hold(FileOp.FORCE, GateDirectory::segment);
        Background<?> delete = Background.run(() -> store.apply(
                new Batch().delete(table, row(5)), WriteOptions.defaults().durability(Durability.SYNC)));
        sync.awaitArrivals(1);

        long size = table.size();
        files.open(sync);
        delete.join();

        assertEquals(KEYS - 10, size);
        assertEquals(KEYS - 10, table.size());
    }

    @Test
    void purgeAndWritersMayRunDuringTheSubtraction() {
        fillAndCount(WriteOptions.defaults());
        table.dropRange(null, row(3000));
        Thread counting = Thread.currentThread();
        int[] reads = {0};
        int[] puts = {0};
        GateDirectory.Rule interleave = files.rule((operation, name, position, length) -> {
            if (operation == FileOp.READ
                    && Thread.currentThread() == counting
                    && ++reads[0] % (readsToCount / 25) == 0) {
                int number = puts[0]++;
                CompletableFuture.runAsync(() -> {
                            StoreInternals.purge(store);
                            table.put(row(number % 2 == 0 ? number : 2999 - number), new byte[1]);
                        })
                        .join();
            }
        });

        long size = table.size();
        files.remove(interleave);

        assertTrue(puts[0] > 5, puts[0] + " puts");
        assertEquals(KEYS - 3000 + puts[0], size);
        store.merge();
        assertEquals(KEYS - 3000 + puts[0], table.size());
    }
}
