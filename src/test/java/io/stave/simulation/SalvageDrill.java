package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.CorruptionException;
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
                drill.badSector(backup);
                drill.withLaterBackup(backup);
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
        target = new SimulatedDirectory();
        done.clear();
        announced = false;
        try {
            RepairPlan plan = SalvagedRestore.run(source, all, run.host.access(target), this);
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

    private void assertSalvaged(long[] versions) {
        new Repairer(run, side).assertRepaired(target, versions);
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
            Damage damage = salvage(run.host.access(damaged)).damages().get(0);
            assertTrue(
                    damage.reason()
                            .startsWith(List.of("the first copy", "the second copy", "both copies")
                                    .get(lost - 1)),
                    damage::reason);
            assertEquals(lost < 3, damage.reason().contains("the repair restores it"), damage::reason);
            if (lost < 3) {
                assertEquals(List.of(), damage.lost());
                assertSalvaged(side.versions);
            }
        }
    }
}
