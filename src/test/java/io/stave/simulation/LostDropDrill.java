package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

/** A repair warns that dropped keys may be back exactly if lost bytes can have held a drop that it needs (I18). */
final class LostDropDrill {

    private static final int KEYS = 64;
    private static final int DROPPED = 6;

    // In the second segment, which is older than any drop, and in the one after that of the drop.
    private static final int OLD_KEY = 15;
    private static final int NEW_KEY = 55;

    private final Simulation run;
    private final SideStore side;
    private final Repairer repairer;

    private LostDropDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            LostDropDrill drill = new LostDropDrill(run, side);
            side.open();
            IntStream.range(0, 40).forEach(key -> side.put(key, 300));
            try (Snapshot unused = side.store().snapshot()) { // delays the tombstones
                side.drop(0, DROPPED);
                IntStream.range(40, KEYS).forEach(key -> side.put(key, 300));
                side.seal();
            }
            run.idle(Duration.ofMinutes(2));
            side.close();
            boolean hasManifest = run.inTurn(2, dice) == 0;
            run.ledger.make(Check.REPAIR_WARNINGS, () -> {
                drill.losePuts(hasManifest);
                drill.loseControlRecords(hasManifest);
                drill.loseTombstones(hasManifest);
                drill.loseEnds(hasManifest);
            });
        }
    }

    private Stored first(RecordKind kind) {
        return side.records(side.files).stream()
                .filter(record -> record.kind() == kind)
                .findFirst()
                .orElseThrow();
    }

    /** Returns the repaired files. */
    private SimulatedDirectory check(
            boolean suspect, Stored victim, boolean hasManifest, boolean hasHint, boolean hasFile) {
        run.log("lose " + victim + ", with MANIFEST " + hasManifest + ", hint " + hasHint + ", file " + hasFile);
        SimulatedDirectory files = side.copy();
        files.flip(victim.file(), victim.record().offset());
        Disks.deleteIf(!hasManifest, files, "MANIFEST");
        Disks.deleteIf(!hasHint, files, DamagedFiles.hint(victim.file()));
        Disks.deleteIf(!hasFile, files, victim.file());
        List<String> foreseen = repairer.dryRun(files).mayHaveHeldDrops();
        RepairPlan plan = repairer.repair(files);
        assertEquals(suspect ? List.of(victim.file()) : List.of(), plan.mayHaveHeldDrops());
        assertEquals(foreseen, plan.mayHaveHeldDrops(), "the dry run");
        assertTrue(!suspect || (plan.hasLosses() && plan.mayLoseRecords()));
        return files;
    }

    private void losePuts(boolean hasManifest) {
        Stored old = side.newest(OLD_KEY);
        check(false, old, hasManifest, false, true);
        check(false, old, hasManifest, false, false);
        Stored put = side.newest(NEW_KEY);
        repairer.assertRepaired(check(false, put, hasManifest, true, true), side.without(NEW_KEY));
        check(true, put, hasManifest, false, true);
        check(true, put, hasManifest, false, false);
    }

    private void loseControlRecords(boolean hasManifest) {
        String file = side.newest(NEW_KEY).file();
        Stored link = DamagedFiles.parse(side, side.files, file).get(0);
        for (boolean hasHint : List.of(true, false)) {
            repairer.assertRepaired(check(false, link, hasManifest, hasHint, true), side.versions);
        }
        repairer.assertRepaired(check(!hasManifest, first(RecordKind.DROP), hasManifest, true, true), side.versions);
    }

    /** The drop has ended, but its record is still there to hide the keys again. */
    private void loseTombstones(boolean hasManifest) {
        repairer.assertRepaired(check(true, first(RecordKind.TOMBSTONE), hasManifest, false, true), side.versions);
    }

    /** Any number of bytes may have followed the lost end of a segment, unless the MANIFEST has its length. */
    private void loseEnds(boolean hasManifest) {
        side.open();
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(DROPPED, 2 * DROPPED);
            side.put(OLD_KEY, side.value(10), SYNC);
            run.idle(Duration.ofSeconds(2));
            side.seal();
            side.put(NEW_KEY, side.value(10), SYNC);
            side.kill();
        }
        List<Stored> records =
                DamagedFiles.parse(side, side.files, side.newest(OLD_KEY).file());
        Stored marker = records.get(records.size() - 1);
        assertEquals(RecordKind.SYNC_MARKER, marker.kind());
        check(!hasManifest, marker, hasManifest, false, true);
        if (hasManifest) {
            check(true, side.newest(NEW_KEY), true, false, false);
            records.stream() // the MANIFEST lists this drop, which accounts for the lost bytes
                    .filter(record -> record.kind() == RecordKind.DROP)
                    .forEach(drop -> check(false, drop, true, false, true));
        }
    }
}
