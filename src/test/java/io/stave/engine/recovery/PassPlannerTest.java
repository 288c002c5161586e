package io.stave.engine.recovery;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.StripeFiller;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PassPlannerTest {

    private static final int STRIPES = CompactKeydir.stripes();

    /** The counts are per stripe: hint entries, distinct keys among them, and live keys. */
    @ParameterizedTest
    @CsvSource({
        "1000, 1000, 1000, 1",
        "400000, 400000, 400000, 2",
        "400000, 4, 4, 2",
        "40000, 20000, 4, 8",
        "600000, 400000, 200000, 4"
    })
    void memoryFollowsTheLiveKeys(long entries, long distinct, long live, int maxPasses) {
        long[] all = new long[STRIPES];
        Arrays.fill(all, entries);
        PassPlanner planner =
                new PassPlanner(IntStream.range(0, STRIPES).boxed().toList(), all, 0);
        Set<Integer> finished = new HashSet<>();
        for (int passes = 1; planner.hasNext(); passes++) {
            long bytes = finished.size() * live * 28;
            for (int stripe : planner.next()) {
                bytes += Math.max(distinct, planner.expectedKeys(stripe)) * StripeFiller.BYTES_PER_KEY;
                assertTrue(finished.add(stripe));
            }
            assertTrue(bytes <= PassPlanner.ALLOWANCE + STRIPES * live * 42, bytes + " bytes");
            assertTrue(passes <= maxPasses, passes + " passes");
            planner.observe(distinct, live);
        }
        assertEquals(STRIPES, finished.size());
    }

    @Tag("long")
    @Test
    void storeWithMostlyDeletedKeysOpensWithinTheAllowance() {
        Options options = Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());
        SimulatedDirectory disk = new SimulatedDirectory();
        int keys = 1_200_000;
        try (Stave store = Engine.open(disk, options, INLINE)) {
            for (int i = 0; i < keys; ) {
                Batch batch = new Batch().put(key(i++), new byte[1]);
                while (i % 1000 != 0) {
                    batch.delete(key(i++));
                }
                store.apply(batch);
            }
        }
        SimulatedDirectory restarted = disk.afterCrash(CrashState.everything());
        try (Stave store = Engine.open(restarted, options, INLINE)) {
            assertEquals(keys / 1000, store.stats().keys());
            assertTrue(IntStream.range(0, keys / 1000).allMatch(i -> store.contains(key(1000 * i))));
            assertEquals(store.stats().segments().size(), store.recoveryReport().segmentsFromHints());
            assertTrue(store.stats().space().tombstoneBytes() > 10L * keys);
            assertTrue(restarted.peakMemory() < PassPlanner.ALLOWANCE * 9 / 8, restarted.peakMemory() + " bytes");
        }
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }
}
