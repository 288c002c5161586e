package io.stave.engine.query.rangeindex;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.TestClock;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The memory of the range index, with leaves of the real size and keys that share long prefixes. */
class RangeIndexMemoryTest {

    private static final int PREFIX = 3000;

    private final TestClock clock = new TestClock(1000);

    private Stave open(long limit) {
        Options options = Options.defaults()
                .durability(Durability.OS)
                .mergePolicy(MergePolicy.manual())
                .clock(clock);
        IndexSettings index = new IndexSettings(new IndexMemory(limit), IndexSettings.DEFAULT.leafKeys(), () -> 0);
        return Engine.open(new SimulatedDirectory(), options, INLINE.withIndex(index));
    }

    private static byte[] key(int folder, int prefix, int file) {
        return ByteBuffer.allocate(prefix + Integer.BYTES)
                .putInt(folder)
                .putInt(prefix, file)
                .array();
    }

    private static List<byte[]> keys(Range range) {
        try (Range.Cursor<byte[]> keys = range.keys()) {
            return keys.stream().toList();
        }
    }

    private static long indexBytes(Stave store) {
        return store.stats().rangeIndex().bytes();
    }

    @ParameterizedTest
    @ValueSource(ints = {20_000, 60_000, 1_000_000})
    void limitHoldsAfterEveryOperationAndScansStayRight(int limit) {
        Random random = new Random(limit);
        NavigableSet<byte[]> model = new TreeSet<>(Arrays::compareUnsigned);
        try (Stave store = open(limit)) {
            for (int i = 0; i < 3000; i++) {
                int prefix = new int[] {4, 30, PREFIX}[random.nextInt(3)];
                byte[] key = key(random.nextInt(4), prefix, random.nextInt(70));
                if (random.nextInt(10) < (i / 500 % 2 == 0 ? 9 : 2)) {
                    store.put(key, new byte[1]);
                    model.add(key);
                } else if (model.ceiling(key) != null) {
                    store.delete(model.ceiling(key));
                    model.remove(model.ceiling(key));
                }
                if (i % 5 == 0) {
                    boolean up = random.nextBoolean();
                    Range range =
                            up ? store.range(key, null) : store.range(null, key).descending();
                    Set<byte[]> expected = up
                            ? model.tailSet(key, true)
                            : model.headSet(key, false).descendingSet();
                    assertArrayEquals(expected.toArray(), keys(range).toArray());
                }
                assertTrue(indexBytes(store) <= limit, indexBytes(store) + " bytes after " + i + " operations");
            }
        }
    }

    /** Checks the numbers in the docs. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void keysWithALongCommonPrefixTakeLittleMemory(boolean indexedWhileWritten) {
        int folders = 20;
        int files = 56;
        try (Stave store = open(1 << 30)) {
            for (int folder = 0; folder < folders; folder++) {
                for (int file = files; file >= 0; file--) {
                    store.put(key(folder, PREFIX, file), new byte[1]);
                }
                if (indexedWhileWritten) {
                    assertEquals(
                            (folder + 1) * (files + 1),
                            keys(store.range(null, null)).size());
                }
            }
            for (int folder = 0; folder < folders; folder++) {
                store.delete(key(folder, PREFIX, files));
            }
            for (int i = 0; i < 3; i++) {
                assertEquals(folders * files, keys(store.range(null, null)).size());
            }
            long perKey = indexBytes(store) / (folders * files);
            assertTrue(perKey > 0 && perKey <= 8 + Integer.BYTES + PREFIX / 10, perKey + " bytes per key");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"store", "snapshot", "transaction"})
    void scanThroughAnyViewDropsTheExpiredKeysThatItPasses(String view) {
        WriteOptions brief = WriteOptions.defaults().timeToLive(Duration.ofMillis(100));
        try (Stave store = open(1 << 30)) {
            long early = 0;
            for (int i = 0; i < 10_000; i++) {
                store.put(key(0, 4, i), new byte[1], brief);
                clock.advance(1);
                if (i % 10 == 0) {
                    assertEquals(Math.min(i + 1, 99), countThrough(view, store));
                }
                early = i == 1000 ? indexBytes(store) : early;
            }
            assertTrue(early > 0 && indexBytes(store) < 2 * early, early + " bytes became " + indexBytes(store));
        }
    }

    private static int countThrough(String view, Stave store) {
        if (view.equals("snapshot")) {
            try (Snapshot snapshot = store.snapshot()) {
                return keys(snapshot.range(null, null)).size();
            }
        }
        return view.equals("store")
                ? keys(store.range(null, null)).size()
                : store.transaction(tx -> keys(tx.range(null, null)).size());
    }
}
