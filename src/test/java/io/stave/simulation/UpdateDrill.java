package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.StoreInternals;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;

/**
 * The update of a checkpoint keeps its intact files, completes it, and never replaces it with something worse (I20).
 */
final class UpdateDrill {

    private static final int KEYS = 16;
    private static final CheckpointOptions QUICK =
            CheckpointOptions.defaults().verify(false).link(false);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private SimulatedDirectory target;
    private final long[] saved;

    private UpdateDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        side.open();
        side.putAll(400);
        side.put(0, BLOB_LENGTH);
        side.seal();
        this.target = side.checkpoint();
        this.saved = side.versions.clone();
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            UpdateDrill drill = new UpdateDrill(run, dice, side);
            run.ledger.make(
                    Check.CHECKPOINT_UPDATE,
                    run.inTurn(
                            dice,
                            drill::replaceBadCopy,
                            drill::replaceBlobOfFork,
                            drill::keepFromDamagedMerge,
                            drill::completeCaches,
                            drill::rollBack,
                            drill::loseManifest,
                            drill::queue,
                            drill::expiredBlob,
                            drill::preserveTwice,
                            drill::followRebuild,
                            drill::expireWhileClosed,
                            drill::knowDamage,
                            drill::loseBlob,
                            drill::unknownBlob,
                            drill::startDuringLoad,
                            drill::mendFirst,
                            drill::replaceDamagedBlob,
                            drill::misreadBlob,
                            drill::corruptCopy,
                            drill::readLittle));
        }
    }

    private CheckpointReport update(CheckpointOptions options) {
        return side.checkpoint(run.host.access(target), options);
    }

    private void assertRefusedAsDamaged(String file, CheckpointOptions options) {
        assertEquals(
                file,
                assertThrows(CorruptionException.class, () -> update(options)).file());
    }

    /** A short file is replaced, but only if the store's is intact, since most of the short one may be. */
    private void replaceBadCopy() {
        for (String suffix : List.of(".seg", ".blob")) {
            String name = Disks.list(target, suffix).get(0);
            byte[] whole = Disks.read(target, name);
            target.damage(name, Arrays.copyOf(whole, whole.length - 1));
            int live = whole.length / 2;
            side.files.flip(name, live);
            assertRefusedAsDamaged(name, QUICK);
            assertEquals(whole.length - 1, Disks.read(target, name).length);
            side.files.flip(name, live);
            assertEquals(1, update(QUICK).copied());
            assertArrayEquals(whole, Disks.read(target, name));
        }
    }

    /** Only its header tells this blob from the store's. It too is replaced only if the store's is intact. */
    private void replaceBlobOfFork() {
        side.close();
        byte[] value = side.value(BLOB_LENGTH);
        SimulatedDirectory ofFork;
        try (SideStore fork = side.fork()) {
            fork.put(1, value, WriteOptions.defaults());
            ofFork = fork.checkpoint();
        }
        side.open();
        side.put(1, value, WriteOptions.defaults());
        update(QUICK);
        String name = side.newest(1).blob();
        Disks.copy(ofFork, target, name);
        int live = Disks.read(side.files, name).length / 2;
        side.files.flip(name, live);
        assertRefusedAsDamaged(name, QUICK);
        assertArrayEquals(Disks.read(ofFork, name), Disks.read(target, name));
        side.files.flip(name, live);
        update(QUICK);
        assertArrayEquals(Disks.read(side.files, name), Disks.read(target, name));
    }

    /** The output of a merge is verified before it replaces intact records. New records are only on request. */
    private void keepFromDamagedMerge() {
        side.put(1, 10);
        side.put(KEYS - 1, 10);
        side.store().merge();
        run.idle(Duration.ofSeconds(2));
        Stored copy = side.newest(2);
        copy.damageIn(side.files);
        assertRefusedAsDamaged(copy.file(), QUICK);
        side.assertHolds(target, saved);

        side.put(2, 10);
        update(QUICK); // once the store has removed the damage
        side.assertHolds(target, side.versions);
    }

    /** It adds the hints and tables that are missing or outdated, and a verifying one leaves out a damaged hint. */
    private void completeCaches() {
        side.settings = side.settings.withImageKeys(2);
        side.reopen();
        for (int i = 0; i < 2; i++) {
            Disks.delete(target, Disks.list(target, ".hint").get(0));
            side.putAll(20);
            side.seal();
            run.idle(Duration.ofSeconds(30));
            update(QUICK.link(dice.oneIn(2)));
            for (String suffix : List.of(".hint", ".table")) {
                assertEquals(Disks.list(side.files, suffix), Disks.list(target, suffix));
                Disks.list(target, suffix)
                        .forEach(name ->
                                assertArrayEquals(Disks.read(side.files, name), Disks.read(target, name), name));
            }
        }
        String hint = Disks.list(side.files, ".hint").get(0);
        side.files.flip(hint, FileHeader.LENGTH + 10);
        target = new SimulatedDirectory();
        update(QUICK.verify(true));
        assertFalse(target.has(hint), "a damaged hint is copied");
    }

    /** A store that was rolled back is refused, whether it is behind the checkpoint or has gone another way. */
    private void rollBack() {
        side.close();
        SimulatedDirectory earlier = side.copy();
        side.open();
        side.putAll(50);
        update(QUICK);
        boolean hasHistory = run.either(dice); // those of release 0.8 have none, so a merge can hide the rollback
        Disks.editManifest(
                target,
                manifest -> hasHistory ? manifest : manifest.withHistory(io.stave.engine.format.manifest.History.NONE));
        Map<String, ByteBuffer> before = Disks.contents(target);
        side.close();
        side.files = earlier;
        side.open();
        for (int step = 0; step < (hasHistory ? 3 : 2); step++) {
            String message = assertThrows(IllegalArgumentException.class, () -> update(QUICK))
                    .getMessage();
            assertTrue(message.contains("rolled back"), message);
            assertEquals(before, Disks.contents(target));
            side.putAll(50);
            if (step == 1) {
                side.store().merge();
            }
        }
    }

    /** If an interrupted update also loses its MANIFEST, the advice of an open leads to a whole checkpoint. */
    private void loseManifest() {
        side.putAll(400);
        side.store().merge();
        SimulatedDirectory start = target;
        for (int i = 0; i < 12; i++) {
            target = Disks.copy(start);
            ProcessDirectory process = run.host.access(target);
            if (dice.oneIn(2)) {
                process.dieAfterCommit(1 + dice.below(5), dice.below(6));
            } else {
                process.dieAfter(dice.below(80));
            }
            try {
                side.checkpoint(process, QUICK);
            } catch (StoreIOException e) {
                assertTrue(process.isDead(), e::toString);
            }
            target = target.afterCrash(Disks.anyCrash(target, dice));
            boolean mixed = Disks.list(target, ".seg").size()
                    > Disks.manifest(target).segments().size();
            if (mixed && dice.oneIn(2)) {
                target.flip("MANIFEST", 70);
                assertTrue(new Repairer(run, side).refusal(target).contains("Copy its file"));
            }
            Disks.delete(target, "MANIFEST");
            String advice = RecoveryDrill.refusal(run, side, target).getMessage();
            assertTrue(!mixed || advice.contains("Copy its file CHECKPOINT.tmp"), advice);
            if (advice.contains("Copy its file")) {
                assertThrows(CorruptionException.class, () -> SimulatedRepair.plan(run.host.access(target)));
                target.damage("MANIFEST", Disks.read(target, "CHECKPOINT.tmp"));
                try (ReadOnlyStave copy = run.host.openReadOnly(target)) {
                    boolean isOld = copy.getEntry(side.keys.key(1)).version() == saved[1];
                    side.assertHolds(copy, isOld ? saved : side.versions);
                }
            }
        }
    }

    /** Updates that are started together are made in order, each with the state at its call. */
    private void queue() {
        ProcessDirectory process = run.host.access(target);
        process.beforeSegmentSync =
                () -> run.scheduler.sleep(Duration.ofSeconds(1).toNanos());
        List<CompletableFuture<CheckpointReport>> reports = new ArrayList<>();
        List<Long> versions = new ArrayList<>();
        for (int key = 1; key <= 4; key++) {
            versions.add(side.put(key, 10));
            reports.add(StoreInternals.checkpointAsync(side.store(), process, QUICK));
        }
        assertFalse(reports.get(0).isDone(), "the calls wait for the copies");
        assertEquals(
                versions,
                reports.stream()
                        .map(Simulation::join)
                        .map(CheckpointReport::version)
                        .toList());
        side.assertHolds(target, side.versions);
        side.putAll(10);
        side.store().merge();
        run.idle(Duration.ofSeconds(2));
        assertEquals(0, side.stats().space().pinnedBytes());
    }

    /** A checkpoint needs no file for a blob that has expired, but does for one that has yet to. */
    private void expiredBlob() {
        Instant now = Instant.ofEpochMilli(run.millis());
        side.put(1, side.value(600), WriteOptions.defaults().expiry(now.plusSeconds(100)));
        side.put(2, side.value(600), WriteOptions.defaults().expiry(now.plusSeconds(1_000)));
        update(QUICK);
        List<String> blobs = side.liveBlobs(target);
        run.scheduler.shiftClock(200_000);
        side.versions[1] = 0;
        Disks.delete(target, blobs.get(1));
        SimulatedDirectory restored = new SimulatedDirectory();
        SimulatedRestore.run(run.host.access(target), run.host.access(restored));
        side.assertHolds(restored, side.versions);

        Disks.delete(target, blobs.get(2));
        assertThrows(
                RuntimeException.class,
                () -> SimulatedRestore.run(run.host.access(target), run.host.access(new SimulatedDirectory())));
        update(QUICK);
        side.assertHolds(target, side.versions);
    }

    /** After each repair that loses a record, the checkpoint with its last copy is kept, next to the earlier ones. */
    private void preserveTwice() {
        List<long[]> states = new ArrayList<>();
        for (int key = 1; key <= 2; key++) {
            states.add(side.versions.clone());
            side.close();
            Stored victim = side.newest(key);
            victim.damageIn(side.files);
            new Repairer(run, side).repair(side.files);
            side.versions[key] = 0;
            side.open();
            assertNotNull(update(QUICK).preserved());
            run.assertWarned("so that is kept in");
        }
        List<SimulatedDirectory> preserved =
                target.afterCrash(CrashState.syncedOnly()).subdirectories();
        assertEquals(2, preserved.size());
        IntStream.range(0, 2).forEach(i -> side.assertHolds(preserved.get(i), states.get(i)));
    }

    /** Known damage fails an update, which has something to lose, but not a first checkpoint that verifies nothing. */
    private void knowDamage() {
        boolean dropped = run.either(dice);
        side.put(1, 400);
        side.seal();
        Stored victim = side.newest(1);
        victim.damageIn(side.files);
        assertThrows(CorruptionException.class, () -> side.read(side.store(), 1));
        try (Snapshot unused = side.store().snapshot()) {
            if (dropped) {
                side.drop(1, 2);
            }
            String message =
                    assertThrows(CorruptionException.class, () -> update(QUICK)).getMessage();
            assertEquals(dropped, message.contains("A dropped key counts"), message);
            side.assertHolds(target, saved);
            target = new SimulatedDirectory();
            update(QUICK);
        }
        assertTrue(target.has(victim.file()));
    }

    private void loseBlob() {
        String blob = side.newest(0).blob();
        Disks.delete(side.files, blob);
        target = new SimulatedDirectory();
        assertRefusedAsDamaged(blob, QUICK.link(dice.oneIn(2)));
    }

    /** The store does not know its blobs yet. Afterwards it saves the image again. */
    private void startDuringLoad() {
        side.settings = side.settings.withImageKeys(2);
        side.reopen();
        run.idle(Duration.ofSeconds(30));
        side.reopen();
        target = new SimulatedDirectory();
        update(QUICK);
        side.assertHolds(target, side.versions);
        assertDoesNotThrow(
                () -> ((CheckpointView.OpenStore) side.store()).views().open().close());
        IntStream.range(0, 3).forEach(i -> side.putAll(20));
        side.seal();
        run.idle(Duration.ofSeconds(30));
        assertTrue(
                Disks.list(target, ".table").stream()
                        .anyMatch(table -> !Arrays.equals(Disks.read(target, table), Disks.read(side.files, table))),
                "the image is held back");
    }

    /** Even one that verifies nothing has no file whose damage is known and dead (I23). */
    private void mendFirst() {
        Stored victim = side.newest(1);
        victim.damageIn(side.files);
        assertThrows(CorruptionException.class, () -> side.read(side.store(), 1));
        side.put(1, 10);
        target = new SimulatedDirectory();
        update(QUICK);
        assertFalse(target.has(victim.file()));
    }

    /** A restore and a repair read back what they have copied, since the new disk may be the bad one. */
    private void corruptCopy() {
        SimulatedDirectory restored = new SimulatedDirectory();
        assertThrows(
                CorruptionException.class, () -> SimulatedRestore.run(run.host.access(target), corrupting(restored)));
        side.close();
        side.newest(1).damageIn(side.files);
        assertThrows(
                CorruptionException.class,
                () -> new Repairer(run, side).repair(corrupting(side.files), side.files, target));
    }

    private ProcessDirectory corrupting(SimulatedDirectory files) {
        ProcessDirectory process = run.host.access(files);
        process.beforeSegmentSync = () -> Disks.list(files, ".seg.tmp").forEach(name -> files.flip(name, 200));
        return process;
    }

    /** A rebuild that has kept all files needs no preserved checkpoint, but new hints. */
    private void followRebuild() {
        side.close();
        Disks.delete(side.files, "MANIFEST");
        new Repairer(run, side).repair(side.files);
        side.open();
        assertNull(update(QUICK).preserved());
        assertEquals(Disks.list(side.files, ".hint"), Disks.list(target, ".hint"));
        Disks.list(target, ".hint")
                .forEach(name -> assertArrayEquals(Disks.read(side.files, name), Disks.read(target, name), name));
    }

    /** The file of the expired blob is gone, but the open has its key until the first sweep. */
    private void expireWhileClosed() {
        side.put(1, side.value(600), WriteOptions.defaults().timeToLive(Duration.ofMinutes(1)));
        side.close();
        Disks.delete(side.files, side.newest(1).blob());
        side.versions[1] = 0;
        side.open();
        run.scheduler.shiftClock(Duration.ofMinutes(2).toMillis());
        update(QUICK);
        side.assertHolds(target, side.versions);
    }

    /** The damaged value is overwritten during the copy, so the checkpoint starts again. */
    private void replaceDamagedBlob() {
        side.put(1, BLOB_LENGTH);
        side.files.flip(side.newest(1).blob(), BLOB_LENGTH);
        ProcessDirectory process = run.host.access(target);
        AtomicBoolean replaced = new AtomicBoolean();
        process.beforeSegmentSync = () -> {
            if (!replaced.getAndSet(true)) {
                side.put(1, 10);
            }
        };
        side.checkpoint(process, QUICK.verify(true));
        side.assertHolds(target, side.versions);
    }

    /** The copy that fails its verification is gone, since the next update would keep it without reading it. */
    private void misreadBlob() {
        side.put(1, BLOB_LENGTH);
        String blob = side.newest(1).blob();
        side.files.flip(blob, BLOB_LENGTH);
        assertRefusedAsDamaged(blob, QUICK.verify(true));
        assertFalse(target.has(blob), "the checkpoint keeps a corrupt copy");
        side.files.flip(blob, BLOB_LENGTH);
        update(QUICK);
        side.assertHolds(target, side.versions);
    }

    /** The open could not read its record, so the store does not know it. No copy may go without it (I20). */
    private void unknownBlob() {
        side.close();
        Stored record = side.newest(0);
        record.damageIn(side.files);
        side.open();
        run.idle(Duration.ofSeconds(2));
        record.damageIn(side.files);
        update(QUICK);
        side.assertHolds(target, side.versions);
        try (CheckpointView view =
                ((CheckpointView.OpenStore) side.store()).views().open()) {
            assertEquals(1, view.blobs(Set.of(record.file())).size());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * An update knows the live blobs without reading the records that it keeps. Only a read would find their damage.
     */
    private void readLittle() {
        side.put(0, BLOB_LENGTH);
        side.reopen();
        SimulatedDirectory files = side.checkpoint();
        Stored record = side.newest(1);
        record.damageIn(files);
        side.checkpoint(
                run.host.access(files), CheckpointOptions.defaults().link(false).verify(false));
        record.damageIn(files);
        side.assertHolds(files, side.versions);
    }
}
