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
 * <p><b>What is shown.</b> The last change of each key after the version, in version order, and only what is durable.
 * Earlier changes of the same key may or may not be shown before it. A follower that starts from a {@link Snapshot} and
 * applies each change has the store as it was at {@link Cursor#version()}.
 *
 * <p><b>Resuming.</b> Save {@link Cursor#token()} and pass it to {@link #resume}.
 *
 * <p><b>What may be missed.</b> Nothing, unless the follower is told. Merges keep deletes for a day once a cursor was
 * opened, as long as one is used each day: {@link Options#keepChanges(Duration)}. A follower that asks for what is gone
 * gets a {@link ChangesLostException}, and starts again from a snapshot.
 *
 * <p><b>What it costs.</b> Writers pay nothing. Catching up takes time in proportion to the number of changes. On disk
 * each delete, and each value that expires, takes 20 bytes and the length of its key for a day.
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
     * to. A version alone cannot detect that it is from another store, or that the directory was put back to an older
     * copy: use {@link #resume} across restarts. Where writes are not forced, call {@link Stave#sync()} before the
     * snapshot.
     *
     * @param version the version; 0 for all there is, which always works for a reader that has nothing yet
     * @return a cursor, which the caller closes
     * @throws ChangesLostException if changes behind this version may be missing
     */
    Cursor after(long version);

    /**
     * Continues after the last change that a cursor had returned, also in another process. Use the same prefix. A
     * reader in another process that has not seen that change yet refreshes, and waits up to six seconds for it.
     *
     * @param token from {@link Cursor#token()}
     * @return a cursor, which the caller closes
     * @throws ChangesLostException if changes may be missing, or the token is from another store or from another
     *     history of this one, as when its directory was put back to an older copy
     * @throws IllegalArgumentException if the text is not a token
     * @since 0.4
     */
    default Cursor resume(String token) {
        throw new UnsupportedOperationException("these changes have no resume tokens");
    }

    /** A position in the changes. For one thread at a time, except for {@link #close()}. */
    interface Cursor extends AutoCloseable {

        /**
         * Returns the next change, and waits for it if need be.
         *
         * @param wait how long to wait; zero to return at once
         * @return the change; null if there was none in time, or the thread was interrupted, which it then still is
         * @throws ChangesLostException if this cursor has been left alone for so long that changes are missing
         * @throws CorruptionException if a record is damaged; the next call goes on behind it. If it is not known where
         *     that is, it throws again
         * @throws ValueTooLargeException if a value does not fit into the heap. It has the
         *     {@linkplain ValueTooLargeException#change() change}, and the next call continues after it
         * @throws IllegalStateException if the cursor is closed, also while this call waits
         */
        @Nullable
        Change next(Duration wait);

        /**
         * {@return the newest version at which the changes returned so far add up to a state of the store} It is never
         * inside a batch, and it also advances if only keys without the prefix change. It advances whenever the cursor
         * has caught up, and about every 16,384 changes before that. But merges erase intermediate states: once a
         * cursor is in merged data, only {@link #token()} advances until it has caught up.
         */
        long version();

        /**
         * {@return opaque, URL-safe text to {@linkplain Changes#resume resume} after the last change returned} It
         * advances with each change, also inside a batch, and identifies the store and its history.
         *
         * @since 0.4
         */
        default String token() {
            throw new UnsupportedOperationException("this cursor has no resume token");
        }

        /**
         * Closes the cursor, from any thread. A waiting {@link #next} and later ones throw
         * {@link IllegalStateException}. Closing again does nothing.
         */
        @Override
        void close();
    }
}
