package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.HintBatch;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.Segment;
import io.stave.engine.support.LogFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests when a merge may drop a tombstone (I6). */
class TombstoneRuleTest {

    private static final KeyHash HASH = new KeyHash(1, 2);

    private final SimulatedDirectory directory = new SimulatedDirectory();

    private final HintBatch batch = new HintBatch();

    private void consider(String key, long sequence) {
        byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
        ByteBuffer record =
                ByteBuffer.allocate(RecordFormat.length(bytes.length, 0, false)).order(ByteOrder.LITTLE_ENDIAN);
        RecordFormat.putHeader(record, 0, RecordKind.TOMBSTONE, 0, sequence, bytes.length, 0);
        record.put(RecordFormat.keyOffset(0, 0), bytes);
        RecordCursor cursor = new RecordCursor();
        cursor.set(record, 0, 0, record.capacity());
        batch.add(cursor, fingerprint(key), 0, 0);
    }

    /** Evaluates and forgets the considered tombstones, and returns the sequences of the droppable ones. */
    private List<Long> droppable(List<Segment> others) {
        BitSet all = new BitSet();
        all.set(0, batch.count());
        List<Long> sequences = new TombstoneRule(HASH, others, damage -> {}, work -> {})
                .droppable(batch, all).stream()
                        .mapToObj(i -> batch.entry(i).sequence())
                        .toList();
        batch.clear();
        return sequences;
    }

    private static long fingerprint(String key) {
        byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
        Fingerprint fingerprint = new Fingerprint();
        HASH.hash(bytes, 0, bytes.length, fingerprint);
        return fingerprint.high;
    }

    /** A sealed segment with its hint. */
    private Segment sealed(LogFile file) throws IOException {
        file.saveTo(directory);
        ListedSegment listed = file.sealed();
        new HintBuilder(directory, HASH).build(listed);
        return segment(listed);
    }

    private Segment segment(ListedSegment listed) {
        return Segment.sealed(directory, listed, directory.allocate(1));
    }

    private boolean mustKeep(List<Segment> others, String key, long sequence) {
        consider(key, sequence);
        return droppable(others).isEmpty();
    }

    @Test
    void tombstoneStaysWhileAnOlderSegmentHoldsItsKey() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1"));
        assertTrue(mustKeep(List.of(older), "a", 2));
    }

    @Test
    void tombstoneIsDroppedIfNoOlderBloomFilterMatches() throws IOException {
        Segment first = sealed(new LogFile(1, 1).put(1, "a", "1"));
        Segment second = sealed(new LogFile(2, 2).put(2, "b", "1"));
        assertFalse(mustKeep(List.of(first, second), "c", 3));
        assertTrue(mustKeep(List.of(first, second), "b", 3));
    }

    @Test
    void tombstoneIsDroppedIfAnOlderSegmentHoldsOnlyANewerRecordOfItsKey() throws IOException {
        Segment output = sealed(new LogFile(900, 0).put(1, "b", "1").tombstone(500, "a"));
        assertFalse(mustKeep(List.of(output), "a", 499));
        assertTrue(mustKeep(List.of(output), "a", 501));
    }

    @Test
    void tombstoneIsDroppedIfOnlyNewerSegmentsHoldItsKey() throws IOException {
        Segment younger = sealed(new LogFile(5, 1).put(8, "a", "1"));
        assertFalse(mustKeep(List.of(younger), "a", 7));
        assertFalse(mustKeep(List.of(younger), "a", 8));
        assertTrue(mustKeep(List.of(younger), "a", 9));
    }

    /** A segment's age is its smallest sequence, not its id: a merge output has a high id and old records. */
    @Test
    void segmentAgeIsItsLowestSequenceNumberNotItsId() throws IOException {
        Segment output = sealed(new LogFile(900, 0).put(1, "a", "1").put(500, "b", "2"));
        assertTrue(mustKeep(List.of(output), "a", 2));
    }

    @Test
    void tombstoneIsKeptEvenIfOlderSegmentAlsoDeletedTheKey() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1").tombstone(2, "a"));
        assertTrue(mustKeep(List.of(older), "a", 3));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void olderSegmentWithoutAUsableHintIsScanned(boolean missing) throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1").tombstone(9, "b"));
        if (missing) {
            directory.delete(HintFile.name(1));
        } else {
            damageEnd(HintFile.name(1));
        }
        consider("a", 2);
        consider("b", 3);
        consider("c", 4);
        consider("b", 10);
        assertEquals(List.of(3L, 4L), droppable(List.of(older)));
    }

    @Test
    void tombstonesAreKeptIfNeitherAnOlderSegmentNorItsHintCanBeRead() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1"));
        directory.delete(HintFile.name(1));
        damageEnd(older.name());
        assertTrue(mustKeep(List.of(older), "c", 3));
        directory.delete(older.name());
        assertTrue(mustKeep(List.of(older), "c", 3));
    }

    private void damageEnd(String name) throws IOException {
        byte[] bytes = directory.content(name).clone();
        bytes[bytes.length - 6] ^= 1;
        directory.damage(name, bytes);
    }

    @Test
    void tombstoneIsKeptIfOlderSegmentsHintIsStale() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1"));
        assertTrue(mustKeep(List.of(older), "a", 3));
        // Simulate a hint restored from a backup in which the segment had other contents.
        LogFile other = new LogFile(1, 1).put(1, "z", "1");
        new HintBuilder(directory, HASH).build(other.saveTo(directory).sealed());
        assertTrue(mustKeep(List.of(older), "a", 3));
    }

    @Test
    void tombstonesAreKeptIfAnOlderSegmentIsUnsealed() throws IOException {
        io.stave.engine.segments.SegmentAppender active = io.stave.engine.segments.SegmentAppender.create(
                directory,
                new io.stave.engine.format.segment.SegmentHeader(LogFile.STORE, 3, 1, 0),
                4096,
                mapping -> {},
                Runnable::run);
        assertTrue(mustKeep(List.of(active.segment()), "whatever", 2));
        assertFalse(mustKeep(List.of(active.segment()), "whatever", 1));
        active.close();
    }

    @Test
    void eachTombstoneIsEvaluatedByItsKeyAndSequence() throws IOException {
        Segment first = sealed(new LogFile(1, 1).put(1, "a", "1"));
        Segment second = sealed(new LogFile(2, 10).put(10, "b", "1"));
        consider("b", 5); // only a newer segment holds "b"
        consider("a", 20);
        consider("c", 4);
        consider("b", 19);
        assertEquals(List.of(5L, 4L), droppable(List.of(first, second)));
    }

    @Test
    void filterThatMatchesByChanceKeepsNoTombstone() throws IOException {
        Segment older = sealed(manyKeys());
        consider(falseMatch(older), 5000);
        for (int i = 0; i < 1000; i++) {
            consider("key " + i + " of many", 5001 + i);
        }
        assertEquals(List.of(5000L), droppable(List.of(older)));
    }

    @Test
    void matchStandsIfTheHintsEntriesAreCorrupt() throws IOException {
        Segment older = sealed(manyKeys());
        String key = falseMatch(older);
        byte[] hint = directory.content(HintFile.name(1));
        hint[new String(hint, StandardCharsets.ISO_8859_1).indexOf("key 95 of many")] ^= 1;
        directory.damage(HintFile.name(1), hint);
        assertFalse(mustKeep(List.of(older), "no match", 5000), "the filter is intact");
        assertTrue(mustKeep(List.of(older), key, 5000));
        assertTrue(mustKeep(List.of(older), "key 95 of many", 5000));
    }

    @Test
    void fullMergeOfManySegmentsLeavesOnlyNeededTombstones() {
        Options options = Options.defaults().mergePolicy(MergePolicy.manual()).segmentLength(4096);
        try (Stave store = Engine.open(directory, options, INLINE)) {
            for (int i = 0; i < 2000; i++) {
                store.put(("document " + i).getBytes(StandardCharsets.UTF_8), new byte[100]);
            }
            store.merge();
            for (int i = 0; i < 500; i++) {
                byte[] job = ("document " + i + " job").getBytes(StandardCharsets.UTF_8);
                store.put(job, new byte[1]);
                store.delete(job);
            }
            store.merge();
            assertTrue(store.stats().segments().size() > 50);
            assertEquals(0, store.stats().space().tombstoneBytes());
        }
    }

    private static LogFile manyKeys() {
        LogFile file = new LogFile(1, 1);
        for (int i = 0; i < 1000; i++) {
            file.put(1 + i, "key " + i + " of many", "");
        }
        return file;
    }

    /** Returns an absent key that passes the filter, and extends a present one. */
    private static String falseMatch(Segment segment) {
        KeyFilter filter = Objects.requireNonNull(segment.hint().filter(HASH));
        return IntStream.range(0, 200_000)
                .mapToObj(i -> "key 95 of many" + i)
                .filter(key -> filter.mayContain(fingerprint(key)))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void bloomFilterIsReadOnceAndOnlyIfNeeded() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1"));
        Segment younger = sealed(new LogFile(2, 100).put(100, "a", "1"));
        for (int i = 0; i < 10; i++) {
            consider("key " + i, 10 + i);
        }
        long before = directory.calls();
        droppable(List.of(older, younger));
        long forOne = directory.calls() - before;
        consider("key 1", 10);
        before = directory.calls();
        droppable(List.of(older));
        assertEquals(directory.calls() - before, forOne);
    }
}
