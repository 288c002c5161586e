package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Snapshot;
import io.stave.StoreFailedException;
import io.stave.WriteOptions;
import io.stave.backup.repository.DirectoryTarget;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoreBackup;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.common.ScrubSettings;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Another program deletes or replaces files of an open store, which restores them from memory (I1). */
final class DeletionDrill {

    private static final int KEYS = 60;
    private static final Duration CHECK = Duration.ofSeconds(15);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private DeletionDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            DeletionDrill drill = new DeletionDrill(run, dice, side);
            run.ledger.make(
                    Check.LOG_SEGMENTS,
                    run.inTurn(
                            dice,
                            drill::loseAll,
                            drill::loseDuringWork,
                            drill::loseWhileIdle,
                            drill::moveAwayAndBack,
                            drill::outgrowMapping,
                            drill::replaceDamagedSegment,
                            drill::lackSpace,
                            drill::atSizeLimit,
                            drill::failRestores,
                            drill::crashDuringRestore,
                            drill::loseBeforeCheckpoint,
                            drill::loseInputOfMerge,
                            drill::loseSegmentUnderTombstone,
                            drill::backUpDuringRestore,
                            drill::closeStoppedStore));
        }
    }

    private void fill() {
        side.open();
        side.putAll(200);
        side.seal();
    }

    private List<String> delete(List<String> names) {
        run.log("delete " + names);
        Disks.delete(side.files, names.toArray(String[]::new));
        return names;
    }

    private String deleteSegmentOf(int key) {
        return delete(List.of(side.newest(key).file())).get(0);
    }

    private String health() {
        return side.store().health().describe();
    }

    private void assertDurable() {
        side.assertHolds(side.files.afterCrash(CrashState.syncedOnly()), side.versions);
    }

    /** The sealed ones, the active one and their hints are back within seconds, or after the close. */
    private void loseAll() {
        fill();
        side.put(0, side.value(10), SideStore.SYNC);
        run.idle(Duration.ofSeconds(2));
        List<String> hints = delete(Disks.list(side.files, ".hint"));
        String first = delete(Disks.list(side.files, ".seg")).get(0);
        side.check();
        if (run.either(dice)) {
            side.close();
        } else {
            side.slowDownFsyncs(Duration.ofSeconds(1));
            run.idle(Duration.ofSeconds(2));
            assertTrue(health().contains(first) && health().contains("Do not stop this process"), this::health);
            side.slowDownFsyncs(Duration.ZERO);
            run.idle(CHECK);
            assertEquals(List.of(), side.store().health().problems());
            assertTrue(Disks.list(side.files, ".hint").containsAll(hints), "hints are missing");
            side.assertHolds(side.checkpoint(), side.versions);
        }
        assertDurable();
        run.assertWarned("restored from memory");
    }

    /** Reads, writes and merges go on, and a segment that a merge has replaced stays deleted. */
    private void loseDuringWork() {
        side.options = side.options.mergePolicy(MergePolicy.automatic());
        fill();
        side.slowDownFsyncs(Duration.ofMillis(dice.of(1, 300)));
        for (int round = 0; round < 12; round++) {
            side.work(10);
            List<String> sealed = Disks.list(side.files, ".seg").stream()
                    .filter(name -> Disks.isSealed(side.files, name))
                    .toList();
            if (!sealed.isEmpty()) {
                delete(List.of(dice.among(sealed)));
            }
            side.check();
            run.idle(Duration.ofMillis(dice.upTo(4_000)));
        }
        run.idle(Duration.ofMinutes(2));
        assertEquals(List.of(), side.store().health().problems());
        side.close();
        assertEquals(
                Disks.manifest(side.files).segments().size(),
                Disks.list(side.files, ".seg").size());
        assertDurable();
    }

    /** No write or close is needed for the MANIFEST, or for a next segment that it lists ahead of its use. */
    private void loseWhileIdle() {
        fill();
        if (run.either(dice)) {
            side.reopen();
            delete(List.of(ManifestFile.NAME));
            run.idle(CHECK);
            run.assertWarned("deleted or replaced the MANIFEST");
        } else {
            side.putBatch(0, 12, 200);
            side.put(0, side.value(10), SideStore.SYNC);
            run.idle(Duration.ofSeconds(2));
            delete(Disks.list(side.files, ".seg").stream()
                    .filter(name -> side.records(side.files, name).isEmpty())
                    .toList());
        }
        run.idle(CHECK);
        assertEquals(List.of(), side.store().health().problems());
        assertDurable();
    }

    /** A move to another file system makes copies. Some are outdated when they return, and writes go on. */
    private void moveAwayAndBack() {
        fill();
        side.work(dice.upTo(40));
        side.put(0, side.value(10), SideStore.SYNC);
        run.idle(Duration.ofSeconds(2));
        Map<String, byte[]> away = new TreeMap<>();
        Disks.list(side.files, ".seg").forEach(name -> away.put(name, Disks.read(side.files, name)));
        if (dice.oneIn(2)) {
            away.put(ManifestFile.NAME, Disks.read(side.files, ManifestFile.NAME));
        }
        delete(List.copyOf(away.keySet()));
        if (run.either(dice)) {
            side.work(5);
            run.idle(Duration.ofMillis(dice.upTo(4_000)));
        }
        run.log("move the files back");
        away.forEach((name, content) -> Disks.moveIn(side.files, name, content));
        side.work(dice.upTo(40));
        side.store().sync();
        run.idle(CHECK);
        assertEquals(List.of(), side.store().health().problems());
        side.check();
        assertDurable();
    }

    /** A longer mapping is made by name, which must neither fail a write nor map another file. */
    private void outgrowMapping() {
        side.options = side.options.segmentLength(16 << 20).blobThreshold(1 << 20);
        side.open();
        side.put(0, 10);
        String segment = deleteSegmentOf(0);
        if (run.either(dice)) {
            Disks.moveIn(side.files, segment, new byte[3 << 20]);
        }
        IntStream.range(1, 4).forEach(key -> side.put(key, new byte[450_000], SideStore.SYNC));
        side.check();
        run.idle(CHECK);
        assertDurable();
    }

    /** The store takes the operator's file if that is intact, and otherwise keeps it in the quarantine. */
    private void replaceDamagedSegment() {
        fill();
        String segment = side.newest(0).file();
        byte[] other = Disks.read(side.files, segment);
        side.newest(0).damageIn(side.files);
        assertThrows(CorruptionException.class, () -> side.read(side.store(), 0));
        byte[] own = Disks.read(side.files, segment);
        boolean isIntact = run.either(dice);
        if (!isIntact) {
            other[SegmentHeader.LENGTH + SegmentLink.LENGTH] ^= 1;
        }
        Disks.moveIn(side.files, segment, other);
        run.idle(CHECK);
        if (isIntact) {
            assertEquals(List.of(), side.store().health().problems());
            side.check();
            assertDurable();
        } else {
            assertFalse(health().contains("deleted"), this::health);
            assertArrayEquals(other, Disks.read(side.files.subdirectory(StoreFiles.QUARANTINE), segment));
            byte[] restored = Disks.read(side.files, segment);
            assertArrayEquals(Arrays.copyOf(own, restored.length), restored);
            run.assertWarned("has replaced " + segment);
            run.assertWarned("The other file is in quarantine/");
        }
    }

    /** Health warns until there is room for the copies. Reads then use them, which frees the deleted files. */
    private void lackSpace() {
        fill();
        side.putAll(500);
        side.seal();
        try (Snapshot snapshot = side.store().snapshot()) {
            List<String> segments = delete(Disks.list(side.files, ".seg").stream()
                    .filter(name -> Disks.isSealed(side.files, name))
                    .toList());
            AtomicInteger attempts = new AtomicInteger();
            side.process().refusesToCreate = name -> name.endsWith(".seg.tmp") && attempts.incrementAndGet() < 0;
            side.files.capacity(0);
            run.idle(CHECK);
            assertTrue(
                    health().contains("Do not stop this process") && health().contains("its copy needs"), this::health);
            assertTrue(health().contains(segments.get(0) + ", " + segments.get(1)), this::health);
            assertTrue(health().contains(segments.get(9) + " and " + (segments.size() - 10) + " more"), this::health);
            assertEquals(0, attempts.get(), "copies that cannot fit");
            side.files.capacity(Configuration.LARGE_VOLUME);
            run.idle(CHECK.multipliedBy(2));
            assertEquals(segments.size(), attempts.get());
            assertFalse(health().contains("deleted"), this::health);
            side.assertHolds(snapshot, side.versions);
        }
        assertDurable();
        side.newest(0).damageIn(side.files);
        assertThrows(CorruptionException.class, () -> side.read(side.store(), 0));
    }

    /** The size limit still counts a deleted file, so its copy needs no room. */
    private void atSizeLimit() {
        side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
        side.open();
        IntStream.range(0, 6).forEach(key -> side.put(key, new byte[450_000], WriteOptions.defaults()));
        side.options = side.options.maxDiskBytes(4 << 20);
        side.reopen();
        deleteSegmentOf(0);
        run.idle(CHECK);
        assertDurable();
    }

    /** A failed copy leaves no file. The mark that a scrub has set meanwhile goes with the restore. */
    private void failRestores() {
        side.options = side.options.scrubPeriod(Duration.ofSeconds(5));
        side.settings = side.settings.withScrub(new ScrubSettings(0, 16 << 10));
        fill();
        side.process().refusesToWrite = name -> name.endsWith(".seg.tmp");
        String segment = deleteSegmentOf(0);
        run.idle(Duration.ofSeconds(45));
        assertTrue(health().contains("Do not stop this process") && health().contains(segment), this::health);
        assertFalse(health().contains("are damaged") || health().contains(segment + " and "), this::health);
        String refusal =
                assertThrows(CorruptionException.class, side::checkpoint).getMessage();
        assertTrue(refusal.contains("Do not stop this process"), refusal);
        if (run.either(dice)) {
            assertEquals(
                    segment,
                    assertThrows(CorruptionException.class, side.engine()::close)
                            .file());
            assertEquals(List.of(), Disks.list(side.files, ".seg.tmp"));
        } else {
            side.process().refusesToWrite = name -> false;
            run.idle(CHECK.multipliedBy(2));
            assertEquals(List.of(), side.store().health().problems());
            assertDurable();
        }
    }

    /** A deleted segment of the log is restored before it is sealed, so a checkpoint has all its records. */
    private void loseBeforeCheckpoint() {
        side.open();
        side.putBatch(0, 5, 100);
        deleteSegmentOf(0);
        side.assertHolds(side.checkpoint(), side.versions);
        assertDurable();
    }

    /** A merge that meets a deleted or replaced segment does not blame the disk, and takes it as soon as it is back. */
    private void loseInputOfMerge() {
        side.options = side.options.mergePolicy(MergePolicy.automatic());
        fill();
        side.process().refusesToWrite = name -> name.endsWith(".seg.tmp");
        String segment = deleteSegmentOf(0);
        if (run.either(dice)) {
            Disks.moveIn(side.files, segment, new byte[SideStore.SEGMENT_LENGTH]);
        }
        IntStream.range(1, KEYS).forEach(key -> side.put(key, 200));
        run.idle(Duration.ofSeconds(5));
        assertFalse(health().contains("merging in the background"), this::health);
        assertEquals(0, side.stats().damage().found());
        side.process().refusesToWrite = name -> false;
        run.idle(CHECK);
        assertEquals(List.of(), side.store().health().problems());
        assertFalse(side.files.has(segment), "the restored segment is not merged");
        assertDurable();
    }

    /** Without a hint, the merge scans the file for the key of the tombstone. That must stay. */
    private void loseSegmentUnderTombstone() {
        fill();
        String segment = side.newest(0).file();
        side.delete(0);
        side.seal();
        long tombstone = side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.TOMBSTONE)
                .findAny()
                .orElseThrow()
                .segmentId();
        delete(List.of(segment, DamagedFiles.hint(segment)));
        Disks.moveIn(side.files, segment, new byte[SideStore.SEGMENT_LENGTH]);
        side.process().refusesToWrite = name -> name.startsWith(segment);
        side.store().merge(List.of(tombstone));
        assertEquals(0, side.stats().damage().found());
        side.process().refusesToWrite = name -> false;
        side.close();
        assertDurable();
    }

    /** A backup whose first attempt misses a segment does not report damage once that is back. */
    private void backUpDuringRestore() {
        fill();
        side.process().refusesToWrite = name -> name.endsWith(".seg.tmp");
        String segment = deleteSegmentOf(0);
        CheckpointView.Source own = ((CheckpointView.OpenStore) side.store()).views();
        CheckpointView.Source source = new CheckpointView.Source() {
            @Override
            public Path path() {
                return own.path();
            }

            @Override
            public CheckpointView open() throws IOException {
                return own.open();
            }

            @Override
            public boolean recheck(String file) {
                boolean cleared = own.recheck(file);
                side.process().refusesToWrite = name -> false;
                run.scheduler.await(() -> side.files.has(segment));
                return cleared;
            }
        };
        List<String> warnings = new ArrayList<>();
        try (Repository repository =
                Repository.open(new DirectoryTarget(new SimulatedTree().access(side.process())), "backups", true)) {
            StoreBackup.create(repository, source, Duration.ZERO, (done, total) -> {}, warnings::add);
        }
        assertEquals(List.of(), warnings);
    }

    /** A stopped store restores nothing, so its close names what is lost with it. */
    private void closeStoppedStore() {
        fill();
        side.process().lockLost = true;
        side.failed = true;
        assertThrows(StoreFailedException.class, () -> side.put(0, side.value(10), SideStore.SYNC));
        String segment = deleteSegmentOf(1);
        side.close();
        run.assertWarned("deleted or replaced " + segment + ", and the store has closed without restoring");
    }

    /** A power cut leaves the whole segment or none of it. */
    private void crashDuringRestore() {
        fill();
        String segment = deleteSegmentOf(0);
        run.scheduler.await(() -> side.files.has(segment));
        SimulatedDirectory files = side.files.afterCrash(Disks.anyCrash(side.files, dice));
        if (files.has(segment)) {
            side.assertHolds(files, side.versions);
        }
    }
}
