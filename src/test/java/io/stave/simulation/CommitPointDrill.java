package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.Engine;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Cuts the power after each rename and deletion of one action. The disk keeps that change and no other unsynced one,
 * which is the state in which a missing fsync shows.
 */
final class CommitPointDrill {

    private static final int KEYS = 24;
    private static final CheckpointOptions COPY = CheckpointOptions.defaults().link(false);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    /** What has led to each state, for the report of a failure. */
    private final Map<SimulatedDirectory, String> cuts = new IdentityHashMap<>();

    private CommitPointDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            CommitPointDrill drill = new CommitPointDrill(run, dice, side);
            side.open();
            side.putAll(300);
            run.ledger.make(
                    Check.SURVIVORS,
                    run.inTurn(
                            dice,
                            drill::append,
                            drill::merge,
                            drill::abandonMerge,
                            drill::recover,
                            drill::repair,
                            drill::checkpoint,
                            drill::restore));
        }
    }

    /** Returns the states that the action of this process may leave. */
    private List<SimulatedDirectory> record(ProcessDirectory process, SimulatedDirectory files, Runnable action) {
        List<SimulatedDirectory> states = new ArrayList<>();
        process.onNameChange = () -> states.add(cut(files));
        action.run();
        process.onNameChange = () -> {};
        states.add(files.afterCrash(CrashState.syncedOnly()));
        return states;
    }

    private SimulatedDirectory cut(SimulatedDirectory files) {
        SimulatedDirectory state = Disks.afterCut(files);
        cuts.put(state, "a power cut that keeps only the last of " + files.unsynced());
        return state;
    }

    private void log(SimulatedDirectory state) {
        run.log("continue after " + cuts.getOrDefault(state, "a power cut that keeps nothing unsynced"));
    }

    private void assertOpens(SimulatedDirectory state, long[] expected) {
        log(state);
        try (Stave store = side.open(Disks.copy(state))) {
            side.assertHolds(store, expected);
            assertEquals(List.of(), store.health().problems());
        }
    }

    /** Without its MANIFEST, only MERGED keeps the deleted keys from coming back (I6). */
    private void assertRebuilds(SimulatedDirectory state) {
        SimulatedDirectory files = Disks.copy(state);
        Disks.delete(files, "MANIFEST");
        new Repairer(run, side).repair(files);
        side.assertHolds(files, side.versions);
    }

    private void append() {
        side.store().sync();
        Map<SimulatedDirectory, long[]> states = new LinkedHashMap<>();
        side.process().onNameChange = () -> states.put(cut(side.files), side.versions.clone());
        IntStream.range(0, KEYS).forEach(key -> side.put(key, side.value(dice.of(400, 400, BLOB_LENGTH)), SYNC));
        side.close();
        states.forEach((state, acknowledged) -> {
            log(state);
            try (Stave store = side.open(state)) {
                for (int key = 0; key < KEYS; key++) {
                    assertTrue(side.read(store, key) >= acknowledged[key], "a write of key " + key + " is lost");
                }
            }
        });
    }

    /** Deletes keys of the first segment, whose tombstones a merge will drop. */
    private void deleteSome() {
        side.seal();
        IntStream.range(0, run.either(dice) ? 3 : KEYS).forEach(side::delete);
        side.seal();
    }

    private void merge() {
        if (dice.oneIn(2)) {
            side.put(0, 10);
            side.store().merge(); // so that MERGED exists
        }
        deleteSome();
        for (SimulatedDirectory state : record(side.process(), side.files, () -> {
            side.store().merge();
            side.close();
        })) {
            assertOpens(state, side.versions);
            if (!Disks.list(state, ".seg").isEmpty()) {
                assertRebuilds(state);
            }
        }
    }

    /** What is left of a merge that could not commit does not pass for a lost segment. */
    private void abandonMerge() {
        deleteSome();
        side.put(KEYS - 1, 10);
        side.seal();
        String undeletable = run.either(dice) ? ".hint" : ".seg";
        side.process().refusesToCreate = "MANIFEST.tmp"::equals;
        side.process().refusesToDelete = name -> name.endsWith(undeletable);
        assertThrows(StaveException.class, () -> side.store().merge());
        side.kill();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        for (Damage damage : new Repairer(run, side).repair(files).damages()) {
            assertEquals(List.of(), damage.lost(), damage::toString);
        }
        side.assertHolds(files, side.versions);
    }

    /** The open deletes the inputs of a merge that was killed before it could record them in MERGED. */
    private void recover() {
        side.put(KEYS - 1, 10);
        side.store().merge();
        deleteSome();
        SimulatedDirectory before = side.copy();
        try (Snapshot unused = side.store().snapshot()) {
            side.store().merge();
            side.kill();
        }
        Disks.copy(before, side.files, "MERGED");
        SimulatedDirectory files = side.copy();
        ProcessDirectory process = run.host.access(files);
        for (SimulatedDirectory state : record(
                process,
                files,
                () -> Engine.open(process, side.options, side.settings).close())) {
            assertOpens(state, side.versions);
            if (!Disks.list(state, ".seg").isEmpty()) {
                assertRebuilds(state);
            }
        }
    }

    /** It can be repeated, and has made the writes of a killed process durable (I10). */
    private void repair() {
        boolean hasManifest = run.either(dice);
        side.settings = side.settings.withImageKeys(dice.oneIn(10) ? 2 : side.settings.imageKeys());
        side.reopen();
        side.put(1, 10);
        side.seal();
        side.delete(2);
        side.store().sync();
        side.kill();
        SimulatedDirectory files = side.copy();
        side.newest(5).damageIn(files);
        Disks.deleteIf(!hasManifest, files, "MANIFEST");
        ProcessDirectory process = run.host.access(files);
        Repairer repairer = new Repairer(run, side);
        List<SimulatedDirectory> states = record(process, files, () -> repairer.repair(process, files));
        for (SimulatedDirectory state : states) {
            if (!hasManifest && dice.oneIn(2)) { // the new one is lost too
                Disks.delete(state, "MANIFEST");
            }
            repairer.repair(state);
            try (Stave store = side.open(state)) {
                side.assertHolds(store, side.without(5));
                store.merge(); // relies on the filters of the hints
                side.assertHolds(store, side.without(5));
            }
        }
    }

    private void checkpoint() {
        boolean updates = run.either(dice);
        SimulatedDirectory target = updates ? side.checkpoint() : new SimulatedDirectory();
        long[] old = side.versions.clone();
        side.put(0, BLOB_LENGTH);
        side.put(KEYS - 1, 10);
        side.store().merge();
        ProcessDirectory process = run.host.access(target);
        for (SimulatedDirectory state : record(process, target, () -> side.checkpoint(process, COPY))) {
            if (state.has("MANIFEST")) {
                boolean isOld = Disks.manifest(state).lastSealedSequence() < side.versions[KEYS - 1];
                assertOpens(state, isOld ? old : side.versions);
            } else {
                assertUnfinished(state);
            }
            side.checkpoint(run.host.access(state), COPY);
            side.assertHolds(state, side.versions);
        }
    }

    private void restore() {
        side.put(0, BLOB_LENGTH);
        ProcessDirectory source = run.host.access(side.checkpoint());
        SimulatedDirectory target = new SimulatedDirectory();
        ProcessDirectory process = run.host.access(target);
        for (SimulatedDirectory state : record(process, target, () -> SimulatedRestore.run(source, process))) {
            if (!state.has("MANIFEST")) {
                assertUnfinished(state);
                SimulatedRestore.run(source, run.host.access(state));
            }
            assertOpens(state, side.versions);
        }
    }

    private void assertUnfinished(SimulatedDirectory state) {
        if (!Disks.list(state, ".seg").isEmpty()) {
            String message = new Repairer(run, side).refusal(state);
            assertTrue(message.contains("was interrupted"), message);
        }
    }
}
