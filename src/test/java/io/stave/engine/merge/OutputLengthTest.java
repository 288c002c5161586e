package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.RealDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how merges split a segment that is longer than a new one would be. */
class OutputLengthTest extends CompressedStores {

    private static final int MIB = 1 << 20;
    private static final int KEYS = 28;

    @TempDir
    Path path;

    private Stave open(Options options) throws IOException {
        return Engine.open(RealDirectory.create(path), options, INLINE);
    }

    @ParameterizedTest
    @CsvSource({
        "false, false, 256, 1",
        "false, false, 4, 2",
        "false, true, 4, 2",
        "true, false, 4, 2",
        "true, true, 4, 2"
    })
    void longSegmentIsSplitOnlyIfItExceedsTheConfiguredLength(
            boolean compressed, boolean background, int limitMib, int outputs) throws IOException {
        Options options = compressed ? ZSTD : DEFAULT;
        try (Stave store = open(options)) {
            Batch batch = new Batch(); // never spans segments
            for (int i = 0; i < KEYS; i++) {
                expected.put("key" + i, noise(i, MIB / 4));
                batch.put(bytes("key" + i), expected.get("key" + i));
            }
            store.apply(batch);
            store.merge();
            assertEquals(1, longSegments(store).size());
            for (int i = 0; i < 4; i++) {
                put(store, "key" + i, new byte[1]);
            }
        }
        MergePolicy policy = background ? MergePolicy.automatic().deadRatio(0.05) : MergePolicy.manual();
        try (Stave store = open(options.segmentLength((long) limitMib * MIB).mergePolicy(policy))) {
            if (background) {
                for (int rounds = 0; StoreInternals.backgroundMerge(store).work() == 0; rounds++) {
                    assertTrue(rounds < 10, "merging does not terminate");
                }
            } else {
                store.merge();
            }
            List<Long> lengths = longSegments(store);
            assertEquals(0, store.stats().space().deadBytes());
            assertTrue(lengths.stream().allMatch(length -> length <= (long) limitMib * MIB), lengths::toString);
            assertEquals(outputs, lengths.size());
            assertContents(store);
        }
    }

    private static List<Long> longSegments(Stave store) {
        return store.stats().segments().stream()
                .map(SegmentStats::length)
                .filter(length -> length > MIB)
                .toList();
    }
}
