package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.TopologyConfig;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.SlidingWindows;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.processor.StateRestoreListener;

/**
 * A count, a windowed count, sessions, a stream-stream join and a table join. All read one topic, so their results
 * depend only on its contents. Each result is a record of the output topic, whose last value is the final one.
 */
final class SampleApplication {
    static final String INPUT = "input";
    static final String READY = "READY";
    static final String HALTING = "HALTING";

    private SampleApplication() {}

    /** Returns the topology. It passes each input value to {@code observer} after the stores have processed it. */
    static Topology topology(Properties config, String output, Consumer<String> observer) {
        StreamsBuilder builder = new StreamsBuilder(new TopologyConfig(new StreamsConfig(config)));
        KStream<String, String> input = builder.stream(INPUT);
        Duration span = Duration.ofSeconds(10);
        KTable<String, Long> counts = input.groupByKey().count(Materialized.as("counts"));
        send("count", counts.toStream(), output);
        send(
                "window",
                input.groupByKey()
                        .windowedBy(TimeWindows.ofSizeAndGrace(span, span))
                        .count()
                        .toStream(),
                output);
        send(
                "sliding",
                input.groupByKey()
                        .windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(span, span))
                        .count()
                        .toStream(),
                output);
        send(
                "session",
                input.groupByKey()
                        .windowedBy(SessionWindows.ofInactivityGapAndGrace(span, span))
                        .count()
                        .toStream(),
                output);
        KStream<String, String> left = input.filter((key, value) -> value.hashCode() % 2 == 0);
        KStream<String, String> right = input.filter((key, value) -> value.hashCode() % 2 != 0);
        send(
                "join",
                left.join(right, (one, other) -> one + "+" + other, JoinWindows.ofTimeDifferenceWithNoGrace(span))
                        .selectKey((key, pair) -> pair),
                output);
        send(
                "lookup",
                right.join(left.toTable(Materialized.as("table")), (one, other) -> one + "+" + other)
                        .selectKey((key, pair) -> pair),
                output);
        input.foreach((key, value) -> observer.accept(value));
        return builder.build(config);
    }

    private static void send(String kind, KStream<?, ?> results, String output) {
        results.map((key, value) -> KeyValue.pair(kind + " " + key, value == null ? null : value.toString()))
                .to(output);
    }

    /** Returns the input, in the order of its timestamps. */
    static List<ProducerRecord<String, String>> input(int count) {
        Random random = new Random(1);
        return IntStream.range(0, count)
                .mapToObj(i -> new ProducerRecord<>(
                        INPUT, null, 4_000_000_000_000L + 500L * i, "user-" + random.nextInt(12), "event-" + i))
                .toList();
    }

    static StateRestoreListener restoreCounter(AtomicLong restored) {
        return new StateRestoreListener() {
            @Override
            public void onRestoreStart(TopicPartition changelog, String store, long from, long to) {}

            @Override
            public void onBatchRestored(TopicPartition changelog, String store, long offset, long records) {
                restored.addAndGet(records);
            }

            @Override
            public void onRestoreEnd(TopicPartition changelog, String store, long records) {}
        };
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
        while (!condition.call()) {
            assertTrue(System.nanoTime() < deadline, "timed out until " + what);
            Thread.sleep(50);
        }
    }

    /** Returns the settings of an application that never connects to its broker, unless the caller sets one. */
    static Properties config(String application, Path stateDirectory) {
        Properties config = new Properties();
        config.put(StreamsConfig.APPLICATION_ID_CONFIG, application);
        config.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, "127.0.0.1:1");
        config.put(StreamsConfig.STATE_DIR_CONFIG, stateDirectory.toString());
        config.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        config.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        return config;
    }

    static Properties config(String application, Path state, String broker, boolean stave) {
        Properties config = config(application, state);
        config.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, broker);
        config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        config.put(StreamsConfig.ENABLE_METRICS_PUSH_CONFIG, false);
        config.put(ConsumerConfig.SESSION_TIMEOUT_MS_CONFIG, 3000);
        config.put(ConsumerConfig.HEARTBEAT_INTERVAL_MS_CONFIG, 200);
        if (stave) {
            config.put(StreamsConfig.DSL_STORE_SUPPLIERS_CLASS_CONFIG, StaveStoreSuppliers.class.getName());
        }
        return config;
    }

    /** Runs on Stave and halts in the middle of a transaction. Arguments: name, state directory, broker, last value. */
    public static void main(String[] args) {
        Properties config = config(args[0], Path.of(args[1]), args[2], true);
        // Without a cache, the stores receive the writes of the open transaction.
        config.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
        KafkaStreams streams = new KafkaStreams(topology(config, args[0], value -> haltAt(value, args[3])), config);
        streams.start();
        System.out.println(READY);
    }

    private static void haltAt(String value, String last) {
        if (value.equals(last)) {
            System.out.println(HALTING);
            Runtime.getRuntime().halt(137);
        }
    }
}
