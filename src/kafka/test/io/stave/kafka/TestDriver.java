package io.stave.kafka;

import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import java.util.function.Consumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.processor.internals.ProcessorContextImpl;
import org.apache.kafka.streams.processor.internals.StreamTask;
import org.apache.kafka.streams.state.KeyValueStore;

/** Kafka's test driver, with access to its real task. Uses only the API of Kafka 3.9. */
final class TestDriver implements AutoCloseable {
    static final TopicPartition INPUT = new TopicPartition("input", 0);

    final TopologyTestDriver driver;
    final StreamTask task;

    TestDriver(Path directory, Map<String, Object> settings, Consumer<StreamsBuilder> topology) {
        Properties config = SampleApplication.config("test", directory);
        // The default outside the test driver.
        config.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 1000L);
        config.putAll(settings);
        if (settings.equals(TestTask.EXACTLY_ONCE) && KafkaRelease.version().startsWith("3.")) {
            // The test driver of 3.9 tells its state manager only about the first variant.
            config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, "exactly_once");
        }
        StreamsBuilder builder = new StreamsBuilder();
        topology.accept(builder);
        driver = new TopologyTestDriver(builder.build(), config);
        task = new PrivateFields("").read(StreamTask.class, driver, "task");
    }

    ProcessorContextImpl context() {
        return (ProcessorContextImpl) task.processorContext();
    }

    KeyValueStore<String, String> store(String name) {
        return driver.getKeyValueStore(name);
    }

    /** Processes and commits a record. */
    void send(String key, long time) {
        driver.createInputTopic(INPUT.topic(), new StringSerializer(), new StringSerializer())
                .pipeInput(key, key, time);
    }

    /** Closes the task without another commit, as Kafka's task manager does. */
    void stop(boolean clean) {
        task.suspend();
        if (clean) {
            task.closeClean();
        } else {
            task.closeDirty();
        }
    }

    /** Opens the stores again, and restores no records. */
    void start() {
        task.revive();
        task.initializeIfNeeded();
        task.completeRestoration(partitions -> {});
    }

    @Override
    public void close() {
        driver.close();
    }
}
