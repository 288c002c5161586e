package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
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
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Tests when a merge may drop a tombstone (I6). */
class TombstoneRuleTest {

    private static final KeyHash HASH = new KeyHash(1, 2);

    private final SimulatedDirectory directory = new SimulatedDirectory();

    /** The keys of the considered tombstones. Their index serves as the offset. */
    private final List<byte @Nullable []> keys = new ArrayList<>();

    private final Segment input = segment(new LogFile(999, 1).sealed());

    private void consider(TombstoneRule rule, String key, long sequence) {
        byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
        ByteBuffer record =
                ByteBuffer.allocate(RecordFormat.length(bytes.length, 0, false)).order(ByteOrder.LITTLE_ENDIAN);
        RecordFormat.putHeader(record, 0, RecordFormat.TOMBSTONE, 0, sequence, bytes.length, 0);
        RecordCursor cursor = new RecordCursor();
        cursor.set(record, 0, keys.size(), record.capacity());
        keys.add(bytes);
        rule.consider(input, cursor, fingerprint(key));
    }

    private byte @Nullable [] readKey(Segment from, int offset, int length) {
        return keys.get(offset);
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

    private boolean mustKeep(List<Segment> live, Set<Long> inputs, String key, long sequence) {
        TombstoneRule rule = new TombstoneRule(HASH, this::readKey, live, inputs);
        consider(rule, key, sequence);
        rule.evaluate();
        return rule.mustKeep(sequence);
    }

    @Test
    void tombstoneStaysWhileAnOlderSegmentHoldsItsKey() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1"));
        assertTrue(mustKeep(List.of(older), Set.of(), "a", 2));
    }

    @Test
    void tombstoneIsDroppedIfNoOlderBloomFilterMatches() throws IOException {
        Segment first = sealed(new LogFile(1, 1).put(1, "a", "1"));
        Segment second = sealed(new LogFile(2, 2).put(2, "b", "1"));
        assertFalse(mustKeep(List.of(first, second), Set.of(), "c", 3));
        assertTrue(mustKeep(List.of(first, second), Set.of(), "b", 3));
    }

    @Test
    void tombstoneIsDroppedIfOlderSegmentIsInTheSameMerge() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1"));
        assertFalse(mustKeep(List.of(older), Set.of(1L), "a", 2));
    }

    @Test
    void tombstoneIsDroppedIfOnlyNewerSegmentsHoldItsKey() throws IOException {
        Segment younger = sealed(new LogFile(5, 1).put(8, "a", "1"));
        assertFalse(mustKeep(List.of(younger), Set.of(), "a", 7));
        assertFalse(mustKeep(List.of(younger), Set.of(), "a", 8));
        assertTrue(mustKeep(List.of(younger), Set.of(), "a", 9));
    }

    /** A segment's age is its smallest sequence, not its id: a merge output has a high id and old records. */
    @Test
    void segmentAgeIsItsLowestSequenceNumberNotItsId() throws IOException {
        Segment output = sealed(new LogFile(900, 0).put(1, "a", "1").put(500, "b", "2"));
        assertTrue(mustKeep(List.of(output), Set.of(), "a", 2));
    }

    @Test
    void tombstoneIsKeptEvenIfOlderSegmentAlsoDeletedTheKey() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1").tombstone(2, "a"));
        assertTrue(mustKeep(List.of(older), Set.of(), "a", 3));
    }

    @Test
    void tombstonesAreKeptIfOlderSegmentHasNoUsableHint() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1"));
        byte[] hint = directory.content(HintFile.name(1));
        assertFalse(mustKeep(List.of(older), Set.of(), "c", 3));

        byte[] damaged = hint.clone();
        damaged[hint.length - 6] ^= 1;
        directory.damage(HintFile.name(1), damaged);
        assertTrue(mustKeep(List.of(older), Set.of(), "c", 3));

        directory.delete(HintFile.name(1));
        assertTrue(mustKeep(List.of(older), Set.of(), "c", 3));
    }

    @Test
    void tombstoneIsKeptIfOlderSegmentsHintIsStale() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1"));
        assertTrue(mustKeep(List.of(older), Set.of(), "a", 3));
        // Simulate a hint restored from a backup in which the segment had other contents.
        LogFile other = new LogFile(1, 1).put(1, "z", "1");
        new HintBuilder(directory, HASH).build(other.saveTo(directory).sealed());
        assertTrue(mustKeep(List.of(older), Set.of(), "a", 3));
    }

    @Test
    void tombstonesAreKeptIfAnOlderSegmentIsUnsealed() throws IOException {
        io.stave.engine.segments.SegmentAppender active = io.stave.engine.segments.SegmentAppender.create(
                directory,
                new io.stave.engine.format.segment.SegmentHeader(LogFile.STORE, 3, 1, 0),
                4096,
                mapping -> {},
                Runnable::run);
        assertTrue(mustKeep(List.of(active.segment()), Set.of(), "whatever", 2));
        assertFalse(mustKeep(List.of(active.segment()), Set.of(), "whatever", 1));
        active.close();
    }

    @Test
    void eachTombstoneIsEvaluatedByItsKeyAndSequence() throws IOException {
        Segment first = sealed(new LogFile(1, 1).put(1, "a", "1"));
        Segment second = sealed(new LogFile(2, 10).put(10, "b", "1"));
        TombstoneRule rule = new TombstoneRule(HASH, this::readKey, List.of(first, second), Set.of());
        consider(rule, "b", 5); // only a newer segment holds "b"
        consider(rule, "a", 20);
        consider(rule, "c", 4);
        consider(rule, "b", 19);
        rule.evaluate();
        assertFalse(rule.mustKeep(5));
        assertTrue(rule.mustKeep(20));
        assertFalse(rule.mustKeep(4));
        assertTrue(rule.mustKeep(19));
    }

    @Test
    void tombstoneIsKeptUntilProvenObsolete() throws IOException {
        TombstoneRule rule = new TombstoneRule(HASH, this::readKey, List.of(), Set.of());
        consider(rule, "a", 3);
        assertTrue(rule.mustKeep(3), "the tombstone has not been evaluated yet");
        rule.evaluate();
        assertFalse(rule.mustKeep(3));
        assertTrue(rule.mustKeep(4));
        assertTrue(rule.complete());
    }

    /** Heap usage is bounded regardless of the number of tombstones. */
    @Test
    void tombstonesOverTheLimitAreKeptAndReported() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "key 7", "1"));
        TombstoneRule rule = new TombstoneRule(HASH, this::readKey, List.of(older), Set.of(), 3000);
        for (int i = 0; i < 3001; i++) {
            consider(rule, "key " + i, 10 + i);
        }
        rule.evaluate();
        assertFalse(rule.complete());
        assertTrue(rule.mustKeep(10 + 3000));
        assertTrue(rule.mustKeep(10 + 7));
        long kept = java.util.stream.LongStream.range(10, 10 + 3000)
                .filter(rule::mustKeep)
                .count();
        assertEquals(1, kept);
    }

    @Test
    void filterThatMatchesByChanceKeepsNoTombstone() throws IOException {
        Segment older = sealed(manyKeys());
        TombstoneRule rule = new TombstoneRule(HASH, this::readKey, List.of(older), Set.of());
        consider(rule, falseMatch(older), 5000);
        for (int i = 0; i < 1000; i++) {
            consider(rule, "key " + i + " of many", 5001 + i);
        }
        rule.evaluate();
        assertFalse(rule.mustKeep(5000));
        assertEquals(1000, rule.kept());
    }

    @Test
    void matchStandsIfTheHintsEntriesAreCorrupt() throws IOException {
        Segment older = sealed(manyKeys());
        String key = falseMatch(older);
        byte[] hint = directory.content(HintFile.name(1));
        hint[new String(hint, StandardCharsets.ISO_8859_1).indexOf("key 95 of many")] ^= 1;
        directory.damage(HintFile.name(1), hint);
        assertFalse(mustKeep(List.of(older), Set.of(), "no match", 5000), "the filter is intact");
        assertTrue(mustKeep(List.of(older), Set.of(), key, 5000));
        assertTrue(mustKeep(List.of(older), Set.of(), "key 95 of many", 5000));
    }

    @Test
    void matchStandsIfTheKeyCannotBeRead() throws IOException {
        Segment older = sealed(manyKeys());
        TombstoneRule rule = new TombstoneRule(HASH, this::readKey, List.of(older), Set.of());
        consider(rule, falseMatch(older), 5000);
        keys.set(0, null);
        rule.evaluate();
        assertTrue(rule.mustKeep(5000));
    }

    @Test
    void fullMergeOfManySegmentsLeavesOnlyNeededTombstones() {
        Options options = Options.defaults().mergePolicy(MergePolicy.manual()).segmentLength(4096);
        try (Stave store = Engine.open(directory, options, true)) {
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
        TombstoneRule rule = new TombstoneRule(HASH, this::readKey, List.of(older, younger), Set.of());
        for (int i = 0; i < 10; i++) {
            consider(rule, "key " + i, 10 + i);
        }
        long before = directory.calls();
        rule.evaluate();
        long forOne = directory.calls() - before;
        TombstoneRule of = new TombstoneRule(HASH, this::readKey, List.of(older), Set.of());
        consider(of, "key 1", 10);
        before = directory.calls();
        of.evaluate();
        assertEquals(directory.calls() - before, forOne);
    }
}
