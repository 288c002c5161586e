package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.KeyRecord;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.engine.segments.MergedFile;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Repairs the files of a drill without interruptions, and checks what holds after any repair. */
record Repairer(Simulation run, SideStore side) {

    /** The backups are given newest first. */
    RepairPlan repair(SimulatedDirectory files, SimulatedDirectory... backups) {
        return repair(run.host.access(files), files, backups);
    }

    RepairPlan repair(ProcessDirectory process, SimulatedDirectory files, SimulatedDirectory... backups) {
        List<ProcessDirectory> sources =
                Stream.of(backups).map(run.host::access).toList();
        List<Generation> generations = IntStream.range(0, backups.length)
                .mapToObj(i -> new Generation("backup " + i, sources.get(i)))
                .toList();
        try {
            RepairPlan plan = SimulatedRepair.run(
                    process, run.host.access(files.subdirectory("quarantine")), generations, planned -> {
                        SimulatedRepair.checkRelated(planned, generations);
                        run.repairs.record(planned);
                    });
            assertEquals(List.of(), process.held());
            sources.forEach(source -> assertEquals(List.of(), source.held(), "files of a backup"));
            assertExplains(plan);
            for (ListedSegment segment : Disks.manifest(files).segments()) {
                assertTrue(
                        !segment.isSealed() || files.has(HintFile.name(segment.id())), () -> segment + " has no hint");
            }
            if (plan.changesSegments()) { // or a later rebuild would miss the segments that this repair has replaced
                assertEquals(ids(Disks.manifest(files)), ids(MergedFile.read(files)), "the segments in MERGED");
            }
            return plan;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Each entry has a reason, and each warning a cause. */
    private static void assertExplains(RepairPlan plan) {
        for (Damage damage : plan.damages()) {
            assertFalse(damage.reason().isBlank(), damage::toString);
            assertTrue(damage.backup() == null || damage.kept() > 0, damage::toString);
        }
        if (plan.rebuild() != null) {
            assertFalse(plan.rebuild().reason().isBlank());
            String warnings = plan.rebuild().warnings().toString();
            boolean cut = plan.damages().stream().anyMatch(damage -> damage.cut() != null);
            assertEquals(cut, warnings.contains("torn tail"), warnings);
            assertEquals(!plan.mayHaveHeldDrops().isEmpty(), warnings.contains("may have held a drop"), warnings);
        }
    }

    /** Repairs without backups, and checks that a dry run has reported the same. */
    RepairPlan repairAsForeseen(SimulatedDirectory files) {
        RepairPlan foreseen = dryRun(files);
        RepairPlan plan = repair(files);
        assertEquals(summary(plan), summary(foreseen), "the dry run");
        return plan;
    }

    /** The versions of the values that may have been deleted. */
    static List<Long> unconfirmed(RepairPlan plan) {
        return plan.unconfirmed().stream().map(KeyRecord::version).sorted().toList();
    }

    private static List<?> summary(RepairPlan plan) {
        return List.of(
                plan.damages().stream()
                        .map(damage -> List.of(damage.segment(), damage.reason(), damage.lost(), damage.kept()))
                        .collect(Collectors.toSet()),
                unconfirmed(plan),
                plan.losses().versions());
    }

    private static List<Long> ids(Manifest manifest) {
        return manifest.segments().stream().map(ListedSegment::id).toList();
    }

    RepairPlan dryRun(SimulatedDirectory files) {
        return dryRun(run.host.access(files));
    }

    RepairPlan dryRun(ProcessDirectory process) {
        try {
            RepairPlan plan = SimulatedRepair.plan(process);
            assertEquals(List.of(), process.held());
            return plan;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the message of a repair that must fail, and change no file. */
    String refusal(SimulatedDirectory files, SimulatedDirectory... backups) {
        Map<String, ByteBuffer> before = Disks.contents(files);
        RuntimeException refusal = assertThrows(RuntimeException.class, () -> repair(files, backups));
        assertTrue(refusal instanceof CorruptionException || refusal instanceof BackupException, refusal::toString);
        assertEquals(before, Disks.contents(files));
        return refusal.getMessage();
    }

    /** After a power cut, the store has these versions, and nothing is left to repair. */
    void assertRepaired(SimulatedDirectory files, long[] versions) {
        SimulatedDirectory durable = files.afterCrash(CrashState.syncedOnly());
        assertTrue(dryRun(durable).isEmpty(), "a second repair has work");
        List<Long> sequences = side.records(durable).stream()
                .filter(record -> record.kind().scope() == RecordKind.Scope.KEY)
                .map(Stored::sequence)
                .toList();
        assertEquals(Set.copyOf(sequences).size(), sequences.size(), "a record is stored twice (I3)");
        try (Stave store = side.open(durable)) {
            side.assertHolds(store, versions);
        }
    }
}
