package io.stave.kafka;

import static io.stave.kafka.TestTask.bytes;
import static io.stave.kafka.TestTask.key;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.internals.ProcessorRecordContext;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.WindowStore;

/**
 * One store of the task whose state is archived for each release. The task has every kind of store in every format.
 * Archives never change, so neither may what {@link #main} writes for a release that has one.
 */
record SampleState(Kind kind, DslStoreFormat format) {
    static final TopicPartition CHANGELOG = new TopicPartition("changelog", 3);
    static final long CHANGELOG_OFFSET = 7;
    static final TopicPartition INPUT = new TopicPartition("input", 3);
    static final long INPUT_OFFSET = 42;
    static final Duration RETENTION = Duration.ofSeconds(10);

    enum Kind {
        KEY_VALUE,
        WINDOW,
        WINDOW_DUPLICATES,
        SESSION
    }

    static List<SampleState> all() {
        List<SampleState> all = new ArrayList<>();
        for (Kind kind : Kind.values()) {
            for (DslStoreFormat format :
                    List.of(DslStoreFormat.PLAIN, DslStoreFormat.TIMESTAMPED, DslStoreFormat.HEADERS)) {
                all.add(new SampleState(kind, format));
            }
        }
        return all;
    }

    /**
     * Writes the state with the adapter on the class path.
     *
     * @param arguments {@code closed} or {@code killed}, and the task's directory
     */
    public static void main(String[] arguments) {
        boolean kill = arguments[0].equals("killed");
        try (TestTask task = new TestTask(Path.of(arguments[1]))) {
            task.context.setRecordContext(
                    new ProcessorRecordContext(0, INPUT_OFFSET, INPUT.partition(), INPUT.topic(), new RecordHeaders()));
            for (SampleState sample : all()) {
                StateStore store = sample.open(task);
                sample.put(store, "expired", 1_000, "0");
                sample.put(store, "a", 20_000, "1");
                sample.put(store, "a", 20_000, "2");
                sample.put(store, "b", 21_000, "3");
                sample.put(store, "deleted", 21_000, "4");
                sample.put(store, "deleted", 21_000, null);
                store.commit(Map.of(CHANGELOG, CHANGELOG_OFFSET));
                if (kill) {
                    sample.put(store, "uncommitted", 21_000, "5");
                }
            }
            if (kill) {
                Runtime.getRuntime().halt(137);
            }
        }
    }

    String name() {
        return (kind + "-" + format).toLowerCase(Locale.ROOT);
    }

    StateStore open(TestTask task) {
        return task.open(
                switch (kind) {
                    case KEY_VALUE -> StaveStores.keyValueStore(name(), format).get();
                    case WINDOW, WINDOW_DUPLICATES ->
                        StaveStores.windowStore(name(), RETENTION, Duration.ofMillis(100), kind != Kind.WINDOW, format)
                                .get();
                    case SESSION ->
                        StaveStores.sessionStore(name(), RETENTION, format).get();
                });
    }

    /** Writes a value, or deletes it if it is null. A window or session starts at {@code time}. */
    @SuppressWarnings("unchecked")
    void put(StateStore store, String key, long time, String text) {
        byte[] value = text == null ? null : bytes(text);
        switch (kind) {
            case KEY_VALUE -> ((KeyValueStore<Bytes, byte[]>) store).put(key(key), value);
            case WINDOW, WINDOW_DUPLICATES -> ((WindowStore<Bytes, byte[]>) store).put(key(key), value, time);
            case SESSION ->
                ((SessionStore<Bytes, byte[]>) store)
                        .put(new Windowed<>(key(key), new SessionWindow(time, time + 50)), value);
        }
    }

    /** Returns all entries as {@code key=value}, or {@code key@start-end=value}. */
    @SuppressWarnings("unchecked")
    List<String> entries(StateStore store) {
        List<String> entries = new ArrayList<>();
        try (KeyValueIterator<?, byte[]> iterator = switch (kind) {
            case KEY_VALUE -> ((KeyValueStore<Bytes, byte[]>) store).all();
            case WINDOW, WINDOW_DUPLICATES -> ((WindowStore<Bytes, byte[]>) store).all();
            case SESSION -> ((SessionStore<Bytes, byte[]>) store).fetch(null, null);
        }) {
            iterator.forEachRemaining(entry -> entries.add(text(entry.key) + "=" + new String(entry.value, UTF_8)));
        }
        return entries;
    }

    private static String text(Object key) {
        return key instanceof Windowed<?> timed
                ? timed.key() + "@" + timed.window().start() + "-"
                        + timed.window().end()
                : key.toString();
    }
}
