package io.stave.engine.merge;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintIterator;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.Segment;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which tombstones a merge may drop (I6). Dropping one while an older record of its key remains on disk would
 * resurrect the key at the next recovery.
 *
 * <p>A tombstone may be dropped if every live segment with older records is either an input of the merge, or lacks the
 * key. The Bloom filter rules out most keys, and the hint's entries decide the rest: among hundreds of filters, one
 * nearly always matches by chance. A segment without a usable hint may contain any key.
 *
 * <p>The inputs' tombstones are first {@linkplain #consider collected} and then {@linkplain #evaluate evaluated}
 * together, one segment at a time. The heap therefore holds one filter and index, plus 24 bytes per tombstone, for at
 * most {@link #MAX_TOMBSTONES} tombstones. Any beyond that are kept until the next merge.
 */
final class TombstoneRule {

    /** The maximum number of tombstones evaluated per round. */
    static final int MAX_TOMBSTONES = 1 << 20;

    private static final int INITIAL_CAPACITY = 1024;

    /** Rereads the key of an input's record, since keys may be too long to hold. */
    interface Keys {
        /** Returns null if the record cannot be read. */
        byte @Nullable [] read(Segment input, int offset, int length);
    }

    private final KeyHash hash;
    private final Keys keys;
    private final List<Segment> others;
    private final int maxCount;

    /** The input of each run of tombstones, by the index of its first. */
    private final NavigableMap<Integer, Segment> inputs = new TreeMap<>();

    private long[] fingerprints = new long[INITIAL_CAPACITY];
    private long[] sequences = new long[INITIAL_CAPACITY];
    private int[] offsets = new int[INITIAL_CAPACITY];
    private int[] lengths = new int[INITIAL_CAPACITY];
    private int count;
    private boolean complete = true;

    /** The number of evaluated tombstones that must be kept. */
    private int kept;

    /** The sorted sequences of the droppable tombstones. */
    private long[] droppable = {};

    /** Creates the rule for a merge of {@code inputs}, given all live segments. */
    TombstoneRule(KeyHash hash, Keys keys, List<Segment> live, Set<Long> inputs) {
        this(hash, keys, live, inputs, MAX_TOMBSTONES);
    }

    TombstoneRule(KeyHash hash, Keys keys, List<Segment> live, Set<Long> inputs, int maxCount) {
        this.hash = hash;
        this.keys = keys;
        this.others =
                live.stream().filter(segment -> !inputs.contains(segment.id())).toList();
        this.maxCount = maxCount;
    }

    /** Adds a tombstone from the inputs. */
    void consider(Segment input, KeyEntry record, long fingerprint) {
        if (count == maxCount) {
            complete = false;
            return;
        }
        if (count == sequences.length) {
            int capacity = Math.min(maxCount, 2 * count);
            fingerprints = Arrays.copyOf(fingerprints, capacity);
            sequences = Arrays.copyOf(sequences, capacity);
            offsets = Arrays.copyOf(offsets, capacity);
            lengths = Arrays.copyOf(lengths, capacity);
        }
        fingerprints[count] = fingerprint;
        sequences[count] = record.sequence();
        if (count == 0 || !inputs.lastEntry().getValue().equals(input)) {
            inputs.put(count, input);
        }
        offsets[count] = (int) record.offset();
        lengths[count] = record.length();
        count++;
    }

    /** Evaluates all collected tombstones. */
    void evaluate() {
        BitSet stay = new BitSet(count);
        for (Segment other : others) {
            if (stay.cardinality() == count) {
                break;
            }
            evaluate(other, stay);
        }
        fingerprints = new long[] {};
        offsets = new int[] {};
        lengths = new int[] {};
        kept = stay.cardinality();
        droppable = new long[count - kept];
        int n = 0;
        for (int i = stay.nextClearBit(0); i < count; i = stay.nextClearBit(i + 1)) {
            droppable[n++] = sequences[i];
        }
        Arrays.sort(droppable);
        sequences = new long[] {};
    }

    private void evaluate(Segment other, BitSet stay) {
        KeyFilter filter = null;
        boolean asked = false;
        BitSet matches = new BitSet();
        for (int i = stay.nextClearBit(0); i < count; i = stay.nextClearBit(i + 1)) {
            if (other.minSequence() < sequences[i]) {
                if (!asked) {
                    filter = other.hint().filter(hash);
                    asked = true;
                }
                if (filter == null || filter.mayContain(fingerprints[i])) {
                    matches.set(i);
                }
            }
        }
        if (filter != null && !matches.isEmpty()) {
            clearFalseMatches(other, matches);
        }
        stay.or(matches);
    }

    private void clearFalseMatches(Segment other, BitSet matches) {
        try (SortedHint hint = other.hint().openSorted()) {
            if (hint == null) {
                return;
            }
            List<HintIterator> runs =
                    IntStream.range(0, hint.runs()).mapToObj(hint::iterator).toList();
            for (int i = matches.nextSetBit(0); i >= 0; i = matches.nextSetBit(i + 1)) {
                byte[] key = keys.read(inputs.floorEntry(i).getValue(), offsets[i], lengths[i]);
                if (key != null && !contains(runs, key)) {
                    matches.clear(i);
                }
            }
        } catch (BadHintException e) {
            // The remaining matches stand.
        }
    }

    private static boolean contains(List<HintIterator> runs, byte[] key) throws BadHintException {
        for (HintIterator run : runs) {
            KeyEntry entry = run.seek(key, key, false);
            if (entry != null && entry.keyLength() == key.length && entry.hasPrefix(key)) {
                return true;
            }
        }
        return false;
    }

    /** Whether the tombstone with this sequence might still shadow an older record. */
    boolean mustKeep(long sequence) {
        return Arrays.binarySearch(droppable, sequence) < 0;
    }

    /** The number of evaluated tombstones that must be kept. */
    int kept() {
        return kept;
    }

    /** Whether every submitted tombstone was evaluated. */
    boolean complete() {
        return complete;
    }
}
