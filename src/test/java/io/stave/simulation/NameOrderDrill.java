package io.stave.simulation;

import static io.stave.engine.io.Operation.Kind.CREATE;
import static io.stave.engine.io.Operation.Kind.DELETE;
import static io.stave.engine.io.Operation.Kind.FORCE_NAMES;
import static io.stave.engine.io.Operation.Kind.RENAME;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Operation;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * A power cut may keep any subset of the unsynced changes of a directory. So each change that another one depends on is
 * followed by an fsync of the directory, in the order that the table of crash points gives.
 */
final class NameOrderDrill {

    private static final int KEYS = 24;
    private static final String SEGMENT = ".*[.]seg";
    private static final Step INSTALL = new Step(RENAME, "MANIFEST[.]tmp");
    private static final Step NEW_SEGMENT = new Step(CREATE, SEGMENT);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    /** A kind of operation on the files whose names match a pattern. */
    private record Step(Operation.Kind kind, String names) {
        boolean matches(Operation operation) {
            return operation.kind() == kind && operation.name().matches(names);
        }
    }

    private NameOrderDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            NameOrderDrill drill = new NameOrderDrill(run, dice, side);
            side.open();
            run.ledger.make(
                    Check.SURVIVORS,
                    run.inTurn(
                            dice,
                            drill::addFiles,
                            drill::mergeFirst,
                            drill::mergeWithoutOutputs,
                            drill::failMergedFile,
                            drill::rebuildManifest,
                            drill::updateCheckpoint));
        }
    }

    /** After the operation with index {@code start}, the last {@code first} is durable before each {@code then}. */
    private static void assertOrder(SimulatedDirectory files, int start, Step first, Step then) {
        boolean done = false;
        boolean durable = false;
        boolean followed = false;
        for (Operation operation : files.log().subList(start, files.operations())) {
            if (first.matches(operation)) {
                done = true;
                durable = false;
            } else if (operation.kind() == FORCE_NAMES) {
                durable = done;
            } else if (then.matches(operation)) {
                assertTrue(durable, () -> operation + " is not preceded by a durable " + first);
                followed = true;
            }
        }
        assertTrue(followed, () -> "no " + then);
    }

    private void fill() {
        side.putAll(300);
        side.seal();
    }

    private static long lastId(Manifest manifest) {
        return manifest.segments().stream().mapToLong(ListedSegment::id).max().orElseThrow();
    }

    /** A segment precedes the MANIFEST that lists it, and the epoch of an open precedes its first blob. */
    private void addFiles() {
        int start = side.files.operations();
        side.put(0, 10);
        assertOrder(side.files, start, NEW_SEGMENT, INSTALL);
        side.reopen();
        start = side.files.operations();
        side.put(0, SideStore.BLOB_LENGTH);
        assertOrder(side.files, start, INSTALL, new Step(CREATE, ".*[.]blob"));
        long generation = Disks.manifest(side.files).generation();
        IntStream.range(1, 9).forEach(key -> side.put(key, SideStore.BLOB_LENGTH));
        assertTrue(Disks.manifest(side.files).generation() < generation + 4, "each blob installs a MANIFEST");
    }

    /**
     * MERGED exists before the first output, and ends with the last id in use. A clean close releases the unused ids.
     */
    private void mergeFirst() {
        fill();
        side.putBatch(0, KEYS / 2, 10);
        side.seal();
        int start = side.files.operations();
        side.store().merge();
        assertOrder(side.files, start, new Step(RENAME, "MERGED[.]tmp"), NEW_SEGMENT);
        long last = lastId(Disks.manifest(side.files));
        assertEquals(last, MergedFile.read(side.files).segmentIdCeiling());
        run.idle(Duration.ofSeconds(20));
        side.close();
        // An input that came back after a clean close would be kept as a stray file.
        int closing = lastIndexOf(new Step(DELETE, SEGMENT));
        assertOrder(side.files, closing, new Step(DELETE, SEGMENT), INSTALL);
        assertEquals(last, Disks.manifest(side.files).segmentIdCeiling());
    }

    private int lastIndexOf(Step step) {
        return side.files.log().stream()
                .filter(step::matches)
                .mapToInt(Operation::index)
                .max()
                .orElseThrow();
    }

    /** Without outputs, only MERGED shows that a restored store has merged (I16). */
    private void mergeWithoutOutputs() {
        side.putAll(10);
        IntStream.range(0, KEYS).forEach(side::delete);
        side.seal();
        int start = side.files.operations();
        side.store().merge();
        assertOrder(side.files, start, new Step(RENAME, "MERGED[.]tmp"), INSTALL);
    }

    /** A MERGED that cannot be replaced is deleted before any input, since a repair would trust it (I6). */
    private void failMergedFile() {
        fill();
        side.store().merge();
        fill();
        side.process().refusesToWrite = "MERGED.tmp"::equals;
        int start = side.files.operations();
        side.store().merge();
        run.idle(Duration.ofSeconds(20));
        assertOrder(side.files, start, new Step(DELETE, MergedFile.NAME), new Step(DELETE, SEGMENT));
        assertFalse(side.files.has(MergedFile.NAME) || side.files.has("MERGED.tmp"));
    }

    /** The marker of a rebuild exists before the segments that it names, and is gone before a MANIFEST lists them. */
    private void rebuildManifest() {
        fill();
        side.close();
        side.newest(dice.below(8)).damageIn(side.files);
        SimulatedDirectory files = side.copyWithout(ManifestFile.NAME);
        new Repairer(run, side).repair(files);
        assertOrder(files, 0, new Step(CREATE, "rebuild-.*"), NEW_SEGMENT);
        assertOrder(files, 0, new Step(DELETE, "rebuild-.*"), new Step(RENAME, "(MANIFEST|MERGED)[.]tmp"));
    }

    /** The marker precedes the data. As the copy of a MANIFEST, it never lists a segment that has been deleted. */
    private void updateCheckpoint() {
        fill();
        SimulatedDirectory target = side.checkpoint();
        assertOrder(target, 0, new Step(CREATE, "CHECKPOINT[.]tmp"), new Step(CREATE, ".*[.](seg|hint).*"));
        fill();
        side.store().merge();
        ProcessDirectory process = run.host.access(target);
        List<String> missing = new ArrayList<>();
        process.onNameChange = () -> missing.addAll(missingFromMarker(target));
        side.checkpoint(process, CheckpointOptions.defaults().link(false));
        assertEquals(List.of(), missing);

        // A complete checkpoint that has lost its MANIFEST can be repaired, so it is not replaced (I20).
        Disks.delete(target, ManifestFile.NAME);
        for (int i = 0; i < 2; i++) {
            Map<String, ByteBuffer> before = Disks.contents(target);
            assertThrows(
                    CorruptionException.class,
                    () -> side.checkpoint(run.host.access(target), CheckpointOptions.defaults()));
            assertEquals(before, Disks.contents(target));
            Disks.delete(target, StoreFiles.CHECKPOINT);
        }
    }

    private static List<String> missingFromMarker(SimulatedDirectory target) {
        if (!target.has(StoreFiles.CHECKPOINT_UPDATE)) {
            return List.of();
        }
        try {
            return ManifestFile.read(target, StoreFiles.CHECKPOINT_UPDATE).segments().stream()
                    .map(segment -> SegmentNames.segment(segment.id()))
                    .filter(name -> !target.has(name))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
