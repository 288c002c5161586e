package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Rebuild;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.util.List;
import java.util.stream.IntStream;

/** An operator has put the wrong files into a store. A repair must not turn them into data (I21). */
final class MixUpDrill {

    private static final int KEYS = 30;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Repairer repairer;

    // These have the same keys, lengths and file names as the store.
    private final SimulatedDirectory fork;
    private final SimulatedDirectory unrelated;

    private final SimulatedDirectory earlier;

    private MixUpDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.repairer = new Repairer(run, side);
        write(side);
        this.earlier = side.copy();
        try (SideStore copy = new SideStore(run, dice, KEYS);
                SideStore other = new SideStore(run, dice, KEYS)) {
            copy.files = side.copy();
            this.fork = write(copy);
            write(other);
            this.unrelated = write(other);
        }
        write(side);
    }

    private static SimulatedDirectory write(SideStore store) {
        store.open();
        store.putAll(300);
        store.close();
        return store.files;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            MixUpDrill drill = new MixUpDrill(run, dice, side);
            List<Runnable> cases = List.of(
                    drill::replaceSegment,
                    drill::addSegmentOfFork,
                    drill::renameSegment,
                    drill::replaceManifest,
                    drill::damageCaches,
                    drill::leaveBlobs);
            cases.forEach(one -> run.ledger.make(Check.FOREIGN_FILE, one));
        }
    }

    private void replaceSegment() {
        for (SimulatedDirectory source : List.of(fork, unrelated)) {
            for (int lost = 0; lost < 3; lost++) {
                SimulatedDirectory files = side.copy();
                String name = side.newest(15).file();
                run.log("replace " + name + (source == fork ? " from a fork" : " from another store") + ", case "
                        + lost);
                Disks.copy(source, files, name);
                if (lost > 0) {
                    Disks.delete(files, "MANIFEST");
                }
                if (lost > 1) {
                    Disks.copy(source, files, DamagedFiles.hint(name));
                } else if (lost == 0 && source == fork && dice.oneIn(2)) {
                    files.flip(name, 20);
                }
                String message = repairer.refusal(files);
                assertTrue(message.contains("Move "), message);
            }
        }
    }

    /**
     * The fork has gone on for another process, whose first segment has a new name but versions that the store has
     * used.
     */
    private void addSegmentOfFork() {
        SimulatedDirectory other = Disks.copy(earlier);
        try (Stave store = side.open(other)) {
            IntStream.range(0, 8).forEach(i -> store.put(new byte[1], new byte[BLOB_LENGTH]));
            StoreInternals.checkpoint(store, run.host.access(new SimulatedDirectory()));
            store.put(new byte[1], new byte[1]);
        }
        SimulatedDirectory files = side.copy();
        Disks.delete(files, "MANIFEST");
        Disks.list(other, ".seg").stream()
                .filter(name -> !files.has(name))
                .forEach(name -> Disks.copy(other, files, name));
        assertTrue(repairer.refusal(files).contains("two copies"));
    }

    private void renameSegment() {
        String name = side.newest(15).file();
        String other = SegmentNames.segment(1 << 20);
        SimulatedDirectory files = side.copy();
        Disks.delete(files, "MANIFEST");
        files.damage(other, Disks.read(files, name));
        SimulatedDirectory moved = Disks.copy(files);
        Disks.delete(moved, name);
        assertTrue(repairer.refusal(moved).contains(other));

        RepairPlan plan = repairer.repair(files);
        assertEquals(
                List.of(other),
                plan.rebuild().leftovers().stream().map(Rebuild.Leftover::file).toList());
        assertFalse(plan.hasLosses());
        repairer.assertRepaired(files, side.versions);
    }

    private void replaceManifest() {
        for (SimulatedDirectory source : List.of(earlier, unrelated)) {
            SimulatedDirectory files = side.copy();
            Disks.copy(source, files, "MANIFEST");
            if (source == unrelated) {
                Disks.list(files, ".hint").forEach(hint -> Disks.delete(files, hint));
            }
            RepairPlan plan = repairer.repair(files);
            assertTrue(
                    plan.rebuild().reason().contains(source == earlier ? "an older one" : "another store"),
                    plan.rebuild()::reason);
            assertEquals(List.of(), plan.damages());
            assertFalse(plan.hasLosses());
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** A hint that is damaged anywhere, or of the fork, is rebuilt. Nothing else changes. */
    private void damageCaches() {
        SimulatedDirectory files = side.copy();
        List<String> hints = IntStream.of(0, 15, KEYS - 1)
                .mapToObj(key -> DamagedFiles.hint(side.newest(key).file()))
                .toList();
        files.flip(hints.get(0), FileHeader.LENGTH + 20);
        Disks.copy(fork, files, hints.get(1));
        files.flip(hints.get(2), Disks.read(files, hints.get(2)).length - 1);
        assertEquals(
                hints,
                repairer.dryRun(files).hints().stream()
                        .map(segment -> HintFile.name(segment.id()))
                        .toList());
        assertFalse(repairer.repair(files).mayLoseRecords());
        assertEquals(Disks.contents(side.files).keySet(), Disks.contents(files).keySet());
        repairer.assertRepaired(files, side.versions);
    }

    /** The blob of a lost record goes to the quarantine, and that of an unfinished upload stays. */
    private void leaveBlobs() {
        side.open();
        side.put(0, BLOB_LENGTH);
        side.put(1, BLOB_LENGTH);
        side.store().beginUpload(new byte[1]).close();
        side.close();
        Stored victim = side.newest(0);
        SimulatedDirectory files = side.copy();
        victim.damageIn(files);
        repairer.repair(files);
        assertEquals(List.of(victim.blob()), Disks.list(files.subdirectory("quarantine"), ".blob"), "the quarantine");
        assertEquals(2, Disks.list(files, ".blob").size());
        repairer.assertRepaired(files, side.without(0));
    }
}
