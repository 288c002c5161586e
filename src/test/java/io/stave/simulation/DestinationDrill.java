package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.engine.StoreInternals;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.SavedTable;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** What a checkpoint or a restore leaves in its destination: at each power cut, after a repair, and as links. */
final class DestinationDrill {

    private static final int KEYS = 10;
    private static final String UPDATE_MARKER = "CHECKPOINT.tmp";
    private static final CheckpointOptions QUICK =
            CheckpointOptions.defaults().verify(false).link(false);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private DestinationDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            DestinationDrill drill = new DestinationDrill(run, dice, side);
            side.open();
            side.putAll(450);
            side.put(0, BLOB_LENGTH);
            side.seal();
            run.ledger.make(
                    Check.CHECKPOINT_UPDATE,
                    run.inTurn(
                            dice,
                            drill::cutPowerInUpdate,
                            drill::cutPowerInRestore,
                            drill::interruptPreservation,
                            drill::skipUsedNumbers,
                            drill::linkOrCopy,
                            drill::identifyByChecksums,
                            drill::keepIntactCopies,
                            drill::keepLastRecord));
        }
    }

    private CheckpointReport update(SimulatedDirectory target, CheckpointOptions options) {
        ProcessDirectory process = run.host.access(target);
        CheckpointReport report = side.checkpoint(process, options);
        assertEquals(List.of(), process.held());
        return report;
    }

    /** After each rename and deletion, checks what a power cut leaves if it loses any one unsynced operation. */
    private ProcessDirectory watch(SimulatedDirectory target) {
        ProcessDirectory process = run.host.access(target);
        process.onNameChange = () -> {
            target.unsynced().forEach(lost -> assertRecoverable(target.afterCrash(CrashState.without(lost.index()))));
        };
        return process;
    }

    private static List<String> listed(SimulatedDirectory files) {
        return Disks.manifest(files).segments().stream()
                .map(segment -> SegmentNames.segment(segment.id()))
                .toList();
    }

    /** A MANIFEST has all its segments. If there are others too, the marker names one whole checkpoint. */
    private static void assertRecoverable(SimulatedDirectory files) {
        if (!files.has("MANIFEST")) {
            return;
        }
        List<String> present = Disks.list(files, ".seg");
        assertTrue(present.containsAll(listed(files)), "a listed segment is missing");
        if (present.size() > listed(files).size()) {
            assertTrue(files.has(UPDATE_MARKER), "nothing tells two checkpoints apart");
            files.damage("MANIFEST", Disks.read(files, UPDATE_MARKER));
            assertTrue(present.containsAll(listed(files)), "the marker lists a deleted segment");
        }
    }

    /** That also holds for the next update, if the process is killed just after it has installed the MANIFEST. */
    private void cutPowerInUpdate() {
        SimulatedDirectory target = new SimulatedDirectory();
        side.checkpoint(watch(target), QUICK);
        List<String> old = listed(target);
        side.putAll(450);
        side.store().merge();
        SimulatedDirectory killed = Disks.copy(target);
        side.checkpoint(watch(target), QUICK);

        ProcessDirectory process = run.host.access(killed);
        process.onNameChange = () -> {
            if (!listed(killed).equals(old)) {
                process.dieAfter(0);
            }
        };
        assertThrows(StoreIOException.class, () -> side.checkpoint(process, QUICK));
        SimulatedDirectory left = Disks.copy(killed);
        side.checkpoint(watch(left), QUICK);
        side.assertHolds(left, side.versions);
    }

    /** A restore durably makes a store, keeps the operator's files, and refuses a store that was not closed. */
    private void cutPowerInRestore() {
        SimulatedDirectory checkpoint = side.checkpoint();
        ProcessDirectory process = run.host.access(side.files);
        SimulatedTree backups = new SimulatedTree();
        BackupDrill.backUpAndRestore(run, process, backups);
        for (boolean fromCheckpoint : List.of(true, false)) {
            SimulatedDirectory restored = new SimulatedDirectory();
            restored.damage("notes.txt", new byte[1]);
            if (fromCheckpoint) {
                SimulatedRestore.run(run.host.access(checkpoint), watch(restored));
            } else {
                BackupDrill.backUpAndRestore(run, process, backups, watch(restored));
            }
            SimulatedDirectory durable = restored.afterCrash(CrashState.syncedOnly());
            assertTrue(durable.has("notes.txt") && !durable.has("CHECKPOINT"), Disks.list(durable, "")::toString);
            side.assertHolds(durable, side.versions);
        }
        side.put(1, 10);
        assertThrows(
                IllegalArgumentException.class,
                () -> SimulatedRestore.run(run.host.access(side.copy()), run.host.access(new SimulatedDirectory())));
    }

    private void loseRecord() {
        side.close();
        side.newest(1).damageIn(side.files);
        new Repairer(run, side).repair(side.files);
        side.versions[1] = 0;
        side.open();
    }

    private void assertPreserved(SimulatedDirectory target, int number, long[] state) {
        SimulatedDirectory durable = target.afterCrash(CrashState.syncedOnly());
        assertEquals(number, durable.subdirectories().size());
        SimulatedDirectory preserved = durable.subdirectory("before-repair-" + number);
        assertTrue(preserved.has("CHECKPOINT") && !preserved.has(UPDATE_MARKER), "the markers");
        side.assertHolds(preserved, state);
    }

    /** The next update completes the preserved checkpoint in the same subdirectory (I20). */
    private void interruptPreservation() {
        SimulatedDirectory earlier = side.checkpoint();
        long[] state = side.versions.clone();
        loseRecord();
        boolean complete = false;
        for (int calls = 1 + dice.below(4); !complete; calls += 4) {
            SimulatedDirectory target = Disks.copy(earlier);
            ProcessDirectory process = run.host.access(target);
            int last = calls;
            process.failsCall = () -> {
                if (!target.subdirectories().isEmpty()) {
                    process.dieAfter(last);
                }
                return false;
            };
            assertThrows(StoreIOException.class, () -> side.checkpoint(process, QUICK));
            complete = target.subdirectories().get(0).has("MANIFEST");
            assertNotNull(update(target, QUICK).preserved());
            assertPreserved(target, 1, state);
        }
    }

    /** It uses the next free number, and leaves a subdirectory alone even if that has no usable MANIFEST. */
    private void skipUsedNumbers() {
        SimulatedDirectory target = side.checkpoint();
        long[] state = side.versions.clone();
        target.subdirectory("before-repair-1").damage("MANIFEST", new byte[100]);
        Disks.addData(target, target.subdirectory("before-repair-2"));
        List<SimulatedDirectory> used = target.subdirectories();
        List<Map<String, ByteBuffer>> before =
                used.stream().map(Disks::contents).toList();
        loseRecord();
        assertNotNull(update(target, QUICK).preserved());
        assertPreserved(target, 3, state);
        assertEquals(before, used.stream().map(Disks::contents).toList());
    }

    /** Either all files are links or none is, including hints and tables. The report counts segments and blobs. */
    private void linkOrCopy() {
        side.settings = side.settings.withImageKeys(2);
        side.reopen();
        side.put(1, 10);
        side.reopen();
        for (boolean link : List.of(true, false)) {
            SimulatedDirectory target = new SimulatedDirectory();
            CheckpointReport report = link
                    ? StoreInternals.serverCheckpoint(side.store(), run.host.access(target), true)
                    : update(target, QUICK);
            int files = report.segments() + report.blobs();
            assertEquals(
                    link ? List.of(files, 0, 0L) : List.of(0, files, report.bytes()),
                    List.of(report.linked(), report.copied(), report.bytesCopied()));
            assertFalse(Disks.list(target, ".table").isEmpty(), "the image is missing");
            for (CheckpointFile file : report.files()) {
                String name = file.name();
                assertEquals(link && !name.equals("MANIFEST"), run.hardware.wasLinked(target, name), name);
            }
        }
    }

    private String identity(String name) {
        return update(new SimulatedDirectory(), QUICK.link(true)).files().stream()
                .filter(file -> file.name().equals(name))
                .findAny()
                .orElseThrow()
                .identity();
    }

    private boolean changesIdentity(String name, String original, int offset) {
        side.files.flip(name, offset);
        String identity = identity(name);
        side.files.flip(name, offset);
        return !identity.equals(original);
    }

    /**
     * An identity covers stored checksums, but no values. In a table from before 0.8, the last block does not cover the
     * others, so the checksum of each counts, in addition to the header and the last block.
     */
    private void identifyByChecksums() {
        String blob = side.newest(0).blob();
        String ofBlob = identity(blob);
        assertFalse(changesIdentity(blob, ofBlob, FileHeader.LENGTH + 100));
        byte[] content = Disks.read(side.files, blob);
        side.files.damage(blob, Arrays.copyOf(content, content.length + 100));
        assertEquals(ofBlob, identity(blob), "with unused bytes");

        String table = TableFile.name(0);
        int block = SavedTable.BLOCK_LENGTH;
        side.files.damage(table, new byte[140 * block]);
        String original = identity(table);
        for (int offset : List.of(10, 2 * block - 1, 128 * block - 1, 135 * block - 1, 140 * block - 100)) {
            assertTrue(changesIdentity(table, original, offset), "byte " + offset);
        }
    }

    /** An update verifies the output of a merge even if that has only the checkpoint's newest record (I20). */
    private void keepLastRecord() {
        side.put(1, 10);
        side.put(1, 10);
        SimulatedDirectory target = side.checkpoint();
        side.mergeSegmentsOf(1);
        run.idle(Duration.ofSeconds(2));
        side.newest(1).damageIn(side.files);
        assertThrows(CorruptionException.class, () -> update(target, QUICK));
        side.assertHolds(target, side.versions);
    }

    /** A link replaces a short copy. A damaged header in the store is no reason to give up an intact one (I20). */
    private void keepIntactCopies() {
        SimulatedDirectory target = side.checkpoint();
        String segment = side.newest(1).file();
        byte[] whole = Disks.read(target, segment);
        target.damage(segment, Arrays.copyOf(whole, whole.length - 1));
        assertEquals(1, update(target, QUICK.link(true)).linked());

        target = side.checkpoint();
        List.of(segment, side.newest(0).blob()).forEach(name -> side.files.flip(name, FileHeader.LENGTH - 1));
        assertEquals(0, update(target, QUICK).copied());
        side.assertHolds(target, side.versions);
    }
}
