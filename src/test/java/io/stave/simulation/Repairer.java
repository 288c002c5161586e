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
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.engine.segments.MergedFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Repairs the files of a drill without interruptions, and checks what holds after any repair. */
record Repairer(Simulation run, SideStore side) {

    /** The backups are given newest first. */
    RepairPlan repair(SimulatedDirectory files, SimulatedDirectory... backups) {
        return repair(run.host.access(files), files, backups);
    }

    RepairPlan repair(ProcessDirectory process, SimulatedDirectory files, SimulatedDirectory... backups) {
        List<Generation> generations = IntStream.range(0, backups.length)
                .mapToObj(i -> new Generation("backup " + i, run.host.access(backups[i])))
                .toList();
        try {
            RepairPlan plan = SimulatedRepair.run(
                    process, run.host.access(files.subdirectory("quarantine")), generations, planned -> {
                        SimulatedRepair.checkRelated(planned, generations);
                        run.repairs.record(planned);
                    });
            assertEquals(List.of(), process.held());
            plan.damages().forEach(damage -> assertFalse(damage.reason().isBlank(), damage::toString));
            assertTrue(plan.rebuild() == null || !plan.rebuild().reason().isBlank());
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
        try (Stave store = side.open(durable)) {
            side.assertHolds(store, versions);
        }
    }
}
