package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintBatch;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * Decides which tombstones a merge may drop (I6). Dropping one while an older record of its key remains on disk would
 * resurrect the key at the next recovery.
 *
 * <p>A tombstone may be dropped if every live segment with older records is an input of the merge, lacks the key, or
 * has a newer record of it. The Bloom filter rules out most keys, and the hint's entries decide the rest: among
 * hundreds of filters, one nearly always matches by chance. A segment without a usable hint is scanned: a full disk has
 * no room to write the hint until the tombstones are gone. One that cannot be read may contain any key.
 *
 * <p>The tombstones of a batch are evaluated together, one segment at a time, so the heap holds one filter and index.
 */
final class TombstoneRule {

    // The cost of testing a filter and of searching a hint, in the units of MergeProgress.
    private static final int PROBE = 20;
    private static final int SEARCH = 2000;

    private final KeyHash hash;
    private final List<Segment> others;
    private final Consumer<CorruptionException> report;
    private final LongConsumer worked;

    /**
     * Creates the rule for one round.
     *
     * @param others the live segments that are not inputs
     * @param report receives the damage that a scan finds in those
     * @param worked receives the cost of each step
     */
    TombstoneRule(KeyHash hash, List<Segment> others, Consumer<CorruptionException> report, LongConsumer worked) {
        this.report = report;
        this.hash = hash;
        this.others = others;
        this.worked = worked;
    }

    /** Estimates the cost of evaluating this many tombstones, if each needs one search. */
    long estimateWork(int tombstones) {
        return tombstones * ((long) PROBE * others.size() + SEARCH);
    }

    /** Whether a record with this sequence is older than all that stay, and so shadows nothing. */
    boolean precedesAll(long sequence) {
        return others.stream().allMatch(other -> other.minSequence() >= sequence);
    }

    /** Returns those of the {@code tombstones}, which are indexes into the batch, that shadow nothing. */
    BitSet droppable(HintBatch batch, BitSet tombstones) {
        BitSet droppable = (BitSet) tombstones.clone();
        for (Segment other : others) {
            droppable.andNot(neededBy(other, batch, droppable));
        }
        return droppable;
    }

    private BitSet neededBy(Segment other, HintBatch batch, BitSet tombstones) {
        KeyFilter filter = null;
        boolean asked = false;
        BitSet matches = new BitSet();
        for (int i = tombstones.nextSetBit(0); i >= 0; i = tombstones.nextSetBit(i + 1)) {
            if (other.minSequence() < batch.entry(i).sequence()) {
                if (!asked) {
                    filter = other.hint().filter(hash);
                    asked = true;
                    worked.accept(filter == null ? 0 : filter.length());
                }
                if (filter == null || filter.mayContain(batch.high(i))) {
                    matches.set(i);
                }
            }
            worked.accept(PROBE);
        }
        if (filter != null && !matches.isEmpty()) {
            clearFalseMatches(other, batch, matches);
        } else if (!matches.isEmpty() && other.state() == Segment.State.SEALED && !other.damaged()) {
            clearByScan(other, batch, matches);
        }
        return matches;
    }

    /** Compares fingerprints, since a collision only keeps a tombstone. */
    private void clearByScan(Segment other, HintBatch batch, BitSet matches) {
        long[] wanted = matches.stream().mapToLong(batch::high).sorted().toArray();
        long[] oldest = new long[wanted.length];
        Arrays.fill(oldest, Long.MAX_VALUE);
        Fingerprint fingerprint = new Fingerprint();
        try {
            other.hint().readOrScan(entry -> {
                hash.hash(entry.buffer(), entry.keyPosition(), entry.keyLength(), fingerprint);
                int at = Arrays.binarySearch(wanted, fingerprint.high);
                if (at >= 0) {
                    oldest[at] = Math.min(oldest[at], entry.sequence());
                }
                worked.accept(PROBE);
            });
        } catch (CorruptionException e) {
            report.accept(e);
            return;
        } catch (IOException e) {
            return;
        }
        for (int i = matches.nextSetBit(0); i >= 0; i = matches.nextSetBit(i + 1)) {
            matches.set(
                    i,
                    oldest[Arrays.binarySearch(wanted, batch.high(i))]
                            <= batch.entry(i).sequence());
        }
    }

    private void clearFalseMatches(Segment other, HintBatch batch, BitSet matches) {
        try (SortedHint hint = other.hint().openSorted()) {
            if (hint == null) {
                return;
            }
            for (int i = matches.nextSetBit(0); i >= 0; i = matches.nextSetBit(i + 1)) {
                KeyEntry tombstone = batch.entry(i);
                KeyEntry found = hint.find(tombstone.key());
                if (found == null || found.sequence() > tombstone.sequence()) {
                    matches.clear(i);
                }
                worked.accept(SEARCH);
            }
        } catch (BadHintException e) {
            // The remaining matches stand.
        }
    }
}
