package io.stave.engine.repair;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.model.Keys;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Cuts the power at each file operation of a repair. Repeating it must give the same store (I10). */
class InterruptedRepairTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    /** A store with a damaged record, and with a leftover input that holds the put of a deleted key. */
    private static SimulatedDirectory damagedStore() throws IOException {
        SimulatedDirectory disk = new SimulatedDirectory();
        byte[] input;
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            for (int key = 0; key < 12; key++) {
                store.put(Keys.key(key), Keys.value(key, 600));
            }
            store.delete(Keys.key(0));
            input = disk.content(SegmentNames.segment(1));
            store.merge();
            store.put(Keys.key(5), Keys.value(50, 600));
        }
        disk = disk.afterCrash(CrashState.everything());
        try (WritableFile leftover = disk.create(SegmentNames.segment(1))) {
            leftover.write(ByteBuffer.wrap(input), 0);
        }
        List<ListedSegment> listed = ManifestFile.read(disk).segments();
        String newest =
                SegmentNames.segment(Collections.max(listed, Comparator.comparingLong(ListedSegment::maxSequence))
                        .id());
        byte[] content = disk.content(newest);
        content[300] ^= 1;
        disk.damage(newest, content);
        return disk;
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"MERGED", "MANIFEST", "MANIFEST MERGED"})
    void repairCanBeRepeatedAfterPowerLoss(String lostFiles) throws IOException {
        SimulatedDirectory damaged = damagedStore();
        for (String name : lostFiles.split(" ")) {
            assertTrue(damaged.delete(name));
        }
        boolean finished = false;
        for (int operation = 0; !finished; operation++) {
            SimulatedDirectory disk = damaged.afterCrash(CrashState.everything());
            finished = repairsBefore(operation, disk);
            for (CrashState state :
                    List.of(CrashState.syncedOnly(), CrashState.everything(), CrashState.random(operation))) {
                SimulatedDirectory again = disk.afterCrash(state);
                SimulatedRepair.run(again, new SimulatedDirectory());
                assertTrue(Repair.plan(again).isEmpty());
                try (Stave store = Engine.open(again, OPTIONS, INLINE)) {
                    assertEquals(
                            Set.of(1, 2, 3, 4, 6, 7, 8, 9, 10, 11),
                            Keys.contents(store).keySet(),
                            operation + ", " + state);
                }
            }
        }
    }

    /** The first repair gives the drop a new home, and the second keeps the old one, which has the dropped put. */
    @Test
    void dropStillHidesItsOwnSegmentAfterAnInterruptedRepair() throws IOException {
        SimulatedDirectory running = new SimulatedDirectory();
        SimulatedDirectory damaged;
        try (Stave store = Engine.open(running, OPTIONS, INLINE)) {
            store.put(Keys.key(0), Keys.value(0, 100));
            StoreInternals.checkpoint(store, new SimulatedDirectory());
            store.dropRange(new byte[] {-1}, null); // switches the log's format
            store.put(Keys.key(1), Keys.value(1, 100));
            store.dropPrefix(Keys.key(1));
            store.put(Keys.key(2), Keys.value(2, 100));
            damaged = running.afterCrash(CrashState.everything());
        }
        damaged.delete(SegmentNames.segment(1));
        damaged.delete(HintFile.name(1));
        boolean finished = false;
        for (int operation = 0; !finished; operation++) {
            SimulatedDirectory disk = damaged.afterCrash(CrashState.everything());
            finished = repairsBefore(operation, disk);
            SimulatedDirectory again = disk.afterCrash(CrashState.everything());
            SimulatedRepair.run(again, new SimulatedDirectory());
            try (Stave store = Engine.open(again, OPTIONS, INLINE)) {
                assertEquals(Set.of(2), Keys.contents(store).keySet(), "after operation " + operation);
            }
        }
    }

    /** The second segment has no sync marker, so only the hints show that damage in the first is no torn write. */
    @Test
    void sealedSegmentsStaySealedOnceARebuildHasDeletedTheirHints() throws IOException {
        SimulatedDirectory running = new SimulatedDirectory();
        SimulatedDirectory damaged;
        GateDirectory gates = new GateDirectory(running);
        try (Stave store = Engine.open(gates, OPTIONS.durability(Durability.OS), EngineSettings.DEFAULT)) {
            store.put(Keys.key(0), Keys.value(0, 900));
            GateDirectory.Gate seal = gates.hold(GateDirectory.FileOp.FORCE, SegmentNames.segment(1)::equals);
            for (int key = 1; key < 10; key++) {
                store.put(Keys.key(key), Keys.value(key, 900));
            }
            gates.open(seal);
            Background.await(() -> running.has(HintFile.name(2)));
            damaged = running.afterCrash(CrashState.everything());
        }
        damaged.delete(SegmentNames.segment(3));
        damaged.delete(ManifestFile.NAME);
        damaged.flip(SegmentNames.segment(1), 300);
        boolean finished = false;
        for (int operation = 0; !finished; operation++) {
            SimulatedDirectory disk = damaged.afterCrash(CrashState.everything());
            finished = repairsBefore(operation, disk);
            SimulatedDirectory again = disk.afterCrash(CrashState.everything());
            SimulatedRepair.run(again, new SimulatedDirectory());
            try (Stave store = Engine.open(again, OPTIONS, INLINE)) {
                assertEquals(7, Keys.contents(store).size(), "after operation " + operation);
            }
        }
    }

    /** Returns whether a repair finishes before the disk dies at this operation. */
    private static boolean repairsBefore(int operation, SimulatedDirectory disk) {
        disk.dieAt(operation);
        try {
            SimulatedRepair.run(disk, new SimulatedDirectory());
            return true;
        } catch (IOException | UncheckedIOException e) {
            assertTrue(disk.isDead(), e::toString);
            return false;
        }
    }
}
