package io.stave.engine.format.manifest;

import io.stave.engine.io.StoreId;
import java.util.ArrayList;
import java.util.List;

/**
 * Records which open of a store, called an epoch, wrote which sequence numbers, so that the change feed can detect a
 * resume token from a diverged copy. Two copies of a directory share a store id and continue with the same sequences,
 * but each open picks a random epoch id. A sequence plus its epoch id therefore identifies everything written up to
 * that sequence (I14).
 *
 * @param epochs oldest first, with the last one open-ended. Empty if no release that opened the store recorded any
 */
public record History(List<Epoch> epochs) {

    /** The empty history. */
    public static final History NONE = new History(List.of());

    /** The maximum number of epochs retained. Opens that write nothing do not count. */
    public static final int MAX_EPOCHS = 250;

    /** The id for sequences that were written before a history was recorded. */
    public static final long UNRECORDED = 0;

    /** The low bits of the id of every epoch that release 0.6 or later starts. Earlier ones choose them at random. */
    private static final long TAG = 0x53_54_56;

    private static final long TAG_MASK = 0xFF_FF_FF;

    /** One open of the store, covering the sequences after the previous epoch up to {@code last}. */
    public record Epoch(long id, long last) {

        boolean isTagged() {
            return (id & TAG_MASK) == TAG;
        }
    }

    public History {
        epochs = List.copyOf(epochs);
    }

    /** Returns the id of the epoch that covers a sequence. */
    public long idAt(long sequence) {
        if (sequence == 0 || epochs.isEmpty()) {
            return UNRECORDED;
        }
        int index = epochs.size() - 1;
        while (index > 0 && epochs.get(index - 1).last >= sequence) {
            index--;
        }
        return epochs.get(index).id;
    }

    /** Whether both histories know which epoch wrote a sequence, and name different ones. */
    public boolean divergesFrom(History other, long sequence) {
        return knows(sequence) && other.knows(sequence) && idAt(sequence) != other.idAt(sequence);
    }

    /** Whether both histories know which epoch wrote a sequence, and name the same one. */
    public boolean sharesWith(History other, long sequence) {
        return isCompleteFrom(sequence) && other.isCompleteFrom(sequence) && idAt(sequence) == other.idAt(sequence);
    }

    /** Whether it has the epoch that wrote a sequence, and so all later ones. A rebuilt MANIFEST makes up the first. */
    public boolean isCompleteFrom(long sequence) {
        return knows(sequence) && (sequence > lastOf(0) || epochs.get(0).isTagged());
    }

    /** The id of the last epoch. */
    public long currentId() {
        return idAt(Long.MAX_VALUE);
    }

    /** The first epoch of a full history also stands for those that were discarded. */
    private boolean knows(long sequence) {
        return idAt(sequence) != UNRECORDED && (epochs.size() < MAX_EPOCHS - 1 || sequence > lastOf(0));
    }

    /** The number of epochs that began after a sequence. */
    public int epochsAfter(long sequence) {
        int count = 0;
        while (count < epochs.size() - 1 && lastOf(epochs.size() - 2 - count) >= sequence) {
            count++;
        }
        return count;
    }

    /**
     * Returns the history of a checkpoint: this one up to {@code version}, and then a <i>fork</i> epoch for the
     * sequences up to {@code ceiling}, which the checkpoint skips and its source may go on using.
     */
    public History fork(long version, StoreId checkpoint, long ceiling) {
        List<Epoch> next = new ArrayList<>(epochs.subList(0, Math.max(0, epochs.size() - epochsAfter(version) - 1)));
        next.add(new Epoch(idAt(version), version));
        next.add(new Epoch(checkpoint.high(), ceiling));
        return new History(next);
    }

    /** Whether this is the history of a checkpoint that has not been written to. */
    public boolean endsWithForkOf(StoreId store) {
        return !epochs.isEmpty() && currentId() == store.high();
    }

    /** The sequence ceiling that a former checkpoint started with. */
    public long inheritedCeiling(StoreId store) {
        return epochs.stream()
                .filter(epoch -> epoch.id == store.high())
                .findFirst()
                .orElse(epochs.get(0))
                .last;
    }

    /** The highest sequence that the last epoch is known to cover. */
    public long last() {
        return lastOf(epochs.size() - 1);
    }

    /** Whether the last epoch is known to cover any sequence. */
    public boolean lastEpochIsUsed() {
        return last() > lastOf(epochs.size() - 2);
    }

    private long lastOf(int index) {
        return index < 0 ? 0 : epochs.get(index).last;
    }

    /** Returns this history with the last epoch extended to at least {@code sequence}. */
    public History extendedTo(long sequence) {
        if (epochs.isEmpty() || sequence <= last()) {
            return this;
        }
        List<Epoch> next = new ArrayList<>(epochs);
        Epoch current = next.remove(next.size() - 1);
        next.add(new Epoch(current.id, sequence));
        return new History(next);
    }

    /**
     * Ends the last epoch at {@link #last()} and starts a new one. Sequences lost or skipped in a crash fall into the
     * new epoch, so they are not confused with ones that a follower has already seen.
     *
     * @param seed determines the new epoch's id
     * @param ceiling an upper bound on all sequences used so far
     */
    public History opened(long seed, long ceiling) {
        long id = ((seed * 0x9E37_79B9_7F4A_7C15L) & ~TAG_MASK) | TAG; // the product spreads the low bits upward
        List<Epoch> next = new ArrayList<>(epochs);
        if (next.isEmpty() && ceiling > 0) {
            next.add(new Epoch(UNRECORDED, ceiling));
        } else if (!next.isEmpty() && !lastEpochIsUsed()) {
            next.remove(next.size() - 1);
        }
        next.add(new Epoch(id, ceiling));
        return new History(next.subList(Math.max(0, next.size() - MAX_EPOCHS), next.size()));
    }
}
