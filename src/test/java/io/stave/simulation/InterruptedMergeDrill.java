package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergeReport;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.Engine;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;

/** Repairs a store that has lost its MANIFEST while it had both the inputs and the outputs of a merge. */
final class InterruptedMergeDrill {

    private static final int KEYS = 60;
    private static final int CASES = 8;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private SimulatedDirectory before;
    private List<String> inputs = List.of();
    private List<String> outputs = List.of();

    private InterruptedMergeDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.before = side.files;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            InterruptedMergeDrill drill = new InterruptedMergeDrill(run, dice, side);
            drill.merge();
            for (int i = 0; i < CASES; i++) {
                dice.<Runnable>of(drill::beforeTheCommit, drill::afterTheCommit, drill::cutPower)
                        .run();
            }
        }
    }

    private void merge() {
        side.open();
        if (dice.oneIn(2)) {
            side.work(40);
            side.store().merge();
        }
        side.work(60 + dice.below(100));
        side.close();
        before = side.copy();
        MergeReport report = side.open().merge();
        side.close();
        inputs = report.inputs().stream().map(SegmentNames::segment).toList();
        outputs = report.outputs().stream().map(SegmentNames::segment).toList();
    }

    /** All inputs are there. A crash leaves the first outputs, and a copy of the running store any of them. */
    private void beforeTheCommit() {
        SimulatedDirectory files = before.afterCrash(CrashState.everything());
        boolean isCopy = files.has("MERGED") && dice.oneIn(2);
        int finished = dice.below(outputs.size() + 1);
        for (int i = 0; i < outputs.size(); i++) {
            String name = outputs.get(i);
            if (isCopy ? dice.oneIn(2) : i < finished) {
                copy(side.files, files, name);
            } else if (i == finished) {
                byte[] content = Disks.read(side.files, name);
                run.log("add a part of " + name);
                files.damage(name, Arrays.copyOf(content, dice.below(content.length)));
            }
        }
        RepairPlan plan = repair(files);
        run.ledger.make(Check.EXACT_REPAIR, () -> {
            side.assertHolds(files, side.versions);
            assertEquals(0, plan.losses().keys());
            assertEquals(0, plan.rebuild().missingSegments());
            List<Long> sequences = side.records(files).stream()
                    .map(Stored::sequence)
                    .filter(sequence -> sequence > 0)
                    .toList();
            assertEquals(sequences.size(), Set.copyOf(sequences).size(), "a record stays twice");
        });
    }

    /** No input is deleted before MERGED is durable, even if the next open is interrupted too. */
    private void cutPower() {
        SimulatedDirectory files = before;
        for (int open = 0; open < 2 && (open == 0 || dice.oneIn(2)); open++) {
            files = Disks.copy(files);
            ProcessDirectory process = run.host.access(files);
            if (open > 0) {
                process.dieSoon(dice, 60);
            }
            try (Stave store = Engine.open(process, side.options, side.settings)) {
                if (open == 0) {
                    process.dieAfterCommit(dice.upTo(8), dice.of(0, 0, 2));
                    store.merge();
                }
            } catch (StaveException e) {
                run.ledger.failed(Check.NO_EXCEPTION, process.isDead() ? "a killed process" : null, "a merge", e);
            }
            CrashState state = Disks.anyCrash(files, dice);
            run.log("cut the power during " + (open == 0 ? "a merge: " : "an open: ") + state);
            files = files.afterCrash(state);
        }
        SimulatedDirectory left = files;
        run.ledger.make(Check.SURVIVORS, () -> side.assertHolds(left, side.versions));
        repair(left);
        run.ledger.make(Check.EXACT_REPAIR, () -> side.assertHolds(left, side.versions));
    }

    /** Some inputs are deleted, with the tombstones in them, and no file lists the new segments. */
    private void afterTheCommit() {
        SimulatedDirectory files = side.copy();
        boolean hasList = before.has("MERGED") && dice.oneIn(2);
        if (hasList) {
            Disks.copy(before, files, "MERGED");
        } else {
            Disks.delete(files, "MERGED");
        }
        List<String> left = inputs.stream().filter(name -> dice.oneIn(2)).toList();
        left.forEach(name -> copy(before, files, name));
        List<Stored> records = side.records(files);
        RepairPlan plan = repair(files);
        run.ledger.make(Check.EXACT_REPAIR, () -> {
            String warnings = plan.rebuild().warnings().toString();
            assertEquals(hasList && !outputs.isEmpty(), warnings.contains("does not record"), warnings);
            assertTrue(hasList || outputs.isEmpty() || plan.rebuild().missingSegments() == 0, warnings);
            assertEquals(plan.rebuild().undecided().size(), plan.losses().keys());
            try (Stave store = side.open(files)) {
                for (int key = 0; key < KEYS; key++) {
                    long version = side.read(store, key);
                    if (version != side.versions[key]) {
                        assertEquals(0, side.versions[key], "key " + key + " has lost its value");
                        checkRevived(version, records, plan, hasList);
                    }
                }
            }
        });
    }

    /** A deleted value may be back only if nothing shows that the merge has passed it. */
    private void checkRevived(long version, List<Stored> records, RepairPlan plan, boolean hasList) {
        Stored put = records.stream()
                .filter(record -> record.sequence() == version)
                .findAny()
                .orElseThrow();
        for (String output : outputs) {
            List<Long> copies = records.stream()
                    .filter(record -> record.file().equals(output))
                    .map(Stored::sequence)
                    .toList();
            List<Stored> copied = records.stream()
                    .filter(record -> record.file().equals(put.file()) && copies.contains(record.sequence()))
                    .toList();
            if (!copied.isEmpty()) {
                Stored first = copied.get(0);
                Stored last = copied.get(copied.size() - 1);
                boolean isBefore = hasList && first.sequence() == copies.get(0) && put.end() < first.end();
                boolean isAfter = last.sequence() == copies.get(copies.size() - 1) && put.end() > last.end();
                assertTrue(isBefore || isAfter, () -> put + " is back, although " + output + " has left it out");
                assertTrue(
                        plan.unconfirmed().stream().anyMatch(doubtful -> doubtful.version() == version),
                        () -> put + " is back without a warning");
            }
        }
    }

    private void copy(SimulatedDirectory from, SimulatedDirectory to, String segment) {
        run.log("add " + segment);
        Disks.copy(from, to, segment);
        String hint = DamagedFiles.hint(segment);
        if (from.has(hint)) {
            Disks.copy(from, to, hint);
        }
    }

    private RepairPlan repair(SimulatedDirectory files) {
        Disks.delete(files, "MANIFEST");
        try {
            RepairPlan plan = SimulatedRepair.run(run.host.access(files), run.host.access(new SimulatedDirectory()));
            run.repairs.record(plan);
            return plan;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
