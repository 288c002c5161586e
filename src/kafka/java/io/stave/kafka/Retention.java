package io.stave.kafka;

import io.stave.Range;
import io.stave.Stave;
import org.jspecify.annotations.Nullable;

/** Decides which windows and sessions a store accepts, and when Stave may discard them. The store's lock guards it. */
final class Retention {

    /** Up to 4.2, Kafka commits a task after this many changelog records, so possibly never if it has no changelog. */
    private static final int WRITES_PER_EXPIRY = 10_000;

    private final Stave stave;
    private final Layout layout;
    private final StreamTime time;
    private final KafkaTask task;
    private final Checkpoint checkpoint;
    private final CheckpointWriter checkpointWriter;
    private final LiveScans scans;

    Retention(
            Stave stave,
            Layout layout,
            StreamTime time,
            KafkaTask task,
            Checkpoint checkpoint,
            CheckpointWriter checkpointWriter,
            LiveScans scans) {
        this.stave = stave;
        this.layout = layout;
        this.time = time;
        this.task = task;
        this.checkpoint = checkpoint;
        this.checkpointWriter = checkpointWriter;
        this.scans = scans;
    }

    /**
     * Advances the stream time to a key, and prepares its write. Returns false if the key has expired.
     *
     * @param writes the number of writes since the open
     */
    boolean admit(byte[] key, byte @Nullable [] value, long writes) {
        if (!layout.timed()) {
            return true;
        }
        long keyTime = layout.time(key);
        boolean accepted = time.observe(keyTime);
        if (task.discardsAfterCrash() && !checkpoint.clean) {
            // Kafka does not commit a running store under exactly-once, and a crash discards it.
            time.releaseExpired();
        } else if (!KafkaRelease.STORES_KEEP_OFFSETS && task.changelog() == null && writes % WRITES_PER_EXPIRY == 0) {
            expire();
        }
        if (!accepted || value == null) {
            return keyTime >= time.oldestPresent();
        }
        if (keyTime < time.oldestPresent()) {
            removeFloor();
        }
        time.reveal(keyTime);
        KeyShape shape = checkpoint.keyShape.with(key, layout);
        if (shape.minLength() != checkpoint.keyShape.minLength()
                || shape.lastZero() != checkpoint.keyShape.lastZero()) {
            checkpoint.keyShape = shape;
            checkpointWriter.save();
        }
        return true;
    }

    /** Deletes what expired in earlier runs, so that it does not reappear next to a write of the same age. */
    private void removeFloor() {
        scans.moveToSnapshots();
        checkpointWriter.beforeData();
        long floor = time.oldestPresent();
        try (Range.Cursor<byte[]> keys = Layout.data(stave).keys()) {
            for (byte[] key : keys) {
                if (layout.time(key) < floor) {
                    stave.delete(key);
                }
            }
        }
        // The scan has not seen what is behind the clock.
        checkpoint.oldestLive = time.millis();
        checkpoint.oldestPresent = time.millis();
        checkpointWriter.save();
        time.removeFloor();
    }

    /** Saves the checkpoint with the oldest live time, and then lets Stave discard what is older. */
    void expire() {
        checkpoint.oldestLive = time.oldestLive();
        checkpoint.oldestPresent = time.oldestPresent();
        checkpointWriter.save();
        scans.moveToSnapshots();
        time.releaseExpired();
    }
}
