package io.stave.kafka;

import static io.stave.kafka.TestTask.CHANGELOG;
import static io.stave.kafka.TestTask.EXACTLY_ONCE;
import static io.stave.kafka.TestTask.TRANSACTIONAL;
import static io.stave.kafka.TestTask.bytes;
import static io.stave.kafka.TestTask.key;
import static io.stave.kafka.TestTask.values;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.apache.kafka.common.IsolationLevel.READ_COMMITTED;
import static org.apache.kafka.common.IsolationLevel.READ_UNCOMMITTED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.ReadOnlyKeyValueStore;
import org.apache.kafka.streams.state.ReadOnlySessionStore;
import org.apache.kafka.streams.state.ReadOnlyWindowStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Plays Kafka's part for one store under exactly-once: commits, aborts, power cuts at any byte of the log, restores,
 * and runs with and without transactions. The model is the changelog. Each read is compared with a replay of it.
 */
class TransactionModelTest {

    private static final long RETENTION = 12;

    private record Change(String key, long time, String value) {}

    private record OpenIterator(KeyValueIterator<?, byte[]> actual, Iterator<String> expected) {}

    /** A merge would change the files while they are copied. */
    public static final class NoMerges implements StaveConfigSetter {
        @Override
        public Options configure(String store, Options options, Map<String, Object> config) {
            return options.mergePolicy(MergePolicy.manual());
        }
    }

    @TempDir
    Path root;

    private final List<Change> changelog = new ArrayList<>();
    private final List<OpenIterator> iterators = new ArrayList<>();
    private int committed;
    private int step;
    private boolean transactional;
    private Random random;
    private Path directory;
    private TestTask task;
    private AbstractStore store;

    static Stream<Arguments> runs() {
        long first = 1000 * Long.getLong("stave.crash.seed", 1);
        return LongStream.range(first, first + Integer.getInteger("stave.kafka.seeds", 4))
                .boxed()
                .flatMap(seed -> Stream.of(Layout.Kind.KEY_VALUE, Layout.Kind.WINDOW, Layout.Kind.SESSION)
                        .map(kind -> Arguments.of(kind, seed)));
    }

    @ParameterizedTest
    @MethodSource("runs")
    void readsMatchTheChangelog(Layout.Kind kind, long seed) throws IOException {
        random = new Random(seed);
        store = switch (kind) {
            case KEY_VALUE -> new StaveKeyValueStore("store", Layout.keyValue(Format.PLAIN));
            case SESSION -> new StaveSessionStore("store", Layout.sessions(Format.PLAIN, RETENTION));
            default -> new StaveWindowStore("store", Layout.windows(Format.PLAIN, RETENTION, false), 1);
        };
        directory = root.resolve("first");
        start(0);
        for (step = 0; step < 2000; step++) {
            int choice = random.nextInt(200);
            if (choice < 4) {
                deleteRun();
            } else if (choice < 80) {
                write(randomChange(random.nextInt(4) == 0 ? null : "v" + step));
            } else if (choice < 150) {
                read(random.nextBoolean() ? READ_COMMITTED : READ_UNCOMMITTED);
            } else if (choice < 192) {
                iterators.removeIf(open -> random.nextBoolean() && !advance(open));
            } else if (choice < 198) {
                commit();
            } else if (choice < 199) {
                abort();
            } else {
                cutPowerDuringCommit();
            }
        }
    }

    @AfterEach
    void stop() {
        task.close();
        iterators.forEach(open -> open.actual().close());
        iterators.clear();
    }

    /** Opens and restores the store, which must have kept at least {@code kept} records. */
    private void start(int kept) {
        transactional = random.nextInt(5) > 0;
        Map<String, Object> settings = new HashMap<>(transactional ? TRANSACTIONAL : EXACTLY_ONCE);
        settings.put(StaveConfigSetter.CONFIG, NoMerges.class);
        task = new TestTask(directory, settings).withChangelog("store");
        int from = Objects.requireNonNullElse(task.open(store).committedOffset(CHANGELOG), -1L)
                        .intValue()
                + 1;
        assertTrue(from >= kept, "the restore starts at " + from + ", before " + kept);
        changelog.subList(committed, changelog.size()).clear();
        task.context.restore(
                "store",
                changelog.stream()
                        .skip(from)
                        .map(change -> {
                            byte[] stored = storedKey(change);
                            return KeyValue.pair(Arrays.copyOfRange(stored, 1, stored.length), valueOf(change));
                        })
                        .toList());
        read(READ_COMMITTED);
        commit();
    }

    private void commit() {
        committed = changelog.size();
        store.commit(Map.of(CHANGELOG, committed - 1L));
    }

    private void abort() {
        stop();
        start(transactional || committed == changelog.size() ? committed : 0);
    }

    private void cutPowerDuringCommit() throws IOException {
        int kept = transactional ? committed : 0;
        long before = task.metric("stave-disk-bytes");
        commit();
        long after = task.metric("stave-disk-bytes");
        directory = task.powerCutCopy(root.resolve("step-" + step), store, random.nextLong(after - before + 1));
        stop();

        start(kept);
    }

    /** Deletes enough adjacent keys for scans to seek past them. */
    private void deleteRun() {
        replay(changelog).stream()
                .skip(random.nextInt(10))
                .limit(8)
                .forEach(live -> write(new Change(live.key(), live.time(), null)));
    }

    private void write(Change change) {
        changelog.add(change);
        Bytes key = key(change.key());
        if (store instanceof StaveWindowStore windows) {
            windows.put(key, valueOf(change), change.time());
        } else if (store instanceof StaveSessionStore sessions) {
            sessions.put(new Windowed<>(key, new SessionWindow(0, change.time())), valueOf(change));
        } else {
            ((StaveKeyValueStore) store).put(key, valueOf(change));
        }
    }

    /** Its time is within the retention, because a restart may revive a window for a later record. */
    private Change randomChange(String value) {
        long time = Math.max(0, streamTime(changelog) + 2 - random.nextLong(RETENTION));
        return new Change("k" + random.nextInt(store.layout.timed() ? 4 : 30), store.layout.timed() ? time : 0, value);
    }

    private void read(IsolationLevel level) {
        Collection<Change> live =
                replay(transactional && level == READ_COMMITTED ? changelog.subList(0, committed) : changelog);
        Change point = changelog.isEmpty()
                ? randomChange(null)
                : changelog.get(Math.max(0, changelog.size() - 1 - random.nextInt(80)));
        assertArrayEquals(
                live.stream()
                        .filter(change -> Arrays.equals(storedKey(change), storedKey(point)))
                        .findAny()
                        .map(TransactionModelTest::valueOf)
                        .orElse(null),
                get(level, point),
                "step " + step);
        if (store instanceof StaveKeyValueStore table && random.nextInt(10) == 0) {
            assertEquals(live.size(), table.readOnly(level).approximateNumEntries(), "step " + step);
        }

        Bytes from = random.nextBoolean() ? null : key(point.key());
        Bytes to = random.nextBoolean() ? from : key("k9");
        long minTime = random.nextBoolean() ? 0 : point.time();
        boolean forward = random.nextBoolean();
        List<String> expected = new ArrayList<>(live.stream()
                .filter(change -> from == null || from.compareTo(key(change.key())) <= 0)
                .filter(change -> to == null || to.compareTo(key(change.key())) >= 0)
                .filter(change -> change.time() >= minTime)
                .map(Change::value)
                .toList());
        if (!forward) {
            Collections.reverse(expected);
        }
        OpenIterator open = new OpenIterator(scan(level, from, to, minTime, forward), expected.iterator());
        if (random.nextInt(8) > 0) {
            assertEquals(expected, values(open.actual()), "step " + step);
        } else if (advance(open)) {
            iterators.add(open);
        }
    }

    /** Compares the next entry, and returns whether there was one. */
    private boolean advance(OpenIterator open) {
        boolean more = open.expected().hasNext();
        assertEquals(more, open.actual().hasNext(), "step " + step);
        if (more) {
            assertEquals(open.expected().next(), new String(open.actual().next().value, UTF_8), "step " + step);
        } else {
            open.actual().close();
        }
        return more;
    }

    private byte[] get(IsolationLevel level, Change at) {
        if (store instanceof StaveWindowStore windows) {
            return windows.readOnly(level).fetch(key(at.key()), at.time());
        } else if (store instanceof StaveSessionStore sessions) {
            return sessions.readOnly(level).fetchSession(key(at.key()), 0, at.time());
        }
        return ((StaveKeyValueStore) store).readOnly(level).get(key(at.key()));
    }

    private KeyValueIterator<?, byte[]> scan(
            IsolationLevel level, Bytes from, Bytes to, long minTime, boolean forward) {
        Instant min = Instant.ofEpochMilli(minTime);
        Instant max = Instant.ofEpochMilli(Long.MAX_VALUE);
        if (store instanceof StaveWindowStore windows) {
            ReadOnlyWindowStore<Bytes, byte[]> view = windows.readOnly(level);
            return forward ? view.fetch(from, to, min, max) : view.backwardFetch(from, to, min, max);
        } else if (store instanceof StaveSessionStore sessions) {
            ReadOnlySessionStore<Bytes, byte[]> view = sessions.readOnly(level);
            return forward ? view.findSessions(from, to, min, max) : view.backwardFindSessions(from, to, min, max);
        }
        ReadOnlyKeyValueStore<Bytes, byte[]> view = ((StaveKeyValueStore) store).readOnly(level);
        return forward ? view.range(from, to) : view.reverseRange(from, to);
    }

    private static Collection<Change> replay(List<Change> changes) {
        long expired = streamTime(changes) - RETENTION;
        TreeMap<Change, Change> last =
                new TreeMap<>(Comparator.comparing(Change::key).thenComparing(Change::time));
        changes.stream().filter(change -> change.time() > expired).forEach(change -> last.put(change, change));
        last.values().removeIf(change -> change.value() == null);
        return last.values();
    }

    private static long streamTime(List<Change> changes) {
        return changes.stream().mapToLong(Change::time).max().orElse(0);
    }

    private byte[] storedKey(Change change) {
        return switch (store.layout.kind()) {
            case KEY_VALUE -> Layout.stored(bytes(change.key()));
            case SESSION -> Layout.session(key(change.key()), 0, change.time());
            default -> Layout.window(key(change.key()), change.time(), 0);
        };
    }

    private static byte[] valueOf(Change change) {
        return change.value() == null ? null : bytes(change.value());
    }
}
