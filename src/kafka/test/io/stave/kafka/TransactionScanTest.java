package io.stave.kafka;

import static io.stave.kafka.TestTask.TRANSACTIONAL;
import static io.stave.kafka.TestTask.bytes;
import static io.stave.kafka.TestTask.key;
import static io.stave.kafka.TestTask.values;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.WindowStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Scans in transactions with many deletes. Each step of a scan allocates, so allocation measures their work. */
class TransactionScanTest {
    private static final int RECORDS = 600;

    @TempDir
    Path directory;

    private TestTask task;

    @BeforeEach
    void open() {
        task = new TestTask(directory, TRANSACTIONAL);
    }

    @AfterEach
    void close() {
        task.close();
    }

    private static Bytes job(int number) {
        return key("job" + (10_000 + number));
    }

    private KeyValueStore<Bytes, byte[]> committedJobs(int count) {
        KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
        IntStream.range(0, count).forEach(i -> store.put(job(i), job(i).get()));
        store.commit(Map.of());
        return store;
    }

    private static void assertConstantCost(IntConsumer record) {
        com.sun.management.ThreadMXBean threads = (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();
        long[] costs = new long[RECORDS];
        for (int i = 0; i < RECORDS; i++) {
            long before = threads.getCurrentThreadAllocatedBytes();
            record.accept(i);
            costs[i] = threads.getCurrentThreadAllocatedBytes() - before;
        }
        long early = Arrays.stream(costs, 20, 40).min().orElseThrow();
        long late = Arrays.stream(costs, RECORDS - 20, RECORDS).min().orElseThrow();
        assertTrue(late < 2 * early, "bytes per record rose from " + early + " to " + late);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void queueWithRetriesHasConstantCost(boolean forward) {
        KeyValueStore<Bytes, byte[]> store = committedJobs(RECORDS);
        IntConsumer take = i -> {
            try (KeyValueIterator<Bytes, byte[]> jobs = forward ? store.all() : store.reverseAll()) {
                assertEquals(job(i), jobs.next().key);
                store.delete(job(i));
            }
        };
        assertConstantCost(i -> {
            take.accept(forward ? i : RECORDS - 1 - i);
            int retried = forward ? i / 2 : RECORDS - 1 - i / 2;
            store.put(job(retried), bytes("again"));
            take.accept(retried);
        });
    }

    @Test
    void growingSessionHasConstantCostWhileAnIteratorIsOpen() {
        SessionStore<Bytes, byte[]> store = task.open(
                StaveStores.persistentSessionStore("store", Duration.ofDays(1)).get());
        store.put(new Windowed<>(job(0), new SessionWindow(0, 0)), bytes("0"));
        KeyValueIterator<?, byte[]> open = store.fetch(job(0));
        assertTrue(open.hasNext());
        assertConstantCost(i -> {
            assertEquals(List.of("" + i), values(store.fetch(job(0))));
            store.remove(new Windowed<>(job(0), new SessionWindow(0, i)));
            store.put(new Windowed<>(job(0), new SessionWindow(0, i + 1)), bytes("" + (i + 1)));
        });
        assertEquals(List.of("0"), values(open));
    }

    @Test
    void postponingDueWindowsHasConstantCost() {
        WindowStore<Bytes, byte[]> store = task.windows("store", 10 * RECORDS);
        IntStream.range(0, RECORDS).forEach(i -> store.put(job(i), bytes("" + i), 1 + i));
        store.commit(Map.of());
        assertConstantCost(i -> {
            assertEquals(List.of("" + i), values(store.fetchAll(1, 1 + i)));
            store.put(job(i), null, 1 + i);
            store.put(job(i), bytes("postponed"), 2 * RECORDS);
        });
    }

    @Test
    void iteratorDoesNotSkipLaterDeletes() {
        KeyValueStore<Bytes, byte[]> store = committedJobs(20);
        store.delete(job(0));
        KeyValueIterator<Bytes, byte[]> older = store.all();
        IntStream.range(1, 20).forEach(i -> store.delete(job(i)));
        assertEquals(List.of(), values(store.all()));
        assertEquals(19, values(older).size());
    }
}
