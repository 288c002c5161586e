package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SimulatedRepair;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Checks that a repair names the injury and nothing else, keeps the damaged files, and leaves nothing to repair. */
final class RepairReport {

    private final Simulation run;

    RepairReport(Simulation run) {
        this.run = run;
    }

    /** Plans a repair, as {@code stave repair --dry-run} does. */
    RepairPlan dryRun(SimulatedDirectory files) {
        ProcessDirectory process = run.host.access(files);
        try {
            RepairPlan plan = SimulatedRepair.plan(process);
            run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), process.held(), "after a dry run"));
            return plan;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** What a running writer changes meanwhile is no damage. */
    void inspectRunningStore(Dice dice) {
        run.host.heal();
        if (run.host.faults.disturbance() != null) {
            run.ledger.skip(Check.REPAIR_REPORT, run.host.faults.disturbance());
            return;
        }
        run.log("dry run next to the writer");
        RepairPlan[] plan = new RepairPlan[1];
        Round round = new Round(run, dice);
        try {
            Writes.startConcurrent(run, round, dice);
            round.concurrently(() -> plan[0] = dryRun(run.host.disk()));
        } finally {
            round.finish();
        }
        // After an open, the store may not have verified yet what an earlier process has marked.
        boolean onlyMarks = plan[0].damages().stream()
                .allMatch(damage -> damage.segment().damaged() && damage.lost().isEmpty());
        run.ledger.make(
                Check.REPAIR_REPORT, () -> assertTrue(onlyMarks && plan[0].rebuild() == null, plan[0]::toString));
    }

    /** {@code plan} is the first that was made after the injury. */
    void namesInjury(RepairPlan plan, Injury injury) {
        run.ledger.make(Check.REPAIR_REPORT, () -> {
            // A missing segment next to the leftovers of a merge looks like a stale MANIFEST.
            if (injury.hasLostManifest() || !(injury.hasLostSegment() || injury.hasStaleManifest())) {
                assertEquals(injury.hasLostManifest(), plan.rebuild() != null, "the MANIFEST is rebuilt");
            }
            for (Damage damage : plan.damages()) {
                assertTrue(
                        damage.lost().isEmpty()
                                || injury.hasStaleManifest()
                                || run.repairs.injuredSegments.contains(damage.file()),
                        () -> "intact, but " + damage);
                if (damage.records() != null && !injury.hasStaleManifest()) {
                    damage.records().forEach(lost -> checkLostRecord(plan, lost, injury));
                }
            }
            if (plan.rebuild() != null) {
                plan.rebuild().warnings().forEach(warning -> assertFalse(warning.contains("null"), warning));
            }
        });
        warnsOfNothingElse(plan, injury);
    }

    /** Compares the plan with the files, which {@code damaged} has as they were before the repair. */
    void locatesInjury(RepairPlan plan, Injury injury, SimulatedDirectory damaged) {
        run.ledger.make(Check.REPAIR_REPORT, () -> {
            for (Damage damage : plan.damages()) {
                if (injury.touches(damage.file()) && !injury.hasStaleManifest()) {
                    compareWithOriginal(damage, injury);
                }
            }
            assertTrue(run.hasReached(Milestone.DROP_ATTEMPTED) || plan.drops().isEmpty());
            for (ListedSegment segment : plan.hints()) {
                String hint = HintFile.name(segment.id());
                assertTrue(Disks.list(damaged, hint).isEmpty() || run.repairs.hasDamagedCache(hint), hint);
            }
            if (!injury.cache().isEmpty() && !plan.changesSegments() && !injury.hasStaleManifest()) {
                boolean listed = plan.tables().contains(injury.cache())
                        || plan.hints().stream()
                                .anyMatch(segment -> HintFile.name(segment.id()).equals(injury.cache()));
                assertTrue(listed, () -> injury.cache() + " is not mended");
            }
            boolean needed = plan.changesSegments()
                    || plan.losses().keys() > 0
                    || !plan.hints().isEmpty();
            assertFalse(needed && plan.isEmpty(), "a plan with work is empty");
            if (plan.rebuild() != null) {
                checkWarnings(plan, injury, damaged);
            }
        });
    }

    private void compareWithOriginal(Damage damage, Injury injury) {
        SimulatedDirectory intact = new SimulatedDirectory();
        intact.damage(damage.file(), injury.originals.get(damage.file()));
        List<SegmentRecord> records = SegmentRecord.list(run.keys, intact, damage.file());
        for (Damage.LostRecord lost : damage.records() == null ? List.<Damage.LostRecord>of() : damage.records()) {
            assertTrue(
                    records.stream()
                            .anyMatch(record -> record.offset() == lost.offset()
                                    && record.sequence() == lost.version()
                                    && record.first() == run.keys.indexOf(lost.key())
                                    && (lost.tombstone()
                                            || (record.kind().isPut() && record.length() == lost.length()))),
                    () -> lost + " is not in " + damage.file());
        }
        Integer offset = injury.offsets.get(damage.file());
        for (Damage.Range range : damage.lost()) {
            assertTrue(range.from() < range.to() && (offset == null || range.to() >= offset), damage::toString);
        }
        long whole = records.stream()
                .filter(record -> record.kind().scope() != RecordKind.Scope.SEGMENT)
                .count();
        assertTrue(damage.kept() >= 0 && damage.kept() <= whole, damage::toString);
    }

    /** Each warning is given if its cause is there, and only then. */
    private void checkWarnings(RepairPlan plan, Injury injury, SimulatedDirectory damaged) {
        String warnings = plan.rebuild().warnings().toString();
        boolean cut = plan.damages().stream().anyMatch(damage -> damage.cut() != null);
        assertEquals(cut, warnings.contains("torn tail"), warnings);
        assertEquals(!plan.mayHaveHeldDrops().isEmpty(), warnings.contains("may have held a drop"), warnings);
        assertEquals(!plan.rebuild().unreadable().isEmpty(), warnings.contains("no record of"), warnings);
        assertEquals(
                !Disks.list(damaged, "CHECKPOINT").isEmpty(), warnings.contains("marked as a checkpoint"), warnings);
        if (!run.repairs.hasDamagedCache("MERGED") && !injury.hasStaleManifest()) {
            assertEquals(Disks.list(damaged, "MERGED").isEmpty(), warnings.contains("no MERGED file"), warnings);
        }
        assertTrue(plan.rebuild().missingSegments() == 0 || warnings.contains("segments are missing"), warnings);
    }

    void warnsOfNothingElse(RepairPlan plan, Injury injury) {
        run.ledger.makeUnless(
                plan.rebuild() == null ? null : whySequencesHaveGaps(injury), Check.REPAIR_WARNINGS, () -> {
                    if (!injury.mayHaveLostDrop()
                            || !(run.hasReached(Milestone.DROP_ATTEMPTED)
                                    || injury.hasLostManifest()
                                    || injury.hasStaleManifest()
                                    || injury.hasLostSegment()
                                    || injury.hasLostHeader())) {
                        assertEquals(List.of(), plan.mayHaveHeldDrops());
                    }
                    if (plan.rebuild() != null && injury.isEmpty()) {
                        assertEquals(0, plan.rebuild().missingSegments());
                        assertFalse(plan.rebuild().warnings().toString().contains("segments are missing"));
                    }
                });
    }

    /** Without the MANIFEST, a gap looks like a missing segment. */
    private @Nullable String whySequencesHaveGaps(Injury injury) {
        if (run.repairs.hasLostCaches() && !injury.originals.keySet().containsAll(run.repairs.injuredSegments)) {
            return "an earlier loss that MERGED may not record";
        } else if (run.repairs.hasDamagedCache("MERGED")) {
            return "merges that no file records";
        }
        boolean failures = run.host.hasSmallDisk()
                || Stream.of(Operation.KILL, Operation.POWER_CUT, Operation.CROWDED_DISK)
                        .anyMatch(run::includes)
                || run.includesDiskErrors();
        return failures ? "failed writes" : null;
    }

    private void checkLostRecord(RepairPlan plan, Damage.LostRecord lost, Injury injury) {
        int key = run.keys.indexOf(lost.key());
        assertTrue(injury.held(key) || injury.follows(key), () -> "key " + key + " is named as lost");
        assertTrue(lost.length() >= RecordFormat.HEADER_LENGTH + lost.key().length, "the length of a lost record");
        Value value = run.history.current()[key];
        if (value != null
                && value.expiry == Value.NO_EXPIRY
                && value.minVersion == lost.version()
                && value.maxVersion == lost.version()) {
            assertFalse(lost.tombstone() || plan.wasDropped(lost), () -> "key " + key + " seems to be dead");
        }
    }

    /** {@code damaged} has the files from before the repair. */
    void isComplete(SimulatedDirectory damaged, SimulatedDirectory repaired, SimulatedDirectory quarantine) {
        RepairPlan second = dryRun(repaired);
        run.ledger.make(Check.REPAIR_REPORT, () -> {
            assertFalse(second.changesSegments(), second::toString);
            assertEquals(List.of(), second.hints());
            assertEquals(List.of(), second.tables());
            assertEquals(second.losses().blobs().isEmpty(), second.isEmpty());
            second.manifest().segments().stream()
                    .filter(segment -> segment.isSealed())
                    .map(segment -> HintFile.name(segment.id()))
                    .forEach(hint -> assertEquals(List.of(hint), Disks.list(repaired, hint)));
            for (String name : Disks.list(damaged, ".seg")) {
                boolean hasRecords =
                        SegmentRecord.list(run.keys, damaged, name).stream().anyMatch(record -> record.sequence() > 0);
                if (hasRecords && Disks.list(repaired, name).isEmpty()) {
                    // It has a suffix if the repair has first mended the file, and then replaced that too.
                    assertTrue(
                            Stream.of(name, name + ".1")
                                    .filter(quarantine::has)
                                    .anyMatch(kept ->
                                            Arrays.equals(Disks.read(damaged, name), Disks.read(quarantine, kept))),
                            () -> name + " is not in the quarantine");
                }
            }
        });
    }
}
