package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** A power cut after any step of a repair leaves files from which the next repair gets the same result (I10). */
final class InterruptedRepairDrill {

    private static final int KEYS = 30;

    private final Simulation run;
    private final SideStore side;
    private final Repairer repairer;

    private InterruptedRepairDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            InterruptedRepairDrill drill = new InterruptedRepairDrill(run, side);
            side.open();
            side.putAll(100);
            run.ledger.make(
                    Check.SURVIVORS, run.inTurn(dice, drill::withManifest, drill::withoutManifest, drill::withImage));
        }
    }

    /** Returns what a kill or a power cut leaves at each rename, deletion and fsync of a segment. */
    private List<SimulatedDirectory> repairInSteps(SimulatedDirectory files) {
        Map<Map<String, ByteBuffer>, SimulatedDirectory> states = new LinkedHashMap<>();
        ProcessDirectory process = run.host.access(files);
        process.onNameChange = () -> Stream.of(Disks.copy(files), Disks.afterCut(files))
                .forEach(state -> states.putIfAbsent(Disks.contents(state), state));
        process.beforeSegmentSync = process.onNameChange;
        repairer.repair(process, files);
        return List.copyOf(states.values());
    }

    private RepairPlan assertRepeats(SimulatedDirectory state, long[] expected) {
        RepairPlan plan = repairer.repair(state);
        try (Stave store = side.open(state)) {
            side.assertHolds(store, expected);
        }
        return plan;
    }

    /** The new segments never make the MANIFEST look stale (I16), and their tombstones hide no loss from the report. */
    private void withManifest() {
        side.close();
        SimulatedDirectory files = side.copy();
        Stored victim = side.newest(5);
        victim.damageIn(files);
        for (SimulatedDirectory state : repairInSteps(files)) {
            boolean listed = Disks.manifest(state).segment(victim.segmentId()).isPresent();
            RepairPlan plan = assertRepeats(state, side.without(5));
            assertNull(plan.rebuild());
            assertEquals(listed ? 1 : 0, plan.losses().keys());
        }
    }

    /** MERGED is durable before a hint goes, and no hint of the old secret is left next to the new MANIFEST (I6). */
    private void withoutManifest() {
        side.seal();
        side.put(5, 10);
        side.put(6, 10);
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        side.newest(5).damageIn(files);
        for (SimulatedDirectory state : repairInSteps(files)) {
            for (String hint : Disks.list(side.files, ".hint")) {
                boolean isOld = state.has(hint) && Arrays.equals(Disks.read(state, hint), Disks.read(side.files, hint));
                assertTrue(isOld ? !state.has("MANIFEST") : state.has("MERGED"), hint);
            }
            assertRepeats(state, side.without(5));
        }
        assertEquals(List.of(), Disks.list(files, ".tmp"));
    }

    /** The keydir image knows the lost records, so it is gone before the MANIFEST changes. */
    private void withImage() {
        side.settings = side.settings.withImageKeys(2);
        side.reopen();
        side.put(0, 10);
        side.seal();
        run.idle(Duration.ofSeconds(30));
        side.close();
        SimulatedDirectory files = side.copy();
        assertFalse(Disks.list(files, ".table").isEmpty());
        String name = side.newest(5).file();
        Disks.delete(files, DamagedFiles.hint(name));
        files.damage(name, new byte[500]);
        ProcessDirectory process = run.host.access(files);
        process.onNameChange = () -> {
            if (!Disks.manifest(files).equals(Disks.manifest(side.files))) {
                assertEquals(List.of(), Disks.list(Disks.afterCut(files), ".table"));
            }
        };
        repairer.repair(process, files);
        assertFalse(files.afterCrash(CrashState.syncedOnly()).has(name), "the damaged file is back");
    }
}
