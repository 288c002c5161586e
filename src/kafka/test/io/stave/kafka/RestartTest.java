package io.stave.kafka;

import static io.stave.kafka.TestTask.CHANGELOG;
import static io.stave.kafka.TestTask.assertState;
import static io.stave.kafka.TestTask.bytes;
import static io.stave.kafka.TestTask.key;
import static io.stave.kafka.TestTask.putAndCommit;
import static io.stave.kafka.TestTask.values;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.errors.ProcessorStateException;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.processor.internals.ProcessorRecordContext;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowStore;
import org.apache.kafka.test.MockRecordCollector;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a store contains, and which offsets it reports, after a close or a crash. */
class RestartTest {
    @TempDir
    Path directory;

    @TempDir
    Path killed;

    @Test
    void killKeepsTheCommittedOffsetAndItsData() throws IOException {
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            putAndCommit(store, "a", 0);
            store.put(key("b"), bytes("b"));
            task.killedCopy(killed);
        }
        try (TestTask task = new TestTask(killed)) {
            assertState(task.keyValues("store"), 0L, "a", "b");
        }
    }

    /** A power loss keeps a prefix of the log. */
    @Test
    void offsetsAreNeverAheadOfTheDataInAnyPrefixOfTheLog() throws IOException {
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            for (int offset = 0; offset < 4; offset++) {
                putAndCommit(store, "k" + offset, offset);
            }
            long written = task.metric("stave-disk-bytes");
            Set<Long> seen = new HashSet<>();
            for (long lost = 0; lost <= written; lost += 40) {
                Path copy = task.powerCutCopy(killed.resolve("lost-" + lost), store, lost);
                try (TestTask restarted = new TestTask(copy)) {
                    KeyValueStore<Bytes, byte[]> recovered = restarted.keyValues("store");
                    long offset = Objects.requireNonNullElse(recovered.committedOffset(CHANGELOG), -1L);
                    assertTrue(offset < recovered.approximateNumEntries());
                    seen.add(offset);
                }
            }
            assertEquals(Set.of(-1L, 0L, 1L, 2L, 3L), seen);
        }
    }

    @Test
    void killDiscardsTheStoreUnderExactlyOnce() throws IOException {
        try (TestTask task = new TestTask(directory, TestTask.EXACTLY_ONCE)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            putAndCommit(store, "a", 0);
            store.put(key("b"), bytes("aborted"));
            task.killedCopy(killed);
        }
        // The first is closed without a commit, as after an aborted transaction.
        for (Path state : List.of(directory, killed)) {
            try (TestTask task = new TestTask(state, TestTask.EXACTLY_ONCE)) {
                assertState(task.keyValues("store"), null);
            }
        }
    }

    @Test
    void killKeepsARestoreUnderExactlyOnce() throws IOException {
        try (TestTask task = new TestTask(directory, TestTask.EXACTLY_ONCE)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            putAndCommit(store, "a", 0); // an active task, which then becomes a standby
            task.context.restore("store", List.of(KeyValue.pair(bytes("b"), bytes("b"))));
            store.commit(Map.of(CHANGELOG, 1L));
            task.context.restore("store", List.of(KeyValue.pair(bytes("c"), bytes("c"))));
            task.killedCopy(killed);
        }
        try (TestTask task = new TestTask(killed, TestTask.EXACTLY_ONCE)) {
            assertState(task.keyValues("store"), 1L, "a", "b", "c");
        }
    }

    @Test
    void restoreRecordsTheFormatBeforeItsFirstCommit() {
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            task.context.restore("store", List.of(KeyValue.pair(bytes("a"), bytes("a"))));
            store.close();
            assertThrows(ProcessorStateException.class, () -> task.windows("store", 10));
        }
    }

    @Test
    void cleanCloseKeepsTheStoreAndItsPositionUnderExactlyOnce() {
        try (TestTask task = new TestTask(directory, TestTask.EXACTLY_ONCE)) {
            task.context.setRecordContext(new ProcessorRecordContext(0, 42, 0, "input", new RecordHeaders()));
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            putAndCommit(store, "a", 7);
            store.close();
            task.open(store);
            assertState(store, 7L, "a");
            assertEquals(Position.emptyPosition().withComponent("input", 0, 42), store.getPosition());
        }
    }

    /** Kafka's MockProcessorContext reports one placeholder as the changelog of every store. */
    @Test
    void changelogOfAMockContextIsNotAChangedTopic() {
        for (String topic : List.of("first", "second")) {
            try (TestTask task = new TestTask(directory)) {
                task.context.addChangelogForStore("store", topic);
                KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
                putAndCommit(store, topic, 0);
                assertArrayEquals(bytes("first"), store.get(key("first")));
            }
        }
    }

    @Test
    void offsetsOfAnOldCheckpointFileAreNotAdopted() {
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            store.commit(Map.of(CHANGELOG, 1000L));
            assertState(store, null);
            putAndCommit(store, "a", 0);
        }
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            store.commit(Map.of(CHANGELOG, 1000L));
            assertState(store, 0L, "a");
        }
    }

    @Test
    void formatThatCannotBeUpgradedIsRestoredFromTheChangelogOrRefused() {
        try (TestTask task = new TestTask(directory)) {
            for (String name : List.of("logged", "no-longer-logged")) {
                putAndCommit(
                        task.open(StaveStores.persistentTimestampedKeyValueStore(name)
                                .get()),
                        "a",
                        0);
            }
            task.keyValues("unlogged").put(key("a"), bytes("a"));
        }
        try (TestTask task = new TestTask(directory).withChangelog("logged")) {
            assertState(task.keyValues("logged"), null);
            assertThrows(ProcessorStateException.class, () -> task.keyValues("no-longer-logged"));
            Exception refused = assertThrows(ProcessorStateException.class, () -> task.windows("unlogged", 10));
            assertTrue(refused.getMessage().contains("key-value/PLAIN, expected window/PLAIN"), refused.getMessage());
            assertState(task.keyValues("unlogged"), null, "a");
        }
    }

    /** Each run has a longer retention, and makes at most one write: on time, late, and far too late. */
    @Test
    void expiredWindowsStayGoneAfterRestarts() {
        try (TestTask task = new TestTask(directory)) {
            WindowStore<Bytes, byte[]> store = task.windows("store", 100);
            store.put(key("old"), bytes("expired"), 500);
            store.put(key("old"), bytes("expired"), 890);
            store.put(key("a"), bytes("a"), 1000);
            store.commit(Map.of(CHANGELOG, 1L));
        }
        List<String> expected = new ArrayList<>(List.of("a"));
        long retention = 100;
        for (long time : new long[] {-1, 950, -1, 880, -1, 10, -1}) {
            try (TestTask task = new TestTask(directory)) {
                WindowStore<Bytes, byte[]> store = task.windows("store", retention++);
                if (time >= 0) {
                    store.put(key("b" + expected.size()), bytes("at " + time), time);
                    expected.add("at " + time);
                }
                store.commit(Map.of(CHANGELOG, 1L));
                assertEquals(expected, values(store.all()));
                assertNull(store.fetch(key("old"), 500));
                assertNull(store.fetch(key("old"), 890));
            }
        }
    }

    @Test
    void restartEndsTheEffectOfATimestampFarInTheFuture() {
        try (TestTask task = new TestTask(directory)) {
            WindowStore<Bytes, byte[]> store = task.windows("store", 100);
            store.put(key("a"), bytes("future"), 1_000_000);
            store.put(key("a"), bytes("dropped"), 0);
            assertEquals(1, task.metric("dropped-records-total"));
            store.commit(Map.of(CHANGELOG, 1L));
        }
        try (TestTask task = new TestTask(directory)) {
            WindowStore<Bytes, byte[]> store = task.windows("store", 100);
            store.commit(Map.of(CHANGELOG, 1L));
            store.put(key("a"), bytes("present"), 10);
            store.commit(Map.of(CHANGELOG, 2L));
            assertEquals(List.of("present", "future"), values(store.all()));
        }
    }

    /** Kafka's aggregation accepts such a record, because it forgets its stream time. */
    @Test
    void lateRecordRightAfterARestartFindsNoExpiredSession() {
        SessionStore<Bytes, byte[]> store = StaveStores.persistentSessionStore("store", Duration.ofMillis(100))
                .get();
        try (TestTask task = new TestTask(directory)) {
            task.open(store).put(new Windowed<>(key("a"), new SessionWindow(0, 0)), bytes("expired"));
            store.put(new Windowed<>(key("b"), new SessionWindow(100, 100)), bytes("open"));
            store.commit(Map.of(CHANGELOG, 1L));
            store.close();
            task.open(store);
            assertEquals(List.of(), values(store.findSessions(key("a"), 0, 10)));
            assertNull(store.fetchSession(key("a"), 0, 0));
        }
    }

    @Test
    void windowsThatWereLiveAtTheCommitAreKeptForReprocessing() {
        StreamTimeProbe probe = new StreamTimeProbe(directory, Map.of());
        assertEquals(List.of(true, false), probe.keptBeforeAndAfterCommit());
    }

    @Test
    void windowsExpireWithoutACommitUnderExactlyOnce() {
        StreamTimeProbe probe = new StreamTimeProbe(directory, TestTask.EXACTLY_ONCE);
        assertEquals(List.of(false, false), probe.keptBeforeAndAfterCommit());
    }

    /** Asks Stave itself, through an unfiltered scan, whether it still has a window that is beyond the retention. */
    private record StreamTimeProbe(Path directory, Map<String, Object> settings) {
        List<Boolean> keptBeforeAndAfterCommit() {
            try (TestTask task = new TestTask(directory, settings)) {
                StaveWindowStore store = (StaveWindowStore) task.windows("store", 100);
                store.put(key("a"), bytes("old"), 0);
                store.commit(Map.of(CHANGELOG, 0L));
                store.put(key("a"), bytes("new"), 100);
                assertNull(store.fetch(key("a"), 0));
                boolean before = kept(store);
                store.commit(Map.of(CHANGELOG, 1L));
                return List.of(before, kept(store));
            }
        }

        private static boolean kept(StaveWindowStore store) {
            return PortableTest.storedTimes(store.storage()).contains(0L);
        }
    }

    @Test
    void replayedDuplicatesReplaceTheirCopies() {
        WindowBytesStoreSupplier supplier = StaveStores.windowStore(
                "store", Duration.ofMillis(100), Duration.ofMillis(1), true, DslStoreFormat.PLAIN);
        try (TestTask task = new TestTask(directory)) {
            WindowStore<Bytes, byte[]> store =
                    task.open(Stores.windowStoreBuilder(supplier, Serdes.Bytes(), Serdes.ByteArray())
                            .build());
            store.put(key("a"), bytes("one"), 5);
            store.put(key("a"), null, 5);
            store.put(key("a"), bytes("two"), 5);
            List<KeyValue<byte[], byte[]>> changelog = ((MockRecordCollector) task.context.recordCollector())
                    .collected().stream()
                            .map(record -> KeyValue.pair(((Bytes) record.key()).get(), (byte[]) record.value()))
                            .toList();
            assertEquals(3, changelog.size());
            task.context.restore("store", changelog);
            assertEquals(List.of("one", "two"), values(store.all()));
        }
    }

    @Test
    void restoreKeepsTheOrderOfSmallAndLargeRecords() {
        String large = "x".repeat(Stave.MAX_VALUE_LENGTH + 1);
        try (TestTask task = new TestTask(directory)) {
            KeyValueStore<Bytes, byte[]> store = task.keyValues("store");
            task.context.restore(
                    "store",
                    List.of(
                            KeyValue.pair(bytes("a"), bytes("small")),
                            KeyValue.pair(bytes("b"), bytes("deleted")),
                            KeyValue.pair(bytes("a"), bytes(large)),
                            KeyValue.pair(bytes("b"), null)));
            assertEquals(
                    List.of(large.length()),
                    values(store.all()).stream().map(String::length).toList());
        }
    }

    @Test
    void malformedCheckpointIsAnError() throws IOException {
        Checkpoint checkpoint = new Checkpoint("layout");
        checkpoint.oldestLive = 5;
        checkpoint.offsets = Map.of(CHANGELOG, 1L);
        checkpoint.position = Map.of(CHANGELOG, 2L);
        checkpoint.upgrades = new Upgrades(3, 4);
        byte[] encoded = checkpoint.encode();
        assertArrayEquals(encoded, Checkpoint.decode(encoded, 1).encode());
        int release09 = encoded.length - 25;
        int release07 = release09 - 3;
        for (int length = 0; length < encoded.length; length++) {
            byte[] truncated = Arrays.copyOf(encoded, length);
            if (length == release07) {
                assertEquals(CHANGELOG.topic(), Checkpoint.decode(truncated, 1).topic);
            } else if (length == release09) {
                assertFalse(Checkpoint.decode(truncated, 1).taskClosedCleanly);
                assertEquals(5, Checkpoint.decode(truncated, 1).oldestPresent);
            } else {
                assertThrows(IOException.class, () -> Checkpoint.decode(truncated, 1));
            }
        }
        encoded[0]++;
        assertThrows(IOException.class, () -> Checkpoint.decode(encoded, 1));
    }
}
