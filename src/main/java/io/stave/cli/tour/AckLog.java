package io.stave.cli.tour;

import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the last acknowledged write of each file in the crash-recovery demo, so that the store can be checked for lost
 * writes. Kept in the parent process, so it survives the kill. Not thread-safe.
 */
final class AckLog {

    private final @Nullable Ack[] last;
    private final BitSet skipped = new BitSet();
    private final BitSet inFlight = new BitSet();
    private int puts;
    private int changes;

    AckLog(int files) {
        last = new Ack[files];
    }

    /** Marks a file as in flight: its state is unknown until the writer reports back. */
    void markInFlight(int file) {
        inFlight.set(file);
    }

    void record(Ack ack) {
        inFlight.clear(ack.file());
        if (ack.kind() == Ack.Kind.SKIP) {
            skipped.set(ack.file());
            return;
        }
        last[ack.file()] = ack;
        if (ack.kind() == Ack.Kind.PUT) {
            puts++;
        } else {
            changes++;
        }
    }

    /** The last acknowledged write of a file, or null if there was none. */
    @Nullable
    Ack last(int file) {
        return last[file];
    }

    /** Returns whether the outcome of a write to this file is unknown. */
    boolean inFlight(int file) {
        return inFlight.get(file);
    }

    /** Returns whether the file's overwrite or delete was acknowledged or skipped. */
    boolean changed(int file) {
        Ack ack = last[file];
        return skipped.get(file) || (ack != null && ack.kind() != Ack.Kind.PUT);
    }

    /** Files put for the first time. */
    int puts() {
        return puts;
    }

    /** Files overwritten or deleted. */
    int changes() {
        return changes;
    }

    int inFlight() {
        return inFlight.cardinality();
    }
}
