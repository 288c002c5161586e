package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.function.Consumer;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.TestInputTopic;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.apache.kafka.streams.query.RangeQuery;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.WindowStore;
import org.apache.kafka.streams.state.internals.OffsetCheckpoint;
import org.apache.kafka.streams.state.internals.WrappedStateStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests with Kafka's real tasks, which {@link OtherReleaseTest} repeats. They may use only the API of Kafka 3.9. */
class PortableTest {
    private static final TopicPartition CHANGELOG = new TopicPartition("test-table-changelog", 0);
    private static final TopicPartition INPUT = new TopicPartition(SampleApplication.INPUT, 0);

    @TempDir
    Path directory;

    private Properties config(boolean stave) {
        Properties config = SampleApplication.config("test", directory);
        if (stave) {
            config.put(StreamsConfig.DSL_STORE_SUPPLIERS_CLASS_CONFIG, StaveStoreSuppliers.class);
        }
        return config;
    }

    private TopologyTestDriver driver(Consumer<StreamsBuilder> topology) {
        StreamsBuilder builder = new StreamsBuilder();
        topology.accept(builder);
        return new TopologyTestDriver(builder.build(), config(true));
    }

    private static TestInputTopic<String, String> input(TopologyTestDriver driver) {
        return driver.createInputTopic(INPUT.topic(), new StringSerializer(), new StringSerializer());
    }

    private static OffsetCheckpoint offsetFile(Path task) {
        return new OffsetCheckpoint(task.resolve(".checkpoint").toFile());
    }

    static Storage storage(TopologyTestDriver driver) {
        return store(driver).storage();
    }

    static AbstractStore store(TopologyTestDriver driver) {
        StateStore store = driver.getAllStateStores().get("table");
        while (store instanceof WrappedStateStore<?, ?, ?> wrapper) {
            store = wrapper.wrapped();
        }
        return (AbstractStore) store;
    }

    /** Returns the times of all windows that Stave itself still has, whatever the retention. */
    static List<Long> storedTimes(Storage storage) {
        Selection all = Selection.all(Layout.stored(new byte[0]), null, true);
        List<Long> times = new ArrayList<>();
        try (Scan<Long> scan = new Scan<>(
                storage, IsolationLevel.READ_COMMITTED, () -> all, Layout.windows(Format.PLAIN, 0, false)::time)) {
            scan.forEachRemaining(entry -> times.add(entry.key));
        }
        return times;
    }

    @Test
    void dslGivesRocksDbsResults() {
        assertEquals(results(false), results(true));
    }

    private List<KeyValue<String, String>> results(boolean stave) {
        Properties config = config(stave);
        try (TopologyTestDriver driver =
                new TopologyTestDriver(SampleApplication.topology(config, "output", value -> {}), config)) {
            TestInputTopic<String, String> input = input(driver);
            SampleApplication.input(40)
                    .forEach(record -> input.pipeInput(record.key(), record.value(), record.timestamp()));
            assertEquals(stave, Files.exists(directory.resolve("test/0_0/counts@stave")));
            return driver.createOutputTopic("output", new StringDeserializer(), new StringDeserializer())
                    .readKeyValuesToList();
        }
    }

    /** The file is checked while the store is open, which is what a crash leaves. */
    @Test
    void storeNeitherTakesNorLeavesOffsetsForRocksDb() throws IOException {
        Path task = directory.resolve("test/0_0");
        Path rocksDb = Files.createDirectories(task.resolve("rocksdb/table"));
        offsetFile(task).write(Map.of(CHANGELOG, 1000L));
        try (TopologyTestDriver driver =
                driver(builder -> builder.stream(INPUT.topic()).toTable(Materialized.as("table")))) {
            assertTrue(storage(driver).committedOffsets().values().stream().allMatch(offset -> offset < 0));
            assertFalse(Files.exists(rocksDb), "the restore is complete");
            input(driver).pipeInput("a", "1");
            input(driver).pipeInput("b", "2");
            assertEquals(Map.of(CHANGELOG, 1L), storage(driver).committedOffsets());
            Map<TopicPartition, Long> forAssignment = Map.of(new TopicPartition(CHANGELOG.topic() + "@stave", 0), 1L);
            assertEquals(
                    KafkaRelease.STORES_KEEP_OFFSETS ? Map.of() : forAssignment,
                    offsetFile(task).read());
        }
    }

    @Test
    void globalStoreNeitherTakesNorLeavesOffsetsForRocksDb() throws IOException {
        Path global = directory.resolve("test/global");
        Path rocksDb = Files.createDirectories(global.resolve("rocksdb/table"));
        offsetFile(global).write(Map.of(INPUT, 1000L));
        try (TopologyTestDriver driver =
                driver(builder -> builder.globalTable(INPUT.topic(), Materialized.as("table")))) {
            assertEquals(Map.of(), storage(driver).committedOffsets());
            input(driver).pipeInput("a", "1");
            assertEquals(Map.of(INPUT, 1L), storage(driver).committedOffsets());
            assertFalse(Files.exists(rocksDb));
            assertEquals(Map.of(), offsetFile(global).read());
        }
    }

    @Test
    @SuppressWarnings("deprecation")
    void flushSyncsTheData() {
        try (TopologyTestDriver driver = driver(builder -> builder.table(INPUT.topic(), Materialized.as("table")))) {
            input(driver).pipeInput("a", "1");
            Storage storage = storage(driver);
            storage.put(Layout.stored(new byte[1]), new byte[Long.BYTES]);
            long before = storage.stats().commits().forces();
            store(driver).flush();
            assertTrue(storage.stats().commits().forces() > before);
        }
    }

    /** Up to 4.2, Kafka does not commit such a task while it runs. */
    @Test
    void windowsWithoutAChangelogAreReleased() {
        Duration size = Duration.ofMillis(1);
        try (TopologyTestDriver driver = driver(builder -> builder.<String, String>stream(INPUT.topic())
                .groupByKey()
                .windowedBy(TimeWindows.ofSizeWithNoGrace(size))
                .count(Materialized.<String, Long, WindowStore<Bytes, byte[]>>as("table")
                        .withLoggingDisabled()
                        .withCachingDisabled()))) {
            WindowStore<String, Long> store = driver.getWindowStore("table");
            for (long time = 0; time < 10_000; time++) {
                store.put("a", 1L, time);
            }
            if (KafkaRelease.STORES_KEEP_OFFSETS) {
                input(driver).pipeInput("a", "", 9_999);
            }
            assertEquals(1, storedTimes(storage(driver)).size());
        }
    }

    @Test
    void rangeQueryOnAPlainStoreInATableWorks() {
        try (TopologyTestDriver driver = driver(builder ->
                builder.table(INPUT.topic(), Materialized.as(StaveStores.persistentKeyValueStore("table"))))) {
            List.of("a", "b", "c").forEach(key -> input(driver).pipeInput(key, key));
            QueryResult<KeyValueIterator<String, String>> result = driver.getAllStateStores()
                    .get("table")
                    .query(RangeQuery.withLowerBound("b"), PositionBound.unbounded(), new QueryConfig(false));
            List<String> values = new ArrayList<>();
            try (KeyValueIterator<String, String> rows = result.getResult()) {
                rows.forEachRemaining(row -> values.add(row.value));
            }
            assertEquals(List.of("b", "c"), values);
        }
    }
}
