package io.stave.engine.repair;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.segments.MergedFile;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** A store that has lost its MANIFEST together with a segment, or with a part of one. */
class LostSegmentRebuildTest {

    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final SimulatedDirectory quarantine = new SimulatedDirectory();

    /** Simulated directories have no random numbers, so only the time of an open tells the epochs of forks apart. */
    private static Options openedAt(int millis) {
        return OPTIONS.clock(
                InstantSource.fixed(Instant.parse("2020-01-01T00:00:00Z").plusMillis(millis)));
    }

    private static void put(SimulatedDirectory files, int key) {
        try (Stave store = Engine.open(new SimulatedProcess(files), openedAt(key), INLINE)) {
            store.put(Keys.key(0), new byte[10]);
            store.put(Keys.key(key), Keys.value(key, 100));
        }
    }

    @Test
    void backupFromBeforeAMergeReplacesItsOverwrittenOutput() throws IOException {
        put(disk, 1);
        put(disk, 2);
        SimulatedDirectory backup = new SimulatedDirectory();
        String output;
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            StoreInternals.checkpoint(store, backup);
            output = SegmentNames.segment(store.merge().outputs().get(0));
        }
        disk.damage(output, Keys.value(3, disk.content(output).length));
        disk.delete(output.replace(".seg", ".hint"));
        disk.delete(ManifestFile.NAME);

        RepairPlan alone = SimulatedRepair.plan(disk);
        assertEquals(1, alone.rebuild().missingSegments());
        assertTrue(alone.hasLosses());

        SimulatedRepair.run(disk, quarantine, List.of(new Generation("backup", backup)), plan -> {});
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            assertArrayEquals(Keys.value(1, 100), store.get(Keys.key(1)));
        }
    }

    @Test
    void damagedBackupSuppliesTheNewestSegmentOfWhichNothingIsLeft() throws IOException {
        put(disk, 1);
        put(disk, 2);
        SimulatedDirectory backup = new SimulatedDirectory();
        String newest;
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            StoreInternals.checkpoint(store, backup);
            newest = store.stats().segments().get(1).fileName();
        }
        backup.flip(newest, 62);
        disk.delete(newest);
        disk.delete(newest.replace(".seg", ".hint"));
        disk.delete(ManifestFile.NAME);

        RepairPlan plan = SimulatedRepair.run(disk, quarantine, List.of(new Generation("backup", backup)), any -> {});

        assertEquals(1, plan.rebuild().missingSegments());
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            assertArrayEquals(Keys.value(2, 100), store.get(Keys.key(2)));
        }
    }

    @Test
    void backupOfAForkSuppliesNoHeader() throws IOException {
        put(disk, 1);
        SimulatedDirectory fork = disk.afterCrash(CrashState.everything());
        put(disk, 2);
        put(fork, 3);
        SimulatedDirectory backup = new SimulatedDirectory();
        String newest;
        try (Stave store = Engine.open(new SimulatedProcess(fork), OPTIONS, INLINE)) {
            StoreInternals.checkpoint(store, backup);
            newest = store.stats().segments().get(1).fileName();
        }
        disk.flip(newest, 20);
        disk.delete(ManifestFile.NAME);

        RepairPlan plan = SimulatedRepair.run(disk, quarantine, List.of(new Generation("backup", backup)), any -> {});

        assertEquals(List.of(), plan.copies());
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            assertArrayEquals(Keys.value(2, 100), store.get(Keys.key(2)));
        }
    }

    @Test
    void uncompressedInputReplacesAMissingCompressedOutput() throws IOException {
        byte[] value = new byte[1000];
        SimulatedDirectory checkpoint = new SimulatedDirectory();
        try (Stave store = Engine.open(new SimulatedDirectory(), OPTIONS, INLINE)) {
            store.put(Keys.key(1), value);
            StoreInternals.checkpoint(store, checkpoint);
            SimulatedRestore.run(checkpoint, disk);
        }
        byte[] input = disk.content(SegmentNames.segment(1));
        String output;
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS.compression(Compression.ZSTD), INLINE)) {
            output = SegmentNames.segment(store.merge().outputs().get(0));
            store.put(Keys.key(2), value);
        }
        disk.delete(output);
        disk.damage(SegmentNames.segment(1), input);

        SimulatedRepair.run(disk, quarantine);

        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            assertArrayEquals(value, store.get(Keys.key(1)));
        }
    }

    @Test
    void newestSegmentFromABackupCountsAsALoss() throws IOException {
        put(disk, 1);
        put(disk, 2);
        SimulatedDirectory backup = new SimulatedDirectory();
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            StoreInternals.checkpoint(store, backup);
        }
        put(disk, 3);
        disk.delete(ManifestFile.NAME);
        for (String name : disk.list()) {
            if (name.matches(".*[.](seg|hint)")
                    && !name.startsWith(SegmentNames.segment(1).substring(0, 16))) {
                disk.delete(name);
            }
        }

        RepairPlan plan = SimulatedRepair.run(disk, quarantine, List.of(new Generation("backup", backup)), any -> {});

        assertEquals(1, plan.copies().size());
        assertTrue(plan.rebuild().endsAtBackup() && plan.hasLosses());
    }

    @Test
    void newestSegmentFromABackupCountsAsALossEvenIfItsHintIsLeft() throws IOException {
        put(disk, 1);
        put(disk, 2);
        SimulatedDirectory backup = new SimulatedDirectory();
        String newest;
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            newest = store.stats().segments().get(1).fileName();
            StoreInternals.checkpoint(store, backup);
        }
        disk.delete(ManifestFile.NAME);
        disk.delete(newest);

        RepairPlan plan = SimulatedRepair.run(disk, quarantine, List.of(new Generation("backup", backup)), any -> {});

        assertEquals(1, plan.copies().size());
        assertTrue(plan.rebuild().endsAtBackup() && plan.hasLosses());
    }

    @Test
    void lostLastRecordThatTheHintNamesIsNoMissingSegment() throws IOException {
        put(disk, 1);
        put(disk, 2);
        String first = SegmentNames.segment(1);
        disk.damage(first, Arrays.copyOf(disk.content(first), 150));
        disk.delete(ManifestFile.NAME);

        RepairPlan plan = SimulatedRepair.run(disk, quarantine);

        assertEquals(1, plan.losses().keys());
        assertEquals(0, plan.rebuild().missingSegments());
    }

    @Test
    void hintOfAMissingInheritedSegmentIsKept() throws IOException {
        SimulatedDirectory origin = new SimulatedDirectory();
        put(origin, 1);
        try (Stave store = Engine.open(new SimulatedProcess(origin), OPTIONS, INLINE)) {
            StoreInternals.checkpoint(store, disk);
        }
        put(disk, 2);
        byte[] hint = disk.content(HintFile.name(1));
        disk.delete(SegmentNames.segment(1));
        disk.delete(ManifestFile.NAME);

        SimulatedRepair.run(disk, quarantine);

        assertArrayEquals(hint, quarantine.content(HintFile.name(1)));
    }

    /** The hint names all lost keys, but no drop. */
    @Test
    void dropThatIsDamagedInBothCopiesComesFromTheManifestOfTheBackup() throws IOException {
        SimulatedDirectory running = new SimulatedDirectory();
        SimulatedDirectory backup = new SimulatedDirectory();
        SimulatedDirectory damaged;
        try (Stave store = Engine.open(running, Options.defaults().mergePolicy(MergePolicy.manual()), INLINE)) {
            store.put(Keys.key(1), Keys.value(1, 100));
            store.dropPrefix(Keys.key(1));
            store.put(Keys.key(2), Keys.value(2, 100));
            StoreInternals.checkpoint(store, backup);
            damaged = running.afterCrash(CrashState.everything());
        }
        backup = backup.afterCrash(CrashState.everything());
        Drop drop = ManifestFile.read(backup).unfinishedDrops().get(0);
        for (SimulatedDirectory copy : List.of(damaged, backup)) {
            copy.flip(SegmentNames.segment(drop.segmentId()), (int) drop.offset());
        }
        damaged.delete(ManifestFile.NAME);

        SimulatedRepair.run(damaged, new SimulatedDirectory(), List.of(new Generation("1", backup)), plan -> {});

        try (Stave store = Engine.open(damaged, Options.defaults(), INLINE)) {
            assertEquals(Set.of(2), Keys.contents(store).keySet());
        }
    }

    @Test
    void segmentWithinTheRangeOfAnOutputComesFromTheBackupWithoutMerged() throws IOException {
        SimulatedDirectory running = new SimulatedDirectory();
        SimulatedDirectory backup = new SimulatedDirectory();
        SimulatedDirectory damaged;
        try (Stave store = Engine.open(running, Options.defaults().mergePolicy(MergePolicy.manual()), INLINE)) {
            for (int key = 0; key < 3; key++) {
                store.put(Keys.key(key), Keys.value(key, 100));
                StoreInternals.checkpoint(store, backup = new SimulatedDirectory());
            }
            List<Long> ids =
                    store.stats().segments().stream().map(SegmentStats::id).toList();
            store.merge(List.of(ids.get(0), ids.get(2)));
            damaged = running.afterCrash(CrashState.everything());
            assertTrue(damaged.delete(SegmentNames.segment(ids.get(1))));
            assertTrue(damaged.delete(HintFile.name(ids.get(1))));
        }
        damaged.delete(ManifestFile.NAME);
        damaged.delete(MergedFile.NAME);

        SimulatedRepair.run(
                damaged,
                new SimulatedDirectory(),
                List.of(new Generation("1", backup.afterCrash(CrashState.everything()))),
                plan -> {});

        try (Stave store = Engine.open(damaged, Options.defaults(), INLINE)) {
            assertEquals(Set.of(0, 1, 2), Keys.contents(store).keySet());
        }
    }

    /** The other output has a record of the input, so that input counts as merged. */
    @Test
    void recordsOfAnUnreadableOutputComeFromTheBackupWithoutMerged() throws IOException {
        SimulatedDirectory running = new SimulatedDirectory();
        SimulatedDirectory backup = new SimulatedDirectory();
        Options options = Options.defaults().mergePolicy(MergePolicy.manual()).segmentLength(4096);
        long output;
        try (Stave store = Engine.open(running, options, INLINE)) {
            store.put(Keys.key(0), Keys.value(0, 600));
            for (int key = 0; key < 11; key++) {
                store.put(Keys.key(key), Keys.value(key, 600));
            }
            StoreInternals.checkpoint(store, backup);
            output = store.merge(List.of(1L, 2L)).outputs().get(0);
        }
        SimulatedDirectory damaged = running.afterCrash(CrashState.everything());
        String name = SegmentNames.segment(output);
        damaged.damage(name, Arrays.copyOf(damaged.content(name), 200));
        for (String lost : List.of(HintFile.name(output), ManifestFile.NAME, MergedFile.NAME)) {
            assertTrue(damaged.delete(lost));
        }

        SimulatedRepair.run(
                damaged,
                new SimulatedDirectory(),
                List.of(new Generation("1", backup.afterCrash(CrashState.everything()))),
                plan -> {});

        try (Stave store = Engine.open(damaged, options, INLINE)) {
            assertEquals(11, Keys.contents(store).size());
        }
    }

    /** The backup is of a restored store that has written nothing, so only the segment's header ties it to this one. */
    @Test
    void damageThatLooksTornIsMendedFromACopyOfTheSegment() throws IOException {
        SimulatedDirectory checkpoint = new SimulatedDirectory();
        try (Stave store =
                Engine.open(new SimulatedDirectory(), Options.defaults().durability(Durability.OS), INLINE)) {
            for (int key = 0; key < 3; key++) {
                store.put(Keys.key(key), Keys.value(key, 100));
            }
            StoreInternals.checkpoint(store, checkpoint);
        }
        SimulatedDirectory damaged = checkpoint.afterCrash(CrashState.everything());
        SimulatedDirectory backup = new SimulatedDirectory();
        try (Stave store = Engine.open(checkpoint.afterCrash(CrashState.everything()), Options.defaults(), INLINE)) {
            StoreInternals.checkpoint(store, backup);
        }
        damaged.flip(SegmentNames.segment(1), 300);
        assertTrue(damaged.delete(HintFile.name(1)) && damaged.delete(ManifestFile.NAME));

        SimulatedRepair.run(
                damaged,
                new SimulatedDirectory(),
                List.of(new Generation("1", backup.afterCrash(CrashState.everything()))),
                plan -> {});

        try (Stave store = Engine.open(damaged, Options.defaults(), INLINE)) {
            assertEquals(Set.of(0, 1, 2), Keys.contents(store).keySet());
        }
    }

    /** The merge has replaced the log, whose nonces would show the fork. */
    @Test
    void staleManifestShowsThatABackupIsOfAFork() throws IOException {
        SimulatedDirectory base = afterPut(new SimulatedDirectory(), 0);
        SimulatedDirectory disk = afterPut(base, 1);
        byte[] stale = disk.content(ManifestFile.NAME);
        SimulatedDirectory backup = new SimulatedDirectory();
        try (Stave fork = Engine.open(afterPut(afterPut(afterPut(base, 2), 3), 4), Options.defaults(), INLINE)) {
            StoreInternals.checkpoint(fork, backup);
        }
        try (Stave store = Engine.open(disk, Options.defaults(), INLINE)) {
            store.merge(store.stats().segments().stream().map(SegmentStats::id).toList());
        }
        SimulatedDirectory damaged = disk.afterCrash(CrashState.everything());
        damaged.damage(ManifestFile.NAME, stale);
        assertTrue(damaged.delete(MergedFile.NAME));

        SimulatedRepair.run(
                damaged,
                new SimulatedDirectory(),
                List.of(new Generation("1", backup.afterCrash(CrashState.everything()))),
                plan -> {});

        try (Stave store = Engine.open(damaged, Options.defaults(), INLINE)) {
            assertEquals(Set.of(0, 1), Keys.contents(store).keySet());
        }
    }

    private static SimulatedDirectory afterPut(SimulatedDirectory before, int key) {
        SimulatedDirectory disk = before.afterCrash(CrashState.everything());
        try (Stave store = Engine.open(disk, openedAt(key), INLINE)) {
            store.put(Keys.key(key), Keys.value(key, 100));
        }
        return disk.afterCrash(CrashState.everything());
    }
}
