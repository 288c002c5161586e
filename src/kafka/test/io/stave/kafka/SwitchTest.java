package io.stave.kafka;

import static io.stave.kafka.TestTask.CHANGELOG;
import static io.stave.kafka.TestTask.assertState;
import static io.stave.kafka.TestTask.bytes;
import static io.stave.kafka.TestTask.key;
import static io.stave.kafka.TestTask.putAndCommit;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.internals.OffsetCheckpoint;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What becomes of both copies of a store when an application switches between RocksDB and Stave. */
class SwitchTest {
    @TempDir
    Path directory;

    private static KeyValueStore<Bytes, byte[]> rocksDb(TestTask task) {
        return task.open(Stores.persistentKeyValueStore("store").get());
    }

    private TestTask logged() {
        return new TestTask(directory).withChangelog("store");
    }

    private boolean hasRocksDb() {
        return new StoreFiles(directory, "store").hasRocksDb();
    }

    private static KeyValueStore<Bytes, byte[]> restorePart(TestTask task) {
        KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
        task.context.restore("store", List.of(KeyValue.pair(bytes("part"), bytes("part"))));
        store.commit(Map.of(CHANGELOG, 0L));
        return store;
    }

    @Test
    void everySwitchRestoresFromTheStartOfTheChangelog() {
        for (int round = 0; round < 2; round++) {
            try (TestTask task = logged()) {
                KeyValueStore<Bytes, byte[]> store = rocksDb(task);
                assertState(store, null);
                putAndCommit(store, "rocksdb", 1);
            }
            try (TestTask task = logged()) {
                KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
                assertState(store, null);
                putAndCommit(store, "stave", 2);
            }
        }
    }

    @Test
    void rocksDbsCopyStaysUntilTheRestoreIsComplete() {
        try (TestTask task = logged()) {
            putAndCommit(rocksDb(task), "rocksdb", 1);
        }
        try (TestTask task = logged()) {
            restorePart(task);
        }
        try (TestTask task = logged()) {
            assertState(rocksDb(task), 1L, "rocksdb");
        }
        try (TestTask task = logged()) {
            KeyValueStore<Bytes, byte[]> store = restorePart(task);
            assertTrue(hasRocksDb());
            store.put(key("a"), bytes("the task is running"));
            assertFalse(hasRocksDb());
        }
    }

    /** The changelog may lose the deletes of the restored keys before the next attempt. */
    @Test
    void interruptedSwitchStartsAgain() throws IOException {
        Files.createDirectories(directory.resolve("rocksdb/store"));
        try (TestTask task = logged()) {
            restorePart(task);
        }
        try (TestTask task = logged()) {
            assertState(task.keyValues("store"), null);
        }
    }

    @Test
    void switchUnderExactlyOnceGivesKafkaNoReasonToDeleteTheTask() throws IOException {
        Files.createDirectories(directory.resolve("rocksdb/store"));
        try (TestTask task = new TestTask(directory, TestTask.EXACTLY_ONCE).withChangelog("store")) {
            assertState(task.keyValues("store"), OffsetCheckpoint.OFFSET_UNKNOWN);
        }
    }

    @Test
    void storeWithoutAChangelogStartsEmptyAfterEverySwitchAndIsSetAside() throws IOException {
        for (int run = 1; run <= 4; run++) {
            try (TestTask task = new TestTask(directory)) {
                KeyValueStore<Bytes, byte[]> store = run % 2 == 1 ? rocksDb(task) : task.keyValues("store");
                assertState(store, null);
                store.put(key("a"), bytes("run " + run));
                store.commit(Map.of());
            }
        }
        Utils.delete(directory.resolve("store@stave").toFile());
        Files.move(directory.resolve("store@stave@old"), directory.resolve("store@stave"));
        try (TestTask task = new TestTask(directory)) {
            assertState(task.keyValues("store"), null, "run 2");
        }
        Files.move(directory.resolve("rocksdb/store@old"), directory.resolve("rocksdb/store"));
        try (TestTask task = new TestTask(directory)) {
            assertState(rocksDb(task), null, "run 3");
        }
    }

    @Test
    void rocksDbStateWithoutAChangelogStaysUntilTheFirstWrite() {
        try (TestTask task = new TestTask(directory)) {
            rocksDb(task).put(key("a"), bytes("only copy"));
        }
        try (TestTask task = new TestTask(directory)) {
            task.keyValues("store").commit(Map.of());
        }
        try (TestTask task = new TestTask(directory)) {
            assertEquals(List.of("only copy"), TestTask.values(rocksDb(task).all()));
        }
    }
}
