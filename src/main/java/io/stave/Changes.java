package io.stave;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The changes of a store, from some version on and as they come: {@link StaveReader#changes(byte[])}. For caches that
 * drop what is out of date, and for indexes and copies elsewhere.
 *
 * <pre>{@code
 * try (Changes.Cursor changes = store.changes(prefix).after(version)) {
 *     while (running) {
 *         Change change = changes.next(Duration.ofSeconds(1));
 *         if (change != null) {
 *             cache.remove(ByteBuffer.wrap(change.key()));
 *         }
 *     }
 * }
 * }</pre>
 *
 * <p><b>What is shown.</b> The last change of each key behind the version, in the order of the versions, and only what
 * is durable. Earlier changes of the same key may be shown before it, or not. Whoever begins with what a
 * {@link Snapshot} had, at its version, and takes over each change, has the store as it was at
 * {@link Cursor#version()}.
 *
 * <p><b>What may be missed.</b> Nothing, unless the reader was told. Merges keep deletes for a day once somebody has
 * called {@link #after(long)}, and as long as somebody does so each day: {@link Options#keepChanges(Duration)}. Whoever
 * asks for what is gone gets a {@link ChangesLostException}, and begins again with a snapshot.
 *
 * <p><b>What it costs.</b> Writers nothing. A cursor finds its way back on the disk, however long it has not been
 * asked: it reads the hints of segments that have something newer. On the disk each delete, and each value that
 * expires, takes 20 bytes and the length of its key for a day.
 *
 * <p>Not meant to be implemented outside this library: releases add methods.
 *
 * @since 0.2
 */
public interface Changes {

    /**
     * {@return what tells this store from all others, in hexadecimal digits} A store that was restored from a
     * checkpoint of this one has another id. To be kept with a version, where that may meet another store.
     */
    String storeId();

    /** {@return the same changes without values, which are then not read} */
    Changes keysOnly();

    /**
     * {@return the same changes without deletes} For those who note deletes themselves. Any version will do then: none
     * of these changes is ever lost but those of values that have expired, and merges keep nothing for the reader.
     */
    Changes putsOnly();

    /** {@return the lowest version but 0 that {@link #after} takes: no change behind it is missing} */
    long since();

    /**
     * Begins behind a version: that of a snapshot, of {@link ReadOnlyStave#version()}, or where another cursor has come
     * to. Versions belong to one store. One that was restored from a checkpoint is another store, so begin again there.
     * Where writes are not forced, call {@link Stave#sync()} before the snapshot.
     *
     * @param version the version; 0 for all there is, which always works for a reader that has nothing yet
     * @return a cursor, which the caller closes
     * @throws ChangesLostException if changes behind this version may be missing
     */
    Cursor after(long version);

    /** Where a reader has come to. For one thread at a time. */
    interface Cursor extends AutoCloseable {

        /**
         * Returns the next change, and waits for it if need be.
         *
         * @param wait how long to wait; zero to return at once
         * @return the change; null if there was none in time, or the thread was interrupted, which it then still is
         * @throws ChangesLostException if this cursor has been left alone for so long that changes are missing
         * @throws CorruptionException if a record is damaged; the next call goes on behind it. If it is not known where
         *     that is, it throws again
         */
        @Nullable
        Change next(Duration wait);

        /**
         * {@return the version up to which every change was returned, to go on {@linkplain Changes#after(long) behind
         * it} later} It moves on when a call of {@link #next} finds no other change for the moment, and now and then
         * before, never into the middle of a batch. It does so too if only keys change that are not shown here.
         */
        long version();

        /** Ends the reading: later calls throw {@link IllegalStateException}. Closing again does nothing. */
        @Override
        void close();
    }
}
