package io.stave.engine.repair;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Repairs a store on a disk whose only room is the reserve. */
class FullDiskRepairTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    private SimulatedDirectory disk = new SimulatedDirectory();

    @BeforeEach
    void fill() {
        disk.capacity(256 << 10);
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            for (int key = 0; key < 12; key++) {
                store.put(Keys.key(key), Keys.value(key, 1800));
            }
        }
        disk = disk.afterCrash(CrashState.everything());
        disk.fillDisk();
        assertTrue(disk.has(StoreFiles.RESERVE));
    }

    @Test
    void repairWritesIntoTheReserve() throws IOException {
        disk.flip(SegmentNames.segment(1), 300);
        RepairPlan plan = Repair.plan(disk);
        assertFalse(plan.isEmpty());

        Repair.execute(disk, plan);

        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            assertEquals(
                    IntStream.range(1, 12).boxed().collect(Collectors.toSet()),
                    Keys.contents(store).keySet());
        }
        assertTrue(disk.has(StoreFiles.RESERVE));
    }

    @Test
    void repairThatCannotFitLeavesTheReserve() throws IOException {
        for (int segment = 1; segment <= 6; segment++) {
            disk.flip(SegmentNames.segment(segment), 300);
        }
        RepairPlan plan = Repair.plan(disk);

        assertThrows(NoSpaceException.class, () -> Repair.execute(disk, plan));

        assertTrue(disk.has(StoreFiles.RESERVE));
    }

    @Test
    void intactStoreKeepsItsReserve() throws IOException {
        Repair.execute(disk, Repair.plan(disk));

        assertTrue(disk.has(StoreFiles.RESERVE));
    }
}
