package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.Segment;
import io.stave.engine.support.LogFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests when a merge may drop a tombstone (I6). */
class TombstoneRuleTest {

    private static final KeyHash HASH = new KeyHash(1, 2);

    private final SimulatedDirectory directory = new SimulatedDirectory();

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
        TombstoneRule rule = new TombstoneRule(HASH, live, inputs);
        rule.consider(fingerprint(key), sequence);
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
        TombstoneRule rule = new TombstoneRule(HASH, List.of(first, second), Set.of());
        rule.consider(fingerprint("b"), 5); // only a newer segment holds "b"
        rule.consider(fingerprint("a"), 20);
        rule.consider(fingerprint("c"), 4);
        rule.consider(fingerprint("b"), 19);
        rule.evaluate();
        assertFalse(rule.mustKeep(5));
        assertTrue(rule.mustKeep(20));
        assertFalse(rule.mustKeep(4));
        assertTrue(rule.mustKeep(19));
    }

    @Test
    void tombstoneIsKeptUntilProvenObsolete() throws IOException {
        TombstoneRule rule = new TombstoneRule(HASH, List.of(), Set.of());
        rule.consider(fingerprint("a"), 3);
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
        TombstoneRule rule = new TombstoneRule(HASH, List.of(older), Set.of(), 3000);
        for (int i = 0; i < 3001; i++) {
            rule.consider(fingerprint("key " + i), 10 + i);
        }
        rule.evaluate();
        assertFalse(rule.complete());
        assertTrue(rule.mustKeep(10 + 3000));
        assertTrue(rule.mustKeep(10 + 7));
        long kept = java.util.stream.LongStream.range(10, 10 + 3000)
                .filter(rule::mustKeep)
                .count();
        assertTrue(kept < 100, kept + " kept, some due to Bloom filter false positives");
    }

    @Test
    void bloomFilterIsReadOnceAndOnlyIfNeeded() throws IOException {
        Segment older = sealed(new LogFile(1, 1).put(1, "a", "1"));
        Segment younger = sealed(new LogFile(2, 100).put(100, "a", "1"));
        TombstoneRule rule = new TombstoneRule(HASH, List.of(older, younger), Set.of());
        for (int i = 0; i < 10; i++) {
            rule.consider(fingerprint("key " + i), 10 + i);
        }
        long before = directory.calls();
        rule.evaluate();
        long forOne = directory.calls() - before;
        TombstoneRule of = new TombstoneRule(HASH, List.of(older), Set.of());
        of.consider(fingerprint("key 1"), 10);
        before = directory.calls();
        of.evaluate();
        assertEquals(directory.calls() - before, forOne);
    }
}
