package io.stave.engine.query.range;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.management.ThreadMXBean;
import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.Silence;
import io.stave.engine.support.TestClock;
import io.stave.engine.support.TestIndex;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Arrays;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests that the cost of an ordered read does not grow with the number of dead keys. A scan copies each key it visits,
 * so allocated bytes measure its work.
 */
class RangeCostTest {

    private static final int STEPS = 120;

    enum Workload {
        QUEUE,
        STACK,
        TRIMMED_LOG,
        EXPIRED,
        DEAD_IN_THE_MIDDLE,
        MERGED_WITH_CHANGES,
        SNAPSHOT_PER_STEP,
        READ_ONLY
    }

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @Tag("long")
    @ParameterizedTest
    @EnumSource
    void rangeScanCostStaysConstantInTheActiveSegment(Workload workload) {
        assertFlat(workload, 4 << 20);
    }

    /** A live key from the oldest segment costs one seek in each later segment, as in any range. */
    @Tag("long")
    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "DEAD_IN_THE_MIDDLE")
    void rangeScanCostStaysConstantWithSealedSegments(Workload workload) {
        assertFlat(workload, 64 << 10);
    }

    private static void assertFlat(Workload workload, int segmentLength) {
        long few = medianCost(workload, segmentLength, 500);
        long many = medianCost(workload, segmentLength, 10_000);
        assertTrue(many < 2 * few + 10_000, few + " bytes per step after 500 keys, " + many + " after 10,000");
    }

    private static byte[] key(int queue, int number) {
        return Codec.STRING.encode(queue + "/" + (2_000_000 + number));
    }

    /** Alternates between two queues. */
    private static long medianCost(Workload workload, int segmentLength, int dead) {
        SimulatedDirectory disk = new SimulatedDirectory();
        TestClock clock = new TestClock(1000);
        Options options = Options.defaults()
                .segmentLength(segmentLength)
                .durability(Durability.OS)
                .mergePolicy(MergePolicy.manual())
                .clock(clock);
        try (Stave store = Engine.open(disk, options, TestIndex.none(true))) {
            fill(store, workload, dead);
            clock.advance(10);
            try (ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), options, INLINE)) {
                ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
                long[] costs = new long[STEPS];
                for (int i = 0; i < STEPS; i++) {
                    byte[] key = key(i % 2, workload == Workload.STACK ? -1 - i : dead + i);
                    store.put(key, new byte[1]);
                    if (workload == Workload.READ_ONLY) {
                        store.sync();
                        store.put(key(9, 0), new byte[1]); // carries a sync marker for readers
                        reader.refresh();
                    }
                    long before = threads.getCurrentThreadAllocatedBytes();
                    find(workload, store, reader, key);
                    costs[i] = threads.getCurrentThreadAllocatedBytes() - before;
                    store.delete(key);
                }
                Arrays.sort(costs);
                return costs[STEPS / 2];
            }
        }
    }

    private static void fill(Stave store, Workload workload, int dead) {
        if (workload == Workload.MERGED_WITH_CHANGES) {
            store.changes(new byte[0]).after(0).close();
        }
        if (workload == Workload.DEAD_IN_THE_MIDDLE) {
            store.apply(new Batch().put(key(0, -1), new byte[1]).put(key(1, -1), new byte[1]));
        }
        WriteOptions brief = WriteOptions.defaults().timeToLive(Duration.ofMillis(5));
        for (int from = 0; from < dead; from += 100) {
            Batch batch = new Batch();
            for (int i = from; i < from + 100; i++) {
                if (workload == Workload.EXPIRED) {
                    batch.put(key(i % 2, i), new byte[1], brief);
                } else {
                    batch.put(key(i % 2, i), new byte[1]).delete(key(i % 2, i));
                }
            }
            store.apply(batch);
        }
        if (workload == Workload.MERGED_WITH_CHANGES) {
            store.merge();
        }
    }

    private static void find(Workload workload, Stave store, ReadOnlyStave reader, byte[] key) {
        byte[] prefix = Arrays.copyOf(key, 2);
        switch (workload) {
            case STACK -> assertFirst(key, store.prefix(prefix).descending());
            case TRIMMED_LOG -> assertEquals(0, store.deleteRange(prefix, key));
            case READ_ONLY -> assertFirst(key, reader.prefix(prefix));
            case DEAD_IN_THE_MIDDLE -> {
                try (Range.Cursor<byte[]> keys = store.prefix(prefix).keys()) {
                    assertEquals(2, keys.stream().count());
                }
            }
            case SNAPSHOT_PER_STEP -> {
                try (Snapshot snapshot = store.snapshot()) {
                    assertFirst(key, snapshot.prefix(prefix));
                }
            }
            default -> assertFirst(key, store.prefix(prefix));
        }
    }

    private static void assertFirst(byte[] expected, Range range) {
        try (Range.Cursor<byte[]> keys = range.keys()) {
            assertArrayEquals(expected, keys.next());
        }
    }
}
