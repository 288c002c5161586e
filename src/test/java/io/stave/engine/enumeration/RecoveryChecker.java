package io.stave.engine.enumeration;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ReadOnlyStave;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.ImageChecks;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.repair.KeyRecord;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Opens a crash state repeatedly and checks what must hold for any workload: the store opens, all recovery paths agree,
 * and the store remains usable.
 */
final class RecoveryChecker {

    /** A value that no script writes. */
    private static final int FRESH_VALUE = 1_000_000;

    private static final int FRESH_LENGTH = 40;

    /** Later than any expiry that a script sets. */
    private static final long LATER = 1_000_000;

    private static final String RESERVE = "RESERVE";

    /** The minimum space that a file occupies. */
    private static final long BLOCK_SIZE = 4096;

    private static final long AMPLE_CAPACITY = 1L << 40;

    private final SimulatedDirectory left;
    private final long now;
    private final TestClock clock;

    /** Whether the disk is so small that it may be full. */
    private final boolean tight;

    /** The files with the tombstones of expired blobs, whose ids differ between recoveries. */
    private final Set<String> writtenBySweeps = new HashSet<>();

    private RecoveryChecker(SimulatedDirectory left, long now) {
        this.left = left;
        this.now = now;
        this.tight = left.free() < AMPLE_CAPACITY / 2;
        this.clock = new TestClock(now);
    }

    /** Checks the disk left by a crash at time {@code now}, without modifying it. */
    static RecoveryOutcome checkOutcome(SimulatedDirectory left, long now) {
        try {
            return new RecoveryChecker(left, now).checkOutcome();
        } catch (IOException e) {
            throw new AssertionError("a required file cannot be read", e);
        }
    }

    private RecoveryOutcome checkOutcome() throws IOException {
        SimulatedDirectory directory = copyThatOpens();
        SimulatedDirectory crashed;
        Map<Integer, ModelValue> contents;
        try (Stave store = open(directory)) {
            directory.capacity(AMPLE_CAPACITY);
            contents = Keys.contents(store);
            readWithoutRecovery(contents);
            crashed = directory.afterCrash(CrashState.syncedOnly());
            recoverAgain(crashed, store, contents);
            recoverByScan(store, contents);
        }
        ImageChecks.assertImageMatchesHints(copy(left), ScriptedStore.OPTIONS.clock(clock));
        rebuildManifest(contents);
        assertEquals(List.of(), directory.leaks());
        SimulatedDirectory closed = copy(directory);
        checkSameFiles(closed, copy(crashed));
        return checkUsable(closed, contents);
    }

    /** Recovery first gets the same capacity as the script. If it fails for lack of space, the retry gets more. */
    private SimulatedDirectory copyThatOpens() {
        SimulatedDirectory first = copy(left);
        if (!tight) {
            return first;
        }
        try (Stave store = open(first)) {
            assert store != null;
            return copy(left);
        } catch (StoreFullException e) {
            assertTrue(first.free() < BLOCK_SIZE, () -> first.free() + " bytes are free: " + e);
            assertEquals(List.of(), first.leaks());
            SimulatedDirectory next = copy(first);
            next.capacity(AMPLE_CAPACITY);
            return next;
        }
    }

    private Stave open(SimulatedDirectory directory) {
        return Engine.open(ScriptedStore.withoutBacklog(directory), ScriptedStore.OPTIONS.clock(clock), INLINE);
    }

    private static SimulatedDirectory copy(SimulatedDirectory directory) {
        return directory.afterCrash(CrashState.everything());
    }

    /** Without the MANIFEST, a repair must find what recovery finds, except for the keys that it reports. */
    private void rebuildManifest(Map<Integer, ModelValue> contents) throws IOException {
        if (left.list().stream().noneMatch(name -> name.endsWith(".seg"))) {
            return;
        }
        SimulatedDirectory directory = copy(left);
        directory.capacity(AMPLE_CAPACITY);
        directory.delete(ManifestFile.NAME);
        SimulatedDirectory quarantine = new SimulatedDirectory();
        RepairPlan plan = SimulatedRepair.run(directory, quarantine);
        Map<Integer, ModelValue> decided = new TreeMap<>(contents);
        for (KeyRecord undecided : plan.rebuild().undecided()) {
            assertTrue(quarantine.exists(undecided.file()));
            decided.values().removeIf(value -> value.version() == undecided.version());
        }
        assertEquals(List.of(), directory.leaks());
        try (Stave store = open(directory.afterCrash(CrashState.syncedOnly()))) {
            Map<Integer, ModelValue> found = new TreeMap<>(Keys.contents(store));
            for (KeyRecord unconfirmed : left.exists(MergedFile.NAME) ? List.<KeyRecord>of() : plan.unconfirmed()) {
                found.entrySet()
                        .removeIf(entry -> entry.getValue().version() == unconfirmed.version()
                                && !decided.containsKey(entry.getKey()));
            }
            assertEquals(decided, found, () -> "after rebuilding the MANIFEST: " + plan);
            // Chronicle Map may still scan once, because a repair's hints tell keys apart only by fingerprint.
            assertEquals(List.of(), store.recoveryReport().hintsRejected());
            for (SegmentStats segment : store.stats().segments()) {
                assertTrue(directory.exists(HintFile.name(segment.id())));
            }
        }
    }

    /** A read-only open must see what recovery finds. */
    private void readWithoutRecovery(Map<Integer, ModelValue> contents) throws IOException {
        if (!left.exists(ManifestFile.NAME)) {
            return; // not a store yet
        }
        SimulatedDirectory directory = copy(left);
        try (ReadOnlyStave reader = ReadOnlyEngine.open(directory, ScriptedStore.OPTIONS.clock(clock), INLINE)) {
            assertEquals(contents, Keys.contents(reader), "read-only open before recovery");
        }
        assertEquals(List.of(), directory.leaks());
    }

    /** The result of recovery must be durable when it returns, and loadable from hints alone (I10). */
    private void recoverAgain(SimulatedDirectory crashed, Stave recovered, Map<Integer, ModelValue> contents) {
        try (Stave store = open(crashed)) {
            assertEquals(contents, Keys.contents(store), "after a crash right after recovery");
            assertEquals(segmentStats(recovered), segmentStats(store), "after a crash right after recovery");
            checkClean(store);
        }
        assertEquals(List.of(), crashed.leaks());
    }

    /** On a full disk, recovery writes no hints, so those segments are scanned. */
    private void checkClean(Stave store) {
        RecoveryReport report = store.recoveryReport();
        assertTrue(report.clean() && (report.segmentsScanned() == 0 || tight), report::describe);
    }

    /** Recovery from hints must equal recovery by scanning every segment. */
    private void recoverByScan(Stave recovered, Map<Integer, ModelValue> contents) throws IOException {
        List<String> hints =
                left.list().stream().filter(name -> name.endsWith(".hint")).toList();
        if (!hints.isEmpty()) {
            recoverWithout(hints, recovered, contents);
        }
    }

    private void recoverWithout(List<String> names, Stave recovered, Map<Integer, ModelValue> contents)
            throws IOException {
        SimulatedDirectory without = copy(left);
        without.capacity(AMPLE_CAPACITY);
        for (String name : names) {
            without.delete(name);
        }
        try (Stave store = open(without)) {
            assertEquals(contents, Keys.contents(store), () -> "without " + names);
            assertEquals(segmentStats(recovered), segmentStats(store), () -> "without " + names);
        }
        assertEquals(List.of(), without.leaks());
    }

    /** Returns per-segment statistics after a sweep, since a sweep may have run before the crash. */
    private List<String> segmentStats(Stave store) {
        List<Long> before =
                store.stats().segments().stream().map(SegmentStats::id).toList();
        store.planMerge();
        List<String> segmentStats = new ArrayList<>();
        for (SegmentStats segment : store.stats().segments()) {
            if (!before.contains(segment.id())) {
                writtenBySweeps.addAll(List.of(segment.fileName(), HintFile.name(segment.id())));
            }
            if (!writtenBySweeps.contains(segment.fileName())) {
                segmentStats.add(segment.fileName() + ": " + segment.length() + " bytes, live " + segment.liveBytes()
                        + ", rest " + (segment.deadBytes() + segment.tombstoneBytes()));
            }
        }
        return segmentStats;
    }

    /** Another recovery changes only the MANIFEST, its copy, and files that depend on free space. */
    private void checkSameFiles(SimulatedDirectory once, SimulatedDirectory twice) throws IOException {
        assertEquals(sameEachTime(once), sameEachTime(twice), "files after a second recovery");
        for (String name : sameEachTime(once)) {
            if (!name.equals(ManifestFile.NAME)) {
                assertTrue(Arrays.equals(once.content(name), twice.content(name)), name + " has changed");
            }
        }
        assertEquals(recoveredSegments(once), recoveredSegments(twice));
    }

    private List<ListedSegment> recoveredSegments(SimulatedDirectory directory) throws IOException {
        return ManifestFile.read(directory).segments().stream()
                .filter(segment -> !writtenBySweeps.contains(SegmentNames.segment(segment.id())))
                .toList();
    }

    private List<String> sameEachTime(SimulatedDirectory directory) throws IOException {
        return directory.list().stream()
                .filter(name ->
                        !name.equals(RESERVE) && !name.equals(MergedFile.NAME) && !(tight && name.endsWith(".hint")))
                .filter(name -> !writtenBySweeps.contains(name))
                .toList();
    }

    /**
     * Puts, deletes, merges and closes. Other keys must stay unchanged, deleted keys must not reappear, and expired
     * values must shadow older ones.
     */
    private RecoveryOutcome checkUsable(SimulatedDirectory directory, Map<Integer, ModelValue> contents) {
        Map<Integer, ModelValue> expected = new TreeMap<>(contents);
        long version;
        long segmentId;
        try (Stave store = open(directory)) {
            assertEquals(contents, Keys.contents(store), "opened after a clean close");
            checkClean(store);
            byte[] value = Keys.value(FRESH_VALUE, FRESH_LENGTH);
            version = store.put(Keys.key(ScriptedStore.FRESH), value);
            expected.put(ScriptedStore.FRESH, new ModelValue(version, value));
            segmentId = store.stats().segments().stream()
                    .mapToLong(SegmentStats::id)
                    .max()
                    .orElseThrow();
            if (!contents.isEmpty()) {
                int victim = contents.keySet().iterator().next();
                store.delete(Keys.key(victim));
                expected.remove(victim);
            }
            store.merge();
            assertEquals(expected, Keys.contents(store), "after a full merge");
        }
        assertEquals(List.of(), directory.leaks());
        SimulatedDirectory merged = copy(directory);
        try (Stave store = open(merged)) {
            assertEquals(expected, Keys.contents(store), "reopened after a full merge");
            expireAll(store, expected);
        }
        assertEquals(List.of(), merged.leaks());
        mayHaveExpired(merged, expected);
        return new RecoveryOutcome(contents, version, segmentId);
    }

    private static boolean anyExpires(Map<Integer, ModelValue> contents) {
        return contents.values().stream().anyMatch(held -> held.expiry() != 0);
    }

    /** Advances the clock: expiring values must disappear, and a full merge must resurrect nothing. */
    private void expireAll(Stave store, Map<Integer, ModelValue> contents) {
        if (!anyExpires(contents)) {
            return;
        }
        clock.advance(LATER);
        Map<Integer, ModelValue> expected = new TreeMap<>(contents);
        expected.values().removeIf(held -> held.expired(clock.millis()));
        assertEquals(expected, Keys.contents(store), "after everything has expired");
        store.merge();
        assertEquals(expected, Keys.contents(store), "after merging the expired records");
    }

    /** Sets the clock back: each expired value may or may not reappear, but no older value may. */
    private void mayHaveExpired(SimulatedDirectory closed, Map<Integer, ModelValue> contents) {
        if (!anyExpires(contents)) {
            return;
        }
        clock.set(now);
        Map<Integer, ModelValue> found;
        try (Stave store = open(copy(closed))) {
            found = Keys.contents(store);
        }
        Map<Integer, ModelValue> missing = new TreeMap<>(contents);
        missing.entrySet().removeAll(found.entrySet());
        boolean nothingElse = contents.entrySet().containsAll(found.entrySet());
        boolean nothingLost = missing.values().stream().allMatch(held -> held.expiry() != 0);
        assertTrue(
                nothingElse && nothingLost,
                () -> "the clock was set back:\nfound    " + found + "\nexpected " + contents);
    }
}
