package io.stave.engine.repair;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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

    private void damageMoreThanTheReserveHolds() {
        for (int segment = 1; segment <= 6; segment++) {
            disk.flip(SegmentNames.segment(segment), 300);
        }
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
        damageMoreThanTheReserveHolds();
        RepairPlan plan = Repair.plan(disk);

        assertThrows(NoSpaceException.class, () -> Repair.execute(disk, plan));

        assertTrue(disk.has(StoreFiles.RESERVE));
    }

    @Test
    void repairThatRunsOutOfSpaceGivesItBack() throws IOException {
        damageMoreThanTheReserveHolds();
        String unlisted = SegmentNames.segment(1000);
        disk.subdirectory(Repair.QUARANTINE).damage(unlisted, new byte[1]);
        disk.delete(StoreFiles.RESERVE);
        disk.capacity(disk.used() + 6000);
        List<String> before = disk.list();
        RepairPlan plan = Repair.plan(disk);

        assertThrows(NoSpaceException.class, () -> Repair.execute(disk, plan));

        assertEquals(before, disk.list());
        assertEquals(List.of(unlisted), disk.subdirectory(Repair.QUARANTINE).list());
    }

    @Test
    void repairFromABackupThatRunsOutOfSpaceGivesItBack() throws IOException {
        List<Generation> backups = List.of(new Generation("backup", disk.afterCrash(CrashState.everything())));
        disk.flip(SegmentNames.segment(1), 300);
        disk.delete(StoreFiles.RESERVE);
        disk.fillDisk();
        List<String> before = disk.list();
        SimulatedDirectory quarantine = new SimulatedDirectory();

        assertThrows(
                NoSpaceException.class,
                () -> SimulatedRepair.run(
                        disk,
                        quarantine,
                        backups,
                        plan -> assertEquals(1, plan.copies().size())));

        assertEquals(before, disk.list());
        assertEquals(List.of(), quarantine.list());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void repairThatRunsOutOfSpaceAtAnyStepCanBeRepeated(boolean rebuilds) throws IOException {
        String name = SegmentNames.segment(1);
        disk.flip(name, 300);
        disk.capacity(1 << 20);
        byte[] damaged = disk.content(name);
        if (rebuilds) {
            disk.delete(ManifestFile.NAME);
        }
        for (int step = 1; ; step++) {
            SimulatedDirectory copy = disk.afterCrash(CrashState.everything());
            SimulatedDirectory quarantine = new SimulatedDirectory();
            int first = step;
            try {
                SimulatedRepair.run(copy, quarantine, plan -> copy.failAt(first, Fault.ENOSPC));
            } catch (NoSpaceException e) {
                assertEquals(1, copy.failures());
            }
            if (copy.failures() == 0) {
                assertTrue(step > 3);
                break;
            }
            copy.heal();
            Rebuild rebuild = SimulatedRepair.run(copy, quarantine).rebuild();
            assertTrue(rebuild == null || rebuild.missingSegments() == 0, "step " + step);
            assertArrayEquals(damaged, quarantine.content(name));
            try (Stave store = Engine.open(copy, OPTIONS, INLINE)) {
                assertEquals(11, Keys.contents(store).size());
            }
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 64 << 10})
    void repairFitsOnceTheMissingBytesAreFreed(long reservedForRoot) throws IOException {
        disk.reserveForRoot(reservedForRoot);
        damageMoreThanTheReserveHolds();
        RepairPlan plan = Repair.plan(disk);
        long missing = RepairSpace.missingBytes(disk, plan);
        assertTrue(missing > 0);

        disk.capacity(disk.used() + missing);
        Repair.execute(disk, plan);

        assertTrue(Repair.plan(disk).isEmpty());
        assertTrue(disk.list().stream().noneMatch(name -> name.endsWith(".tmp")));
    }

    @Test
    void freeSpaceThatCannotBeWrittenDoesNotCostTheReserve() throws IOException {
        damageMoreThanTheReserveHolds();
        RepairPlan plan = Repair.plan(disk);
        disk.reserveForRoot(64 << 10);
        disk.capacity(disk.used() + (64 << 10));
        List<String> before = disk.list();
        disk.failAt(2, Fault.ENOSPC);

        RepairSpace.borrowReserve(disk, plan);

        assertEquals(1, disk.failures());
        assertEquals(before, disk.list());
    }

    /** A bulk load leaves segments that take four fifths of the reserve. */
    @Test
    void longSegmentFitsIntoItsReserve() throws IOException {
        disk = new SimulatedDirectory();
        try (Stave store = Engine.open(disk, OPTIONS.segmentLength(32 << 20), INLINE)) {
            Batch batch = store.newBatch();
            IntStream.range(0, 340)
                    .forEach(key -> batch.put(Integer.toString(key).getBytes(UTF_8), new byte[50_000]));
            store.apply(batch);
        }
        disk = disk.afterCrash(CrashState.everything());
        ListedSegment longest =
                Collections.max(ManifestFile.read(disk).segments(), Comparator.comparingLong(ListedSegment::length));
        disk.flip(SegmentNames.segment(longest.id()), 300);
        disk.damage(StoreFiles.RESERVE, new byte[(int) longest.length() / 4 * 5]);
        disk.fillDisk();

        assertEquals(0, RepairSpace.missingBytes(disk, Repair.plan(disk)));
    }

    /** The operating system reports a lack of inodes as it reports a lack of bytes. */
    @Test
    void refusedOpenPointsToInodes() throws IOException {
        disk.delete(StoreFiles.RESERVE);
        disk.capacity(0);

        String message = assertThrows(StoreFullException.class, () -> Engine.open(disk, OPTIONS, INLINE))
                .getMessage();

        assertTrue(message.startsWith("opening the store") && message.contains("'df -i'"), message);
    }

    @Test
    void refusedDeleteNamesTheQuarantineAndTheMissingSpace() throws IOException {
        disk.create(Repair.QUARANTINE).close(); // simulated subdirectories have no entry
        disk.delete(StoreFiles.RESERVE);
        disk.capacity(256 << 10);
        disk.damage("other", new byte[(int) disk.free() - 3000]);

        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            String message = assertThrows(StoreFullException.class, () -> store.delete(Keys.key(1)))
                    .getMessage();

            Matcher missing =
                    Pattern.compile("lacks (\\d+) bytes.*'quarantine', move it").matcher(message);
            assertTrue(missing.find(), message);
            assertTrue(message.endsWith("free the missing bytes outside the store."), message);
            assertTrue(store.health().problems().toString().contains("lacks " + missing.group(1) + " bytes"));
            disk.truncate("other", disk.content("other").length - Long.parseLong(missing.group(1)));
            store.delete(Keys.key(1));
            assertEquals(11, Keys.contents(store).size());
        }
    }

    @Test
    void adviceAboutTheQuarantineKeepsTheRemedyOfTheOperation() throws IOException {
        disk.create(Repair.QUARANTINE).close();
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            disk.capacity(256 << 10);
            disk.damage("other", new byte[(int) disk.free()]);

            String problems = store.health().problems().toString();

            assertTrue(
                    problems.contains("move it to another disk. Free up space, or delete keys and merge."), problems);
        }
    }

    @Test
    void intactStoreKeepsItsReserve() throws IOException {
        Repair.execute(disk, Repair.plan(disk));

        assertTrue(disk.has(StoreFiles.RESERVE));
    }
}
