package io.stave;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The change feed of a store, obtained from {@link StaveReader#changes(byte[])}. A cursor replays the changes after a
 * given version and then follows new ones. Use it to invalidate caches or to maintain external indexes and replicas.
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
 * <p><b>Delivery.</b> Only durable changes are delivered, in version order. The latest change to each key is always
 * delivered; earlier changes to the same key may be skipped. A consumer that starts from a {@link Snapshot} and applies
 * every change holds the state of the store at {@link Cursor#version()}.
 *
 * <p><b>Resuming.</b> Save {@link Cursor#token()} and pass it to {@link #resume}.
 *
 * <p><b>Retention.</b> Changes are never lost silently. Opening a cursor turns on tombstone retention, which keeps
 * deletes for one day and stays on while a cursor is used at least daily; see {@link Options#keepChanges(Duration)}. A
 * consumer that falls further behind gets a {@link ChangesLostException} and must start over from a snapshot.
 *
 * <p><b>Cost.</b> The feed adds no work for writers. Catching up takes time proportional to the number of changes; a
 * new cursor also reads the hint of each sealed segment that has any. Each delete or expired value occupies 20 bytes
 * plus its key on disk while it is retained.
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @since 0.2
 */
public interface Changes {

    /**
     * {@return the unique id of the store, in hexadecimal} A store restored from a checkpoint has a new id. Save the id
     * with a version if that version could be presented to a different store.
     */
    String storeId();

    /**
     * {@return the same feed without values, which avoids reading them} It may not report a corrupt value. While it
     * catches up with values of more than 4 KiB, {@link Cursor#version()} may advance only once per segment.
     */
    Changes keysOnly();

    /**
     * {@return the same feed without deletes} Meant for consumers that track deletes themselves. It can start from any
     * version and needs no tombstone retention; only puts whose values have expired can be missed.
     */
    Changes putsOnly();

    /** {@return the lowest version, other than 0, that {@link #after} accepts; no later change is missing} */
    long since();

    /**
     * Opens a cursor after a version, such as that of a snapshot, {@link ReadOnlyStave#version()},
     * {@link Stats#lastVersion()} or another cursor. It waits for writes up to that version that are still in flight. A
     * bare version cannot reveal that it belongs to a different store, or that the directory was rolled back to an
     * older copy, so use {@link #resume} across restarts. If writes are not synced, call {@link Stave#sync()} before
     * taking the snapshot.
     *
     * @param version the version to start after, or 0 for everything, which always works for a consumer with no prior
     *     state
     * @return a cursor, which the caller must close
     * @throws ChangesLostException if changes after this version may be missing
     */
    Cursor after(long version);

    /**
     * Opens a cursor after the last change that an earlier cursor returned, possibly in another process. The prefix
     * must be the same. A read-only store that has not seen that change yet refreshes itself and waits up to six
     * seconds for it.
     *
     * @param token a token from {@link Cursor#token()} or {@link Snapshot#token()}
     * @return a cursor, which the caller must close
     * @throws ChangesLostException if changes may be missing, or the token belongs to another store or to a diverged
     *     history of this one, for example after the directory was rolled back to an older copy
     * @throws IllegalArgumentException if the token is malformed
     * @since 0.4
     */
    default Cursor resume(String token) {
        throw new UnsupportedOperationException(getClass().getName() + " does not implement Changes.resume");
    }

    /** A position in the change feed. Not thread-safe, except for {@link #close()}. */
    interface Cursor extends AutoCloseable {

        /**
         * Returns the next change, waiting for one if necessary.
         *
         * @param wait the maximum time to wait; zero to return immediately
         * @return the change, or null on timeout or interrupt, in which case the interrupt flag stays set
         * @throws ChangesLostException if this cursor has fallen so far behind that changes are missing
         * @throws CorruptionException if a record is corrupt. The next call continues after that record, or throws
         *     again if its end cannot be determined
         * @throws ValueTooLargeException if a value does not fit into the heap. The exception carries the
         *     {@linkplain ValueTooLargeException#change() change}, and the next call continues after it
         * @throws IllegalStateException if the cursor is closed before or during this call
         */
        @Nullable
        Change next(Duration wait);

        /**
         * {@return the latest version at which the changes returned so far form a consistent state of the store} It
         * never falls inside a batch, and it advances even if only keys outside the prefix change. It advances whenever
         * the cursor has caught up, and about every 16,384 changes before that. Merges erase intermediate states,
         * however, so once a cursor reaches merged data only {@link #token()} advances until it has caught up.
         */
        long version();

        /**
         * {@return an opaque, URL-safe token to {@linkplain Changes#resume resume} after the last change returned} It
         * advances with every change, even inside a batch, and identifies the store and its history.
         *
         * @since 0.4
         */
        default String token() {
            throw new UnsupportedOperationException(getClass().getName() + " does not implement Changes.Cursor.token");
        }

        /**
         * Closes the cursor; may be called from any thread. Blocked and subsequent calls to {@link #next} throw
         * {@link IllegalStateException}. Idempotent.
         */
        @Override
        void close();
    }
}
