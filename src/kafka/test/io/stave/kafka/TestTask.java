package io.stave.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.SegmentStats;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.internals.MockStreamsMetrics;
import org.apache.kafka.streams.processor.internals.metrics.StreamsMetricsImpl;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.WindowStore;
import org.apache.kafka.streams.state.internals.ThreadCache;
import org.apache.kafka.test.InternalMockProcessorContext;
import org.apache.kafka.test.MockRecordCollector;

/** A task of Kafka Streams without a broker: a state directory, a context, and the stores opened in it. */
final class TestTask implements AutoCloseable {
    static final TopicPartition CHANGELOG = new TopicPartition("changelog", 0);
    static final Map<String, Object> EXACTLY_ONCE =
            Map.of(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);

    static final Map<String, Object> TRANSACTIONAL = Map.of(
            StreamsConfig.PROCESSING_GUARANTEE_CONFIG,
            StreamsConfig.EXACTLY_ONCE_V2,
            StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG,
            true);

    private static final int SEGMENT_HEADER = 64;

    final InternalMockProcessorContext<Object, Object> context;
    private final Path directory;
    private final List<StateStore> stores = new ArrayList<>();

    TestTask(Path directory) {
        this(directory, Map.of());
    }

    TestTask(Path directory, Map<String, Object> settings) {
        this.directory = directory;
        Properties config = SampleApplication.config("test", directory);
        config.putAll(settings);
        StreamsMetricsImpl metrics = new MockStreamsMetrics(new Metrics());
        MockRecordCollector changelog = new MockRecordCollector();
        ThreadCache cache = new ThreadCache(new LogContext(), 2000, metrics);
        context = new InternalMockProcessorContext<>(
                directory.toFile(),
                null,
                null,
                metrics,
                new StreamsConfig(config),
                () -> changelog,
                cache,
                Time.SYSTEM);
        context.setTime(0);
    }

    TestTask withChangelog(String store) {
        context.addChangelogForStore(store, CHANGELOG.topic());
        return this;
    }

    <S extends StateStore> S open(S store) {
        store.init(context, store);
        stores.add(store);
        return store;
    }

    KeyValueStore<Bytes, byte[]> keyValues(String name) {
        return open(StaveStores.keyValueStore(name, DslStoreFormat.PLAIN).get());
    }

    WindowStore<Bytes, byte[]> windows(String name, long retention) {
        return open(StaveStores.windowStore(
                        name, Duration.ofMillis(retention), Duration.ofMillis(1), false, DslStoreFormat.PLAIN)
                .get());
    }

    /** Copies the files of the idle task, which gives the state that a killed process leaves. */
    Path killedCopy(Path target) throws IOException {
        copyDurableFiles(directory, target);
        return target;
    }

    /** Unlike {@code Files.walk}, this tolerates the temporary files that an open store renames meanwhile. */
    static void copyDurableFiles(Path from, Path to) throws IOException {
        Files.createDirectories(to);
        for (File file : from.toFile().listFiles()) {
            if (file.isDirectory()) {
                copyDurableFiles(file.toPath(), to.resolve(file.getName()));
            } else if (file.getName().matches("MANIFEST|.*\\.(seg|checkpoint)")) {
                Files.copy(file.toPath(), to.resolve(file.getName()));
            }
        }
    }

    /** Like {@link #killedCopy}, but a power cut also takes up to {@code lost} bytes from the end of a store's log. */
    Path powerCutCopy(Path target, StateStore store, long lost) throws IOException {
        killedCopy(target);
        for (SegmentStats segment : ((AbstractStore) store).storage().stats().segments()) {
            if (segment.state() == SegmentStats.State.ACTIVE) {
                Path log = new StoreFiles(target, store.name()).directory().resolve(segment.fileName());
                Files.write(log, Arrays.copyOf(Files.readAllBytes(log), (int)
                        Math.max(SEGMENT_HEADER, segment.length() - lost)));
            }
        }
        return target;
    }

    long metric(String name) {
        return context.metrics().metrics().entrySet().stream()
                .filter(metric -> metric.getKey().name().equals(name))
                .map(metric -> ((Number) metric.getValue().metricValue()).longValue())
                .findAny()
                .orElse(-1L);
    }

    static void putAndCommit(KeyValueStore<Bytes, byte[]> store, String key, long offset) {
        store.put(key(key), bytes(key));
        store.commit(Map.of(CHANGELOG, offset));
    }

    static void assertState(KeyValueStore<Bytes, byte[]> store, Long offset, String... values) {
        assertEquals(offset, store.committedOffset(CHANGELOG));
        assertEquals(List.of(values), values(store.all()));
    }

    static Bytes key(String text) {
        return Bytes.wrap(bytes(text));
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Returns the remaining values as text, and closes the iterator. */
    static List<String> values(KeyValueIterator<?, byte[]> iterator) {
        try (iterator) {
            List<String> values = new ArrayList<>();
            iterator.forEachRemaining(entry -> values.add(new String(entry.value, UTF_8)));
            return values;
        }
    }

    @Override
    public void close() {
        stores.forEach(StateStore::close);
    }
}
