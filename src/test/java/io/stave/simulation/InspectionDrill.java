package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.StoreClosedException;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.backup.RecordChecks;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.SavedTable;
import io.stave.engine.repair.ImageInspection;
import io.stave.engine.repair.Repair;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** What looks at the files of a store from outside reports their true state, also while the store changes them. */
final class InspectionDrill {

    private static final int KEYS = 24;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Repairer repairer;

    private InspectionDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            InspectionDrill drill = new InspectionDrill(run, dice, side);

            run.ledger.make(
                    Check.READ_ONLY_REPORTS,
                    run.inTurn(
                            dice,
                            drill::dryRunDuringWrites,
                            drill::dryRunOfDamage,
                            drill::image,
                            drill::imageDuringMerge,
                            drill::identities,
                            drill::recordChecks,
                            drill::view,
                            drill::versionOfView,
                            drill::dryRunOfPassingDamage,
                            drill::dryRunOfPassingBlobOrTable,
                            drill::deadDamage));
        }
    }

    /** Files that are merged or sealed during a dry run are not damaged. */
    private void dryRunDuringWrites() {
        side.open();
        for (int i = 0; i < 8; i++) {
            side.putAll(300);
            side.put(0, BLOB_LENGTH);
            AtomicInteger opens = new AtomicInteger(dice.below(60));
            ProcessDirectory process = run.host.access(side.files);
            process.onOpen = name -> {
                if (opens.getAndDecrement() == 0) {
                    side.putAll(10);
                    side.store().merge();
                    run.idle(Duration.ofSeconds(2));
                }
            };
            RepairPlan plan = repairer.dryRun(process);
            assertTrue(plan.isEmpty(), plan::toString);
        }
    }

    /** It lists what the repair then does. A missing hint is no damage. */
    private void dryRunOfDamage() {
        side.open();
        side.putAll(10);
        side.seal();
        side.stallSeals();
        IntStream.range(1, KEYS).forEach(key -> side.put(key, 300));
        side.store().sync();
        side.put(1, 10);
        side.kill();
        SimulatedDirectory files =
                side.copyWithout(DamagedFiles.hint(side.newest(0).file()));
        assertTrue(repairer.dryRun(files).isEmpty());
        side.newest(run.either(dice) ? 0 : 2).damageIn(files);
        repairer.repairAsForeseen(files);
    }

    /** The writer merges its active segment just before that is read, which says nothing about the tables. */
    private void imageDuringMerge() {
        openWithImage();
        side.putAll(10);
        run.idle(Duration.ofSeconds(30)); // until the tables have these writes
        String active = side.newest(0).file();
        ProcessDirectory process = run.host.access(side.files);
        process.onOpen = name -> {
            if (name.equals(active) && side.files.has(active)) {
                side.put(0, 10);
                side.store().merge();
                run.idle(Duration.ofSeconds(1));
            }
        };
        ImageInspection inspection = inspectImage(process);
        assertEquals(Map.of(), inspection.unusable());
        assertTrue(inspection.usable() > 0);
    }

    private ImageInspection inspectImage() {
        return inspectImage(run.host.access(side.files));
    }

    private ImageInspection inspectImage(ProcessDirectory process) {
        try {
            ImageInspection inspection = ImageInspection.of(process);
            assertEquals(List.of(), process.held());
            return inspection;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void openWithImage() {
        side.settings = side.settings.withImageKeys(2);
        side.open();
        side.putAll(10);
        side.put(0, BLOB_LENGTH);
        side.seal();
        run.idle(Duration.ofSeconds(30));
    }

    /** It counts the records that an open would replay, and reads every block. */
    private void image() {
        openWithImage();
        side.close();
        List<String> tables = Disks.list(side.files, ".table");
        long bytes = tables.stream()
                .mapToLong(name -> Disks.read(side.files, name).length)
                .sum();
        assertEquals(new ImageInspection(tables.size(), bytes, 0, Map.of()), inspectImage());
        SimulatedDirectory saved = side.copy();
        side.open();
        side.putBatch(1, 11, 10);
        side.seal();
        side.putBatch(1, 8, 10);
        side.kill();
        Disks.list(saved, ".table").forEach(table -> Disks.copy(saved, side.files, table));
        assertEquals(17, inspectImage().recordsBehind());
        String table = dice.among(Disks.list(saved, ".table").stream()
                .filter(name -> Disks.read(saved, name).length > SavedTable.BLOCK_LENGTH)
                .toList());
        side.files.flip(table, SavedTable.BLOCK_LENGTH + 10);
        assertEquals(Set.of(table), inspectImage().unusable().keySet());
    }

    private Map<String, String> identitiesOfCheckpoint() {
        CheckpointOptions quick = CheckpointOptions.defaults().verify(false).link(false);
        return side.checkpoint(run.host.access(new SimulatedDirectory()), quick).files().stream()
                .collect(Collectors.toMap(CheckpointFile::name, CheckpointFile::identity));
    }

    /** Each part that tells two files of one name apart changes the identity. Those of older releases have no nonce. */
    private void identities() {
        openWithImage();
        Map<String, String> original = identitiesOfCheckpoint();
        String segment = side.newest(0).file();
        String hint = DamagedFiles.hint(segment);
        String blob = side.newest(0).blob();
        String table = Disks.list(side.files, ".table").get(0);
        int indexEnd =
                (int) HintFile.indexEnd(SegmentRecord.content(side.files, hint), Disks.read(side.files, hint).length);
        assertChanges(original, segment, FileHeader.LENGTH - 1, segment, hint);
        assertChanges(original, hint, FileHeader.LENGTH - 1, hint);
        assertChanges(original, hint, indexEnd - 1, hint);
        assertChanges(original, blob, FileHeader.LENGTH - 1, blob);
        assertChanges(original, table, 10, table);
        for (String name : List.of(hint, blob, table)) {
            assertChanges(original, name, Disks.read(side.files, name).length - 1, name);
        }
    }

    private void assertChanges(Map<String, String> original, String file, int offset, String... expected) {
        side.files.flip(file, offset);
        Map<String, String> changed = identitiesOfCheckpoint();
        side.files.flip(file, offset);
        changed.entrySet()
                .removeIf(entry ->
                        entry.getKey().equals("MANIFEST") || entry.getValue().equals(original.get(entry.getKey())));
        assertEquals(Set.of(expected), changed.keySet(), "after a change of byte " + offset + " of " + file);
    }

    /** They find exactly the live blobs from the records, also behind dead damage that the MANIFEST knows. */
    private void recordChecks() {
        side.open();
        IntStream.of(0, 1, 2).forEach(key -> side.put(key, BLOB_LENGTH));
        Stored dead = side.newest(0);
        side.put(0, 10);
        side.put(2, BLOB_LENGTH);
        SimulatedDirectory files = side.checkpoint();
        if (run.either(dice)) {
            dead.damageIn(files);
            Disks.editManifest(files, manifest -> manifest.withDamage(Set.of(dead.segmentId()), List.of()));
        }
        List<String> live = Stream.of(1, 2).map(key -> side.newest(key).blob()).toList();
        assertEquals(live, blobChecks(files));
        for (String name : Disks.list(files, "")) {
            assertEquals(name.matches("MANIFEST|.*[.](seg|blob)"), RecordChecks.covers(name), name);
            assertEquals(live.contains(name), RecordChecks.isBlob(name), name);
        }
        Stream.of(dead.file(), live.get(0)).forEach(name -> assertHasHeader(files, name));

        files.damage(
                dead.file(),
                Arrays.copyOf(Disks.read(files, dead.file()), side.newest(2).end() - 1));
        assertEquals(List.of(), blobChecks(files), "the blobs of a truncated segment");
    }

    private static void assertHasHeader(SimulatedDirectory files, String name) {
        try (ReadableFile file = files.open(name)) {
            assertEquals(ByteBuffer.wrap(Disks.read(files, name), 0, FileHeader.LENGTH), RecordChecks.header(file));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<String> blobChecks(SimulatedDirectory files) {
        try (ReadableFile manifest = files.open("MANIFEST")) {
            return new RecordChecks(manifest)
                    .blobs(Set.copyOf(files.list()), check -> passes(check, files)).stream()
                            .map(RecordChecks.Check::name)
                            .sorted()
                            .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean passes(RecordChecks.Check check, SimulatedDirectory files) {
        try (ReadableFile file = files.open(check.name())) {
            boolean unused = check.scan().run(file);
            return true;
        } catch (CorruptionException e) {
            return false;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The view of a backup has the last version and the known damage, and ends with its store. */
    private void view() {
        openWithImage();
        Stored victim = side.newest(5);
        victim.damageIn(side.files);
        assertThrows(CorruptionException.class, () -> side.read(side.store(), 5));
        run.idle(Duration.ofSeconds(2));
        long last = side.put(6, 10);
        CheckpointView.Source own = ((CheckpointView.OpenStore) side.store()).views();
        try {
            for (CheckpointView.Source source : List.of(RunningStore.of(run.host.access(side.files)), own)) {
                try (CheckpointView view = source.open()) {
                    assertEquals(
                            List.of(last, List.of(victim.file()), side.files.path()),
                            List.of(view.version(), view.knownDamage(), view.path()));
                    assertFalse(view.exists("notes.txt"));
                }
            }
            side.put(7, 10);
            String log = side.newest(7).file();
            for (String lost : List.of("MANIFEST", log)) {
                assertEquals(
                        lost,
                        assertThrows(
                                        CorruptionException.class,
                                        () -> RunningStore.of(run.host.access(side.copyWithout(lost)))
                                                .open())
                                .file());
            }
            try (CheckpointView view = own.open();
                    ReadableFile file = view.open(log)) {
                Disks.delete(side.files, victim.file());
                try (ReadableFile lost = view.open(victim.file())) {
                    assertEquals(0, lost.length(), "a lost file, which a backup must find damaged");
                }
                side.store().close();
                assertThrows(StoreClosedException.class, () -> file.read(ByteBuffer.allocate(1), 0));
                assertThrows(StoreClosedException.class, () -> view.open(log));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** It is that of the last write, even if a merge has dropped its record, and also in the view of a checkpoint. */
    private void versionOfView() {
        side.open();
        side.putAll(10);
        side.delete(0);
        side.store().merge();
        long last = side.versions[KEYS - 1] + 1;
        SimulatedDirectory checkpoint = side.checkpoint();
        side.close();
        for (SimulatedDirectory files : List.of(side.files, checkpoint)) {
            ProcessDirectory process = run.host.access(files);
            try (CheckpointView view = RunningStore.of(process).open()) {
                assertEquals(last, view.version());
                assertEquals(Disks.manifest(files).origins(), view.origins());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            assertEquals(List.of(), process.held());
        }
    }

    /** Damage counts only if two inspections in a row find the same. */
    private void dryRunOfPassingDamage() {
        side.open();
        side.putAll(300);
        side.close();
        List<String> names =
                Disks.list(side.files, run.either(dice) ? ".seg" : ".hint").subList(0, 2);
        side.files.flip(names.get(0), 100);
        int[] opens = {0};
        ProcessDirectory process = run.host.access(side.files);
        process.onOpen = name -> opens[0] += name.equals("MANIFEST") ? 1 : 0;
        assertFalse(new Repairer(run, side).dryRun(process).isEmpty());
        int perInspection = opens[0] / 2;
        opens[0] = 0;
        process.onOpen = name -> {
            int count = name.equals("MANIFEST") ? ++opens[0] : 0;
            if (count == perInspection) {
                names.forEach(file -> side.files.flip(file, 100));
            } else if (count == 2 * perInspection) {
                side.files.flip(names.get(1), 100);
            }
        };
        assertTrue(new Repairer(run, side).dryRun(process).isEmpty());
        assertTrue(opens[0] > 2 * perInspection);
    }

    /** The same holds for a blob and for a table of the keydir image, which a writer replaces at any time. */
    private void dryRunOfPassingBlobOrTable() {
        openWithImage();
        side.close();
        SimulatedDirectory reference = side.copy();
        reference.flip(DamagedFiles.hint(side.newest(0).file()), 100);
        ProcessDirectory counted = run.host.access(reference);
        int[] opens = {0};
        counted.onOpen = opened -> opens[0] += opened.equals("MANIFEST") ? 1 : 0;
        assertFalse(repairer.dryRun(counted).isEmpty());
        for (String name :
                List.of(side.newest(0).blob(), Disks.list(side.files, ".table").get(0))) {
            SimulatedDirectory files = side.copy();
            files.flip(name, 10);
            ProcessDirectory process = run.host.access(files);
            AtomicInteger left = new AtomicInteger(opens[0] / 2); // until the end of the first inspection
            process.onOpen = opened -> {
                if (opened.equals("MANIFEST") && left.decrementAndGet() == 0) {
                    files.flip(name, 10);
                }
            };
            assertTrue(repairer.dryRun(process).isEmpty(), name);
        }
    }

    /** A backup may go on despite damage only if a hint shows that no live record is in it. */
    private void deadDamage() {
        side.open();
        side.putAll(300);
        Stored dead = side.newest(0);
        side.put(0, 10);
        side.close();
        Stored live = side.newest(15);
        SimulatedDirectory files = side.copy();
        Stream.of(dead, live).forEach(record -> record.damageIn(files));
        Set<String> names = Set.copyOf(Disks.list(files, ".seg"));
        try {
            assertEquals(Set.of(dead.file()), Repair.withOnlyDeadDamage(files, names));
            assertEquals(Set.of(), Repair.withOnlyDeadDamage(side.files, names), "no damage is located");
            Disks.delete(files, DamagedFiles.hint(dead.file()));
            assertEquals(Set.of(), Repair.withOnlyDeadDamage(files, names));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
