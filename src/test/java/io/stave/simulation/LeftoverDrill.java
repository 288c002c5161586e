package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobUpload;
import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.MergeReport;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** An open deletes what a crash has left, also on a full disk. In doubt it keeps a file, and says so (I20). */
final class LeftoverDrill {

    private static final int KEYS = 12;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private LeftoverDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            LeftoverDrill drill = new LeftoverDrill(run, dice, side);
            side.open();
            side.putAll(300);
            run.ledger.make(
                    Check.EXACT_RECOVERY,
                    run.inTurn(
                            dice,
                            drill::unreadableReference,
                            drill::missingBlob,
                            drill::journals,
                            drill::foreignBlob,
                            drill::lostBlob,
                            drill::emptySegment,
                            drill::inputOfDamagedOutput,
                            drill::undeletedInput,
                            drill::fullDisk,
                            drill::segmentOfALaterCopy,
                            drill::mergedInheritance,
                            drill::unfinishedDrop));
        }
    }

    private String health() {
        run.idle(Duration.ofSeconds(5));
        return side.store().health().describe();
    }

    /** Any blob may be the one that the damaged record refers to, so neither the store nor its backups drop one. */
    private void unreadableReference() {
        side.put(0, BLOB_LENGTH);
        side.put(1, BLOB_LENGTH);
        SimulatedDirectory target = side.checkpoint();
        side.close();
        Stored record = side.newest(0);
        record.damageIn(side.files);
        side.open();
        assertTrue(health().contains(record.file()), this::health);
        assertTrue(side.files.has(record.blob()), "the blob is deleted");
        run.assertWarned("Skipping blob cleanup");
        side.checkpoint(run.host.access(target), CheckpointOptions.defaults().link(false));
        side.assertHolds(target, side.versions);
        record.damageIn(side.files);
        side.reopen();
        side.check();
    }

    /** It is reported at once, unless a drop has made it obsolete. */
    private void missingBlob() {
        side.put(0, BLOB_LENGTH);
        String blob = side.newest(0).blob();
        boolean dropped = run.either(dice);
        if (dropped) {
            side.drop(0, 1);
        }
        side.store().sync();
        side.kill();
        Disks.delete(side.files, blob);
        side.open();
        assertEquals(!dropped, health().contains(blob), this::health);
        assertEquals(dropped ? 0 : 1, side.stats().damage().blobs());
        side.put(0, 10);
        assertFalse(health().contains(blob), this::health);
    }

    /** The journal of a committed upload goes, as does a torn one with its blob. An unreadable one stays. */
    private void journals() {
        byte[] value = side.value(SideStore.BLOB_THRESHOLD);
        List<BlobUpload> uploads = IntStream.range(0, 3)
                .mapToObj(key -> side.store().beginUpload(side.keys.key(key)))
                .toList();
        uploads.forEach(upload -> upload.write(0, ByteBuffer.wrap(value)));
        List<String> journals = Disks.list(side.files, ".upload");
        byte[] committed = Disks.read(side.files, journals.get(0));
        side.wrote(0, uploads.get(0).commit(), value);
        side.kill();
        side.files.damage(journals.get(0), committed);
        side.files.damage(journals.get(1), new byte[10]);
        side.atOpen = process -> process.unreadable.add(journals.get(2));
        side.open();
        side.atOpen = process -> {};
        run.assertWarned(journals.get(2) + " cannot be read");
        side.delete(0);
        run.idle(Duration.ofSeconds(dice.of(0, 2)));
        side.store().sync();
        side.kill();
        assertEquals(journals.subList(2, 3), Disks.list(side.files.afterCrash(CrashState.syncedOnly()), ".upload"));
        side.open();
        side.wrote(2, side.store().resumeUpload(uploads.get(2).id()).commit(), value);
        side.check();
        assertEquals(side.liveBlobs(side.files), Disks.list(side.files, ".blob"));
    }

    /** The store's own unreferenced blob is deleted, but that of a copy may be the only one. */
    private void foreignBlob() {
        side.close();
        SimulatedDirectory copy = side.copy();
        try (Stave store = side.open(copy)) {
            store.put(new byte[1], new byte[BLOB_LENGTH]);
        }
        String foreign = Disks.list(copy, ".blob").get(0);
        side.open();
        side.putAll(400);
        side.store().openWriter(new byte[1]).write(ByteBuffer.allocate(4 * BLOB_LENGTH));
        side.kill();
        Disks.copy(copy, side.files, foreign);
        side.open();
        assertTrue(health().contains(foreign), this::health);
        assertEquals(List.of(foreign), Disks.list(side.files, ".blob"));
        run.assertWarned(foreign);
        Disks.delete(side.files, foreign);
        assertEquals(List.of(), side.store().health().problems());
    }

    /** A repair has given up its key, so a blob that turns up again is the only copy. */
    private void lostBlob() {
        side.put(0, BLOB_LENGTH);
        side.close();
        String blob = side.newest(0).blob();
        SimulatedDirectory before = side.copy();
        Disks.delete(side.files, blob);
        new Repairer(run, side).repair(side.files);
        side.open();
        side.delete(0); // as the command does after the repair
        side.close();
        Disks.copy(before, side.files, blob);
        side.open();
        assertTrue(health().contains(blob) && side.files.has(blob), this::health);
    }

    /** A close deletes the unused next segment without an fsync, so a power cut may bring it back. */
    private void emptySegment() {
        side.reopen();
        side.putBatch(0, 8, 300);
        side.put(0, 10);
        run.idle(Duration.ofSeconds(2));
        SimulatedDirectory before = side.copy();
        side.close();
        List<String> unused = Disks.list(before, ".seg").stream()
                .filter(name -> !side.files.has(name))
                .toList();
        assertEquals(1, unused.size());
        Disks.copy(before, side.files, unused.get(0));
        side.open();
        assertFalse(health().contains(".seg") || side.files.has(unused.get(0)), this::health);
    }

    /** After a clean close, a segment with records is never garbage, even under an id that the store has yet to use. */
    private void segmentOfALaterCopy() {
        side.close();
        SimulatedDirectory restored = new SimulatedDirectory();
        side.open();
        SimulatedRestore.run(run.host.access(side.checkpoint()), run.host.access(restored));
        for (int i = run.either(dice) ? 3 : 0;
                i > 0;
                i--) { // each crash skips ids, beyond those that the copy reserves
            side.put(0, 10);
            side.kill();
            side.open();
        }
        side.put(0, 10);
        MergeReport report = side.store().merge(List.of(side.newest(1).segmentId()));
        String output = SegmentNames.segment(report.outputs().get(0));
        side.close();
        side.open(restored).close();
        Disks.copy(side.files, restored, output);
        restored.damage(SegmentNames.segment(1 << 20), new byte[SegmentHeader.LENGTH + 100]);
        String renamed = SegmentNames.segment(1 << 21);
        restored.damage(
                renamed, Disks.read(restored, Disks.list(restored, ".seg").get(0)));
        try (Stave store = side.open(restored)) {
            assertTrue(store.health().describe().contains(output), store.health()::describe);
            IntStream.range(0, 30).forEach(i -> store.put(new byte[1], new byte[400]));
        }
        assertTrue(Disks.manifest(restored).isTidy(), "the close takes it for the store's own garbage");
        assertArrayEquals(Disks.read(side.files, output), Disks.read(restored, output));
        assertFalse(restored.has(SegmentNames.segment(1 << 20)), "a torn header stays");
        assertFalse(restored.has(renamed), "the copy of a listed segment stays");
    }

    /** Merges, and returns the directory from before. */
    private SimulatedDirectory merge() {
        side.put(0, 10);
        side.seal();
        SimulatedDirectory before = side.copy();
        side.store().merge();
        run.idle(Duration.ofSeconds(2));
        return before;
    }

    private List<String> putBack(SimulatedDirectory before) {
        List<String> inputs = Disks.list(before, ".seg").stream()
                .filter(name ->
                        !side.files.has(name) && side.records(before, name).size() > 5)
                .toList();
        inputs.forEach(name -> Disks.copy(before, side.files, name));
        return inputs;
    }

    /** After a crash, the input of a merge is garbage, unless its output is known to be damaged. */
    private void inputOfDamagedOutput() {
        SimulatedDirectory before = merge();
        int kind = run.inTurn(3, dice);
        boolean damaged = kind == 0;
        if (kind == 1) { // the damage is in later writes, of which no input has a copy
            side.put(1, 10);
            side.seal();
        }
        if (kind < 2) {
            side.newest(1).damageIn(side.files);
            assertThrows(CorruptionException.class, () -> side.read(side.store(), 1));
            run.idle(Duration.ofSeconds(5));
        }
        side.kill();
        List<String> inputs = putBack(before);
        side.open();
        assertEquals(damaged, side.files.has(inputs.get(0)), inputs::toString);
    }

    /** A close that leaves an input behind must not claim that the store has no garbage. */
    private void undeletedInput() {
        side.process().refusesToDelete = name -> name.endsWith(".seg");
        merge();
        run.assertWarned("could not be deleted");
        if (run.either(dice)) { // nor may that of the next process, which cannot delete it either
            side.kill();
            side.atOpen = process -> process.refusesToDelete = name -> name.endsWith(".seg");
            side.open();
            side.atOpen = process -> {};
        }
        side.reopen();
        assertEquals(List.of(), side.store().health().problems());
        side.close();
        assertEquals(
                Disks.manifest(side.files).segments().size(),
                Disks.list(side.files, ".seg").size());
    }

    /** There is no room for a MANIFEST until the leftovers or the keydir image are deleted. */
    private void fullDisk() {
        boolean hasImage = run.either(dice);
        side.settings = side.settings.withImageKeys(hasImage ? 2 : side.settings.imageKeys());
        side.reopen();
        SimulatedDirectory before = merge();
        run.idle(Duration.ofSeconds(20));
        side.kill();
        List<String> inputs = hasImage ? List.of() : putBack(before);
        Stream.of("OWNER", "STATS").forEach(name -> Disks.delete(side.files, name));
        Disks.manifest(side.files).segments().stream()
                .filter(segment -> !segment.isSealed())
                .map(segment -> SegmentNames.segment(segment.id()))
                .forEach(name ->
                        side.files.damage(name, Arrays.copyOf(Disks.read(side.files, name), SegmentHeader.LENGTH)));
        side.files.fillDisk();
        side.open();
        assertTrue(inputs.stream().noneMatch(side.files::has));
        side.check();
        side.files.capacity(Configuration.LARGE_VOLUME);
    }

    /**
     * A restored store has merged all that it has inherited. Those inputs are garbage, not newer files of its source.
     */
    private void mergedInheritance() {
        if (dice.oneIn(2)) { // then the restored store writes nothing at all
            IntStream.range(0, KEYS).forEach(side::delete);
        }
        SimulatedDirectory checkpoint = side.checkpoint();
        side.close();
        side.restore(checkpoint);
        side.open();
        IntStream.range(0, KEYS).forEach(side::delete);
        try (Snapshot unused = side.store().snapshot()) {
            side.store().merge();
            side.kill();
        }
        Disks.deleteIf(run.either(dice), side.files, "MERGED");
        side.open();
        side.check();
        assertEquals(List.of(), Disks.list(side.files, ".seg"));
    }

    /** Only the log has its record (I18). */
    private void unfinishedDrop() {
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 5);
            side.kill();
        }
        for (int open = 0; open < 2; open++) {
            side.reopen();
            side.check();
        }
    }
}
