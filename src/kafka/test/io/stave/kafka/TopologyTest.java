package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.TestInputTopic;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.state.WindowStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Topologies of the DSL give the same results as on RocksDB. */
class TopologyTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @ValueSource(strings = {"DEFAULT", "HEADERS"})
    void everyStoreFormatGivesRocksDbsResults(String format) {
        assertEquals(run(format, false), run(format, true));
    }

    private List<KeyValue<String, String>> run(String format, boolean stave) {
        Properties config = config(stave);
        config.put(StreamsConfig.DSL_STORE_FORMAT_CONFIG, format);
        Topology topology = SampleApplication.topology(config, "output", value -> {});
        List<KeyValue<String, String>> results = run(topology, config, stave ? 7 : 0);
        assertEquals(
                6,
                results.stream()
                        .map(result -> result.key.split(" ")[0])
                        .distinct()
                        .count());
        return results;
    }

    @Test
    void outerJoinGivesRocksDbsResults() {
        assertEquals(outerJoin(false), outerJoin(true));
    }

    private List<KeyValue<String, String>> outerJoin(boolean stave) {
        Properties config = config(stave);
        config.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_OUTER_JOIN_SPURIOUS_RESULTS_FIX, 0L);
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> input = builder.stream(SampleApplication.INPUT);
        input.filter((key, value) -> value.hashCode() % 2 == 0)
                .outerJoin(
                        input.filter((key, value) -> value.hashCode() % 2 != 0),
                        (one, other) -> one + "+" + other,
                        JoinWindows.ofTimeDifferenceWithNoGrace(Duration.ofSeconds(3)))
                .to("output");
        List<KeyValue<String, String>> results = run(builder.build(), config, stave ? 3 : 0);
        assertTrue(results.stream().anyMatch(result -> result.value.contains("null")));
        return results;
    }

    @Test
    void emittingOnWindowCloseKeepsKafkasStore() {
        Properties config = config(true);
        config.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 0L);
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(SampleApplication.INPUT)
                .groupByKey()
                .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofSeconds(10)))
                .emitStrategy(EmitStrategy.onWindowClose())
                // The cache of that store would step through every minute since 1970.
                .count(Materialized.<String, Long, WindowStore<Bytes, byte[]>>as("counts")
                        .withCachingDisabled())
                .toStream((window, count) -> window.toString())
                .mapValues(count -> count.toString())
                .to("output");
        assertFalse(run(builder.build(), config, 0).isEmpty());
    }

    private Properties config(boolean stave) {
        Properties config = SampleApplication.config(stave ? "stave" : "rocksdb", directory);
        if (stave) {
            config.put(StreamsConfig.DSL_STORE_SUPPLIERS_CLASS_CONFIG, StaveStoreSuppliers.class);
        }
        return config;
    }

    private List<KeyValue<String, String>> run(Topology topology, Properties config, int staveStores) {
        try (TopologyTestDriver driver = new TopologyTestDriver(topology, config)) {
            TestInputTopic<String, String> input =
                    driver.createInputTopic(SampleApplication.INPUT, new StringSerializer(), new StringSerializer());
            SampleApplication.input(150)
                    .forEach(record -> input.pipeInput(record.key(), record.value(), record.timestamp()));
            assertEquals(
                    staveStores,
                    driver.metrics().keySet().stream()
                            .filter(metric -> metric.name().equals("stave-keys"))
                            .count());
            return driver.createOutputTopic("output", new StringDeserializer(), new StringDeserializer())
                    .readKeyValuesToList();
        }
    }
}
