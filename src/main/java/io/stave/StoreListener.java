package io.stave;

import java.util.Objects;

/**
 * Receives events from a store, for example to raise alerts, update metrics or trigger a backup. Register it with
 * {@link Options#listener}. All methods do nothing by default.
 *
 * <p><b>Threads and ordering.</b> The store's {@code stave-notify} thread makes all calls, one at a time and in the
 * order of the events, where they have one. It holds no lock, so a listener may call any method of the store, including
 * {@link Stave#close()}. Reads and writes never wait for a listener.
 *
 * <p><b>Slow or failing listeners</b> cannot harm the store. Exceptions are logged, and delivery continues. Up to 1,024
 * events are queued for a slow listener; further events are dropped, and their number is logged. {@link Stave#close()}
 * waits for the queue to drain, unless the listener itself calls it. During that time the store may throw
 * {@link StoreClosedException}. If a method calls {@code System.exit} or keeps the close waiting for 10 seconds, the
 * close abandons it and drops the queued events. No events are delivered after the store is closed.
 *
 * <p>A read-only store reports only corruption.
 *
 * @since 0.1
 */
public interface StoreListener {

    /** A listener that ignores all events. */
    StoreListener NONE = new StoreListener() {};

    /**
     * Called when the log has rolled to a new segment. The previous segment is fsynced and sealed in the background.
     *
     * @param roll the previous and the new segment
     */
    default void rolled(Roll roll) {}

    /**
     * Called when a manual merge or a background round has replaced segments. A merge that fails partway reports the
     * work it completed.
     *
     * @param report the result. The inputs are deleted once their last reader is done
     */
    default void merged(MergeReport report) {}

    /**
     * Called when a read, merge, checkpoint or open finds corrupt data. Each location is reported once while the store
     * is open; beyond 1,024 locations, only the first in each file is. Damage that remains is reported again soon after
     * each open. {@link Stave#health()} and {@link Stats#damage()} show it until it is gone.
     *
     * @param damage the exception that the operation encountered, with the file, the offset and the remedy
     */
    default void corrupted(CorruptionException damage) {}

    /**
     * Called when free disk space moves to a different {@link DiskRoom.Level}, in either direction. The store checks
     * only while it is being written to: an idle store does not notice the disk filling up, but {@link Stave#health()}
     * does.
     *
     * @param room the current free space
     */
    default void diskRoomChanged(DiskRoom room) {}

    /**
     * Called once when the store stops accepting writes because an fsync failed or a write could not be rolled back.
     *
     * @param failure the exception that further writes will throw; its cause is the original failure
     */
    default void stopped(StoreFailedException failure) {}

    /**
     * A switch from one segment to the next.
     *
     * @param fileName name of the new segment within the store's directory
     * @param previous name of the completed segment
     * @param previousLength length of the completed segment, in bytes
     * @param nanos how long writers waited for the new segment, in nanoseconds
     * @since 0.1
     */
    record Roll(String fileName, String previous, long previousLength, long nanos) {
        /** Rejects null components. */
        public Roll {
            Objects.requireNonNull(fileName, "fileName");
            Objects.requireNonNull(previous, "previous");
        }
    }
}
