package io.stave.kafka;

import static io.stave.kafka.SampleApplication.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.LagInfo;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.query.KeyQuery;
import org.apache.kafka.streams.query.QueryResult;
import org.apache.kafka.streams.query.StateQueryRequest;
import org.apache.kafka.streams.state.QueryableStoreTypes;
import org.apache.kafka.streams.state.ReadOnlyKeyValueStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@link SampleApplication} under exactly-once against a real broker. */
@Tag("long")
@Timeout(600)
class BrokerTest {
    private static final int PARTITIONS = 2;
    private static final int STEP = 200;
    private static final String SUBJECT = "subject";
    private static final String REFERENCE = "reference";

    private final List<ProducerRecord<String, String>> input = SampleApplication.input(6 * STEP);
    private final List<KafkaStreams> instances = new ArrayList<>();
    private final AtomicLong restored = new AtomicLong();
    private int sent;

    @TempDir
    Path directory;

    private LoopbackBroker broker;
    private Admin admin;

    @BeforeEach
    void startBroker() throws Exception {
        broker = new LoopbackBroker(directory.resolve("broker"));
        admin = Admin.create(clientConfig());
        admin.createTopics(Stream.of(SampleApplication.INPUT, SUBJECT, REFERENCE)
                        .map(topic -> new NewTopic(topic, PARTITIONS, (short) 1))
                        .toList())
                .all()
                .get();
    }

    @AfterEach
    void stopAll() {
        instances.forEach(BrokerTest::stop);
        admin.close();
        broker.close();
    }

    @Test
    void resultsMatchRocksDbAcrossSwitchesAKillAndAFailover() throws Exception {
        stop(process(start(SUBJECT, "first", false)));

        stop(process(start(SUBJECT, "first", true)));
        assertTrue(restored.getAndSet(0) > 0, "the switch to Stave restores from the changelog");
        stop(start(SUBJECT, "first", true));
        assertEquals(0, restored.get(), "a clean restart restores nothing");

        send();
        killInTransaction(input.get(sent - STEP / 4).value());
        KafkaStreams first = start(SUBJECT, "first", true);
        assertTrue(restored.get() > 0, "the killed instance's state is restored");

        List<Path> rocksDb = new ArrayList<>();
        for (int task = 0; task < PARTITIONS; task++) {
            rocksDb.add(Files.createDirectories(directory.resolve("second/subject/0_" + task + "/rocksdb/counts")));
        }
        KafkaStreams second = process(start(SUBJECT, "second", true));
        await("the second instance has caught up", () -> {
            Map<Integer, LagInfo> lags = second.allLocalStorePartitionLags().getOrDefault("counts", Map.of());
            // The end of a changelog is a transaction marker.
            return lags.size() == PARTITIONS && lags.values().stream().allMatch(lag -> lag.offsetLag() <= 1);
        });
        await(
                "standby tasks have deleted RocksDB's copies",
                () -> rocksDb.stream().allMatch(Files::notExists));
        stop(first);
        process(second);
        assertQueriesSeeAllInput(second);
        stop(second);

        stop(process(start(SUBJECT, "second", false)));

        KafkaStreams reference = start(REFERENCE, "first", false);
        awaitProcessed(REFERENCE);
        stop(reference);
        Map<String, String> expected = results(REFERENCE);
        assertEquals(
                6,
                expected.keySet().stream()
                        .map(key -> key.split(" ")[0])
                        .distinct()
                        .count());
        assertEquals(expected, results(SUBJECT));
    }

    private KafkaStreams start(String application, String instance, boolean stave) throws Exception {
        Properties config = SampleApplication.config(application, directory.resolve(instance), broker.address(), stave);
        config.put(StreamsConfig.NUM_STANDBY_REPLICAS_CONFIG, 1);
        KafkaStreams streams = new KafkaStreams(SampleApplication.topology(config, application, value -> {}), config);
        instances.add(streams);
        streams.setGlobalStateRestoreListener(SampleApplication.restoreCounter(restored));
        streams.start();
        await(instance + " is running", () -> streams.state() == KafkaStreams.State.RUNNING);
        return streams;
    }

    private static void stop(KafkaStreams streams) {
        streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
    }

    /** The process has no RocksDB on its class path. */
    private void killInTransaction(String lastValue) throws Exception {
        String output = ChildJvm.current()
                .without("rocksdbjni.*")
                .run(
                        directory,
                        137,
                        SampleApplication.class,
                        SUBJECT,
                        directory.resolve("first").toString(),
                        broker.address(),
                        lastValue);
        assertTrue(output.contains(SampleApplication.READY) && output.contains(SampleApplication.HALTING), output);
    }

    private void assertQueriesSeeAllInput(KafkaStreams streams) throws Exception {
        await("the failover has ended", () -> streams.state() == KafkaStreams.State.RUNNING);
        String key = input.get(sent - 1).key();
        long count = input.stream()
                .limit(sent)
                .filter(record -> record.key().equals(key))
                .count();
        ReadOnlyKeyValueStore<String, Long> counts =
                streams.store(StoreQueryParameters.fromNameAndType("counts", QueryableStoreTypes.keyValueStore()));
        assertEquals(count, counts.get(key));
        QueryResult<Long> result = streams.query(
                        StateQueryRequest.inStore("counts").withQuery(KeyQuery.<String, Long>withKey(key)))
                .getOnlyPartitionResult();
        assertEquals(count, result.getResult());
        assertEquals(Set.of(SampleApplication.INPUT), result.getPosition().getTopics());
    }

    private void send() {
        try (KafkaProducer<String, String> producer =
                new KafkaProducer<>(clientConfig(), new StringSerializer(), new StringSerializer())) {
            input.subList(sent, sent + STEP).forEach(producer::send);
        }
        sent += STEP;
    }

    /** Sends more input and waits until it is committed. */
    private KafkaStreams process(KafkaStreams streams) throws Exception {
        send();
        awaitProcessed(SUBJECT);
        return streams;
    }

    private void awaitProcessed(String application) throws Exception {
        await(
                application + " has committed all input",
                () -> sent
                        == admin
                                .listConsumerGroupOffsets(application)
                                .partitionsToOffsetAndMetadata()
                                .get()
                                .values()
                                .stream()
                                .mapToLong(OffsetAndMetadata::offset)
                                .sum());
    }

    /** Returns the last committed value of each key. */
    private Map<String, String> results(String topic) {
        Map<String, Object> config = clientConfig();
        config.put(ConsumerConfig.FETCH_MAX_WAIT_MS_CONFIG, 10);
        List<TopicPartition> partitions = IntStream.range(0, PARTITIONS)
                .mapToObj(i -> new TopicPartition(topic, i))
                .toList();
        Map<TopicPartition, Long> ends;
        try (KafkaConsumer<String, String> uncommitted =
                new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            ends = uncommitted.endOffsets(partitions);
        }
        config.put(ConsumerConfig.ISOLATION_LEVEL_CONFIG, "read_committed");
        Map<String, String> results = new TreeMap<>();
        try (KafkaConsumer<String, String> consumer =
                new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
                consumer.poll(Duration.ofMillis(100))
                        .forEach(record -> results.compute(record.key(), (key, old) -> record.value()));
            }
        }
        return results;
    }

    private Map<String, Object> clientConfig() {
        return new HashMap<>(Map.of(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, broker.address()));
    }
}
