package io.stave.engine.merge;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.io.StoreDirectory;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides which tombstones a merge may drop (I6): those for whose key no older record is left that a later recovery
 * could find.
 *
 * <p>That is certain if each live segment with older sequences is an input of the merge, or its verified filter shows
 * that it does not hold the key. A segment without a usable filter keeps every tombstone that is newer than its oldest
 * record.
 *
 * <p>First the tombstones of the inputs are {@linkplain #consider considered}, then {@linkplain #judge judged}
 * together, one filter after the other. So the heap holds one filter at a time, and 24 bytes for each tombstone,
 * {@link #MOST} at most. Those beyond stay until the next merge.
 */
final class TombstoneRule {

    /** The most tombstones judged in one round. */
    static final int MOST = 1 << 20;

    private static final int FIRST_CAPACITY = 1024;

    private final StoreDirectory directory;
    private final List<Segment> others;
    private final int most;

    private long[] fingerprints = new long[FIRST_CAPACITY];
    private long[] sequences = new long[FIRST_CAPACITY];
    private int count;
    private boolean complete = true;

    /** How many were judged and must stay. */
    private int kept;

    /** The sequences of the tombstones that may go, sorted. */
    private long[] droppable = {};

    /** The rule for a merge of {@code inputs}, given all live segments. */
    TombstoneRule(StoreDirectory directory, List<Segment> live, Set<Long> inputs) {
        this(directory, live, inputs, MOST);
    }

    TombstoneRule(StoreDirectory directory, List<Segment> live, Set<Long> inputs, int most) {
        this.directory = directory;
        this.others =
                live.stream().filter(segment -> !inputs.contains(segment.id())).toList();
        this.most = most;
    }

    /** Adds a tombstone of the inputs. */
    void consider(long fingerprint, long sequence) {
        if (count == most) {
            complete = false;
            return;
        }
        if (count == sequences.length) {
            int capacity = Math.min(most, 2 * count);
            fingerprints = Arrays.copyOf(fingerprints, capacity);
            sequences = Arrays.copyOf(sequences, capacity);
        }
        fingerprints[count] = fingerprint;
        sequences[count] = sequence;
        count++;
    }

    /** Decides about all tombstones that were considered. */
    void judge() {
        BitSet stay = new BitSet(count);
        for (Segment other : others) {
            if (stay.cardinality() == count) {
                break;
            }
            judge(other, stay);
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

    private void judge(Segment other, BitSet stay) {
        KeyFilter filter = null;
        boolean asked = false;
        for (int i = stay.nextClearBit(0); i < count; i = stay.nextClearBit(i + 1)) {
            if (other.minSequence() < sequences[i]) {
                if (!asked) {
                    filter = filter(other);
                    asked = true;
                }
                if (filter == null || filter.mayContain(fingerprints[i])) {
                    stay.set(i);
                }
            }
        }
    }

    /** Whether the tombstone with this sequence may still hide something, as far as is known. */
    boolean mustKeep(long sequence) {
        return Arrays.binarySearch(droppable, sequence) < 0;
    }

    /** How many tombstones were judged and must stay. */
    int kept() {
        return kept;
    }

    /** Whether every tombstone that was considered was also judged. */
    boolean complete() {
        return complete;
    }

    private @Nullable KeyFilter filter(Segment segment) {
        if (segment.state() != Segment.State.SEALED) {
            return null;
        }
        try (HintReader hint =
                HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest())) {
            return hint.filter();
        } catch (BadHintException e) {
            // A hint is advice: without it the tombstone stays.
            return null;
        }
    }
}
