package io.stave.engine.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that files left by a crashed or failed checkpoint block no later operation. */
class CheckpointLeftoversTest extends CheckpointStores {

    private final SimulatedDirectory target = new SimulatedDirectory();

    /** Returns the target as left by a crash just before the first matching operation. */
    private static SimulatedDirectory before(FileOp act, String suffix, Stave store, SimulatedDirectory target) {
        SimulatedDirectory[] crashed = new SimulatedDirectory[1];
        GateDirectory gate = new GateDirectory(target);
        gate.rule((now, name, position, length) -> {
            if (now == act && name.endsWith(suffix) && crashed[0] == null) {
                crashed[0] = copyOf(target);
            }
        });
        StoreInternals.checkpoint(store, gate);
        assertNotNull(crashed[0], () -> "no " + act + " of a file " + suffix);
        return crashed[0];
    }

    /** The new segments have higher ids than any that the earlier checkpoint knows. */
    @Test
    void openOfAnInterruptedCheckpointAdvisesNoRepair() throws IOException {
        write(0, 8);
        SimulatedDirectory crashed = before(FileOp.RENAME, ManifestFile.TEMPORARY_NAME, store, target);
        String message =
                assertThrows(CorruptionException.class, () -> open(crashed)).getMessage();
        assertTrue(message.contains("Take the checkpoint again") && !message.contains("stave repair"), message);
    }

    @Test
    void previousCheckpointStaysReadableAfterCrashedCheckpoint() throws IOException {
        write(0, 8);
        checkpoint(target);
        Map<String, String> then = content(target);
        long ceiling = ManifestFile.read(target).segmentIdCeiling();
        write(0, 6 * (int) ManifestEditor.SEGMENT_ID_BLOCK);
        SimulatedDirectory crashed = before(FileOp.RENAME, ManifestFile.TEMPORARY_NAME, store, target);
        assertTrue(crashed.list().contains(SegmentNames.segment(ceiling + 1)));
        assertEquals(then, content(crashed));
    }

    @ParameterizedTest
    @CsvSource({"RENAME, MANIFEST.tmp, false", "DELETE, .seg, true"})
    void interruptedUpdateThatLosesItsManifestStaysRecoverable(FileOp next, String file, boolean installed)
            throws IOException {
        write(0, 8);
        checkpoint(target);
        Map<String, String> then = content(target);
        write(2, 20);
        store.merge();
        SimulatedDirectory crashed = before(next, file, store, target);
        crashed.delete(ManifestFile.NAME);

        assertThrows(CorruptionException.class, () -> checkpoint(crashed));
        String message = assertThrows(CorruptionException.class, () -> open(copyOf(crashed)))
                .getMessage();
        assertTrue(message.contains("Copy its file CHECKPOINT.tmp to MANIFEST"), message);

        copyMarkerToManifest(crashed);
        assertEquals(installed ? content(store) : then, content(crashed));
        checkpoint(crashed);
        assertEquals(content(store), content(crashed));
    }

    /** Returns a target whose update has installed the new MANIFEST, but still marks the old checkpoint. */
    private SimulatedDirectory crashedAfterInstalling() throws IOException {
        write(0, 8);
        checkpoint(target);
        byte[] old = target.content(ManifestFile.NAME);
        write(2, 20);
        store.merge();
        SimulatedDirectory crashed = before(FileOp.DELETE, ".hint", store, target);
        crashed.damage(StoreFiles.CHECKPOINT_UPDATE, old);
        return crashed;
    }

    @Test
    void interruptedRetryOfAnUpdateStaysRecoverable() throws IOException {
        SimulatedDirectory crashed = before(FileOp.DELETE, "2.seg", store, crashedAfterInstalling());
        crashed.delete(ManifestFile.NAME);
        copyMarkerToManifest(crashed);
        assertEquals(content(store), content(crashed));
    }

    @Test
    void retryOfAnUpdateMakesRoomOnAFullDisk() throws IOException {
        SimulatedDirectory crashed = crashedAfterInstalling();
        crashed.capacity(crashed.used());
        checkpoint(crashed);
        assertEquals(content(store), content(crashed));
    }

    @Test
    void markerThatListsADeletedSegmentIsNotRecommended() throws IOException {
        SimulatedDirectory crashed = crashedAfterInstalling();
        assertTrue(crashed.delete(SegmentNames.segment(1)));
        crashed.delete(ManifestFile.NAME);
        String message =
                assertThrows(CorruptionException.class, () -> open(crashed)).getMessage();
        assertFalse(message.contains(StoreFiles.CHECKPOINT_UPDATE), message);
    }

    /** The store was itself restored, and has merged away the segments it was restored from. */
    @Test
    void checkpointIsReadableAfterCrashBeforeOldFilesAreDeleted() throws IOException {
        write(0, 10);
        checkpoint(target);
        SimulatedDirectory restored = new SimulatedDirectory();
        Restore.copy(target, Restore.verified(target), restored, 0);
        SimulatedDirectory theirs = new SimulatedDirectory();
        try (Stave other = open(restored)) {
            StoreInternals.checkpoint(other, theirs);
            write(other, 0, 20);
            other.merge();
            SimulatedDirectory crashed = before(FileOp.DELETE, ".seg", other, theirs);
            assertEquals(content(other), content(crashed));
        }
    }

    @Test
    void checkpointThrowsIfSealingTheActiveSegmentFails() {
        SimulatedDirectory disk = new SimulatedDirectory();
        GateDirectory gate = new GateDirectory(disk);
        Stave other = open(gate);
        write(other, 0, 3);
        gate.rule((act, name, position, length) -> {
            if (act == FileOp.RENAME && name.equals(ManifestFile.TEMPORARY_NAME)) {
                throw new IOException("no rename");
            }
        });
        assertThrows(StoreFailedException.class, () -> StoreInternals.checkpoint(other, target));
        gate.rule((act, name, position, length) -> {});
        other.close();
    }
}
