package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.MergedFile;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/** An open tells the leftovers of a crash from newer files (I16), and deletes them in an order that a crash allows. */
final class OrphanDrill {

    private static final int KEYS = 12;

    private final Simulation run;
    private final SideStore side;

    private OrphanDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            OrphanDrill drill = new OrphanDrill(run, side);
            side.open();
            side.putAll(100);
            run.ledger.make(
                    Check.EXACT_RECOVERY,
                    run.inTurn(
                            dice,
                            drill::deleteInputs,
                            drill::deleteInputsToMakeRoom,
                            drill::shrinkReserve,
                            drill::deleteCheckpointMarkerLast,
                            drill::updateMerged,
                            () -> drill.keepTrackOfUndeletedInput(false),
                            () -> drill.keepTrackOfUndeletedInput(true),
                            drill::readWhileInputsGo,
                            drill::acceptInputsOfEarlyRelease,
                            () -> drill.acceptInheritedInputs(false),
                            () -> drill.acceptInheritedInputs(true),
                            drill::refuseNewerRecordsAfterDamage));
        }
    }

    /** Kills the store after a merge that could not delete its inputs, and returns those. */
    private List<String> killAfterMerge() {
        side.delete(0);
        side.seal();
        try (Snapshot unused = side.store().snapshot()) {
            side.store().merge();
            side.kill();
        }
        return unlisted();
    }

    private List<String> unlisted() {
        Manifest manifest = Disks.manifest(side.files);
        return Disks.list(side.files, ".seg").stream()
                .filter(name -> !lists(manifest, name))
                .toList();
    }

    private static boolean lists(Manifest manifest, String segment) {
        return manifest.segment(SegmentNames.parse(segment).orElseThrow()).isPresent();
    }

    /**
     * Opens the store, and cuts the power after each change of a name. When the last phase ends, the new MANIFEST and
     * the deletion of these files are durable. Returns the states.
     */
    private List<SimulatedDirectory> openWithPowerCuts(ProcessDirectory process, List<String> obsolete) {
        long generation = Disks.manifest(side.files).generation();
        List<SimulatedDirectory> states = new ArrayList<>();
        List<SimulatedDirectory> atProgress = new ArrayList<>();
        process.onNameChange = () -> states.add(Disks.afterCut(side.files));
        Engine.open(
                        process,
                        side.options.recoveryProgress(
                                (phase, done, total) -> atProgress.add(side.files.afterCrash(CrashState.syncedOnly()))),
                        side.settings)
                .close();
        SimulatedDirectory recovered = atProgress.get(atProgress.size() - 1);
        assertTrue(Disks.manifest(recovered).generation() > generation, "the open has installed no MANIFEST");
        assertEquals(List.of(), obsolete.stream().filter(recovered::has).toList());
        for (SimulatedDirectory state : states) {
            try (Stave store = side.open(Disks.copy(state))) {
                assertEquals(List.of(), store.health().problems());
            }
        }
        side.assertHolds(recovered, side.versions);
        return states;
    }

    /** MERGED shows that the inputs are obsolete before the first one goes (I6). */
    private void deleteInputs(ProcessDirectory process, List<String> inputs) {
        Disks.delete(side.files, MergedFile.NAME);
        for (SimulatedDirectory state : openWithPowerCuts(process, inputs)) {
            if (!inputs.stream().allMatch(state::has)) {
                Manifest merged = MergedFile.read(state);
                assertNotNull(merged, "an input is gone before MERGED is written");
                assertTrue(inputs.stream().noneMatch(input -> lists(merged, input)));
            }
        }
    }

    private void deleteInputs() {
        List<String> inputs = killAfterMerge();
        deleteInputs(run.host.access(side.files), inputs);
    }

    /** They go first if the disk has no room for a MANIFEST otherwise. */
    private void deleteInputsToMakeRoom() {
        List<String> inputs = killAfterMerge();
        ProcessDirectory process = run.host.access(side.files);
        process.refusesToWrite =
                name -> name.startsWith("MANIFEST") && inputs.stream().anyMatch(side.files::has);
        deleteInputs(process, inputs);
    }

    /** The reserve makes room for the MANIFEST, which seals only durable records. An unused segment goes. */
    private void shrinkReserve() {
        side.putBatch(0, 8, 300);
        side.put(0, 10);
        run.idle(Duration.ofSeconds(2));
        side.put(1, 10);
        side.kill();
        List<String> unused = Disks.list(side.files, ".seg").stream()
                .filter(name -> side.records(side.files, name).isEmpty())
                .toList();
        int reserve = 16 << 10;
        side.files.damage("RESERVE", "#".repeat(reserve).getBytes(StandardCharsets.US_ASCII));
        ProcessDirectory process = run.host.access(side.files);
        process.refusesToWrite = name -> name.startsWith("MANIFEST")
                && side.files.has("RESERVE")
                && Disks.read(side.files, "RESERVE").length == reserve;
        openWithPowerCuts(process, unused);
    }

    /** Only the marker of an interrupted update explains the newer files in a checkpoint. */
    private void deleteCheckpointMarkerLast() {
        SimulatedDirectory target = side.checkpoint();
        long[] versions = side.versions.clone();
        side.putAll(10);
        side.close();
        System.arraycopy(versions, 0, side.versions, 0, KEYS);
        Disks.addData(side.files, target);
        target.damage("CHECKPOINT.tmp", new byte[0]);
        side.files = target;
        List<String> newer = unlisted();
        for (SimulatedDirectory state : openWithPowerCuts(run.host.access(target), newer)) {
            assertTrue(state.has("CHECKPOINT.tmp") || newer.stream().noneMatch(state::has));
        }
        assertFalse(target.has("CHECKPOINT.tmp"));
    }

    /** An open rewrites MERGED if that has missed a merge, and otherwise leaves it alone. */
    private void updateMerged() {
        side.delete(0);
        side.store().merge();
        side.close();
        SimulatedDirectory earlier = side.copy();
        side.files.damage("MANIFEST.tmp", new byte[10]);
        side.open();
        assertEquals(
                MergedFile.read(earlier).generation(),
                MergedFile.read(side.files).generation());
        side.delete(1);
        side.store().merge();
        side.close();
        Disks.copy(earlier, side.files, MergedFile.NAME);
        side.open();
        assertTrue(lists(MergedFile.read(side.files), side.newest(2).file()));
    }

    /** After a close that could not delete an input, or even read it, the next open does not take it for a stray. */
    private void keepTrackOfUndeletedInput(boolean unreadable) {
        String input = side.newest(1).file();
        side.process().refusesToDelete = input::equals;
        side.delete(0);
        side.store().merge();
        run.idle(Duration.ofSeconds(2));
        if (unreadable) {
            side.process().unreadable.add(input);
        }
        side.reopen();
        assertFalse(side.files.has(input));
    }

    /** The writer may delete an input after a reader has listed it. */
    private void readWhileInputsGo() {
        List<String> inputs = killAfterMerge();
        ProcessDirectory process = run.host.access(side.files);
        process.onOpen = name -> Disks.deleteIf(inputs.contains(name), side.files, name);
        try (ReadOnlyStave reader = ReadOnlyEngine.open(process, Configuration.plainOptions(), side.settings)) {
            side.assertHolds(reader, side.versions);
        }
    }

    /** Its MANIFEST has no trace of the last write, a delete that the merge has dropped. The ids show the order. */
    private void acceptInputsOfEarlyRelease() {
        List<String> inputs = killAfterMerge();
        Disks.delete(side.files, MergedFile.NAME);
        Disks.editManifest(
                side.files,
                manifest -> manifest.withHistory(History.NONE)
                        .withRetention(null)
                        .withSegments(manifest.segments().stream()
                                .filter(ListedSegment::isSealed)
                                .toList()));
        side.open();
        side.check();
        assertTrue(inputs.stream().noneMatch(side.files::has));
    }

    /** Inputs that a restored store has inherited do not fail its open, even if its history has lost the restore. */
    private void acceptInheritedInputs(boolean withoutMerged) {
        SimulatedDirectory checkpoint = side.checkpoint();
        side.close();
        side.restore(checkpoint);
        side.open();
        side.delete(1);
        side.reopen();
        IntStream.range(1, KEYS).forEach(side::delete);
        killAfterMerge();
        Disks.editManifest(side.files, manifest -> {
            List<History.Epoch> epochs = manifest.history().epochs();
            return manifest.withHistory(new History(epochs.subList(epochs.size() - 2, epochs.size())));
        });
        Disks.deleteIf(withoutMerged, side.files, MergedFile.NAME);
        side.open();
        side.check();
    }

    /** The first record of an unlisted segment is damaged, but the later ones show that the MANIFEST is stale. */
    private void refuseNewerRecordsAfterDamage() {
        side.close();
        SimulatedDirectory earlier = side.copy();
        side.open();
        side.putAll(10);
        side.close();
        side.newest(0).damageIn(side.files);
        long ceiling = Disks.manifest(side.files).segmentIdCeiling();
        Disks.copy(earlier, side.files, "MANIFEST");
        Disks.editManifest(side.files, manifest -> manifest.withSegmentIdCeiling(ceiling));
        assertEquals("MANIFEST", RecoveryDrill.refusal(run, side, side.files).file());
    }
}
