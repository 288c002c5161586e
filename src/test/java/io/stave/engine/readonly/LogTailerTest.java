package io.stave.engine.readonly;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.LogFile;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how the synced end of each segment is determined while a writer may be appending. */
class LogTailerTest {

    private static final int NOTHING = SegmentHeader.LENGTH;

    private final SimulatedDirectory directory = new SimulatedDirectory();

    @BeforeEach
    void holdWriterLock() throws IOException {
        assertNotNull(directory.tryLock("LOCK"));
    }

    private final LogTailer log = new LogTailer(directory);
    private final List<UnsealedSegment> tails = new ArrayList<>();
    private Manifest manifest = new Manifest(LogFile.STORE, new StoreSecret(1, 2), 1, 1000, 1000, List.of(), List.of());

    /**
     * Saves the files and returns the synced end that the tailer finds for each, reusing the segments it already knows.
     */
    private long[] ends(LogFile... files) throws IOException {
        return ends(false, files);
    }

    private long[] ends(boolean thorough, LogFile... files) throws IOException {
        for (LogFile file : files) {
            file.saveTo(directory);
            if (tails.stream().noneMatch(unsealed -> unsealed.id() == file.id())) {
                try (ReadableFile open = directory.open(file.name())) {
                    tails.add(new UnsealedSegment(SegmentHeader.read(open, LogFile.STORE, file.id())));
                }
            }
        }
        manifest = manifest.withSegments(Arrays.stream(files)
                .map(file -> manifest.segment(file.id()).orElse(file.active()))
                .toList());
        return log.ends(tails, manifest, thorough);
    }

    private List<Long> replay(int i, long end) throws IOException {
        List<Long> sequences = new ArrayList<>();
        UnsealedSegment unsealed = tails.get(i);
        try (ReadableFile file = directory.open(io.stave.engine.format.segment.SegmentNames.segment(unsealed.id()))) {
            Mapping mapping = file.map(end);
            ScanResult result = log.replay(unsealed, mapping, end, record -> sequences.add(record.sequence()));
            unsealed.publish(result);
            mapping.release();
        }
        return sequences;
    }

    @Test
    void tailerTreatsDataAfterLastSyncMarkerAsUnsynced() throws IOException {
        assertArrayEquals(
                new long[] {NOTHING}, ends(new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2")));
    }

    @Test
    void tailerReadsUpToTheLastSyncMarker() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1").syncMarker().put(2, "b", "2");
        int synced = file.end();
        file.syncMarker().put(3, "c", "3");
        assertArrayEquals(new long[] {synced}, ends(file.raw(500, 0)));
        assertEquals(List.of(1L, 2L), replay(0, synced));
    }

    @Test
    void tailerResumesWhereItsLastScanStopped() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        assertArrayEquals(new long[] {NOTHING}, ends(file));
        int first = file.end();
        file.syncMarker().put(2, "b", "2");
        assertArrayEquals(new long[] {first}, ends(file));
        assertEquals(List.of(1L), replay(0, first));
        assertArrayEquals(new long[] {first}, ends(file));
        int second = file.end();
        file.syncMarker().tombstone(3, "a");
        assertArrayEquals(new long[] {second}, ends(file));
        assertEquals(List.of(2L), replay(0, second));
    }

    @Test
    void syncMarkerInLaterSegmentCoversEarlierSegments() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1").syncMarker().put(2, "b", "2");
        LogFile second = LogFile.after(first, 2, 3).put(3, "c", "3");
        LogFile third = LogFile.after(second, 3, 4).syncMarker(64).put(4, "d", "4");
        assertArrayEquals(new long[] {first.end(), second.end(), NOTHING}, ends(first, second, third));
    }

    @Test
    void tailerRescansPreallocatedSegmentOnceItIsUsed() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        int synced = first.end();
        first.syncMarker();
        LogFile ahead = new LogFile(2, 1, 1, 0).raw(500, 0);
        assertArrayEquals(new long[] {synced, NOTHING}, ends(first, ahead));
        first.put(2, "b", "2");
        LogFile second = new LogFile(2, 1, 1, first.end()).syncMarker(64).put(3, "c", "3");
        assertArrayEquals(new long[] {first.end(), NOTHING}, ends(first, second));
    }

    @Test
    void tailerSkipsEmptySegment() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        LogFile empty = LogFile.after(first, 2, 2);
        LogFile third = new LogFile(3, 2, 1, first.end()).syncMarker(64).put(2, "b", "2");
        assertArrayEquals(new long[] {first.end(), NOTHING, NOTHING}, ends(first, empty, third));
    }

    /** The marker correctly says that the earlier segments are synced, although the link before it was not. */
    @Test
    void syncMarkerCoversEarlierSegmentsEvenIfLinkIsUnwritten() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2");
        LogFile second =
                new LogFile(2, 3, 1, 0).raw(20, 0).raw(500, 0).syncMarker(64).put(3, "c", "3");
        assertArrayEquals(new long[] {first.end(), NOTHING}, ends(true, first, second));
        LogFile third = LogFile.after(second, 3, 4).syncMarker(64);
        assertThrows(CorruptionException.class, () -> ends(true, first, second, third));
    }

    /** Otherwise data that a later segment marks as synced would be exposed after a gap. */
    @Test
    void syncedSegmentWithoutPredecessorLinkIsReportedAsCorruption() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        LogFile second = new LogFile(2, 2, 1, 0).put(2, "b", "2").syncMarker();
        CorruptionException e = assertThrows(CorruptionException.class, () -> ends(first, second));
        assertEquals(second.name(), e.file());
    }

    /** A sync marker stays in effect although it is not read again. */
    @Test
    void syncedOffsetNeverMovesBackwards() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        LogFile second = LogFile.after(first, 2, 2).syncMarker(64).put(2, "b", "2");
        assertArrayEquals(new long[] {first.end(), NOTHING}, ends(first, second));
        assertArrayEquals(new long[] {first.end(), NOTHING}, ends(first, second));
    }

    @Test
    void newSegmentWithoutSyncMarkerDoesNotAdvanceSyncedOffset() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        int synced = first.end();
        first.syncMarker().put(2, "b", "2");
        LogFile second = LogFile.after(first, 2, 3).put(3, "c", "3");
        assertArrayEquals(new long[] {synced, NOTHING}, ends(first, second));
    }

    @Test
    void syncedLengthInManifestActsAsSyncMarker() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2");
        int forced = file.end();
        manifest = manifest.with(file.active().withForced(forced));
        assertArrayEquals(new long[] {forced}, ends(file.put(3, "c", "3")));
        assertEquals(List.of(1L, 2L), replay(0, forced));
    }

    @Test
    void partiallyWrittenRecordIsNotReportedAsCorruption() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        int synced = file.end();
        file.syncMarker();
        int torn = file.end();
        file.put(2, "b", "a value that is long enough").damage(torn + 30);
        assertArrayEquals(new long[] {synced}, ends(file.raw(200, 0)));
        assertArrayEquals(new long[] {synced}, ends(true, file));
        file.damage(torn + 30); // restores the record
        assertArrayEquals(new long[] {synced}, ends(file));
        LogFile whole = new LogFile(1, 1).put(1, "a", "1").syncMarker().put(2, "b", "a value that is long enough");
        int both = whole.end();
        assertArrayEquals(new long[] {both}, ends(whole.syncMarker()));
        assertEquals(List.of(1L, 2L), replay(0, both));
    }

    /** A failed append is undone, and the records that replace it have different offsets. */
    @Test
    void tailerRescansAfterARolledBackAppend() throws IOException {
        LogFile before = new LogFile(1, 1)
                .put(1, "a", "1")
                .syncMarker()
                .put(2, "b", "22")
                .put(3, "c", "33");
        int synced = new LogFile(1, 1).put(1, "a", "1").end();
        assertArrayEquals(new long[] {synced}, ends(before.raw(300, 0)));
        replay(0, synced);
        LogFile after = new LogFile(1, 1).put(1, "a", "1").syncMarker().put(4, "d", "another length, and more");
        int end = after.end();
        assertArrayEquals(
                new long[] {end}, ends(after.syncMarker().put(5, "e", "").raw(300, 0)));
        assertEquals(List.of(4L), replay(0, end));
    }

    @Test
    void corruptionInSyncedDataIsReportedOnReplay() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2");
        int at = new LogFile(1, 1).put(1, "a", "1").end();
        int synced = file.end();
        file.syncMarker().put(3, "c", "3").damage(at + 21);
        long[] ends = ends(file);
        assertArrayEquals(new long[] {synced}, ends, "the sync marker after the corruption was found");
        CorruptionException e = assertThrows(CorruptionException.class, () -> replay(0, ends[0]));
        assertEquals(file.name(), e.file());
        assertEquals(at, e.offset());
    }

    @Test
    void fullScanDetectsZeroedRangeInSyncedData() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        file.raw(40, 0);
        int synced = file.end();
        file.syncMarker().put(3, "c", "3");
        assertArrayEquals(new long[] {NOTHING}, ends(file), "the first zeros are treated as the end of the log");
        assertArrayEquals(new long[] {synced}, ends(true, file));
        assertThrows(CorruptionException.class, () -> replay(0, synced));
    }

    @Test
    void wrongPredecessorLinkIsReportedAsCorruption() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        LogFile second = new LogFile(2, 2, 7, 500).syncMarker(64).put(2, "b", "2");
        assertThrows(CorruptionException.class, () -> ends(first, second));
    }

    @Test
    void tailerNeverExposesPartOfABatch() throws IOException {
        LogFile file = new LogFile(1, 1).putOfBatch(1, "a", "1").put(2, "b", "2");
        int synced = file.end();
        file.syncMarker().putOfBatch(3, "c", "3");
        assertArrayEquals(new long[] {synced}, ends(file.raw(100, 0)));
        assertEquals(List.of(1L, 2L), replay(0, synced));
    }

    @Test
    void missingSegmentThrowsNoSuchFile() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        ends(file);
        directory.delete(file.name());
        assertThrows(NoSuchFileException.class, () -> log.ends(tails, manifest, false));
    }

    /** A segment that was sealed in the meantime is read from where the tailer left off. */
    @Test
    void tailerReadsNewlySealedSegmentToItsEnd() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        int synced = file.end();
        ends(file.syncMarker().put(2, "b", "2"));
        assertEquals(List.of(1L), replay(0, synced));
        ListedSegment sealed = file.sealed();
        assertEquals(List.of(2L), replay(0, sealed.length()));
    }
}
