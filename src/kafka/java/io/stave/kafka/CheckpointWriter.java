package io.stave.kafka;

import io.stave.Stave;
import java.util.Arrays;

/** Keeps the stored copy of a {@link Checkpoint} up to date. The store's lock guards it. */
final class CheckpointWriter {

    private final Stave stave;
    private final Checkpoint checkpoint;
    private byte[] saved;

    /** Set while the store has no checkpoint, or the last attempt to save it has failed. */
    private boolean pending;

    CheckpointWriter(Stave stave, Checkpoint checkpoint) {
        this.stave = stave;
        this.checkpoint = checkpoint;
        this.saved = checkpoint.encode();
        this.pending = !stave.contains(Layout.checkpointKey());
    }

    /** Writes the checkpoint if it has changed. */
    void save() {
        byte[] encoded = checkpoint.encode();
        if (!Arrays.equals(encoded, saved)) {
            write(encoded);
        }
    }

    /**
     * Must precede each write of data, because an open trusts the checkpoint that it finds, and a store without one.
     */
    void beforeData() {
        if (pending) {
            write(checkpoint.encode());
        }
    }

    private void write(byte[] encoded) {
        pending = true;
        stave.put(Layout.checkpointKey(), encoded);
        saved = encoded;
        pending = false;
    }
}
