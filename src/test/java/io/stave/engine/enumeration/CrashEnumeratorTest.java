package io.stave.engine.enumeration;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Operation;
import io.stave.engine.io.Replay;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.support.Silence;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests the crash enumeration itself: it is deterministic, has the intended coverage, and detects a disk that ignores
 * fsync.
 */
@Tag("proof")
@Tag("long")
class CrashEnumeratorTest {

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    /**
     * Otherwise a seed and a point could not reproduce a failure. Excludes the workload that generates a new store id
     * each time, and the one whose segments are created by a background thread, which a busy machine may delay.
     */
    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {"CREATE", "UNSEALED"})
    void sameSeedGivesIdenticalFilesAtEveryCrashPoint(Workload workload) {
        Recording one = workload.record(3);
        Recording two = workload.record(3);
        assertEquals(show(one), show(two));
        if (Set.of(Workload.RECOVER_TORN_EARLIER_SEGMENT, Workload.RECOVER_UNSEALED, Workload.RECOVER_KILLED_UNSEALED)
                .contains(workload)) {
            return; // these open a store with background threads, whose MANIFEST has a random epoch id
        }
        Replay first = one.replay();
        Replay second = two.replay();
        for (int point = 0; point <= one.end(); point++) {
            first.to(point);
            second.to(point);
            assertEquals(
                    StateFingerprint.of(first.afterCrash(CrashState.everything()), 0),
                    StateFingerprint.of(second.afterCrash(CrashState.everything()), 0),
                    "at point " + point);
        }
    }

    private static List<String> show(Recording recording) {
        return recording.log().stream()
                .map(operation -> operation.name().equals("OWNER") ? "OWNER " + operation.kind() : operation.toString())
                .toList();
    }

    @Test
    void crashWorkloadsCoverEveryKindOfDiskOperation() {
        Set<String> done = new TreeSet<>();
        for (Workload workload : Workload.values()) {
            for (Operation operation : workload.record(1).log()) {
                done.add(operation.kind() + " " + operation.name().replaceAll("[0-9a-f]{16}|keydir-[0-9a-f]{2}", "N"));
            }
        }
        assertEquals(
                new TreeSet<>(List.of(
                        "CREATE LOCK",
                        "CREATE OWNER",
                        "WRITE OWNER",
                        "DELETE OWNER",
                        "DELETE RESERVE",
                        "CREATE MANIFEST.tmp",
                        "WRITE MANIFEST.tmp",
                        "FORCE MANIFEST.tmp",
                        "RENAME MANIFEST.tmp",
                        "CREATE MERGED.tmp",
                        "WRITE MERGED.tmp",
                        "FORCE MERGED.tmp",
                        "RENAME MERGED.tmp",
                        "DELETE MANIFEST.tmp",
                        "FORCE_NAMES ",
                        "CREATE N.seg",
                        "EXTEND N.seg",
                        "WRITE N.seg",
                        "FORCE N.seg",
                        "TRUNCATE N.seg",
                        "DELETE N.seg",
                        "CREATE N.hint.tmp",
                        "WRITE N.hint.tmp",
                        "FORCE N.hint.tmp",
                        "RENAME N.hint.tmp",
                        "DELETE N.hint",
                        "CREATE N.table.tmp",
                        "WRITE N.table.tmp",
                        "FORCE N.table.tmp",
                        "RENAME N.table.tmp",
                        "CREATE RESERVE",
                        "WRITE RESERVE",
                        "CREATE N.blob",
                        "WRITE N.blob",
                        "FORCE N.blob",
                        "DELETE N.blob",
                        "CREATE N.upload",
                        "WRITE N.upload",
                        "FORCE N.upload",
                        "DELETE N.upload")),
                done);
    }

    @Test
    void printedCrashCaseCanBeParsedAndReproduced() {
        Recording recording = Workload.ROLL.record(1);
        for (int point : new int[] {20, 21, 33, recording.end()}) {
            Replay replay = recording.replay();
            replay.to(point);
            for (CrashState state : StateSpace.at(replay.unsynced(), 5)) {
                assertReproducible(new CrashCase(recording, point, state));
            }
        }
        CrashCase crash = new CrashCase(recording, 19, CrashState.everything());
        assertReproducible(crash.then(9, CrashState.syncedOnly()));
        assertReproducible(crash.with(new SyncedByteCorruption(SegmentNames.segment(1), 40)));
        assertThrows(IllegalArgumentException.class, () -> CrashCase.parse(recording, "1,2", "everything"));
    }

    private static void assertReproducible(CrashCase crashCase) {
        CrashCase again = CrashCase.parse(crashCase.recording(), crashCase.points(), crashCase.states());
        assertEquals(crashCase.states(), again.states());
        assertEquals(StateFingerprint.of(crashCase.left(), 0), StateFingerprint.of(again.left(), 0), crashCase::states);
        assertTrue(
                crashCase.describe().contains("-Dstave.crash.state='" + crashCase.states() + "'"), crashCase::describe);
    }

    @Test
    void crashStatesIncludeLastRecordTornAtEveryByte() {
        Recording recording = Workload.PUT.record(1);
        int appends = 0;
        Replay replay = recording.replay();
        for (; replay.hasNext(); replay.step()) {
            if (replay.next().kind() != Operation.Kind.FORCE
                    || replay.unsynced().isEmpty()) {
                continue;
            }
            Operation write = replay.unsynced().get(replay.unsynced().size() - 1);
            if (SegmentNames.parse(write.name()).isEmpty() || write.position() == 0 || write.length() > 300) {
                continue;
            }
            appends++;
            List<String> states = names(StateSpace.at(replay.unsynced(), 1));
            int syncMarker = write.length() - LastRecord.begins(write) == write.length() ? 0 : 20;
            assertEquals(syncMarker, LastRecord.begins(write), "a sync marker and one record: " + write);
            for (int bytes = syncMarker; bytes < write.length(); bytes++) {
                assertTrue(states.contains("torn #" + write.index() + " at " + bytes), write + " at " + bytes);
            }
        }
        assertTrue(appends > 5, appends + " appends");
    }

    private static List<String> names(List<CrashState> states) {
        List<String> names = new ArrayList<>();
        states.forEach(state -> names.add(state.toString()));
        return names;
    }

    @Test
    void eachDistinctCrashStateIsCheckedOnceWithNestedCrashes() {
        Recording recording = Workload.BATCH.record(1);
        Set<StateFingerprint> different = new HashSet<>();
        int points = 0;
        for (Replay replay = recording.replay(); ; replay.step()) {
            for (CrashState state : StateSpace.at(replay.unsynced(), recording.seed() * 1_000_003 + replay.point())) {
                CrashCase crashCase = new CrashCase(recording, replay.point(), state);
                if (different.add(StateFingerprint.of(replay.afterCrash(state), crashCase.now()))) {
                    Replay recovery = crashCase.recovery();
                    while (recovery.hasNext()) {
                        recovery.step();
                    }
                    points += recovery.point() + 1;
                }
            }
            if (!replay.hasNext()) {
                break;
            }
        }
        CrashCounts all = counts(recording, NestedCrashMode.STATES);
        assertEquals(different.size(), all.recoveries());
        assertEquals(points, all.points(2));
        assertEquals(
                recording.end() + 1, counts(recording, NestedCrashMode.POINTS).recoveries());
    }

    private static CrashCounts counts(Recording recording, NestedCrashMode deeper) {
        try (CrashEnumerator enumeration = new CrashEnumerator(2, Integer.MAX_VALUE, deeper)) {
            return enumeration.enumerate(recording);
        }
    }

    // ---- a disk that ignores fsync is equivalent to a store that omits it

    private static String detectedViolation(Workload workload, UnaryOperator<StoreDirectory> lie) {
        try (CrashEnumerator enumeration = new CrashEnumerator(1, Integer.MAX_VALUE, NestedCrashMode.SOME)) {
            AssertionError error =
                    assertThrows(AssertionError.class, () -> enumeration.enumerate(workload.record(1, lie)));
            return String.valueOf(error.getMessage());
        }
    }

    @Test
    void crashCheckerDetectsMissingSegmentFsync() {
        String message = detectedViolation(Workload.PUT, LyingDisk.ignoringFileSyncs(name -> name.endsWith(".seg")));
        assertTrue(message.contains("workload PUT, seed 1, point "), message);
        assertTrue(message.contains("replay: mvn test -Dtest=CrashStatesTest"), message);
    }

    @Test
    void crashCheckerDetectsMissingManifestFsync() {
        detectedViolation(Workload.PUT, LyingDisk.ignoringFileSyncs(name -> name.startsWith("MANIFEST")));
    }

    @Test
    void crashCheckerDetectsMissingDirectoryFsync() {
        detectedViolation(Workload.PUT, LyingDisk.ignoringDirectorySyncs());
    }

    /** The disk lies only about merge outputs, which are the segments that are never extended. */
    @Test
    void crashCheckerDetectsMissingMergeOutputFsync() {
        Set<String> appended = new TreeSet<>();
        for (Operation operation : Workload.MERGE.record(1).log()) {
            if (operation.kind() == Operation.Kind.EXTEND) {
                appended.add(operation.name());
            }
        }
        detectedViolation(
                Workload.MERGE, LyingDisk.ignoringFileSyncs(name -> name.endsWith(".seg") && !appended.contains(name)));
    }
}
