package io.stave.engine.segments;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintBuffer;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.hint.TestEntry;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.LogFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that a hint holds, for each key in its segment, the record with the highest sequence in that segment,
 * regardless of other segments.
 */
class HintBuilderTest {

    private static final KeyHash HASH = new KeyHash(1, 2);

    private final SimulatedDirectory directory = new SimulatedDirectory();

    private ListedSegment build(LogFile file) throws IOException {
        file.saveTo(directory);
        new HintBuilder(directory, HASH).build(file.sealed());
        return file.sealed();
    }

    private HintReader open(ListedSegment sealed) throws BadHintException {
        return HintReader.open(directory, LogFile.STORE, sealed.id(), sealed.length(), sealed.digest());
    }

    private Map<String, String> entries(ListedSegment sealed) throws BadHintException {
        Map<String, String> entries = new TreeMap<>();
        try (HintReader hint = open(sealed)) {
            hint.read(entry -> {
                String before = entries.put(
                        new String(entry.key(), StandardCharsets.UTF_8),
                        entry.sequence() + (entry.tombstone() ? " deleted" : "") + " at " + entry.offset() + ", "
                                + entry.length());
                assertEquals(null, before, "two entries for one key");
            });
            assertEquals(entries.size(), hint.entries());
        }
        return entries;
    }

    @Test
    void newestRecordOfEachKeyIsInTheHint() throws IOException, BadHintException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "22");
        int third = file.end();
        file.put(3, "a", "333");
        int fourth = file.end();
        file.syncMarker().tombstone(4, "b").tombstone(5, "never there");
        assertEquals(
                Map.of(
                        "a", "3 at " + third + ", 24",
                        "b", "4 deleted at " + (fourth + 20) + ", 21",
                        "never there", "5 deleted at " + (fourth + 41) + ", 31"),
                entries(build(file)));
    }

    /** A merge output holds records in any order. */
    @Test
    void hintHoldsNewestRecordRegardlessOfFileOrder() throws IOException, BadHintException {
        LogFile file = new LogFile(1, 0)
                .put(9, "a", "new")
                .put(3, "a", "old")
                .tombstone(5, "b")
                .put(4, "b", "old");
        assertEquals(Map.of("a", "9 at 64, 24", "b", "5 deleted at 112, 21"), entries(build(file)));
    }

    @Test
    void hintMatchesRandomSegments() throws IOException, BadHintException {
        Random random = new Random(7);
        for (int round = 1; round <= 20; round++) {
            LogFile file = new LogFile(round, 1);
            Map<String, String> expected = new TreeMap<>();
            for (int i = 1; i <= 300; i++) {
                String key = "key " + random.nextInt(40);
                int at = file.end();
                if (random.nextInt(3) == 0) {
                    file.tombstone(i, key);
                    expected.put(key, i + " deleted at " + at + ", " + (file.end() - at));
                } else {
                    file.put(i, key, "v".repeat(random.nextInt(300)));
                    expected.put(key, i + " at " + at + ", " + (file.end() - at));
                }
                if (random.nextInt(5) == 0) {
                    file.syncMarker();
                }
            }
            ListedSegment sealed = build(file);
            assertEquals(expected, entries(sealed));
            try (HintReader hint = open(sealed)) {
                KeyFilter filter = hint.filter();
                expected.keySet().forEach(key -> assertTrue(filter.mayContain(fingerprint(key)), key));
                assertFalse(filter.mayContain(fingerprint("absent")) && filter.mayContain(fingerprint("absent too")));
            }
        }
    }

    private static long fingerprint(String key) {
        byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
        Fingerprint fingerprint = new Fingerprint();
        HASH.hash(bytes, 0, bytes.length, fingerprint);
        return fingerprint.high;
    }

    /** Enough keys for off-heap tables, which must grow if the estimate was too low. */
    @Tag("long")
    @Test
    void expectedRecordCountDoesNotAffectTheHint() throws IOException, BadHintException {
        int keys = 50_000;
        LogFile file = new LogFile(1, 1);
        for (int i = 1; i <= keys + keys / 2; i++) {
            file.put(i, "key " + i % keys, "");
        }
        ListedSegment sealed = build(file);
        byte[] hint = directory.content(HintFile.name(1));
        for (long expected : new long[] {0, keys, Long.MAX_VALUE}) {
            directory.delete(HintFile.name(1));
            new HintBuilder(directory, HASH).build(sealed, expected, none());
            assertArrayEquals(hint, directory.content(HintFile.name(1)), "expecting " + expected);
        }
        try (HintReader reader = open(sealed)) {
            assertEquals(keys, reader.entries());
        }
        assertEquals(List.of(), directory.leaks());
    }

    /** The number of distinct keys is unknown, and an estimate may be too high or too low. */
    @Tag("long")
    @Test
    void memoryIsBoundedForAnyExpectedCount() throws IOException, BadHintException {
        int keys = 100_000;
        LogFile file = new LogFile(1, 1);
        for (int i = 1; i <= keys; i++) {
            file.put(i, "key " + i, "");
        }
        file.saveTo(directory);
        new HintBuilder(directory, HASH).build(file.sealed(), 1, none());
        long grown = directory.peakMemory();
        assertTrue(grown > 0 && grown < 64 * keys, "grown to " + grown);
        directory.delete(HintFile.name(1));
        new HintBuilder(directory, HASH).build(file.sealed(), Long.MAX_VALUE, none());
        assertTrue(
                directory.peakMemory() < 24 << 20, "allocated too much for an overestimate: " + directory.peakMemory());
    }

    private HintBuffer none() {
        return new HintBuilder(directory, HASH).emptyBuffer();
    }

    /** A complete buffer is exact, so the hint is built without opening the segment. */
    @Test
    void hintBuiltFromMemoryMatchesHintBuiltByScan() throws IOException, BadHintException {
        Random random = new Random(9);
        for (int round = 1; round <= 20; round++) {
            LogFile file = new LogFile(round, 1);
            HintBuffer hintBuffer = new HintBuffer(directory);
            int records = 1 + random.nextInt(3000);
            for (int i = 1; i <= records; i++) {
                String key = "key " + random.nextInt(1000);
                boolean put = random.nextInt(3) > 0;
                int at = file.end();
                if (put) {
                    file.put(i, key, "v".repeat(random.nextInt(300)));
                } else {
                    file.tombstone(i, key);
                }
                note(hintBuffer, put ? 1 : 2, i, at, file.end() - at, key);
            }
            byte[] expected = directory.content(HintFile.name(build(file).id()));
            directory.delete(file.name());
            directory.delete(HintFile.name(round));
            new HintBuilder(directory, HASH).build(file.sealed(), records, hintBuffer);
            assertArrayEquals(expected, directory.content(HintFile.name(round)), "round " + round);
            assertThrows(
                    IOException.class,
                    () -> new HintBuilder(directory, HASH).build(file.sealed(), records + 1, hintBuffer));
            hintBuffer.close();
            assertThrows(
                    IOException.class,
                    () -> new HintBuilder(directory, HASH).build(file.sealed(), records, hintBuffer));
        }
        assertEquals(List.of(), directory.leaks());
    }

    /** The buffer tracks which records are superseded. Once it is discarded, that information must be ignored. */
    @Test
    void hintIsCorrectAfterItsInMemoryBufferIsDiscarded() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2");
        int third = file.end();
        file.put(3, "a", "3");
        byte[] expected = directory.content(HintFile.name(build(file).id()));
        HintBuffer hintBuffer = new HintBuffer(directory);
        note(hintBuffer, 1, 1, 64, 22, "a");
        note(hintBuffer, 1, 2, 86, 22, "b");
        note(hintBuffer, 1, 3, third, 22, "a");
        hintBuffer.supersede(64);
        directory.delete(HintFile.name(1));
        new HintBuilder(directory, HASH).buildOfLog(file.sealed(), 3, hintBuffer, false);
        assertArrayEquals(expected, directory.content(HintFile.name(1)));
        hintBuffer.close();
        hintBuffer.supersede(86);
        directory.delete(HintFile.name(1));
        new HintBuilder(directory, HASH).buildOfLog(file.sealed(), 3, hintBuffer, false);
        assertArrayEquals(expected, directory.content(HintFile.name(1)));
        assertEquals(List.of(), directory.leaks());
    }

    /** A key that was swept or deleted is not in the keydir when it is put again. */
    @Test
    void keyPutAgainAfterExpiryOrDeleteHasOneHintEntry() throws IOException, BadHintException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1");
        int second = file.end();
        file.put(2, "a", "2");
        byte[] key = {'a'};
        for (boolean expires : new boolean[] {true, false}) {
            HintBuffer hintBuffer = new HintBuffer(directory);
            hintBuffer.add(new TestEntry(
                    expires ? RecordKind.PUT : RecordKind.TOMBSTONE,
                    expires ? 1 : 0,
                    1,
                    64,
                    22,
                    5,
                    ByteBuffer.wrap(key),
                    0,
                    1));
            hintBuffer.add(new TestEntry(RecordKind.PUT, 0, 2, second, 22, 0, ByteBuffer.wrap(key), 0, 1));
            new HintBuilder(directory, HASH).buildOfLog(file.sealed(), 2, hintBuffer, expires);
            assertEquals(Map.of("a", "2 at " + second + ", 22"), entries(file.sealed()), "expires: " + expires);
            directory.delete(HintFile.name(1));
            hintBuffer.close();
        }
    }

    @Test
    void hintBufferIsDiscardedIfOverwriteTrackingCannotAllocate() {
        HintBuffer hintBuffer = new HintBuffer(directory);
        note(hintBuffer, 1, 1, 64, 24, "a");
        directory.failAt(1, Fault.EIO);
        hintBuffer.supersede(64);
        assertFalse(hintBuffer.holdsAll(1));
        assertEquals(List.of(), directory.leaks());
    }

    private static void note(HintBuffer hintBuffer, int kind, long sequence, int at, int length, String key) {
        byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
        hintBuffer.add(new TestEntry(
                RecordKind.of((byte) kind), 0, sequence, at, length, 0, ByteBuffer.wrap(bytes), 0, bytes.length));
    }

    @Test
    void hintBufferIsDiscardedAboveItsMemoryLimit() {
        HintBuffer hintBuffer = new HintBuffer(directory);
        String key = "k".repeat(60_000);
        int fit = 2 * HintBuffer.MAX_BYTES / (128 << 10); // two per chunk
        for (int i = 1; i <= fit; i++) {
            note(hintBuffer, 1, i, 64, 60_020, key);
        }
        assertTrue(hintBuffer.holdsAll(fit));
        note(hintBuffer, 1, fit + 1, 64, 60_020, key);
        assertFalse(hintBuffer.holdsAll(fit + 1));
        assertFalse(hintBuffer.holdsAll(fit));
        assertFalse(hintBuffer.holdsAll(0));
        assertEquals(List.of(), directory.leaks());
        note(hintBuffer, 1, fit + 2, 64, 60_020, "b");
        assertFalse(hintBuffer.holdsAll(1), "the buffer holds only the last entry");
        assertEquals(List.of(), directory.leaks());
    }

    @Test
    void hintBufferIsDiscardedIfAllocationFails() {
        HintBuffer hintBuffer = new HintBuffer(directory);
        directory.failAt(1, Fault.EIO);
        note(hintBuffer, 1, 1, 64, 24, "a");
        assertFalse(hintBuffer.holdsAll(1));
        note(hintBuffer, 1, 2, 88, 24, "a");
        assertFalse(hintBuffer.holdsAll(2));
        assertFalse(hintBuffer.holdsAll(1));
        assertEquals(List.of(), directory.leaks());
    }

    /** Propagating the error would stop the store, since the record is already appended. */
    @Test
    void hintBufferIsDiscardedOnOutOfMemoryError() {
        GateDirectory full = new GateDirectory(directory);
        HintBuffer hintBuffer = new HintBuffer(full);
        String key = "k".repeat(60_000);
        note(hintBuffer, 1, 1, 64, 60_020, key);
        note(hintBuffer, 1, 2, 64, 60_020, key);
        full.rule((act, name, position, length) -> {
            if (act == GateDirectory.FileOp.ALLOCATE) {
                throw new OutOfMemoryError("for this test");
            }
        });
        assertTrue(hintBuffer.holdsAll(2));
        try {
            note(hintBuffer, 1, 3, 64, 60_020, key);
        } catch (OutOfMemoryError e) {
            throw new AssertionError("failure of the optional hint buffer must not propagate", e);
        }
        assertFalse(hintBuffer.holdsAll(3));
        assertFalse(hintBuffer.holdsAll(2));
        assertEquals(0, full.mappings());
    }

    @Test
    void corruptSegmentGetsNoHint() {
        LogFile file = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2");
        ListedSegment sealed = file.sealed();
        file.damage(file.end() - 1).saveTo(directory);
        assertThrows(IOException.class, () -> new HintBuilder(directory, HASH).build(sealed));
        assertThrows(IOException.class, () -> new HintBuilder(directory, HASH).build(sealed, 2, () -> false));
        assertThrows(BadHintException.class, () -> open(sealed));
        assertEquals(List.of(), directory.leaks());
    }

    /** Its records are all valid, but are not the ones that were sealed. */
    @Test
    void segmentWithWrongDigestGetsNoHint() {
        ListedSegment sealed =
                new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2").sealed();
        LogFile other = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "3").saveTo(directory);
        assertEquals(sealed.length(), other.end());
        assertThrows(IOException.class, () -> new HintBuilder(directory, HASH).build(sealed));
        assertThrows(BadHintException.class, () -> open(sealed));
        assertEquals(List.of(), directory.leaks());
    }

    @Test
    void hintBuildCanBeCancelled() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2").saveTo(directory);
        int stopped = 0;
        boolean made;
        do {
            int after = ++stopped;
            int[] asked = {0};
            made = new HintBuilder(directory, HASH).build(file.sealed(), 2, () -> ++asked[0] == after);
            assertEquals(made, directory.exists(HintFile.name(1)));
            assertFalse(directory.exists(HintFile.temporaryName(1)));
            assertEquals(List.of(), directory.leaks());
        } while (!made);
        assertEquals(5, stopped, "two records, two passes");
    }

    @Test
    void failedHintBuildLeavesNoFileBehind() throws IOException {
        LogFile file = new LogFile(1, 1).put(1, "a", "1").saveTo(directory);
        HintBuilder builder = new HintBuilder(directory, HASH);
        long failures;
        int k = 1;
        do {
            SimulatedDirectory fresh = directory.afterCrash(CrashState.everything());
            fresh.failAt(k++, Fault.EIO);
            try {
                new HintBuilder(fresh, HASH).build(file.sealed());
            } catch (IOException e) {
                assertEquals(1, fresh.failures(), e::toString);
            }
            failures = fresh.failures();
            assertEquals(List.of(), fresh.leaks());
        } while (failures > 0);
        assertTrue(k > 10);
        builder.build(file.sealed());
        assertTrue(directory.exists(HintFile.name(1)));
        assertFalse(directory.exists(HintFile.temporaryName(1)));
    }
}
