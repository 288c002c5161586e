package io.stave.engine.segments;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.LogFile;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests edits of an open store's MANIFEST: each is durable before it takes effect, and reserved numbers are never
 * reused (I3).
 */
@ExtendWith(QuietLog.class)
class ManifestEditorTest {

    private static final ChangeRetention NO_RETENTION =
            new ChangeRetention(null, ExpiryClock.of(InstantSource.system()), null, 0);

    private final SimulatedDirectory directory = new SimulatedDirectory();
    private final BackgroundErrorHandler health = new BackgroundErrorHandler();
    private Manifest installed = Manifest.first(LogFile.STORE, new StoreSecret(1, 2));
    private ManifestEditor manifestEditor =
            new ManifestEditor(directory, health, installed, 1, () -> false, NO_RETENTION);

    @BeforeEach
    void install() throws IOException {
        installed = new Manifest(LogFile.STORE, new StoreSecret(1, 2), 1, 1000, 2, List.of(), List.of());
        ManifestFile.install(directory, installed);
        manifestEditor = new ManifestEditor(directory, health, installed, 1, () -> false, NO_RETENTION);
    }

    private Manifest onDisk() throws IOException {
        return ManifestFile.read(directory.afterCrash(CrashState.syncedOnly()));
    }

    @Test
    void segmentIdIsReservedOnDiskBeforeUse() throws IOException {
        for (long id = 1; id < 200; id++) {
            assertEquals(id, manifestEditor.newFileId());
            assertTrue(onDisk().segmentIdCeiling() >= id);
        }
    }

    @Test
    void segmentIdsAreReservedInBlocks() {
        int before = directory.operations();
        manifestEditor.newFileId();
        manifestEditor.newFileId();
        assertEquals(before, directory.operations(), "two ids were already reserved");
        manifestEditor.newFileId();
        int after = directory.operations();
        assertTrue(after > before);
        for (int i = 1; i < ManifestEditor.SEGMENT_ID_BLOCK; i++) {
            manifestEditor.newFileId();
        }
        assertEquals(after, directory.operations());
    }

    @Test
    void sequenceNumbersAreReservedOnDiskBeforeUse() throws IOException {
        manifestEditor.raiseSequenceCeiling(1000);
        assertTrue(manifestEditor.sequenceCeiling() >= 1000 + ManifestEditor.SEQUENCE_BLOCK);
        assertEquals(manifestEditor.sequenceCeiling(), onDisk().sequenceCeiling());
    }

    @Test
    void reservedSequenceLimitStaysAheadOfIssuedSequences() throws IOException {
        manifestEditor.raiseSequenceCeiling(1000);
        long ceiling = manifestEditor.sequenceCeiling();
        int before = directory.operations();
        manifestEditor.reserveUpTo(ceiling - ManifestEditor.SEQUENCE_MARGIN);
        assertEquals(before, directory.operations());
        manifestEditor.reserveUpTo(ceiling - ManifestEditor.SEQUENCE_MARGIN + 1);
        assertTrue(onDisk().sequenceCeiling() > ceiling);
        assertEquals(onDisk().sequenceCeiling(), manifestEditor.sequenceCeiling());
    }

    @Test
    void sequenceReservationToleratesFullDiskUntilHalfIsUsed() {
        manifestEditor.raiseSequenceCeiling(1000);
        long ceiling = manifestEditor.sequenceCeiling();
        directory.failFrom(1, Fault.ENOSPC);
        manifestEditor.reserveUpTo(ceiling - ManifestEditor.SEQUENCE_MARGIN / 2);
        assertEquals(ceiling, manifestEditor.sequenceCeiling());
        assertThrows(
                StoreFullException.class,
                () -> manifestEditor.reserveUpTo(ceiling - ManifestEditor.SEQUENCE_MARGIN / 2 + 1));
        directory.heal();
        manifestEditor.reserveUpTo(ceiling);
        assertTrue(manifestEditor.sequenceCeiling() > ceiling);
    }

    @Test
    void manifestEditsAreDurableOnReturn() throws IOException {
        manifestEditor.addActive(header(manifestEditor.newFileId(), 10));
        assertEquals(List.of(active(1, 10)), onDisk().segments());
        ListedSegment sealed = ListedSegment.sealed(LogFile.STORE, 1, 500, 42, 10, 20);
        manifestEditor.seal(sealed, new DropChanges());
        assertEquals(List.of(sealed), onDisk().segments());
        ListedSegment output = ListedSegment.sealed(LogFile.STORE, manifestEditor.newOutputId(), 400, 43, 11, 20);
        manifestEditor.merged(List.of(1L), List.of(output), Map.of());
        assertEquals(List.of(output), onDisk().segments());
        manifestEditor.recordDamage(Set.of(2L), List.of());
        assertEquals(List.of(output.withDamage(true)), onDisk().segments());
        manifestEditor.remove(2);
        assertEquals(List.of(), onDisk().segments());
    }

    /** Otherwise a read-only store would miss the write that superseded a record dropped by the merge. */
    @Test
    void mergeRecordsSyncedLengthOfUnsealedSegments() throws IOException {
        while (manifestEditor.newFileId() < 4) {
            // an id must be allocated before it is listed
        }
        manifestEditor.seal(ListedSegment.sealed(LogFile.STORE, 1, 500, 42, 1, 20), new DropChanges());
        manifestEditor.addActive(header(2, 21));
        manifestEditor.addActive(header(3, 30));
        manifestEditor.merged(List.of(1L), List.of(), Map.of(2L, 700L, 4L, 100L));
        assertEquals(List.of(active(2, 21).withForced(700), active(3, 30)), onDisk().segments());
        manifestEditor.addActive(header(4, 40));
        assertEquals(700, onDisk().segments().get(0).length(), "the synced length never decreases");
        ListedSegment sealed = ListedSegment.sealed(LogFile.STORE, 2, 800, 44, 21, 29);
        manifestEditor.seal(sealed, new DropChanges());
        manifestEditor.merged(List.of(), List.of(), Map.of(2L, 750L));
        assertEquals(sealed, onDisk().segments().get(0), "a sealed segment's entry is unchanged");
    }

    @Test
    void cleanCloseReleasesUnusedIdsAndSequenceNumbers() throws IOException {
        manifestEditor.raiseSequenceCeiling(1000);
        manifestEditor.newFileId();
        manifestEditor.closeCleanly(77, false);
        assertEquals(77, onDisk().sequenceCeiling());
        assertEquals(1, onDisk().segmentIdCeiling());
    }

    @Test
    void manifestEditOnFullDiskHasNoEffectAndStoreContinues() throws IOException {
        directory.failAt(1, Fault.ENOSPC.on(Fault.Call.WRITE));
        assertThrows(StoreFullException.class, () -> manifestEditor.addActive(header(1, 10)));
        assertFalse(health.failed());
        assertEquals(List.of(), onDisk().segments());
        assertFalse(directory.exists(ManifestFile.TEMPORARY_NAME), "the partial file is deleted");
        manifestEditor.addActive(header(2, 10));
        assertEquals(List.of(active(2, 10)), onDisk().segments());
    }

    @Test
    void refusalNamesWhatHoldsTheSpace() {
        manifestEditor.explainFullDisk(() -> " Close the snapshot.");
        directory.failFrom(1, Fault.ENOSPC);
        StoreFullException full = assertThrows(StoreFullException.class, () -> manifestEditor.addActive(header(1, 10)));
        assertTrue(full.getMessage().endsWith("Close the snapshot."), full.getMessage());
    }

    @Test
    void cleanlyFailedManifestEditDoesNotStopTheStore() {
        directory.failAt(1, Fault.EIO.on(Fault.Call.CREATE));
        assertThrows(StoreIOException.class, () -> manifestEditor.addActive(header(1, 10)));
        assertFalse(health.failed());
    }

    /** Unlike assertThrows, this does not let an OutOfMemoryError abort the whole run. */
    private static Throwable thrown(Runnable action) {
        try {
            action.run();
        } catch (RuntimeException | Error e) {
            return e;
        }
        throw new AssertionError("nothing was thrown");
    }

    /**
     * The new MANIFEST is installed but the editor has not recorded it, so the next edit would build on the old one and
     * revert it.
     */
    @Test
    void outOfMemoryAfterRenameStopsStoreAndLaterEdits() throws IOException {
        GateDirectory gate = new GateDirectory(directory);
        GateDirectory.Rule noMemory = gate.rule((act, name, position, length) -> {
            if (act == GateDirectory.FileOp.FORCE_NAMES) {
                throw new OutOfMemoryError("behind the rename");
            }
        });
        ManifestEditor stopped = new ManifestEditor(gate, health, installed, 1, () -> false, NO_RETENTION);
        Throwable thrown = thrown(() -> stopped.addActive(header(1, 10)));
        assertTrue(thrown instanceof StoreFailedException, () -> "" + thrown);
        assertTrue(thrown.getCause() instanceof OutOfMemoryError, () -> "" + thrown);
        gate.remove(noMemory);
        List<ListedSegment> listed = ManifestFile.read(directory).segments();
        assertEquals(List.of(active(1, 10)), listed);
        int operations = directory.operations();
        assertThrows(StoreFailedException.class, () -> stopped.addActive(header(2, 20)));
        assertThrows(StoreFailedException.class, () -> stopped.closeCleanly(10, false));
        assertEquals(operations, directory.operations());
        assertEquals(listed, ManifestFile.read(directory).segments());
    }

    /** A crash could then leave either MANIFEST, so no file that either lists may be deleted. */
    @Test
    void manifestEditWithUnknownOutcomeStopsTheStore() {
        for (Fault fault : List.of(
                Fault.EIO.on(Fault.Call.FORCE),
                Fault.EIO.on(Fault.Call.RENAME),
                Fault.EIO_LATE.on(Fault.Call.RENAME),
                Fault.EIO.on(Fault.Call.FORCE_NAMES))) {
            BackgroundErrorHandler fresh = new BackgroundErrorHandler();
            ManifestEditor stopped = new ManifestEditor(directory, fresh, installed, 1, () -> false, NO_RETENTION);
            directory.failAt(1, fault);
            assertThrows(StoreFailedException.class, () -> stopped.addActive(header(1, 10)), fault::toString);
            assertTrue(fresh.failed(), fault::toString);
            assertThrows(StoreFailedException.class, () -> stopped.addActive(header(2, 10)));
        }
    }

    private static SegmentHeader header(long id, long baseSequence) {
        return new SegmentHeader(LogFile.STORE, id, baseSequence, 0);
    }

    private static ListedSegment active(long id, long baseSequence) {
        return ListedSegment.active(LogFile.STORE, id, baseSequence).withStamp(Stamp.confirmed(0));
    }
}
