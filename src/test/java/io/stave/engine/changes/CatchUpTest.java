package io.stave.engine.changes;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.management.ThreadMXBean;
import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a change cursor that lags by many search windows. */
@ExtendWith(QuietLog.class)
class CatchUpTest {

    private static final int WINDOW = 500;
    private static final int BATCH = 70;
    private static final Options OPTIONS =
            Options.defaults().mergePolicy(MergePolicy.manual()).durability(Durability.OS);

    private static Changes.Cursor cursor(Stave store) {
        StoreChanges.Store changes = StoreInternals.changes(store);
        StoreChanges feed = StoreChanges.of(changes, new byte[0]);
        return feed.cursor(feed.start(0), WINDOW);
    }

    private static void fill(Stave store, int batches) {
        for (int i = 0; i < batches; i++) {
            Batch batch = new Batch();
            for (int j = 0; j < BATCH; j++) {
                batch.put(("key" + (i * BATCH + j)).getBytes(), new byte[10]);
            }
            store.apply(batch);
        }
        store.sync();
    }

    @ParameterizedTest
    @ValueSource(ints = {4 << 10, 64 << 10, 8 << 20})
    void changeCursorVersionAdvancesOnlyAtBatchBoundaries(int segmentLength) {
        try (Stave store = Engine.open(new SimulatedDirectory(), OPTIONS.segmentLength(segmentLength), INLINE);
                Changes.Cursor changes = cursor(store)) {
            fill(store, 100);
            for (int returned = 1; returned <= 100 * BATCH; returned++) {
                assertEquals(returned, changes.next(Duration.ZERO).version());
                long version = changes.version();
                assertEquals(0, version % BATCH);
                assertTrue(version < returned && version >= returned - WINDOW, version + " after " + returned);
            }
        }
    }

    @Test
    void changeCursorVersionNeverFallsInsideAVeryLargeBatch() {
        try (Stave store = Engine.open(new SimulatedDirectory(), OPTIONS, INLINE);
                Changes.Cursor changes = cursor(store)) {
            Batch batch = new Batch();
            for (int i = 0; i < 3 * WINDOW; i++) {
                batch.put(("key" + i).getBytes(), new byte[1]);
            }
            store.apply(batch);
            store.sync();
            while (changes.next(Duration.ZERO) != null) {
                assertEquals(0, changes.version());
            }
            assertEquals(3 * WINDOW, changes.version());
        }
    }

    /** The follower lacks the first value of key0 until the last write, so it has no earlier state of the store. */
    @Test
    void changeCursorVersionWaitsForOverwriteOfMergedAwayRecord() {
        try (Stave store = Engine.open(new SimulatedDirectory(), OPTIONS.segmentLength(4096), INLINE);
                Changes.Cursor changes = cursor(store)) {
            fill(store, 50);
            long last = store.put("key0".getBytes(), new byte[1]);
            store.sync();
            store.merge(List.of(1L));
            while (changes.next(Duration.ZERO) != null) {
                assertEquals(0, changes.version());
            }
            assertEquals(last, changes.version());
        }
    }

    /** A search allocates an object per listed location, so allocated bytes measure how often records are listed. */
    @Tag("long")
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void allocationPerChangeDoesNotGrowWithTheBacklog(boolean merged) {
        long few = allocatedPerChange(100, merged);
        long many = allocatedPerChange(1000, merged);
        assertTrue(many < 1.5 * few, few + " bytes per change, and " + many + " for ten times as many");
    }

    private static long allocatedPerChange(int batches, boolean merged) {
        try (Stave store = Engine.open(new SimulatedDirectory(), OPTIONS.segmentLength(8 << 20), INLINE);
                Changes.Cursor changes = cursor(store)) {
            fill(store, batches);
            if (merged) {
                fill(store, 1);
                store.merge();
            }
            assertNotNull(changes.next(Duration.ZERO));
            ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
            long before = threads.getCurrentThreadAllocatedBytes();
            int count = 1;
            while (changes.next(Duration.ZERO) != null) {
                count++;
            }
            assertEquals(batches * BATCH, count);
            return (threads.getCurrentThreadAllocatedBytes() - before) / count;
        }
    }

    @Test
    void changeFeedReportsCorruptRecordOnceThenSkipsIt(@TempDir Path path) throws IOException {
        try (Stave store = Stave.open(path, OPTIONS)) {
            fill(store, 20);
        }
        Path segment = path.resolve("0000000000000001.seg");
        byte[] bytes = Files.readAllBytes(segment);
        bytes[new String(bytes, StandardCharsets.ISO_8859_1).indexOf("key600")]++;
        Files.write(segment, bytes);
        Set<String> keys = new HashSet<>();
        int damaged = 0;
        try (Stave store = Stave.open(path, OPTIONS);
                Changes.Cursor changes = cursor(store)) {
            for (int i = 0; i < 20 * BATCH; i++) {
                try {
                    Change change = changes.next(Duration.ZERO);
                    keys.add(new String(change.key()));
                } catch (CorruptionException e) {
                    damaged++;
                }
            }
        }
        assertEquals(1, damaged);
        assertEquals(20 * BATCH - 1, keys.size());
    }

    @Test
    void closingAChangeCursorWakesItsBlockedReader(@TempDir Path path) throws Exception {
        try (Stave store = Stave.open(path)) {
            Changes.Cursor changes = cursor(store);
            FutureTask<IllegalStateException> call = new FutureTask<>(
                    () -> assertThrows(IllegalStateException.class, () -> changes.next(Duration.ofDays(1))));
            Thread follower = new Thread(call);
            follower.start();
            while (follower.getState() != Thread.State.TIMED_WAITING && !call.isDone()) {
                Thread.onSpinWait();
            }
            changes.close();
            assertNotNull(call.get(1, TimeUnit.MINUTES));
        }
    }
}
