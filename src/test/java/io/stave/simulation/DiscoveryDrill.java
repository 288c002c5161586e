package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Rebuild;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A rebuild of the MANIFEST uses each file that describes the store's segments, and no file of another store. */
final class DiscoveryDrill {

    private static final int KEYS = 30;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Repairer repairer;

    private DiscoveryDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            DiscoveryDrill drill = new DiscoveryDrill(run, dice, side);
            side.open();
            side.putAll(100);
            run.ledger.make(
                    Check.EXACT_REPAIR,
                    run.inTurn(
                            dice,
                            drill::manifestNewerThanList,
                            drill::manifestOfFork,
                            drill::filesOfOtherStore,
                            drill::storeIdFromBlob,
                            drill::lengthFromList,
                            drill::gapBeforeLongProcess,
                            drill::versionSkippedByRepair,
                            drill::putLeftOutByMerge,
                            drill::interruptedUpdate,
                            drill::format));
        }
    }

    private RepairPlan assertLosesNothing(SimulatedDirectory files) {
        RepairPlan plan = repairer.repair(files);
        assertTrue(plan.damages().isEmpty() && !plan.hasLosses(), plan::toString);
        assertEquals(List.of(), plan.rebuild().withoutFile());
        repairer.assertRepaired(files, side.versions);
        return plan;
    }

    private void writeInNextProcess() {
        side.reopen();
        side.put(1, 10);
        side.close();
    }

    /** A stale MANIFEST that is newer than MERGED shows that an input is obsolete, so its deleted key stays out. */
    private void manifestNewerThanList() {
        side.put(0, 10);
        side.store().merge();
        side.put(5, 10);
        side.seal();
        String input = side.newest(5).file();
        SimulatedDirectory earlier = side.copy();
        side.delete(5);
        side.store().merge();
        side.put(2, side.value(10), SYNC);
        SimulatedDirectory later = side.copy();
        writeInNextProcess();
        SimulatedDirectory files =
                side.copyWithout(DamagedFiles.hint(side.newest(7).file()));
        Disks.copy(earlier, files, "MERGED");
        Disks.copy(earlier, files, input);
        Disks.copy(later, files, "MANIFEST");
        assertEquals(
                List.of(new Rebuild.Leftover(input, "it is obsolete")),
                assertLosesNothing(files).rebuild().leftovers());
    }

    /** The stale MANIFEST of a fork has other digests, and says nothing about this store's segments (I21). */
    private void manifestOfFork() {
        side.close();
        SimulatedDirectory ofFork;
        try (SideStore fork = side.fork()) {
            fork.put(0, 10);
            ofFork = fork.files;
        }
        side.open();
        side.put(0, 20);
        writeInNextProcess();
        SimulatedDirectory files = side.copy();
        Disks.copy(ofFork, files, "MANIFEST");
        assertLosesNothing(files);
    }

    /** The MERGED of another store reports no segment as missing, and its hint deletes no key. */
    private void filesOfOtherStore() {
        side.put(0, 10);
        side.store().merge();
        side.close();
        try (SideStore other = new SideStore(run, dice, KEYS)) {
            other.open();
            IntStream.range(0, 12).forEach(key -> other.put(key, BLOB_LENGTH)); // these use up file ids
            other.putAll(10);
            other.putAll(10);
            other.store().merge();
            other.close();
            SimulatedDirectory files = side.copyWithout("MANIFEST");
            Disks.copy(other.files, files, "MERGED");
            assertLosesNothing(files);

            files = side.copyWithout("MANIFEST");
            Disks.copy(other.files, files, DamagedFiles.hint(other.newest(5).file()));
            repairer.repair(files);
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** Only a blob still has the store id, on which the checksums of the records depend. */
    private void storeIdFromBlob() {
        side.delete(1);
        side.put(0, BLOB_LENGTH);
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        for (String name : Disks.list(files, ".seg")) {
            Disks.delete(files, DamagedFiles.hint(name));
            IntStream.range(0, SegmentHeader.LENGTH).forEach(offset -> files.flip(name, offset));
        }
        for (Damage damage : repairer.repair(files).damages()) {
            assertTrue(damage.reason().endsWith("the header is damaged"), damage::toString);
            assertFalse(damage.reason().contains("dictionary"), damage::toString);
        }
        repairer.assertRepaired(files, side.versions);
    }

    /** Only MERGED has the length of an output that ends between two records. */
    private void lengthFromList() {
        side.put(0, 10);
        side.store().merge();
        side.close();
        Stored first = side.newest(20);
        byte[] whole = Disks.read(side.files, first.file());
        SimulatedDirectory files = side.copyWithout("MANIFEST", DamagedFiles.hint(first.file()));
        files.damage(first.file(), Arrays.copyOf(whole, first.record().offset()));
        assertEquals(
                List.of(new Damage.Range(first.record().offset(), whole.length)),
                repairer.repair(files).damages().stream()
                        .flatMap(damage -> damage.lost().stream())
                        .toList());
    }

    /** The only segment of a process counts as missing, however many segments the next process has written. */
    private void gapBeforeLongProcess() {
        side.reopen();
        side.put(0, 10);
        String name = side.newest(0).file();
        side.reopen();
        side.putAll(300);
        side.close();
        RepairPlan plan = repairer.repair(side.copyWithout("MANIFEST", name, DamagedFiles.hint(name)));
        assertEquals(1, plan.rebuild().missingSegments());
    }

    /** The version that an earlier repair has skipped is no sign of a missing segment. */
    private void versionSkippedByRepair() {
        side.close();
        side.newest(5).damageIn(side.files);
        repairer.repair(side.files);
        side.versions[5] = 0;
        side.open();
        side.put(0, BLOB_LENGTH); // a blob takes the id before its segment's
        side.close();
        assertLosesNothing(side.copyWithout("MANIFEST"));
    }

    /** An unrecorded merge has left a put out. Its key stays absent, and the quarantine has its record and blob. */
    private void putLeftOutByMerge() {
        side.seal();
        side.put(4, 10);
        long version = side.put(5, BLOB_LENGTH);
        side.put(6, 10);
        long doubtful = side.put(7, 10); // the output ends before it, so the merge may not have reached it
        side.seal();
        Stored put = side.newest(5);
        SimulatedDirectory before = side.copy();
        IntStream.of(5, 7).forEach(side::delete);
        side.store().merge();
        side.close();
        side.versions[7] = doubtful;
        for (boolean hasBlob : List.of(true, false)) {
            SimulatedDirectory files = side.copyWithout("MANIFEST", "MERGED", put.blob());
            Stream.of(put.file(), put.blob()).forEach(name -> Disks.copy(before, files, name));
            Disks.deleteIf(!hasBlob, files, put.blob());
            RepairPlan plan = repairer.repair(files);
            assertEquals(Set.of(version), plan.losses().versions());
            assertEquals(List.of(), plan.losses().blobs());
            assertEquals(List.of(doubtful), Repairer.unconfirmed(plan));
            assertEquals(
                    put.record().offset(), plan.rebuild().undecided().get(0).offset());
            assertTrue(files.subdirectory("quarantine").has(put.file()));
            assertEquals(hasBlob, files.subdirectory("quarantine").has(put.blob()));
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** A rebuild would mix the two checkpoints of an interrupted update, so the repair refuses it. */
    private void interruptedUpdate() {
        SimulatedDirectory checkpoint = side.checkpoint();
        checkpoint.damage("CHECKPOINT.tmp", Disks.read(checkpoint, "MANIFEST"));
        checkpoint.flip("MANIFEST", 70);
        assertTrue(repairer.refusal(checkpoint).contains("update was interrupted"));
    }

    /** A repair keeps the format: that of the releases before 0.8 until the first drop, and the new one after it. */
    private void format() {
        side.put(0, 10);
        side.store().merge();
        assertFormat(false);
        side.open();
        side.drop(0, 1);
        run.idle(Duration.ofMinutes(2));
        side.store().merge();
        assertFormat(true);
    }

    private void assertFormat(boolean allowsDrops) {
        side.close();
        for (boolean hasManifest : List.of(true, false)) {
            SimulatedDirectory files = side.copy();
            Disks.deleteIf(!hasManifest, files, "MANIFEST");
            side.newest(5).damageIn(files);
            repairer.repair(files);
            assertEquals(allowsDrops, Disks.manifest(files).drops() != null);
        }
    }
}
