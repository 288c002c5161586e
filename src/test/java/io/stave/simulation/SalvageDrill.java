package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SalvagedRestore;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A salvage makes a store of what is intact in a backup, reports the rest first, and refuses what is no backup. */
final class SalvageDrill implements SalvagedRestore.Progress {

    private static final int KEYS = 40;
    private static final int PAGE = 4096;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final List<Long> done = new ArrayList<>();
    private SimulatedDirectory target = new SimulatedDirectory();
    private boolean announced;

    private SalvageDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            SalvageDrill drill = new SalvageDrill(run, dice, side);
            side.options = side.options.segmentLength(16 << 10);
            side.open();
            side.putAll(300);
            side.put(0, BLOB_LENGTH);
            side.seal();
            SimulatedDirectory backup = side.checkpoint();
            run.ledger.make(Check.MENDED, () -> {
                drill.intactSegments(backup);
                drill.badSector(backup);
                drill.withLaterBackup(backup);
                drill.withOlderBackup(backup);
                drill.refuse(backup);
                drill.loseDictionary();
            });
        }
    }

    @Override
    public void at(long files, long total) {
        done.add(total - files);
    }

    @Override
    public void planned(RepairPlan plan) {
        assertFalse(target.has("MANIFEST"), "a store exists before its losses are reported");
        announced = true;
    }

    private RepairPlan salvage(ProcessDirectory files, SimulatedDirectory... later) {
        Generation source = new Generation("the source", files);
        List<Generation> all = new ArrayList<>(List.of(source));
        for (SimulatedDirectory other : later) {
            if (dice.oneIn(2)) {
                all.add(0, new Generation("a later one", run.host.access(other)));
            } else {
                all.add(new Generation("one from before a restore", run.host.access(other), "another series"));
            }
        }
        return salvage(source, all);
    }

    private RepairPlan salvage(Generation source, List<Generation> all) {
        target = new SimulatedDirectory();
        ProcessDirectory process = run.host.access(target);
        List<SimulatedDirectory> states = new ArrayList<>();
        process.onNameChange = () -> states.add(Disks.afterCut(target));
        done.clear();
        announced = false;
        try {
            RepairPlan plan = SalvagedRestore.run(source, all, process, this);
            states.stream().filter(state -> state.has("MANIFEST")).forEach(this::assertComplete);
            assertTrue(announced && done.get(done.size() - 1) == 0 && done.get(0) == done.size() - 1, done::toString);
            assertEquals(
                    List.of(),
                    Disks.list(target.afterCrash(CrashState.syncedOnly()), "").stream()
                            .filter(name -> name.startsWith("CHECKPOINT"))
                            .toList());
            return plan;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** What a power cut leaves has a MANIFEST only together with all segments of the result. */
    private void assertComplete(SimulatedDirectory state) {
        assertEquals(Disks.manifest(target).segments(), Disks.manifest(state).segments());
        assertTrue(Disks.list(state, ".seg").containsAll(Disks.list(target, ".seg")));
    }

    private void assertSalvaged(long[] versions) {
        new Repairer(run, side).assertRepaired(target, versions);
    }

    /** An intact backup is restored as it is. A damaged blob is kept in the quarantine. */
    private void intactSegments(SimulatedDirectory backup) {
        assertTrue(salvage(run.host.access(backup)).isEmpty());
        assertSalvaged(side.versions);
        String blob = side.newest(0).blob();
        SimulatedDirectory damaged = Disks.copy(backup);
        damaged.flip(blob, BLOB_LENGTH);
        assertEquals(
                Set.of(side.versions[0]),
                salvage(run.host.access(damaged)).losses().versions());
        assertTrue(target.subdirectory("quarantine").has(blob));
    }

    /** For a source without a MANIFEST, only an older backup of the same series supplies what no hint names. */
    private void withOlderBackup(SimulatedDirectory older) {
        side.put(1, 10);
        side.store().merge();
        SimulatedDirectory damaged = side.checkpoint();
        Stored victim = side.newest(5);
        victim.damageIn(damaged);
        Disks.delete(damaged, "MANIFEST", DamagedFiles.hint(victim.file()));
        Generation source = new Generation("the source", run.host.access(damaged), "series");
        for (String series : List.of("series", "another series")) {
            salvage(source, List.of(source, new Generation("an older one", run.host.access(older), series)));
            try (Stave store = side.open(target)) {
                assertEquals(series.equals("series") ? side.versions[5] : 0, side.read(store, 5));
            }
        }
    }

    /** It costs only the records that touch it. */
    private void badSector(SimulatedDirectory backup) {
        String name = side.newest(1).file();
        int from = PAGE * (1 + dice.below(2));
        ProcessDirectory files = run.host.access(backup);
        files.badSectors.put(name, from);
        int[] lost = IntStream.range(1, KEYS)
                .filter(key -> side.newest(key).end() > from
                        && side.newest(key).record().offset() < from + PAGE)
                .toArray();
        assertEquals(lost.length, salvage(files).losses().keys());
        assertSalvaged(side.without(lost));
    }

    /** That supplies the lost records, but none of its later writes, whether or not the source has a MANIFEST. */
    private void withLaterBackup(SimulatedDirectory backup) {
        long[] state = side.versions.clone();
        Stored victim = side.newest(5);
        side.put(6, 10);
        side.delete(7);
        side.store().merge();
        side.put(8, 10);
        SimulatedDirectory later = side.checkpoint();
        for (boolean hasManifest : List.of(true, false)) {
            SimulatedDirectory damaged = Disks.copy(backup);
            victim.damageIn(damaged);
            if (!hasManifest) {
                damaged.flip("MANIFEST", 70);
            }
            assertEquals(0, salvage(run.host.access(damaged), later).losses().keys());
            assertSalvaged(state);
            assertNotEquals(
                    Disks.manifest(side.files).storeId(),
                    Disks.manifest(target).storeId(),
                    "a repair would take the later backups for its own");
        }
    }

    private void refuse(SimulatedDirectory backup) {
        assertThrows(IllegalArgumentException.class, () -> salvage(run.host.access(new SimulatedDirectory())));
        side.put(9, 10);
        assertThrows(IllegalArgumentException.class, () -> salvage(run.host.access(side.copy())));
        SimulatedDirectory unfinished = Disks.copy(backup);
        Disks.delete(unfinished, "MANIFEST");
        unfinished.damage("CHECKPOINT.tmp", new byte[0]);
        assertThrows(CorruptionException.class, () -> salvage(run.host.access(unfinished)));
    }

    /** A compressed segment has two copies of it. The report says which are damaged. */
    private void loseDictionary() {
        side.options = side.options.compression(Compression.ZSTD);
        side.reopen();
        side.store().merge();
        SimulatedDirectory backup = side.checkpoint();
        String name = Disks.list(backup, ".seg").stream()
                .filter(file ->
                        side.records(backup, file).stream().anyMatch(record -> record.sequence() == side.versions[1]))
                .findAny()
                .orElseThrow();
        List<Stored> copies = DamagedFiles.parse(side, backup, name).stream()
                .filter(record -> record.kind() == RecordKind.DICTIONARY)
                .toList();
        for (int lost = 1; lost <= 3; lost++) {
            SimulatedDirectory damaged = Disks.copy(backup);
            for (int copy = 0; copy < 2; copy++) {
                if ((lost >> copy & 1) != 0) {
                    damaged.flip(name, copies.get(copy).end() - 1);
                }
            }
            RepairPlan plan = salvage(run.host.access(damaged));
            Damage damage = plan.damages().get(0);
            assertTrue(
                    damage.reason()
                            .startsWith(List.of("the first copy", "the second copy", "both copies")
                                    .get(lost - 1)),
                    damage::reason);
            assertEquals(lost < 3, damage.reason().contains("the repair restores it"), damage::reason);
            if (lost < 3) {
                assertEquals(List.of(), damage.lost());
                assertSalvaged(side.versions);
            } else {
                assertEquals(
                        DamagedFiles.parse(side, backup, name).stream()
                                .filter(Stored::compressed)
                                .map(Stored::sequence)
                                .collect(Collectors.toSet()),
                        plan.losses().versions());
            }
        }
    }
}
