package io.stave.compare.application;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.compare.work.WrongResultException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs the application workloads at a tiny size. A duration of 0 fixes the number of operations. */
class ApplicationWorkloadsTest {
    private static final int KEYS = 100;
    private static final byte[] BYTES = {1, 2, 3};

    @TempDir
    Path directory;

    @ParameterizedTest
    @EnumSource(names = {"STAVE", "SQLITE"})
    void everyWorkloadPassesItsChecksAndReportsAResult(Engine engine) throws Exception {
        Map<String, Double> results =
                ApplicationWorkloads.run(engine::open, directory, KEYS, 0).all();
        for (ApplicationMetric metric : ApplicationMetric.values()) {
            assertTrue(results.get(metric.name()) > 0, metric.name());
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"STAVE", "ROCKSDB"})
    void replicaPassesItsChecksAndReportsEveryResult(Engine engine) throws Exception {
        Map<String, Double> results =
                ReplicaWorkloads.run(engine, directory, KEYS, 0).all();
        assertEquals(8, results.values().stream().filter(value -> value > 0).count(), results.toString());
    }

    @ParameterizedTest
    @EnumSource(names = {"STAVE", "SQLITE"})
    void firstMinuteReadsThePreparedOrders(Engine engine) throws Exception {
        FirstMinute.prepare(engine::open, directory, KEYS);
        Map<String, Double> results =
                FirstMinute.run(engine::open, directory, KEYS, 0).all();
        assertEquals(
                2 + FirstMinute.INTERVALS,
                results.values().stream().filter(value -> value > 0).count());
        assertThrows(WrongResultException.class, () -> FirstMinute.run(engine::open, directory, 2 * KEYS, 0));
    }

    @ParameterizedTest
    @EnumSource(names = {"STAVE", "SQLITE"})
    void storesReturnTheSameResults(Engine engine) throws Exception {
        try (Database database = engine.open(directory)) {
            assertEquals(List.of(1L, 2L), List.of(database.increment(7), database.increment(7)));
            assertEquals(0, database.counter(8));

            assertEquals(List.of(1L, 2L), List.of(database.addJob(BYTES), database.addJob(BYTES)));
            assertEquals(1, database.takeJob().id());
            assertArrayEquals(BYTES, database.takeJob().payload());
            assertNull(database.takeJob());
            assertEquals(3, database.addJob(BYTES));

            database.save(LongStream.range(0, 12)
                    .mapToObj(id -> new Order(id, 1, BYTES))
                    .toList());
            database.save(List.of(new Order(10, 2, BYTES)));
            assertEquals(List.of(11L, 9L, 8L, 7L, 6L, 5L, 4L, 3L, 2L, 1L), ids(database.page(1)));
            assertEquals(List.of(10L), ids(database.pageDuringWrites(2)));
            assertEquals(12, database.countOrders());

            database.deleteOrders();
            assertEquals(0, database.countOrders());
            assertEquals(List.of(), database.page(1));
            assertEquals(2, database.counter(7));
        }
    }

    @Test
    void sqliteSyncsExactlyTheDurableWrites() throws Exception {
        try (SqliteDatabase database = new SqliteDatabase(directory)) {
            assertEquals("wal", database.pragma("journal_mode"));
            assertTrue(Long.parseLong(database.pragma("mmap_size")) >= 1 << 30);
            List<Recorder.Action> durableWrites = List.of(
                    () -> database.increment(1),
                    () -> database.addJob(BYTES),
                    database::takeJob,
                    database::deleteOrders);
            for (Recorder.Action write : durableWrites) {
                database.save(List.of(new Order(1, 1, BYTES)));
                assertEquals("1", database.pragma("synchronous"), "NORMAL");
                write.run();
                assertEquals("2", database.pragma("synchronous"), "FULL");
            }
        }
    }

    @Test
    void checksDetectLostWrites() throws Exception {
        try (Database database = Engine.SQLITE.open(directory)) {
            Counters counters = new Counters(skipping(database, "increment", 1L), 0, 1);
            counters.incrementRandom();
            assertThrows(WrongResultException.class, counters::verify);

            JobQueue queue = new JobQueue(skipping(database, "addJob", 1L));
            assertThrows(WrongResultException.class, queue.worker()::some);

            Orders orders = new Orders(KEYS);
            orders.load(database);
            assertThrows(WrongResultException.class, () -> orders.verifyDeleted(database));
            orders.load(skipping(database, "save", null));
            assertThrows(WrongResultException.class, () -> orders.verify(database));
        }
    }

    /** Returns a database in which one method only returns a fixed result. */
    private static Database skipping(Database database, String skipped, Object result) {
        return (Database) Proxy.newProxyInstance(
                Database.class.getClassLoader(),
                new Class<?>[] {Database.class},
                (proxy, method, arguments) ->
                        method.getName().equals(skipped) ? result : method.invoke(database, arguments));
    }

    private static List<Long> ids(List<Order> page) {
        return page.stream().map(Order::id).toList();
    }
}
