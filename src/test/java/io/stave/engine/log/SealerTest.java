package io.stave.engine.log;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests the sealing of a segment after a roll. */
class SealerTest {

    private static final Options OPTIONS = Options.defaults().segmentLength(4096);

    private final SimulatedDirectory directory = new SimulatedDirectory();
    private final Stave store = Engine.open(directory, OPTIONS, INLINE);

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    /** Fills the active segment, so that the next put rolls. */
    private void fill(int key) {
        store.put(new byte[] {(byte) key}, new byte[3900]);
    }

    private List<SegmentStats.State> states() {
        return store.stats().segments().stream().map(SegmentStats::state).toList();
    }

    @Test
    void rolledSegmentIsSyncedAddedToManifestAndGetsAHint() throws IOException {
        fill(1);
        fill(2);
        ListedSegment sealed = ManifestFile.read(directory).segments().get(0);
        assertTrue(sealed.isSealed());
        SimulatedDirectory after = directory.crash(CrashState.syncedOnly());
        assertTrue(after.list().contains("0000000000000001.hint"));
        try (Stave recovered = Engine.open(after, OPTIONS, INLINE)) {
            assertEquals(1, recovered.recoveryReport().segmentsFromHints());
            assertEquals(3900, recovered.get(new byte[] {2}).length);
        }
    }

    @Test
    void failedSealIsRetriedWithTheNextSegment() {
        fill(1);
        // The first MANIFEST from here on is that of the seal, the second lists the next segment.
        failNextManifest();
        fill(2);
        assertEquals(List.of(SegmentStats.State.ACTIVE, SegmentStats.State.ACTIVE), states());
        fill(3);
        assertEquals(
                List.of(SegmentStats.State.SEALED, SegmentStats.State.SEALED, SegmentStats.State.ACTIVE), states());
    }

    /** A sealed segment implies that all earlier ones are complete, so none may be sealed before an older one. */
    @Test
    void segmentsAreSealedInOrder() {
        fill(1);
        failNextManifest();
        fill(2);
        failNextManifest();
        fill(3);
        assertEquals(
                List.of(SegmentStats.State.ACTIVE, SegmentStats.State.ACTIVE, SegmentStats.State.ACTIVE), states());
        store.close();
        try (Stave reopened = Engine.open(directory.afterCrash(CrashState.syncedOnly()), OPTIONS, INLINE)) {
            assertTrue(reopened.recoveryReport().clean());
            assertEquals(3, reopened.stats().keys());
        }
    }

    @Test
    void segmentIsSealedEvenIfItsHintFails() throws IOException {
        fill(1);
        long renames = 1;
        directory.failAt(renames, Fault.EIO.on(Fault.Call.RENAME));
        fill(2);
        assertEquals(List.of(SegmentStats.State.SEALED, SegmentStats.State.ACTIVE), states());
        assertFalse(directory.list().contains("0000000000000001.hint"));
        assertFalse(directory.list().contains("0000000000000001.hint.tmp"));
    }

    /** The hint is renamed first, then MANIFEST. */
    private void failNextManifest() {
        directory.failAt(2, Fault.ENOSPC.on(Fault.Call.RENAME));
    }
}
