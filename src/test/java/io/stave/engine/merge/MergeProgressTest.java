package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreComponents;
import io.stave.engine.common.StoreLog;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.SyncInterval;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.KeydirUpdater;
import java.io.IOException;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a round reports its progress in small steps, since throttled writers advance with it. */
class MergeProgressTest extends MergeStores {

    private static Object field(Object owner, String name) throws ReflectiveOperationException {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }

    @ParameterizedTest
    @CsvSource({"20000, 20", "4000, 1000"})
    void progressRisesInSmallStepsAndLeavesAShareForRepointing(int keys, int valueLength)
            throws IOException, ReflectiveOperationException {
        SimulatedDirectory directory = new SimulatedDirectory();
        try (Stave store = Engine.open(directory, OPTIONS.segmentLength(256 << 10), INLINE)) {
            SplittableRandom random = new SplittableRandom(1);
            for (int written = 0; written < 2 * keys; written += 50) {
                Batch batch = new Batch();
                for (int i = 0; i < 50; i++) {
                    batch.put(key("key " + random.nextInt(keys)), new byte[valueLength]);
                }
                store.apply(batch);
            }
            Object merger = ((StoreComponents) field(store, "components")).maintenance.merger;
            Storage parts = (Storage) field(merger, "store");
            List<Segment> live = parts.segments.list();
            List<Segment> inputs = live.subList(0, live.size() - 1);
            RoundEncoding encoding = new RoundEncoding(RoundEncoding.Growth.IMPOSSIBLE);
            encoding.add(inputs, null, null);
            List<Double> shares = new ArrayList<>(List.of(0.0));
            MergeContext context = new MergeContext(
                    parts,
                    (KeydirUpdater) field(field(merger, "rounds"), "keydirUpdater"),
                    0,
                    Long.MAX_VALUE,
                    encoding,
                    new OutputBudget(parts.space, inputs, encoding.growth()),
                    new SyncInterval(),
                    () -> false,
                    () -> false,
                    bytes -> {},
                    shares::add,
                    new StoreLog(directory.path()));
            MergeJob round = new MergeJob(context, inputs, live, batch -> {});
            round.copy();
            round.discard();
            for (int i = 1; i < shares.size(); i++) {
                double step = shares.get(i) - shares.get(i - 1);
                assertTrue(step > 0 && step < 0.01, "step " + i + " is " + step);
            }
            assertEquals(0.88, shares.get(shares.size() - 1), 0.1);
        }
    }
}
