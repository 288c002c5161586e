package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.StoreInternals;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.repair.SimulatedRepair;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Updates one checkpoint again and again while things go wrong, and restores it. */
final class CheckpointDrill {

    private static final int KEYS = 24;
    private static final int UPDATES = 8;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private SimulatedDirectory target = new SimulatedDirectory();

    /** The versions in the checkpoint, or null while there is none. */
    private long @Nullable [] saved;

    private CheckpointDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            side.blobs = !dice.oneIn(3);
            side.drops = dice.oneIn(3);
            side.settings = side.settings.withImageKeys(dice.oneIn(6) ? 2 : side.settings.imageKeys());
            side.open();
            CheckpointDrill drill = new CheckpointDrill(run, dice, side);
            for (int i = 0; i < UPDATES; i++) {
                side.work(dice.upTo(30));
                if (dice.oneIn(4)) {
                    side.store().merge();
                }
                run.ledger.make(Check.CHECKPOINT_UPDATE, () -> {
                    dice.<Runnable>of(
                                    drill::fail,
                                    drill::crash,
                                    drill::damageBoth,
                                    drill::damageUnnoticed,
                                    drill::damageDropped,
                                    drill::closeMeanwhile,
                                    drill::useWrongDirectory,
                                    () -> {})
                            .run();
                    drill.update();
                });
            }
            run.ledger.make(Check.CHECKPOINT_UPDATE, drill::restore);
        }
    }

    private CheckpointOptions anyOptions() {
        return CheckpointOptions.defaults().verify(dice.oneIn(2)).link(dice.oneIn(2));
    }

    private static List<String> dataFiles(SimulatedDirectory files) {
        return Disks.list(files, "").stream()
                .filter(name -> name.matches(".*[.](seg|blob|hint|table|tmp)"))
                .toList();
    }

    private void update() {
        if (dice.oneIn(2)) {
            run.idle(Duration.ofSeconds(2)); // for the hints
        }
        CheckpointOptions options = anyOptions();
        List<String> hints = Disks.list(side.files, ".hint");
        run.log("update the drill's checkpoint, " + options);
        long began = run.millis();
        CheckpointReport report = side.checkpoint(run.host.access(target), options);
        saved = side.versions.clone();
        SimulatedDirectory durable = target.afterCrash(CrashState.syncedOnly());
        side.assertHolds(durable, side.versions);
        assertEquals(
                report.files().stream()
                        .map(CheckpointFile::name)
                        .filter(name -> !name.equals("MANIFEST"))
                        .sorted()
                        .toList(),
                dataFiles(target));
        assertTrue(durable.has("CHECKPOINT") && !durable.has("CHECKPOINT.tmp"), "the markers");
        assertEquals(side.liveBlobs(target).size(), report.blobs(), side.drops ? report.blobs() : 0);
        assertNull(report.preserved());
        assertEquals(
                Disks.manifest(target).segments().stream()
                                .mapToLong(ListedSegment::length)
                                .sum()
                        + Disks.list(target, ".blob").stream()
                                .mapToLong(name -> Disks.read(target, name).length)
                                .sum(),
                report.bytes());
        assertFalse(
                report.duration().isNegative() || report.duration().toMillis() > run.millis() - began + 1,
                report::toString);
        for (String name : dataFiles(target)) {
            assertTrue(options.link() || !run.hardware.isLink(target, name, side.files), () -> name + " is a link");
            String hint = DamagedFiles.hint(name);
            assertTrue(!hints.contains(hint) || !side.files.has(hint) || target.has(hint), () -> hint + " is missing");
        }
        if (dice.oneIn(3)) {
            CheckpointReport second = side.checkpoint(run.host.access(target), options);
            assertTrue(
                    side.drops || (second.kept() == report.segments() + report.blobs() && second.bytesCopied() == 0));
        }
    }

    /** A failed update leaves the earlier checkpoint without the new segments, and a failed first one nothing. */
    private void fail() {
        List<String> before = Disks.list(target, ".seg");
        int call = dice.upTo(30);
        run.log("the checkpoint's disk fails write " + call);
        target.failAt(call, Fault.EIO.on(Fault.Call.WRITE));
        try {
            side.checkpoint(run.host.access(target), anyOptions());
            saved = side.versions.clone();
            target.heal();
        } catch (StoreIOException e) {
            target.heal();
            assertEquals(before, Disks.list(target, ".seg"));
            if (saved == null) {
                assertEquals(List.of(), dataFiles(target));
                assertFalse(target.has("CHECKPOINT"));
            } else {
                side.assertHolds(target, saved);
            }
        }
    }

    /** What an interrupted checkpoint leaves is an intact state, or is refused. It never looks like an empty store. */
    private void crash() {
        ProcessDirectory process = run.host.access(target);
        process.dieSoon(dice, 100);
        run.log("interrupt the update");
        try {
            side.checkpoint(process, anyOptions());
        } catch (StoreIOException e) {
            assertTrue(process.isDead(), e::toString);
        }
        target = target.afterCrash(Disks.anyCrash(target, dice));
        SimulatedDirectory copy = Disks.copy(target);
        if (copy.has("MANIFEST")) {
            try (Stave store = side.open(copy)) {
                long[] found = IntStream.range(0, KEYS)
                        .mapToLong(key -> side.read(store, key))
                        .toArray();
                assertTrue(Arrays.equals(found, side.versions) || Arrays.equals(found, saved), "a mix of two states");
                assertEquals(List.of(), store.health().problems());
                saved = found;
            }
            assertFalse(copy.has("CHECKPOINT") || copy.has("CHECKPOINT.tmp"), "a store has a marker");
        } else if (!Disks.list(copy, ".seg").isEmpty()) {
            assertNull(saved, "the MANIFEST is gone");
            assertThrows(CorruptionException.class, () -> side.open(copy).close());
            assertThrows(CorruptionException.class, () -> SimulatedRepair.plan(run.host.access(copy)));
        }
    }

    /** Only a verifying update finds damage in the copy of a file that the store has reported, and replaces it. */
    private void damageBoth() {
        int key = side.anyKey();
        byte[] value = Keys.value(dice.below(1 << 30), dice.of(100, BLOB_LENGTH));
        side.put(key, value, WriteOptions.defaults());
        update();
        run.idle(Duration.ofSeconds(2));
        String file = holder(value);
        int offset = Disks.indexOf(side.files, file, value);
        run.log("damage " + file + " in the store and its checkpoint");
        side.files.flip(file, offset);
        target.flip(file, offset);
        assertThrows(CorruptionException.class, () -> side.read(side.store(), key));
        Map<String, ByteBuffer> before = Disks.contents(target);
        CorruptionException refusal = assertThrows(
                CorruptionException.class,
                () -> side.checkpoint(run.host.access(target), anyOptions().verify(true)));
        assertEquals(file, refusal.file());
        assertTrue(refusal.getMessage().contains("put them again"), refusal::getMessage);
        assertEquals(before.get(file), Disks.contents(target).get(file));
        if (dice.oneIn(2)) {
            side.put(key, 100);
            side.checkpoint(run.host.access(target), anyOptions().verify(true));
        } else {
            run.log("put the intact file back");
            side.files.flip(file, offset);
            side.checkpoint(run.host.access(target), anyOptions().verify(true));
            side.reopen(); // verifies it
            run.idle(Duration.ofSeconds(3));
            assertEquals(List.of(), side.store().health().problems());
        }
        saved = side.versions.clone();
        side.assertHolds(target, saved);
    }

    /** A checkpoint that verifies finds damage that no read has met. */
    private void damageUnnoticed() {
        int key = side.anyKey();
        byte[] value = Keys.value(dice.below(1 << 30), dice.of(100, BLOB_LENGTH));
        side.put(key, value, WriteOptions.defaults());
        side.checkpoint();
        run.idle(Duration.ofSeconds(2));
        String file = holder(value);
        run.log("damage " + file);
        side.files.flip(file, Disks.indexOf(side.files, file, value));
        SimulatedDirectory fresh = new SimulatedDirectory();
        Runnable checkpoint = dice.oneIn(2)
                ? () -> side.checkpoint(run.host.access(fresh), anyOptions().verify(true))
                : () -> StoreInternals.serverCheckpoint(side.store(), run.host.access(fresh), true);
        assertEquals(
                file, assertThrows(CorruptionException.class, checkpoint::run).file());
        assertEquals(List.of(), dataFiles(fresh));
        assertTrue(side.store().health().describe().contains(file));
        side.put(key, 100);
        side.store().merge();
    }

    /** Damage in the value of a dropped key fails no checkpoint, even before the purge has reached that key. */
    private void damageDropped() {
        int key = side.anyKey();
        byte[] value = Keys.value(dice.below(1 << 30), dice.of(100, BLOB_LENGTH));
        side.put(key, value, WriteOptions.defaults());
        side.seal();
        String file = holder(value);
        run.log("damage " + file + ", and drop its key");
        side.files.flip(file, Disks.indexOf(side.files, file, value));
        side.drops = true;
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(key, key + 1);
            run.idle(Duration.ofMillis(100));
        }
        SimulatedDirectory fresh = new SimulatedDirectory();
        side.checkpoint(run.host.access(fresh), anyOptions().verify(true));
        side.assertHolds(fresh, side.versions);
        side.store().merge();
    }

    /** A close does not wait until a checkpoint has copied everything. */
    private void closeMeanwhile() {
        SimulatedDirectory fresh = new SimulatedDirectory();
        ProcessDirectory process = run.host.access(fresh);
        process.beforeSegmentSync =
                () -> run.scheduler.sleep(Duration.ofSeconds(10).toNanos());
        long[] state = side.versions.clone();
        run.log("close the store during a checkpoint");
        CompletableFuture<CheckpointReport> report = StoreInternals.checkpointAsync(
                side.store(), process, anyOptions().link(false));
        run.idle(Duration.ofSeconds(1));
        long before = run.millis();
        side.reopen();
        assertTrue(run.millis() - before < 15_000, "the close has waited for the checkpoint");
        try {
            Simulation.join(report);
            side.assertHolds(fresh, state);
        } catch (StoreClosedException e) {
            assertEquals(List.of(), dataFiles(fresh));
        }
    }

    private String holder(byte[] value) {
        return dataFiles(side.files).stream()
                .filter(name -> Disks.indexOf(side.files, name, value) >= 0)
                .findAny()
                .orElseThrow();
    }

    /** A directory with other data is refused, and left as it is. */
    private void useWrongDirectory() {
        SimulatedDirectory other = side.checkpoint();
        Class<? extends RuntimeException> refusal = IllegalArgumentException.class;
        switch (dice.below(4)) {
            case 0 -> side.open(other).close();
            case 1 -> {
                other = new SimulatedDirectory();
                side.open(other).close();
            }
            case 2 -> {
                other.flip("MANIFEST", 70);
                refusal = CorruptionException.class;
            }
            default -> {
                if (Disks.list(other, ".seg").isEmpty()) {
                    return;
                }
                Disks.delete(other, "MANIFEST");
                refusal = CorruptionException.class;
            }
        }
        Map<String, ByteBuffer> before = Disks.contents(other);
        ProcessDirectory process = run.host.access(other);
        assertThrows(refusal, () -> side.checkpoint(process, anyOptions()));
        assertEquals(before, Disks.contents(other));
        assertEquals(List.of(), process.held());
    }

    private void restore() {
        SimulatedDirectory restored = new SimulatedDirectory();
        SimulatedRestore.run(run.host.access(target), run.host.access(restored));
        assertThrows(IllegalArgumentException.class, () -> side.checkpoint(run.host.access(restored), anyOptions()));
        assertThrows(
                IllegalArgumentException.class,
                () -> SimulatedRestore.run(run.host.access(target), run.host.access(restored)));
        boolean hasImage = !Disks.list(target, ".table").isEmpty();
        try (Stave store = side.open(restored.afterCrash(CrashState.syncedOnly()))) {
            side.assertHolds(store, side.versions);
            assertEquals(hasImage, store.recoveryReport().keydirRestored());
            assertTrue(store.put(new byte[1], new byte[1]) > side.stats().lastVersion() - (side.drops ? KEYS : 0));
        }
    }
}
