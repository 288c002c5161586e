package io.stave.kafka;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.QueryableStoreType;
import org.apache.kafka.streams.state.QueryableStoreTypes;
import org.apache.kafka.streams.state.Stores;

/**
 * One run of {@link SwitchCampaign}: the same application under both processing guarantees. Each input record has a new
 * key, so every store must have one entry for each. It may use only the API of Kafka 3.9.
 */
final class SwitchApplication implements StateRestoreListener {
    static final String INPUT = "input";
    static final String GLOBAL = "global";
    static final List<String> GUARANTEES = List.of("at_least_once", "exactly_once_v2");

    /** How a run ends. */
    enum End {
        CLOSE,
        /** Halts with uncommitted writes in the stores. */
        KILL,
        /** Closes during the restore. */
        CALL_OFF
    }

    private final String guarantee;
    private final End end;
    private final KafkaStreams streams;
    private final AtomicLong restored = new AtomicLong();
    private final CompletableFuture<Void> reachedEnd = new CompletableFuture<>();

    private SwitchApplication(String guarantee, Path state, String broker, boolean stave, End end, int records) {
        this.guarantee = guarantee;
        this.end = end;
        Properties config = SampleApplication.config(guarantee, state, broker, stave);
        config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, guarantee);
        config.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
        config.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 100_000);
        config.put("producer.transaction.timeout.ms", 200_000);
        config.put("group.instance.id", "only");
        config.put("fetch.max.wait.ms", 20);
        if (end == End.CALL_OFF) {
            config.put("restore.consumer.max.poll.records", 5);
        }
        streams = new KafkaStreams(topology(stave, records).build(), config);
        streams.setGlobalStateRestoreListener(this);
        streams.setStateListener((now, before) -> {
            if (now == KafkaStreams.State.ERROR) {
                reachedEnd.completeExceptionally(new IllegalStateException(guarantee + " has failed"));
            }
        });
    }

    private StreamsBuilder topology(boolean stave, int records) {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> input = builder.stream(INPUT);
        Duration day = Duration.ofDays(1);
        input.groupByKey().count(Materialized.as("counts"));
        input.toTable(Materialized.as(
                stave ? StaveStores.persistentKeyValueStore("plain") : Stores.persistentKeyValueStore("plain")));
        input.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(day, day)).count(Materialized.as("windows"));
        input.groupByKey()
                .windowedBy(SessionWindows.ofInactivityGapAndGrace(day, day))
                .count(Materialized.as("sessions"));
        builder.globalTable(GLOBAL, Materialized.as(GLOBAL));
        input.filter((key, value) -> key.equals(key(records - 1))).foreach((key, value) -> reachedEnd.complete(null));
        return builder;
    }

    static String key(int record) {
        return "key-" + record;
    }

    private <S> S store(String name, QueryableStoreType<S> type) {
        return streams.store(StoreQueryParameters.fromNameAndType(name, type));
    }

    private static <K, V> List<KeyValue<K, V>> list(KeyValueIterator<K, V> rows) {
        try (rows) {
            List<KeyValue<K, V>> list = new ArrayList<>();
            rows.forEachRemaining(list::add);
            return list;
        }
    }

    private void check(int records) throws Exception {
        SampleApplication.await("it is running", () -> streams.state() == KafkaStreams.State.RUNNING);
        Map<String, Integer> sizes = new TreeMap<>();
        for (String name : List.of("counts", "plain", GLOBAL)) {
            sizes.put(
                    name,
                    list(store(name, QueryableStoreTypes.keyValueStore()).all()).size());
        }
        sizes.put(
                "windows",
                list(store("windows", QueryableStoreTypes.windowStore()).all()).size());
        sizes.put(
                "sessions",
                list(store("sessions", QueryableStoreTypes.sessionStore()).fetch(null, null))
                        .size());
        if (!guarantee.equals("at_least_once")) {
            long counted = list(store("counts", QueryableStoreTypes.<String, Long>keyValueStore())
                            .all())
                    .stream()
                    .mapToLong(row -> row.value)
                    .sum();
            sizes.put("sum of the counts", (int) counted);
        }
        if (sizes.values().stream().anyMatch(size -> size != records)) {
            throw new AssertionError(guarantee + ": expected " + records + ", got " + sizes);
        }
    }

    @Override
    public void onRestoreStart(TopicPartition changelog, String store, long from, long to) {}

    @Override
    public void onBatchRestored(TopicPartition changelog, String store, long offset, long count) {
        if (store.equals(GLOBAL)) {
            return;
        }
        restored.addAndGet(count);
        if (end == End.CALL_OFF) {
            streams.pause();
            reachedEnd.complete(null);
        }
    }

    @Override
    public void onRestoreEnd(TopicPartition changelog, String store, long count) {}

    /** Arguments: state directory, broker, whether to use Stave, an {@link End}, and the number of input records. */
    public static void main(String[] args) {
        try {
            End end = End.valueOf(args[3]);
            int records = Integer.parseInt(args[4]);
            List<SwitchApplication> runs = GUARANTEES.stream()
                    .map(guarantee -> new SwitchApplication(
                            guarantee, Path.of(args[0]), args[1], Boolean.parseBoolean(args[2]), end, records))
                    .toList();
            runs.forEach(run -> run.streams.start());
            for (SwitchApplication run : runs) {
                run.reachedEnd.get();
                if (end != End.CALL_OFF) {
                    run.check(records);
                }
                System.out.println(run.guarantee + " restored " + run.restored);
            }
            if (end == End.KILL) {
                Runtime.getRuntime().halt(137);
            }
            runs.forEach(run -> run.streams.close());
        } catch (Exception | AssertionError e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }
}
