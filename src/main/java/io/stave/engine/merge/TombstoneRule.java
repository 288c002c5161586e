package io.stave.engine.merge;

import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.Segment;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Set;

/**
 * Decides which tombstones a merge may drop (I6). Dropping one while an older record of its key remains on disk would
 * resurrect the key at the next recovery.
 *
 * <p>A tombstone may be dropped if every live segment with older records is either an input of the merge, or has a
 * verified Bloom filter that excludes the key. A segment without a usable filter may contain any key, so all tombstones
 * newer than its oldest record are kept.
 *
 * <p>The inputs' tombstones are first {@linkplain #consider collected} and then {@linkplain #evaluate evaluated}
 * together, one filter at a time. The heap therefore holds one filter plus 24 bytes per tombstone, for at most
 * {@link #MAX_TOMBSTONES} tombstones. Any beyond that are kept until the next merge.
 */
final class TombstoneRule {

    /** The maximum number of tombstones evaluated per round. */
    static final int MAX_TOMBSTONES = 1 << 20;

    private static final int INITIAL_CAPACITY = 1024;

    private final KeyHash hash;
    private final List<Segment> others;
    private final int maxCount;

    private long[] fingerprints = new long[INITIAL_CAPACITY];
    private long[] sequences = new long[INITIAL_CAPACITY];
    private int count;
    private boolean complete = true;

    /** The number of evaluated tombstones that must be kept. */
    private int kept;

    /** The sorted sequences of the droppable tombstones. */
    private long[] droppable = {};

    /** Creates the rule for a merge of {@code inputs}, given all live segments. */
    TombstoneRule(KeyHash hash, List<Segment> live, Set<Long> inputs) {
        this(hash, live, inputs, MAX_TOMBSTONES);
    }

    TombstoneRule(KeyHash hash, List<Segment> live, Set<Long> inputs, int maxCount) {
        this.hash = hash;
        this.others =
                live.stream().filter(segment -> !inputs.contains(segment.id())).toList();
        this.maxCount = maxCount;
    }

    /** Adds a tombstone from the inputs. */
    void consider(long fingerprint, long sequence) {
        if (count == maxCount) {
            complete = false;
            return;
        }
        if (count == sequences.length) {
            int capacity = Math.min(maxCount, 2 * count);
            fingerprints = Arrays.copyOf(fingerprints, capacity);
            sequences = Arrays.copyOf(sequences, capacity);
        }
        fingerprints[count] = fingerprint;
        sequences[count] = sequence;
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
        kept = stay.cardinality();
        droppable = new long[count - kept];
        int n = 0;
        for (int i = stay.nextClearBit(0); i < count; i = stay.nextClearBit(i + 1)) {
            droppable[n++] = sequences[i];
        }
        Arrays.sort(droppable);
        fingerprints = new long[] {};
        sequences = new long[] {};
    }

    private void evaluate(Segment other, BitSet stay) {
        KeyFilter filter = null;
        boolean asked = false;
        for (int i = stay.nextClearBit(0); i < count; i = stay.nextClearBit(i + 1)) {
            if (other.minSequence() < sequences[i]) {
                if (!asked) {
                    filter = other.hint().filter(hash);
                    asked = true;
                }
                if (filter == null || filter.mayContain(fingerprints[i])) {
                    stay.set(i);
                }
            }
        }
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
