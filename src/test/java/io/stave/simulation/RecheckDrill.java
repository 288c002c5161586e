package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.StoreFailedException;
import io.stave.engine.StoreInternals;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** The store checks its own file after a copy has failed, and retries what it cannot record or restore at once. */
final class RecheckDrill {

    private static final int KEYS = 10;
    private static final Duration SETTLE = Duration.ofSeconds(4);
    private static final CheckpointOptions COPY = CheckpointOptions.defaults().link(false);

    private final Simulation run;
    private final SideStore side;

    private RecheckDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            RecheckDrill drill = new RecheckDrill(run, side);
            side.open();
            side.putAll(450);
            side.put(0, BLOB_LENGTH);
            side.seal();
            run.ledger.make(
                    Check.DAMAGE_REPORTED,
                    run.inTurn(
                            dice,
                            drill::blameDestination,
                            drill::findDeadDamage,
                            drill::failToRecord,
                            drill::failToRestore,
                            drill::failFsyncOfRestore,
                            drill::closeDuringCheck));
        }
    }

    private static void assertContains(String text, String part) {
        assertTrue(text.contains(part), text);
    }

    private void assertHealthy() {
        assertEquals(List.of(), side.store().health().problems());
    }

    private String refusal(ProcessDirectory target) {
        return assertThrows(CorruptionException.class, () -> side.checkpoint(target, COPY))
                .getMessage();
    }

    /** Returns a destination that damages its copy of this file. */
    private ProcessDirectory corrupting(String file) {
        SimulatedDirectory files = new SimulatedDirectory();
        ProcessDirectory process = run.host.access(files);
        process.onOpen = name -> {
            if (name.equals(file) && files.has(name)) {
                files.flip(name, 200);
                process.onOpen = later -> {};
            }
        };
        return process;
    }

    /** The advice calls the store's file intact only after reading it. A bad destination marks no file of the store. */
    private void blameDestination() {
        String segment = side.newest(1).file();
        for (String file : List.of(segment, side.newest(0).blob())) {
            assertContains(refusal(corrupting(file)), "The store's own file is intact");
        }
        side.process().onOpen = name -> {
            if (runsOn("stave-damage")) {
                side.process().unreadable.add(name);
            }
        };
        String unknown = refusal(corrupting(segment));
        assertFalse(unknown.contains("intact"), unknown);
        side.process().onOpen = name -> {};
        side.process().unreadable.clear();

        SimulatedDirectory target = side.checkpoint();
        target.flip("MANIFEST", 70);
        String ofManifest = refusal(run.host.access(target));
        assertContains(ofManifest, "The damage is in the destination");
        assertFalse(ofManifest.contains("the store has removed"), ofManifest);

        side.put(1, 10);
        ((CheckpointView.OpenStore) side.store()).views().recheck(side.newest(1).file());
        assertHealthy();
    }

    /**
     * A checkpoint that finds dead damage starts again, unless its caller relies on the first point in time (I23). A
     * blob that is replaced while the store checks it is dead too.
     */
    private void findDeadDamage() {
        for (boolean async : List.of(true, false)) {
            Stored victim = side.newest(async ? 1 : 2);
            side.put(victim.record().first(), 10);
            victim.damageIn(side.files);
            if (async) {
                CompletableFuture<?> checkpoint =
                        StoreInternals.checkpointAsync(side.store(), run.host.access(new SimulatedDirectory()), COPY);
                assertContains(
                        assertThrows(CorruptionException.class, () -> Simulation.join(checkpoint))
                                .getMessage(),
                        "No live record is affected");
            }
            side.assertHolds(side.checkpoint(), side.versions);
            run.idle(SETTLE);
        }
        String blob = side.newest(0).blob();
        side.files.flip(blob, BLOB_LENGTH);
        side.process().onRead = name -> {
            if (name.equals(blob) && runsOn("stave-damage")) {
                side.process().onRead = later -> {};
                side.put(0, 10);
            }
        };
        run.warnings.clear();
        side.assertHolds(side.checkpoint(), side.versions);
        assertTrue(run.warnings.stream().noneMatch(warning -> warning.contains(blob)), run.warnings::toString);
        assertHealthy();
    }

    private void refuseManifest(boolean refuses) {
        side.process().refusesToCreate = name -> refuses && name.startsWith("MANIFEST") && runsOn("stave-damage");
    }

    /** A mark that could not be written is recorded by the close. One that could not be removed goes later. */
    private void failToRecord() {
        side.files.flip(side.newest(0).blob(), BLOB_LENGTH);
        refuseManifest(true);
        assertThrows(CorruptionException.class, () -> side.read(side.store(), 0));
        run.idle(SETTLE);
        side.close();
        assertEquals(1, Disks.manifest(side.files).damagedBlobs().size());

        side.open();
        side.put(1, 10);
        run.idle(SETTLE);
        refuseManifest(true);
        side.put(0, 10);
        run.idle(SETTLE);
        refuseManifest(false);
        run.idle(SETTLE);
        assertTrue(Disks.manifest(side.files).damagedBlobs().isEmpty(), "the mark stays");
        assertHealthy();
    }

    /** Health reports a deleted file that cannot be written again. The attempts pause, and end if the store stops. */
    private void failToRestore() {
        side.put(1, 10);
        run.idle(SETTLE);
        AtomicInteger attempts = new AtomicInteger();
        for (String file : List.of("MANIFEST", side.newest(2).file())) {
            attempts.set(0);
            side.process().refusesToCreate = name -> name.startsWith(file) && attempts.incrementAndGet() > 0;
            Disks.delete(side.files, file);
            run.idle(Duration.ofSeconds(15));
            assertTrue(attempts.get() >= 1 && attempts.get() <= 2, attempts + " attempts");
            assertContains(side.store().health().describe(), file);
        }
        side.failed = true;
        side.files.failFrom(1, Fault.EIO.on(Fault.Call.FORCE));
        assertThrows(StoreFailedException.class, () -> side.put(1, side.value(10), SideStore.SYNC));
        side.files.heal();
        run.idle(SETTLE);
        attempts.set(0);
        run.idle(Duration.ofSeconds(10));
        assertEquals(0, attempts.get());
    }

    /** It stops the store like any other (I8). Damage that a read finds afterwards changes no file. */
    private void failFsyncOfRestore() {
        Stored victim = side.newest(KEYS - 1);
        side.failed = true;
        side.files.failFrom(1, Fault.EIO.on(Fault.Call.FORCE));
        Disks.delete(side.files, side.newest(1).file());
        run.idle(Duration.ofSeconds(12));
        side.files.heal();
        assertFalse(side.store().health().writable(), side.store().health()::describe);
        victim.damageIn(side.files);
        byte[] manifest = Disks.read(side.files, "MANIFEST");
        assertThrows(CorruptionException.class, () -> side.read(side.store(), KEYS - 1));
        run.idle(SETTLE);
        assertArrayEquals(manifest, Disks.read(side.files, "MANIFEST"));
    }

    /** A close cancels the verification of a marked segment, which keeps its mark until the next open. */
    private void closeDuringCheck() {
        side.close();
        long id = side.newest(1).segmentId();
        Disks.editManifest(side.files, manifest -> manifest.withDamage(Set.of(id), List.of()));
        side.atOpen = process -> process.onOpen = name -> {
            if (runsOn("stave-damage")) {
                run.idle(SETTLE.multipliedBy(3));
            }
        };
        side.open();
        run.idle(SETTLE);
        side.close();
        assertTrue(Disks.manifest(side.files).segment(id).orElseThrow().damaged());
        side.atOpen = process -> {};
        side.open();
        run.idle(SETTLE);
        assertHealthy();
    }
}
