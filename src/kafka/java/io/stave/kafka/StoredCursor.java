package io.stave.kafka;

import io.stave.Entry;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Snapshot;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads a {@link Selection} from Stave in short steps, at one point in time. Most cursors are closed before the next
 * write, so one starts on the store itself, and {@link Storage} moves it to a snapshot only if a write comes first. It
 * leaves out the keys that a transaction has deleted.
 *
 * <p>The store's lock guards it.
 */
final class StoredCursor {

    /** The number of consecutive rejected keys that cost about as much as a seek. */
    private static final int MISSES_BEFORE_SEEK = 6;

    private final Selection selection;
    private final TransactionBuffer.@Nullable Cursor buffered;
    private ReadView view;
    private Range.@Nullable Cursor<Entry> entries;
    private Range.@Nullable Cursor<byte[]> keys;
    private @Nullable Snapshot snapshot;
    private byte @Nullable [] lastKey;
    private @Nullable Entry head;
    private int nextCandidate;
    private boolean exhausted;

    // The current run of deleted keys, which ends at lastKey.
    private byte @Nullable [] runStart;
    private int runLength;

    StoredCursor(ReadView view, Selection selection, TransactionBuffer.@Nullable Cursor buffered) {
        this.buffered = buffered;
        this.view = view;
        this.selection = selection;
    }

    /** Takes a step unless the {@link #head()} is known, and returns whether it is known now. */
    boolean step() {
        if (head == null && !exhausted) {
            Selection.Skipper skipper = selection.skipper();
            List<byte[]> candidates = selection.candidates();
            if (candidates != null) {
                exhausted = !readCandidate(candidates);
            } else {
                exhausted = !(skipper == null ? readEntry() : readKeys(skipper));
                if (exhausted) {
                    endRun();
                }
            }
        }
        return head != null || exhausted;
    }

    /** The current entry, or null at the end. */
    @Nullable
    Entry head() {
        return head;
    }

    void advance() {
        head = null;
    }

    /** Continues in a snapshot of the state that this cursor has been reading, and takes ownership of it. */
    void continueIn(Snapshot snapshot) {
        this.snapshot = snapshot;
        view = snapshot;
        closeCursor();
    }

    private Range rest() {
        Range range = view.range(selection.from(), selection.to());
        if (!selection.forward()) {
            range = range.descending();
        }
        return lastKey == null ? range : range.after(lastKey);
    }

    /** Looks up one key, and returns false if there is none left. */
    private boolean readCandidate(List<byte[]> candidates) {
        if (nextCandidate == candidates.size()) {
            return false;
        }
        byte[] key = candidates.get(nextCandidate);
        head = selection.filter().test(key) && (buffered == null || !buffered.isDeleted(key))
                ? view.getEntry(key)
                : null;
        nextCandidate++;
        return true;
    }

    /** Reads one entry, and returns false at the end of the range. */
    private boolean readEntry() {
        if (entries == null) {
            entries = rest().entries();
        }
        if (!entries.hasNext()) {
            return false;
        }
        Entry entry = entries.next();
        if (moveTo(entry.key()) && selection.filter().test(entry.key())) {
            head = entry;
        }
        return true;
    }

    /** Reads keys up to a match or a run of misses, and returns false at the end of the range. */
    private boolean readKeys(Selection.Skipper skipper) {
        if (keys == null) {
            keys = rest().keys();
        }
        byte[] first = null;
        for (int misses = 1; keys.hasNext(); misses++) {
            byte[] key = keys.next();
            if (!moveTo(key)) {
                return true;
            }
            if (selection.filter().test(key)) {
                head = Objects.requireNonNull(view.getEntry(key));
                return true;
            }
            first = first == null ? key : first;
            if (misses == MISSES_BEFORE_SEEK) {
                byte[] target = skipper.skip(first, key);
                if (target != null) {
                    lastKey = target;
                    closeCursor();
                }
                return true;
            }
        }
        return false;
    }

    /** Returns false if the key is deleted. The cursor may then have moved past further keys. */
    private boolean moveTo(byte[] key) {
        if (buffered == null || !buffered.isDeleted(key)) {
            endRun();
            lastKey = key;
            return true;
        }
        runStart = runStart == null ? key : runStart;
        byte[] end = buffered.shadowedUpTo(key);
        if (end == null) {
            runLength++;
            lastKey = key;
        } else {
            runLength += MISSES_BEFORE_SEEK;
            lastKey = end;
            closeCursor();
        }
        return false;
    }

    private void endRun() {
        if (buffered != null && runLength >= MISSES_BEFORE_SEEK) {
            buffered.markShadowed(Objects.requireNonNull(runStart), Objects.requireNonNull(lastKey));
        }
        runStart = null;
        runLength = 0;
    }

    /** The next read opens another one after {@link #lastKey}. */
    private void closeCursor() {
        if (entries != null) {
            entries.close();
            entries = null;
        }
        if (keys != null) {
            keys.close();
            keys = null;
        }
    }

    void close() {
        closeCursor();
        if (snapshot != null) {
            snapshot.close();
        }
    }
}
