package io.stave.engine.drop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.segments.MergedFile;
import java.io.IOException;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A repair reports the lost bytes that may have held a drop, and no others. */
class LostDropTest extends RepairedStores {

    private static void assertSuspects(long segment, RepairPlan plan) {
        assertEquals(List.of(SegmentNames.segment(segment)), plan.mayHaveHeldDrops());
    }

    private static void assertNoSuspect(RepairPlan plan) {
        assertTrue(plan.changesSegments());
        assertEquals(List.of(), plan.mayHaveHeldDrops());
    }

    private SimulatedDirectory copy() {
        return disk.afterCrash(CrashState.everything());
    }

    @Test
    void damagedRecordIsReportedUnlessTheManifestHasTheDrop() throws IOException {
        Drop drop = dropBetweenPuts();
        flip(disk, drop.segmentId(), drop.offset());

        RepairPlan rebuilt = rebuild(copy());
        assertSuspects(drop.segmentId(), rebuilt);
        assertTrue(rebuilt.rebuild().warnings().toString().contains("may have held a drop"));
        assertNoSuspect(repair(disk));
        assertEquals(List.of("before", "behind"), keysAfterOpen(disk));
    }

    @Test
    void lostSegmentIsReportedWithAndWithoutItsHint() throws IOException {
        long home = dropBetweenPuts().segmentId();
        try (Stave store = open()) {
            store.put(bytes("later"), new byte[1]);
        }
        disk.delete(SegmentNames.segment(home));
        assertSuspects(home, rebuild(copy()));

        loseHint(disk, home);
        RepairPlan plan = rebuild(disk);
        assertEquals(1, plan.mayHaveHeldDrops().size());
        assertEquals(1, plan.rebuild().missingSegments());
    }

    @Test
    void lostEndOfTheLogIsReportedIfTheLastMergeHadListedIt() throws IOException {
        try (Stave store = open()) {
            fill(store, "a", 10, 300);
            fill(store, "a", 1, 1); // so that the next segment is created
            store.merge();
            store.put(bytes("later"), new byte[1]);
        }
        assertEquals(List.of(), rebuild(copy()).rebuild().warnings());
        long last = ManifestFile.read(disk).segments().stream()
                .max(Comparator.comparingLong(ListedSegment::maxSequence))
                .orElseThrow()
                .id();
        disk.delete(SegmentNames.segment(last));
        loseHint(disk, last);

        assertTrue(rebuild(disk).rebuild().warnings().toString().contains(SegmentNames.segment(last)));
    }

    @Test
    void overwrittenSegmentIsReported() throws IOException {
        long home = dropBetweenPuts().segmentId();
        disk.damage(SegmentNames.segment(home), new byte[4096]);
        loseHint(disk, home);
        assertSuspects(home, rebuild(disk));
    }

    @Test
    void cutTailIsReportedWithAndWithoutTheHint() throws IOException {
        Drop drop = dropBetweenPuts();
        String home = SegmentNames.segment(drop.segmentId());
        disk.damage(home, Arrays.copyOf(disk.content(home), (int) drop.offset() + 10));
        assertSuspects(drop.segmentId(), rebuild(copy()));

        loseHint(disk, drop.segmentId());
        assertSuspects(drop.segmentId(), rebuild(disk));
    }

    @Test
    void dropThatATruncationCutsInTwoIsOneLostRange() throws IOException {
        Drop drop = dropBetweenPuts();
        String home = SegmentNames.segment(drop.segmentId());
        disk.damage(home, Arrays.copyOf(disk.content(home), (int) drop.offset() + drop.length() / 2));

        RepairPlan plan = rebuild(disk);
        assertEquals(1, plan.damages().get(0).lost().size(), "each part alone is too short for a drop");
        assertSuspects(drop.segmentId(), plan);
    }

    @Test
    void segmentThatEndsBeforeItsSuccessorsLinkSaysIsReported() throws IOException {
        try (Stave store = open()) {
            store.dropPrefix(bytes("z"));
            fill(store, "a", 5, 10);
            store.dropPrefix(bytes("a"));
            fill(store, "b", 60, 76);
        }
        Drop drop = ManifestFile.read(disk).unfinishedDrops().get(1);
        String home = SegmentNames.segment(drop.segmentId());
        loseHint(disk, drop.segmentId());
        assertEquals(List.of(), rebuild(copy()).damages());

        byte[] whole = disk.content(home);
        for (int length : new int[] {(int) drop.offset(), SegmentHeader.LENGTH}) {
            byte[] cut = Arrays.copyOf(whole, length);
            for (byte[] content : List.of(cut, Arrays.copyOf(cut, whole.length))) {
                SimulatedDirectory damaged = copy();
                damaged.damage(home, content);

                assertSuspects(drop.segmentId(), rebuild(damaged));
            }
        }
    }

    @Test
    void damagedLogIsReportedDespiteTheManifest() throws IOException {
        SimulatedDirectory killed;
        try (Stave store = open()) {
            fill(store, "a", 5, 10);
            store.dropPrefix(bytes("a0000"));
            fill(store, "b", 20, 10);
            killed = copy();
        }
        long home = ManifestFile.read(disk).unfinishedDrops().get(0).segmentId();
        SimulatedDirectory missing = killed.afterCrash(CrashState.everything());
        flip(killed, home, offsetOf(killed, home, "a0000"));
        assertSuspects(home, repair(killed));

        missing.delete(SegmentNames.segment(home));
        assertTrue(repair(missing).mayHaveHeldDrops().contains(SegmentNames.segment(home)));
    }

    @Test
    void lossThatTheHintAccountsForIsNotReported() throws IOException {
        Drop drop = dropBetweenPuts();
        flip(disk, drop.segmentId(), offsetOf(disk, drop.segmentId(), "behind"));
        flip(disk, drop.segmentId(), offsetOf(disk, drop.segmentId(), "before"));
        assertNoSuspect(rebuild(disk));
    }

    @Test
    void damagedSyncMarkerIsNotReported() throws IOException {
        Drop drop = dropBetweenPuts();
        int marker = (int) drop.offset() - RecordFormat.HEADER_LENGTH;
        assertEquals(RecordKind.SYNC_MARKER.code, disk.content(SegmentNames.segment(drop.segmentId()))[marker + 18]);
        flip(disk, drop.segmentId(), marker);
        loseHint(disk, drop.segmentId());
        assertNoSuspect(rebuild(disk));
    }

    @Test
    void lossFromBeforeTheFirstDropIsNotReported() throws IOException {
        try (Stave store = open()) {
            fill(store, "a", 100, 100);
        }
        dropBetweenPuts();
        List<ListedSegment> segments = ManifestFile.read(disk).segments();
        flip(disk, segments.get(0).id(), 100);
        loseHint(disk, segments.get(0).id());
        assertNoSuspect(repair(copy()));

        disk.delete(SegmentNames.segment(segments.get(1).id()));
        loseHint(disk, segments.get(1).id());
        assertNoSuspect(rebuild(disk));
    }

    @Test
    void sequencesOfDropsAreNoGapInTheLog() throws IOException {
        try (Stave store = open()) {
            store.dropPrefix(bytes("z"));
            fill(store, "a", 10, 300); // so that the next segment is created, and never used
            store.dropPrefix(bytes("a"));
        }
        try (Stave store = open()) {
            store.put(bytes("later"), new byte[1]);
        }
        RepairPlan plan = rebuild(disk);
        assertNoSuspect(plan);
        assertFalse(plan.rebuild().warnings().toString().contains("missing"));
    }

    /** The next segment of the log is created before a merge, but is not in its list. */
    @Test
    void keysOfALostSegmentThatWasPreallocatedBeforeTheLastMergeAreReported() throws IOException {
        try (Stave store = open()) {
            for (int i = 0; i < 40; i++) {
                store.put(bytes("a"), new byte[300]);
            }
            store.merge();
            store.put(bytes("later"), new byte[1]);
        }
        long last = ManifestFile.read(disk).segments().stream()
                .max(Comparator.comparingLong(ListedSegment::maxSequence))
                .orElseThrow()
                .id();
        Manifest merged = MergedFile.read(disk);
        List<ListedSegment> earlier =
                merged.segments().stream().filter(listed -> listed.id() != last).toList();
        MergedFile.write(disk, merged.withSegments(earlier), Math.max(last, merged.segmentIdCeiling()));
        disk.delete(SegmentNames.segment(last));

        assertEquals(1, rebuild(disk).losses().keys());
    }
}
