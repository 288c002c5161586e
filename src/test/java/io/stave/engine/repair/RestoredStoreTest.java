package io.stave.engine.repair;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.GateDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A store from a checkpoint, whose first segments have the id of another store. */
class RestoredStoreTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();

    @BeforeEach
    void restoreOnlyGarbage() {
        try (Stave source = Engine.open(new SimulatedDirectory(), OPTIONS, INLINE)) {
            source.put(Keys.key(1), new byte[100]);
            source.delete(Keys.key(1));
            StoreInternals.checkpoint(source, disk);
        }
    }

    @Test
    void opensAfterACrashInAMergeWithoutOutputs() {
        List<SimulatedDirectory> crashes = new ArrayList<>();
        GateDirectory gate = new GateDirectory(disk);
        try (Stave store = Engine.open(gate, OPTIONS, INLINE)) {
            gate.rule((operation, name, position, length) -> crashes.add(disk.afterCrash(CrashState.everything())));
            store.merge();
            assertEquals(List.of(), store.stats().segments());
        }
        for (SimulatedDirectory crashed : crashes) {
            try (Stave store = Engine.open(crashed, OPTIONS, INLINE)) {
                assertNull(store.get(Keys.key(1)));
            }
        }
    }

    @Test
    void rebuildReadsAnInheritedSegmentWhoseStoreIdIsDamaged() throws IOException {
        String inherited;
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            store.put(Keys.key(2), new byte[100]);
            inherited = store.stats().segments().get(0).fileName();
        }
        disk.delete(inherited.replace(".seg", ".hint"));
        disk.delete(ManifestFile.NAME);
        disk.forceNames();
        disk.flip(inherited, 15);

        RepairPlan plan = SimulatedRepair.run(disk, new SimulatedDirectory());

        assertEquals(List.of(), plan.rebuild().leftovers());
        assertEquals(2, plan.damages().get(0).kept());
    }

    @Test
    void rebuildUsesTheHintOfALostSegmentIfTheOnlyOtherOneOfItsStoreHasNoHeader() throws IOException {
        List<String> own = new ArrayList<>();
        for (int key = 2; key < 4; key++) {
            try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
                store.put(Keys.key(key), new byte[100]);
                own.add(store.stats().segments().get(key - 1).fileName());
            }
        }
        disk.delete(own.get(0));
        disk.delete(ManifestFile.NAME);
        disk.forceNames();
        disk.flip(own.get(1), 57);

        RepairPlan plan = SimulatedRepair.run(disk, new SimulatedDirectory());

        assertEquals(1, plan.losses().keys());
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void rebuildReportsTheLossOfTheOnlyInheritedOrOwnSegment(int index) throws IOException {
        String lost;
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            store.put(Keys.key(2), new byte[100]);
            lost = store.stats().segments().get(index).fileName();
        }
        disk.delete(lost);
        disk.delete(ManifestFile.NAME);
        Rebuild rebuild = SimulatedRepair.run(disk, new SimulatedDirectory()).rebuild();
        assertEquals(1, rebuild.missingSegments());
        assertTrue(rebuild.warnings().toString().contains("segments are missing: " + lost), rebuild::toString);
    }
}
