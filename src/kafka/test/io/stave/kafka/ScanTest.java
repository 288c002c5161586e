package io.stave.kafka;

import static io.stave.kafka.TestTask.bytes;
import static io.stave.kafka.TestTask.key;
import static io.stave.kafka.TestTask.values;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.processor.internals.ProcessorRecordContext;
import org.apache.kafka.streams.query.FailureReason;
import org.apache.kafka.streams.query.KeyQuery;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.StoreBuilder;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.WindowStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Iterators, interactive queries and metrics. */
class ScanTest {
    /** The bytes at which a key can be confused with the time that follows it. */
    private static final byte[] BINARY = {0, 0, 0, 1, 0x7F, (byte) 0xFF};

    @TempDir
    Path directory;

    @Test
    void iteratorShowsOnePointInTimeAndNeedsASnapshotOnlyAfterAWrite() {
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            List.of("a", "b", "c", "d").forEach(name -> store.put(key(name), bytes(name)));
            KeyValueIterator<Bytes, byte[]> unread = store.all();
            KeyValueIterator<Bytes, byte[]> backward = store.reverseAll();
            backward.next();
            assertEquals(key("c"), backward.peekNextKey());
            assertEquals(0, task.metric("stave-open-snapshots"));

            store.put(key("a"), bytes("changed"));
            store.delete(key("b"));
            store.put(key("bb"), bytes("added"));
            assertEquals(2, task.metric("stave-open-snapshots"));
            assertEquals(List.of("a", "b", "c", "d"), values(unread));
            assertEquals(List.of("c", "b", "a"), values(backward));
            assertEquals(0, task.metric("stave-open-snapshots"));
        }
    }

    @Test
    void windowsDoNotExpireUnderAnIterator() {
        try (TestTask task = new TestTask(directory, TestTask.EXACTLY_ONCE)) {
            WindowStore<Bytes, byte[]> store = task.windows("store", 100);
            store.put(key("a"), bytes("a"), 0);
            store.put(key("b"), bytes("b"), 0);
            KeyValueIterator<Windowed<Bytes>, byte[]> all = store.all();
            assertTrue(all.hasNext());
            store.put(key("c"), bytes("c"), 1000);
            assertEquals(List.of("a", "b"), values(all));
        }
    }

    @Test
    void closedStoreThrowsKafkasExceptionAndHasNoMetrics() {
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            KeyValueIterator<Bytes, byte[]> all = store.all();
            store.put(key(""), bytes("empty key"));
            assertTrue(task.metric("stave-disk-bytes") > 0);
            store.close();
            assertThrows(InvalidStateStoreException.class, all::hasNext);
            assertThrows(InvalidStateStoreException.class, () -> store.get(key("a")));
            assertEquals(-1, task.metric("stave-disk-bytes"));
            all.close();
        }
    }

    @Test
    void queryHonorsItsPositionBound() {
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            task.context.setRecordContext(new ProcessorRecordContext(0, 5, 0, "input", new RecordHeaders()));
            store.put(key("a"), bytes("a"));
            Function<Long, QueryResult<byte[]>> query = offset -> store.query(
                    KeyQuery.withKey(key("a")),
                    PositionBound.at(Position.emptyPosition().withComponent("input", 0, offset)),
                    new QueryConfig(false));
            assertArrayEquals(bytes("a"), query.apply(5L).getResult());
            assertEquals(FailureReason.NOT_UP_TO_BOUND, query.apply(6L).getFailureReason());
        }
    }

    @Test
    void keyRangesAndPrefixesMatchAModel() {
        Random random = new Random(1);
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            TreeMap<Bytes, String> model = new TreeMap<>();
            for (int step = 0; step < 300; step++) {
                Bytes key = randomKey(random, BINARY, 3);
                store.put(key, bytes("v" + step));
                model.put(key, "v" + step);
                Bytes to = randomKey(random, BINARY, 3);
                assertEquals(matching(model, found -> within(found, key, to)), values(store.range(key, to)));
                assertEquals(
                        matching(
                                model,
                                found -> found.get().length >= to.get().length
                                        && Arrays.equals(Arrays.copyOf(found.get(), to.get().length), to.get())),
                        values(store.prefixScan(to, Serdes.Bytes().serializer())));
            }
        }
    }

    /** Kafka's cache merges its entries with the store's, and returns duplicates if their orders differ. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void windowsAndSessionsMatchAModel(boolean cached) {
        Random random = new Random(2);
        byte[] alphabet = cached ? bytes("ab") : BINARY;
        int maxLength = cached ? 2 : 9;
        // A cache also returns expired entries.
        Duration retention = Duration.ofMinutes(cached ? 100 : 5);
        try (TestTask task = new TestTask(directory)) {
            StoreBuilder<WindowStore<Bytes, byte[]>> windowBuilder = Stores.windowStoreBuilder(
                    StaveStores.windowStore("windows", retention, Duration.ofMillis(1), false, DslStoreFormat.PLAIN),
                    Serdes.Bytes(),
                    Serdes.ByteArray());
            StoreBuilder<SessionStore<Bytes, byte[]>> sessionBuilder = Stores.sessionStoreBuilder(
                    StaveStores.sessionStore("sessions", retention, DslStoreFormat.PLAIN),
                    Serdes.Bytes(),
                    Serdes.ByteArray());
            WindowStore<Bytes, byte[]> windows =
                    task.open((cached ? windowBuilder.withCachingEnabled() : windowBuilder).build());
            SessionStore<Bytes, byte[]> sessions =
                    task.open((cached ? sessionBuilder.withCachingEnabled() : sessionBuilder).build());
            TreeMap<Bytes, String> model = new TreeMap<>();
            Layout layout = Layout.windows(Format.PLAIN, retention.toMillis(), false);
            long streamTime = 0;
            for (int step = 0; step < 400; step++) {
                Bytes key = randomKey(random, alphabet, random.nextBoolean() ? 1 : maxLength);
                long time = randomTime(random, step);
                String value = random.nextInt(5) == 0 ? null : "v" + step;
                windows.put(key, value == null ? null : bytes(value), time);
                sessions.put(new Windowed<>(key, new SessionWindow(time, time)), value == null ? null : bytes(value));
                model.compute(Bytes.wrap(Layout.window(key, time, 0)), (stored, old) -> value);
                streamTime = Math.max(streamTime, time);
                long oldest = streamTime - retention.toMillis() + 1;
                model.keySet().removeIf(stored -> layout.time(stored.get()) < oldest);

                Bytes to = random.nextBoolean() ? key : randomKey(random, alphabet, maxLength);
                Bytes from = random.nextBoolean() ? key : randomKey(random, alphabet, 1);
                long min = randomTime(random, step);
                long max = random.nextBoolean() ? Long.MAX_VALUE : min + randomTime(random, 0);
                List<String> expected = matching(
                        model,
                        stored -> within(layout.key(stored.get()), from, to)
                                && layout.time(stored.get()) >= min
                                && layout.time(stored.get()) <= max);
                assertEquals(expected, values(windows.fetch(from, to, min, max)), "step " + step);
                assertEquals(expected, values(sessions.findSessions(from, to, min, max)), "step " + step);
                // Going backward, Kafka's cache returns its deleted entries, whatever the store.
                if (!cached) {
                    Collections.reverse(expected);
                    assertEquals(expected, values(windows.backwardFetch(from, to, min, max)), "step " + step);
                }
            }
        }
    }

    /** Keys have enough windows to be skipped. Binary ones may interleave, which must turn skipping off. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void timeRangesOfAllKeysMatchAModelAcrossARestart(boolean binary) {
        Random random = new Random(3);
        TreeMap<Bytes, String> model = new TreeMap<>();
        Layout layout = Layout.windows(Format.PLAIN, Long.MAX_VALUE, false);
        for (int run = 0; run < 2; run++) {
            try (TestTask task = new TestTask(directory)) {
                WindowStore<Bytes, byte[]> store = task.windows("store", Long.MAX_VALUE);
                for (int step = 0; run == 0 && step < 400; step++) {
                    Bytes key = randomKey(random, binary ? new byte[] {0, 1} : bytes("ab"), 2);
                    long time = random.nextInt(1000);
                    store.put(key, bytes("v" + step), time);
                    model.put(Bytes.wrap(Layout.window(key, time, 0)), "v" + step);
                }
                for (int query = 0; query < 30; query++) {
                    long min = random.nextInt(1000);
                    long max = min + random.nextInt(200);
                    List<String> expected = matching(
                            model, stored -> layout.time(stored.get()) >= min && layout.time(stored.get()) <= max);
                    // A bound on the keys bypasses the time index.
                    assertEquals(expected, values(store.fetch(key(""), null, min, max)));
                    assertEquals(expected, values(store.fetchAll(min, max)));
                    Collections.reverse(expected);
                    assertEquals(expected, values(store.backwardFetch(key(""), null, min, max)));
                    assertEquals(expected, values(store.backwardFetchAll(min, max)));
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shortTimeRangeVisitsFewWindowsOfEachKey(boolean forward) {
        try (TestTask task = new TestTask(directory)) {
            StaveWindowStore store = (StaveWindowStore) task.windows("store", 1000);
            for (int i = 0; i < 2000; i++) {
                store.put(key("k" + i % 20), bytes("v"), i / 20);
            }
            AtomicInteger visited = new AtomicInteger();
            Selection selection = store.select(store.isolation, null, null, 50, 50, forward, stored -> true);
            Selection counted = new Selection(
                    selection.from(),
                    selection.to(),
                    forward,
                    stored ->
                            visited.incrementAndGet() > 0 && selection.filter().test(stored),
                    selection.skipper(),
                    null);
            assertEquals(
                    20,
                    values(new Scan<>(store.storage(), store.isolation, () -> counted, store.layout::key))
                            .size());
            assertTrue(visited.get() < 400, "visited " + visited);
        }
    }

    /** The keys are long enough for the index to evict them. */
    @Test
    void timeIndexServesTheNewestWindowsThroughWritesAndEvictions() {
        Random random = new Random(4);
        String padding = "x".repeat(TimeIndex.MAX_BYTES / 100);
        TreeMap<Bytes, String> model = new TreeMap<>();
        try (TestTask task = new TestTask(directory)) {
            StaveWindowStore store = (StaveWindowStore) task.windows("store", Long.MAX_VALUE);
            for (int step = 0; step < 300; step++) {
                long time = 1 + step / 2 + random.nextInt(3);
                Bytes key = key(random.nextInt(3) + padding);
                String value = random.nextInt(5) == 0 ? null : "v" + step;
                store.put(key, value == null ? null : bytes(value), time);
                model.compute(Bytes.wrap(Layout.window(key, time, 0)), (stored, old) -> value);
                if (step >= 20 && step % 10 == 0) {
                    long min = step % 50 == 0 ? 1 : time - 5;
                    assertEquals(
                            matching(model, stored -> store.layout.time(stored.get()) >= min),
                            values(store.fetchAll(min, Long.MAX_VALUE)));
                    assertNotNull(store.select(store.isolation, null, null, time - 5, time, true, stored -> true)
                            .candidates());
                }
            }
            assertNull(store.select(store.isolation, null, null, 1, 5, true, stored -> true)
                    .candidates());
        }
    }

    private static long randomTime(Random random, int step) {
        return 60_000L * (step / 40 + random.nextInt(7));
    }

    private static Bytes randomKey(Random random, byte[] alphabet, int maxLength) {
        byte[] key = new byte[random.nextInt(maxLength + 1)];
        for (int i = 0; i < key.length; i++) {
            key[i] = alphabet[random.nextInt(alphabet.length)];
        }
        return Bytes.wrap(key);
    }

    private static boolean within(Bytes key, Bytes from, Bytes to) {
        return key.compareTo(from) >= 0 && key.compareTo(to) <= 0;
    }

    private static List<String> matching(TreeMap<Bytes, String> model, Predicate<Bytes> filter) {
        return new ArrayList<>(
                model.keySet().stream().filter(filter).map(model::get).toList());
    }
}
