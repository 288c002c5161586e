package io.stave.kafka;

import static io.stave.kafka.TestTask.CHANGELOG;
import static io.stave.kafka.TestTask.TRANSACTIONAL;
import static io.stave.kafka.TestTask.assertState;
import static io.stave.kafka.TestTask.bytes;
import static io.stave.kafka.TestTask.key;
import static io.stave.kafka.TestTask.putAndCommit;
import static io.stave.kafka.TestTask.values;
import static org.apache.kafka.common.IsolationLevel.READ_COMMITTED;
import static org.apache.kafka.common.IsolationLevel.READ_UNCOMMITTED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.processor.internals.ProcessorRecordContext;
import org.apache.kafka.streams.query.FailureReason;
import org.apache.kafka.streams.query.KeyQuery;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.ReadOnlyKeyValueStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The details of transactional stores that {@link TransactionModelTest} does not check. */
class TransactionTest {

    @TempDir
    Path directory;

    private TestTask task;
    private KeyValueStore<Bytes, byte[]> store;

    @BeforeEach
    void open() {
        task = new TestTask(directory, TRANSACTIONAL);
        store = task.keyValues("store");
    }

    @AfterEach
    void close() {
        task.close();
    }

    @Test
    void queriesGetTheValueAndPositionOfTheirIsolationLevel() {
        for (long offset = 1; offset <= 2; offset++) {
            store.commit(Map.of(CHANGELOG, offset));
            task.context.setRecordContext(new ProcessorRecordContext(0, offset, 0, "input", new RecordHeaders()));
            store.put(key("a"), bytes("at " + offset));
        }
        assertEquals(position(2), store.getPosition());
        assertArrayEquals(bytes("at 2"), query(READ_UNCOMMITTED, 2).getResult());
        assertArrayEquals(bytes("at 1"), query(READ_COMMITTED, 1).getResult());
        assertEquals(FailureReason.NOT_UP_TO_BOUND, query(READ_COMMITTED, 2).getFailureReason());
        store.close();
        assertEquals(position(1), task.open(store).getPosition());
    }

    private QueryResult<byte[]> query(IsolationLevel level, long bound) {
        return store.query(
                KeyQuery.withKey(key("a")), PositionBound.at(position(bound)), new QueryConfig(false, level));
    }

    private static Position position(long offset) {
        return Position.emptyPosition().withComponent("input", 0, offset);
    }

    @Test
    void callerMayModifyItsArrays() {
        byte[] value = bytes("a");
        store.put(key("a"), value);
        value[0]++;
        store.get(key("a"))[0]++;
        try (KeyValueIterator<Bytes, byte[]> all = store.all()) {
            all.next().value[0]++;
        }
        assertState(store, null, "a");
    }

    @Test
    void keyThatIsTooLongFailsItsPutAndNotTheCommit() {
        assertThrows(
                IllegalArgumentException.class,
                () -> store.put(Bytes.wrap(new byte[Stave.MAX_KEY_LENGTH]), bytes("too long")));
        store.put(Bytes.wrap(new byte[Stave.MAX_KEY_LENGTH - 1]), bytes("fits"));
        putAndCommit(store, "a", 1);
        assertState(store, 1L, "fits", "a");
    }

    @Test
    void transactionMayExceedTheLimitsOfABatch() {
        byte[] large = new byte[Stave.MAX_VALUE_LENGTH + 1];
        store.put(key("large"), large);
        for (int i = 0; i < 1024; i++) {
            store.put(key("k" + i), new byte[Stave.MAX_BATCH_BYTES / 1024]);
        }
        store.commit(Map.of(CHANGELOG, 1L));
        assertEquals(0, store.approximateNumUncommittedBytes());
        assertEquals(1025, store.readOnly(READ_COMMITTED).approximateNumEntries());
        assertArrayEquals(large, store.get(key("large")));
    }

    @Test
    void reportedSizeIsTheHeapThatIsUsed() {
        long before = usedHeap();
        for (int i = 0; i < 400_000; i++) {
            store.put(key("user-" + i / 2), i % 5 == 0 ? null : new byte[i % 32]);
        }
        assertEquals(1, (double) store.approximateNumUncommittedBytes() / (usedHeap() - before), 0.15);
    }

    private static long usedHeap() {
        System.gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }

    @Test
    void overwrittenValueIsKeptOnlyForAnOpenIterator() {
        store.put(key("a"), new byte[1000]);
        KeyValueIterator<Bytes, byte[]> open = store.all();
        for (int i = 0; i < 10; i++) {
            store.put(key("a"), new byte[1000]);
        }
        assertEquals(2, store.approximateNumUncommittedBytes() / 1000);
        open.close();
        store.put(key("a"), new byte[1000]);
        assertEquals(1, store.approximateNumUncommittedBytes() / 1000);
    }

    @Test
    void restoreDiscardsWritesThatWereNeverCommitted() {
        store.put(key("a"), bytes("aborted"));
        task.context.restore("store", List.of(KeyValue.pair(bytes("a"), bytes("restored"))));
        store.commit(Map.of(CHANGELOG, 0L));
        assertState(store, 0L, "restored");
    }

    @Test
    void readerOnAnotherThreadSeesWholeCommits() throws Exception {
        ReadOnlyKeyValueStore<Bytes, byte[]> view = store.readOnly(READ_COMMITTED);
        commitRound(0);
        CompletableFuture<Void> writer =
                CompletableFuture.runAsync(() -> IntStream.range(1, 100).forEach(this::commitRound));
        try {
            do {
                assertTrue(view.get(key("0"))[0] <= view.get(key("4"))[0]);
                assertEquals(1, Set.copyOf(values(view.all())).size());
            } while (!writer.isDone());
        } finally {
            writer.get();
        }
    }

    /** Each value needs a batch of its own. */
    private void commitRound(int round) {
        byte[] value = new byte[70_000];
        value[0] = (byte) round;
        for (int i = 0; i < 5; i++) {
            store.put(key("" + i), value);
        }
        store.commit(Map.of(CHANGELOG, (long) round));
    }
}
