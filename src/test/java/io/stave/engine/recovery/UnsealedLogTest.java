package io.stave.engine.recovery;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.RecoveryProgress;
import io.stave.RecoveryReport.Cut;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.CompactFiller;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.support.LogFile;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests how recovery finds the end of the log after a crash, and how it distinguishes a torn write from corruption
 * (I4).
 */
class UnsealedLogTest {

    private final SimulatedDirectory directory = new SimulatedDirectory();
    private final CompactFiller filler = new CompactFiller(new KeydirMemory(directory, free -> {}));
    private final RecordLoader loader = new RecordLoader(new KeyHash(1, 2), filler, () -> {});
    private final UnsealedLog log =
            new UnsealedLog(directory, LogFile.STORE, loader::visitor, new ProgressMeter(RecoveryProgress.NONE));

    private void walk(LogFile... files) throws IOException {
        for (LogFile file : files) {
            file.saveTo(directory);
        }
        log.walk(Arrays.stream(files).map(LogFile::active).toList());
    }

    private long keys() {
        loader.flush();
        CompactKeydir keydir = filler.finish();
        return keydir.count();
    }

    private static List<Long> ids(List<ListedSegment> segments) {
        return segments.stream().map(ListedSegment::id).toList();
    }

    @Test
    void recoveryLeavesAnIntactLogUnchanged() throws IOException {
        LogFile first = new LogFile(1, 5).put(5, "a", "1").syncMarker().tombstone(6, "a");
        LogFile second = LogFile.after(first, 2, 7).syncMarker(64).put(8, "b", "2");
        walk(first, second);
        assertEquals(List.of(first.sealed(), second.sealed()), log.kept());
        assertEquals(List.of(), log.cuts());
        assertEquals(List.of(), log.dropped());
        assertEquals(first.end() + second.end(), log.bytesScanned());
        assertEquals(1, keys());
    }

    @Test
    void recoveryAcceptsTrailingZeros() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        ListedSegment sealed = file.sealed();
        walk(file.raw(5000, 0));
        assertEquals(List.of(sealed), log.kept());
        assertEquals(List.of(), log.cuts());
    }

    @Test
    void recoveryTruncatesATornRecord() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        ListedSegment sealed = file.sealed();
        int end = file.end();
        file.put(2, "b", "a longer value");
        file.damage(file.end() - 1).raw(100, 0);
        walk(file);
        assertEquals(List.of(sealed), log.kept());
        Cut cut = log.cuts().get(0);
        assertEquals(file.name(), cut.fileName());
        assertEquals(end, cut.offset());
        assertEquals(file.end() - 100 - end, cut.bytesDropped());
        assertEquals(1, keys());
    }

    @Test
    void everythingAfterATornRecordIsDropped() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        ListedSegment kept = first.sealed();
        first.put(2, "b", "2").damage(first.end() - 1);
        LogFile second = LogFile.after(first, 2, 3).put(3, "c", "3");
        LogFile third = LogFile.after(second, 3, 4).put(4, "d", "4");
        walk(first, second, third);
        assertEquals(List.of(kept), log.kept());
        assertEquals(List.of(2L, 3L), ids(log.dropped()));
        assertEquals(List.of(second.name(), third.name()), log.behindCut());
        assertEquals(1, keys());
    }

    @Test
    void unusedPreallocatedSegmentIsSilentlyDropped() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        LogFile ahead = new LogFile(2, 1, 1, 0).raw(4000, 0);
        walk(first, ahead);
        assertEquals(List.of(first.sealed()), log.kept());
        assertEquals(List.of(2L), ids(log.dropped()));
        assertEquals(List.of(), log.cuts());
        assertEquals(List.of(), log.behindCut());
        assertEquals(1, log.scanned());
    }

    @Test
    void preallocatedSegmentIsNotReportedLostAfterTornWrite() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2");
        LogFile ahead = new LogFile(2, 1, 1, 0).raw(4000, 0);
        walk(first.damage(first.end() - 1), ahead);
        assertEquals(1, log.cuts().size());
        assertEquals(List.of(2L), ids(log.dropped()));
        assertEquals(List.of(), log.behindCut());
    }

    /** Writes reach the disk in any order, so records after a lost link are not part of the log. */
    @Test
    void recoveryTruncatesLogAtSegmentWithoutPredecessorLink() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        LogFile second = new LogFile(2, 2, 1, 0).raw(SegmentLink.LENGTH, 0).put(2, "b", "2");
        LogFile third = LogFile.after(second, 3, 3).put(3, "c", "3");
        walk(first, second, third);
        assertEquals(List.of(first.sealed()), log.kept());
        Cut cut = log.cuts().get(0);
        assertEquals(second.name(), cut.fileName());
        assertEquals(SegmentHeader.LENGTH, cut.offset());
        assertEquals(List.of(third.name()), log.behindCut());
        assertEquals(1, keys());
    }

    @Test
    void missingLinkInSyncedSegmentIsReportedAsCorruption() {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        LogFile second = new LogFile(2, 2, 1, 0)
                .raw(SegmentLink.LENGTH, 0)
                .put(2, "b", "2")
                .syncMarker();
        CorruptionException e = assertThrows(CorruptionException.class, () -> walk(first, second));
        assertEquals(second.name(), e.file());
        assertEquals(SegmentHeader.LENGTH, e.offset());
    }

    /** Its first append failed and it was about to be dropped, so its link was never synced. */
    @Test
    void recoverySkipsEmptySegment() throws IOException {
        for (boolean linked : new boolean[] {true, false}) {
            LogFile first = new LogFile(1, 1).put(1, "a", "1");
            LogFile empty = linked ? LogFile.after(first, 2, 2) : new LogFile(2, 2, 1, 0);
            LogFile third = new LogFile(3, 2, 1, first.end()).put(2, "b", "2");
            UnsealedLog walked = new UnsealedLog(
                    directory, LogFile.STORE, loader::visitor, new ProgressMeter(RecoveryProgress.NONE));
            walked.walk(Stream.of(first, empty, third)
                    .map(file -> file.saveTo(directory).active())
                    .toList());
            assertEquals(List.of(first.sealed(), third.sealed()), walked.kept());
            assertEquals(List.of(2L), ids(walked.dropped()));
            assertEquals(List.of(), walked.cuts());
        }
    }

    /**
     * The first segment's tail was never written, and zeros look like a valid end. Only the successor's link reveals
     * the loss.
     */
    @Test
    void recoveryDetectsLostTailFromLengthInNextSegment() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        ListedSegment kept = first.sealed();
        LogFile second = new LogFile(2, 3, 1, first.end() + 22).put(3, "c", "3");
        walk(first.raw(22, 0), second);
        assertEquals(List.of(kept), log.kept());
        assertEquals(List.of(2L), ids(log.dropped()));
        assertEquals(1, log.cuts().size());
        assertEquals(1, keys());
    }

    @Test
    void bytesBeyondLengthRecordedInNextSegmentAreIgnored() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        ListedSegment kept = first.sealed();
        LogFile second = LogFile.after(first, 2, 3).put(3, "c", "3");
        first.put(2, "never acknowledged", "2");
        walk(first, second);
        assertEquals(List.of(kept, second.sealed()), log.kept());
        assertEquals(List.of(), log.cuts());
        assertEquals(2, keys());
    }

    @Test
    void badRecordBeforeASyncMarkerIsReportedAsCorruption() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        int damaged = file.end() - 1;
        file.syncMarker().put(2, "b", "2").damage(damaged);
        CorruptionException e = assertThrows(CorruptionException.class, () -> walk(file));
        assertEquals(file.name(), e.file());
        assertEquals(64, e.offset());
    }

    @Test
    void tornRecordIsTruncatedIfALaterMarkerDoesNotCoverIt() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        int forced = file.end();
        file.syncMarker().put(2, "torn", "2");
        file.damage(file.end() - 1);
        // The next append preceded the fsync, so its marker repeats the earlier synced position.
        file.syncMarker(forced).put(3, "c", "3");
        walk(file);
        assertEquals(1, log.cuts().size());
        assertEquals(forced + 20, log.cuts().get(0).offset());
        assertEquals(1, keys());
    }

    /** The record was appended during an fsync, and that fsync's marker after it. */
    @Test
    void tornRecordStartingAtTheSyncedOffsetIsTruncated() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        int forced = file.end();
        file.put(2, "torn", "2");
        file.damage(file.end() - 1);
        file.syncMarker(forced).put(3, "c", "3");
        walk(file);
        assertEquals(forced, log.cuts().get(0).offset());
        assertEquals(1, keys());
    }

    /** A merge records the synced length in the MANIFEST, since no sync marker may cover it yet. */
    @Test
    void badRecordWithinManifestSyncedLengthFailsRecovery() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        int forced = first.end();
        first.put(2, "b", "2").damage(forced + 1).saveTo(directory);
        log.walk(List.of(first.active().withForced(forced)));
        assertEquals(1, log.cuts().size(), "a torn write is allowed beyond the synced length");
        int end = first.end();
        CorruptionException e = assertThrows(
                CorruptionException.class, () -> log.walk(List.of(first.active().withForced(end))));
        assertEquals(first.name(), e.file());
        assertEquals(forced, e.offset());
    }

    @Test
    void lostTailWithinManifestSyncedLengthFailsRecovery() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        first.saveTo(directory);
        long forced = first.end() + 30L;
        assertThrows(
                CorruptionException.class, () -> log.walk(List.of(first.active().withForced(forced))));
    }

    @Test
    void badRecordFailsRecoveryIfManifestMarksLaterSegmentSynced() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        first.damage(first.end() - 1).saveTo(directory);
        LogFile second = LogFile.after(first, 2, 2).put(2, "b", "2");
        second.saveTo(directory);
        assertThrows(
                CorruptionException.class,
                () -> log.walk(List.of(first.active(), second.active().withForced(second.end()))));
    }

    @Test
    void badRecordFailsRecoveryIfLaterSegmentHasSyncMarker() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        first.damage(first.end() - 1);
        LogFile second = LogFile.after(first, 2, 2).put(2, "b", "2");
        LogFile third = LogFile.after(second, 3, 3).syncMarker(64).put(3, "c", "3");
        CorruptionException e = assertThrows(CorruptionException.class, () -> walk(first, second, third));
        assertEquals(first.name(), e.file());
    }

    @Test
    void lostTailFailsRecoveryIfLaterSegmentHasSyncMarker() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        LogFile second = new LogFile(2, 3, 1, first.end() + 30).syncMarker(64).put(3, "b", "2");
        assertThrows(CorruptionException.class, () -> walk(first, second));
    }

    @Test
    void recoveryTruncatesLogAtADecreasingSequenceNumber() throws IOException {
        LogFile file = new LogFile(1, 1).put(5, "a", "1");
        ListedSegment kept = file.sealed();
        walk(file.put(4, "b", "2"));
        assertEquals(List.of(kept), log.kept());
        assertEquals(1, log.cuts().size());
        assertEquals(1, keys());
    }

    @Test
    void recoveryDropsRecordBelowSegmentsBaseSequence() throws IOException {
        walk(new LogFile(1, 10).put(9, "a", "1"));
        assertEquals(List.of(), log.kept());
        assertEquals(List.of(1L), ids(log.dropped()));
    }

    @Test
    void incompleteBatchIsTruncatedEntirely() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        ListedSegment kept = file.sealed();
        walk(file.putOfBatch(2, "b", "2").putOfBatch(3, "c", "3"));
        assertEquals(List.of(kept), log.kept());
        assertEquals(kept.length(), log.cuts().get(0).offset());
        assertEquals(1, keys());
    }

    @Test
    void recoveryKeepsACompleteBatch() throws IOException {
        LogFile file = new LogFile(1, 1).putOfBatch(2, "b", "2").put(3, "c", "3");
        walk(file);
        assertEquals(List.of(file.sealed()), log.kept());
        assertEquals(2, keys());
    }

    @Test
    void emptySegmentIsDroppedWithoutReportingTruncation() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        LogFile second = LogFile.after(first, 2, 2).raw(4096, 0);
        walk(first, second);
        assertEquals(List.of(first.sealed()), log.kept());
        assertEquals(List.of(2L), ids(log.dropped()));
        assertEquals(List.of(), log.behindCut());
        assertEquals(List.of(), log.cuts());
    }

    @Test
    void missingSegmentListedInManifestFailsRecovery() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1").saveTo(directory);
        LogFile second = LogFile.after(first, 2, 2);
        CorruptionException e =
                assertThrows(CorruptionException.class, () -> log.walk(List.of(first.active(), second.active())));
        assertEquals(second.name(), e.file());
        assertTrue(String.valueOf(e.getMessage()).contains("no file"), e::getMessage);
    }

    @Test
    void invalidHeaderOfSegmentInManifestFailsRecovery() {
        assertThrows(
                CorruptionException.class,
                () -> walk(new LogFile(1, 1).put(1, "a", "1").damage(40)));
    }
}
