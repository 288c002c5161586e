package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.stave.Stave;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import java.util.function.Consumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.errors.TaskCorruptedException;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.WindowStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Restarts of Kafka's real tasks, which {@link OtherReleaseTest} repeats. They may use only the API of Kafka 3.9. */
class PortableRestartTest {
    private static final String INPUT = "input";

    @TempDir
    Path directory;

    private final Properties settings = new Properties();
    private TopologyTestDriver driver;
    private int runs;

    /** The test driver deletes its state when it closes, so each run has its own directory. */
    private Path state() {
        return directory.resolve("run-" + runs);
    }

    private void start(Consumer<StreamsBuilder> topology) {
        Properties config = SampleApplication.config("test", state());
        config.put(StreamsConfig.DSL_STORE_SUPPLIERS_CLASS_CONFIG, StaveStoreSuppliers.class);
        config.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
        config.putAll(settings);
        StreamsBuilder builder = new StreamsBuilder();
        topology.accept(builder);
        driver = new TopologyTestDriver(builder.build(config), config);
    }

    /** Leaves the next run what a killed process would. */
    private void kill() throws IOException {
        Path from = state();
        runs++;
        TestTask.copyDurableFiles(from, state());
        close();
    }

    @AfterEach
    void close() {
        if (driver != null) {
            driver.close();
            driver = null;
        }
    }

    /** Processes and commits a record. */
    private void send(String topic, String key) {
        driver.createInputTopic(topic, new StringSerializer(), new StringSerializer())
                .pipeInput(key, topic);
    }

    private KeyValueStore<String, String> table() {
        return driver.getKeyValueStore("table");
    }

    private Map<TopicPartition, Long> offsets() {
        return PortableTest.storage(driver).committedOffsets();
    }

    /** A table that Kafka restores from its source topic. */
    private Consumer<StreamsBuilder> sourceTable(boolean global, String topic) {
        settings.put(StreamsConfig.TOPOLOGY_OPTIMIZATION_CONFIG, StreamsConfig.OPTIMIZE);
        return global
                ? builder -> builder.globalTable(topic, Materialized.as("table"))
                : builder -> builder.table(topic, Materialized.as("table"));
    }

    private Path task(boolean global) {
        return state().resolve(global ? "test/global" : "test/0_0");
    }

    /** Rewrites the table's checkpoint as release 0.7 wrote it, without the fields after the key shape. */
    private void asRelease07(boolean global) throws IOException {
        try (Stave stave = Stave.open(task(global).resolve("table@stave"))) {
            Checkpoint checkpoint = Checkpoint.decode(stave.get(Layout.checkpointKey()), 0);
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            DataOutputStream out = new DataOutputStream(bytes);
            out.writeByte(2);
            out.writeUTF(checkpoint.layout);
            out.writeBoolean(checkpoint.clean);
            out.writeLong(checkpoint.oldestLive);
            out.writeInt(checkpoint.offsets.size());
            for (Map.Entry<TopicPartition, Long> offset : checkpoint.offsets.entrySet()) {
                out.writeUTF(offset.getKey().topic());
                out.writeInt(offset.getKey().partition());
                out.writeLong(offset.getValue());
            }
            out.write(new byte[4 + 16 + 8]); // no position, upgrades or key shape
            stave.put(Layout.checkpointKey(), bytes.toByteArray());
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void tableKeepsItsRowsUntilItsTopicChanges(boolean global) throws IOException {
        for (boolean release07 : new boolean[] {false, true}) {
            start(sourceTable(global, INPUT));
            send(INPUT, "a");
            Map<TopicPartition, Long> committed = offsets();
            for (String topic : new String[] {INPUT, "other"}) {
                kill();
                if (release07) {
                    asRelease07(global);
                }
                start(sourceTable(global, topic));
                assertEquals(topic.equals(INPUT) ? INPUT : null, table().get("a"));
                assertEquals(topic.equals(INPUT), committed.equals(offsets()));
            }
            close();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void globalTableWithoutACommitDropsTheRowsOfAnotherTopic(boolean release07) throws IOException {
        start(sourceTable(true, INPUT));
        table().put("a", "uncommitted");
        kill();
        start(sourceTable(true, INPUT));
        assertEquals("uncommitted", table().get("a"));
        kill();
        if (release07) {
            asRelease07(true);
        }
        start(sourceTable(true, "other"));
        assertNull(table().get("a"));
    }

    /** The new changelog is empty, so the rows could not be restored. */
    @Test
    void tableThatGetsItsOwnChangelogKeepsItsRows() throws IOException {
        Consumer<StreamsBuilder> topology = sourceTable(false, INPUT);
        start(topology);
        send(INPUT, "a");
        kill();
        settings.remove(StreamsConfig.TOPOLOGY_OPTIMIZATION_CONFIG);
        start(topology);
        assertEquals(INPUT, table().get("a"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void optimizationKeepsTheRowsOfATable(boolean exactlyOnce) throws IOException {
        start(builder -> builder.table(INPUT, Materialized.as("table")));
        send(INPUT, "a");
        kill();
        if (exactlyOnce) {
            exactlyOnce();
        }
        start(sourceTable(false, INPUT));
        assertEquals(INPUT, table().get("a"));
    }

    @Test
    void optimizationKeepsTheOffsetOfATablesOwnChangelog() throws IOException {
        start(builder -> builder.table(INPUT, Materialized.as("table")));
        send(INPUT, "a");
        Map<TopicPartition, Long> own = offsets();
        kill();
        start(sourceTable(false, INPUT));
        send(INPUT, "a");
        assertEquals(2, offsets().size());
        assertTrue(offsets().entrySet().containsAll(own.entrySet()));
    }

    @Test
    void rowsFromTheChangelogOfAnotherApplicationAreSetAside() throws IOException {
        start(sourceTable(false, "one-table-changelog"));
        send("one-table-changelog", "a");
        kill();
        start(sourceTable(false, "other-table-changelog"));
        assertNull(table().get("a"));
        try (Stave old = Stave.open(task(false).resolve("table@stave@old"))) {
            assertTrue(old.contains(Layout.stored(new byte[] {'a'})));
        }
    }

    @Test
    void transactionsAreRefusedBefore44() {
        settings.put(StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG, true);
        if (KafkaRelease.HAS_TRANSACTIONS) {
            start(sourceTable(false, INPUT));
            table().put("a", "buffered");
            assertTrue(PortableTest.storage(driver).bufferedBytes() > 0);
        } else {
            Exception refused = assertThrows(ConfigException.class, () -> start(sourceTable(false, INPUT)));
            assertTrue(refused.getMessage().contains("needs Kafka Streams 4.4"), refused.getMessage());
        }
    }

    /** Kafka would restore over the store, or delete it only after this commit. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void commitWithoutAnOffsetKeepsNoAbortedWrite(boolean transactional) throws IOException {
        exactlyOnce();
        settings.put(StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG, transactional && KafkaRelease.HAS_TRANSACTIONS);
        start(sourceTable(false, INPUT));
        table().put("a", "aborted");
        PortableTest.storage(driver).commit(Map.of());
        kill();
        try (Stave stave = Stave.open(task(false).resolve("table@stave"))) {
            assertFalse(Checkpoint.decode(stave.get(Layout.checkpointKey()), 0).clean);
        }
    }

    @Test
    void globalStoreBuffersNothing() {
        settings.put(StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG, KafkaRelease.HAS_TRANSACTIONS);
        start(sourceTable(true, INPUT));
        table().put("a", "committed by its producer");
        assertEquals(0, PortableTest.storage(driver).bufferedBytes());
    }

    private void exactlyOnce() {
        // The test driver of 3.9 tells its state manager only about the first variant.
        String guarantee = KafkaRelease.version().startsWith("3.") ? "exactly_once" : StreamsConfig.EXACTLY_ONCE_V2;
        settings.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, guarantee);
    }

    private static void unlogged(StreamsBuilder builder) {
        builder.table(
                INPUT,
                Materialized.<String, String, KeyValueStore<Bytes, byte[]>>as("table")
                        .withLoggingDisabled());
    }

    @Test
    void killUnderExactlyOnceKeepsAStoreWithoutAChangelogUpTo42() throws IOException {
        exactlyOnce();
        start(PortableRestartTest::unlogged);
        send(INPUT, "a");
        for (int kills = 0; kills < 2; kills++) {
            table().put("b", "uncommitted");
            kill();
            start(PortableRestartTest::unlogged);
            assertEquals(KafkaRelease.STORES_KEEP_OFFSETS ? null : INPUT, table().get("a"));
        }
    }

    @Test
    void expiredWindowsWithoutAChangelogStayGoneAfterAKillUnderExactlyOnce() throws IOException {
        exactlyOnce();
        Consumer<StreamsBuilder> topology = builder -> builder.<String, String>stream(INPUT)
                .groupByKey()
                .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMillis(1)))
                .count(Materialized.<String, Long, WindowStore<Bytes, byte[]>>as("table")
                        .withLoggingDisabled());
        start(topology);
        WindowStore<String, Long> windows = driver.getWindowStore("table");
        for (long time = 0; time < 10_000; time++) {
            windows.put("a", 1L, time);
        }
        kill();
        start(topology);
        windows = driver.getWindowStore("table");
        assertEquals(KafkaRelease.STORES_KEEP_OFFSETS ? null : 1L, windows.fetch("a", 9_999));
        assertNull(windows.fetch("a", 9_998));
    }

    /** From 4.3 on, there is no such file. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void deletingTheOffsetFileForcesARestoreUpTo42(boolean global) throws IOException {
        start(sourceTable(global, INPUT));
        send(INPUT, "a");
        Map<TopicPartition, Long> committed = offsets();
        kill();
        Files.deleteIfExists(task(global).resolve(".checkpoint"));
        start(sourceTable(global, INPUT));
        assertEquals(KafkaRelease.STORES_KEEP_OFFSETS, committed.equals(offsets()));
        assertEquals(INPUT, table().get("a"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void stateOfRelease07NeedsNoOffsetFile(boolean global) throws IOException {
        start(sourceTable(global, INPUT));
        send(INPUT, "a");
        Map<TopicPartition, Long> committed = offsets();
        kill();
        asRelease07(global);
        Files.deleteIfExists(task(global).resolve(".checkpoint"));
        start(sourceTable(global, INPUT));
        assertEquals(committed, offsets());
    }

    /** Otherwise a store without a changelog in the same task would keep aborted writes that RocksDB's does not. */
    @Test
    void killUnderExactlyOnceIsDetectedWithoutAWriteUpTo42() throws IOException {
        assumeFalse(KafkaRelease.STORES_KEEP_OFFSETS);
        start(sourceTable(false, INPUT));
        send(INPUT, "a");
        PortableTest.storage(driver).close(); // a clean close
        kill();
        asRelease07(false);
        exactlyOnce();
        start(sourceTable(false, INPUT));
        assertEquals(INPUT, table().get("a"));
        kill();
        // A test driver that fails to start leaves its stores open, where Kafka would close the task.
        KeyValueStore<Bytes, byte[]> store =
                StaveStores.persistentTimestampedKeyValueStore("table").get();
        try {
            assertThrows(
                    TaskCorruptedException.class,
                    () -> start(builder -> builder.table(INPUT, Materialized.as(supplierOf(store)))));
            assertTrue(store.isOpen());
        } finally {
            store.close();
        }
    }

    private static KeyValueBytesStoreSupplier supplierOf(KeyValueStore<Bytes, byte[]> store) {
        return new KeyValueBytesStoreSupplier() {
            @Override
            public String name() {
                return store.name();
            }

            @Override
            public KeyValueStore<Bytes, byte[]> get() {
                return store;
            }

            @Override
            public String metricsScope() {
                return "test";
            }
        };
    }
}
