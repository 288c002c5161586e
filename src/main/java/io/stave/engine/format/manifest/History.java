package io.stave.engine.format.manifest;

import java.util.ArrayList;
import java.util.List;

/**
 * Which opening of a store wrote which sequences. Two copies of a directory share their store id and go on with the
 * same sequences, but each opening draws an epoch id of its own. So a sequence and its epoch id identify everything
 * that was written up to that sequence (I14).
 *
 * @param epochs oldest first; the last one is open-ended. Empty if the store's releases have recorded none
 */
public record History(List<Epoch> epochs) {

    /** The history of a store that has recorded none. */
    public static final History NONE = new History(List.of());

    /** The maximum number of epochs; older ones are forgotten. Openings that write nothing do not count. */
    public static final int MAX_EPOCHS = 250;

    /** The id for sequences that were written before a history was recorded. */
    private static final long UNRECORDED = 0;

    /** One opening, which covers the sequences after the previous epoch's up to {@code last}. */
    public record Epoch(long id, long last) {}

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

    /** Returns this history with the last epoch reaching at least to {@code sequence}. */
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
     * Ends the last epoch at {@link #last()} and begins another. Sequences that a crash has lost or skipped fall to the
     * new epoch, so they are not mistaken for those that a follower saw before.
     *
     * @param ceiling no sequence above it was used
     */
    public History opened(long id, long ceiling) {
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
