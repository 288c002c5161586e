package io.stave;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Changes} of a {@link TypedStave}, with the same guarantees. Versions and resume tokens are those of the
 * store. Immutable and thread-safe.
 *
 * @param <K> the type of the keys
 * @param <V> the type of the values
 * @since 0.4
 */
public final class TypedChanges<K, V> {
    private final TypedStave<K, V> source;
    private final Changes changes;

    TypedChanges(TypedStave<K, V> source, Changes changes) {
        this.source = source;
        this.changes = changes;
    }

    /** {@return the same changes without values, which are neither read nor decoded} */
    public TypedChanges<K, V> keysOnly() {
        return new TypedChanges<>(source, changes.keysOnly());
    }

    /** {@return the same changes without deletes; see {@link Changes#putsOnly()}} */
    public TypedChanges<K, V> putsOnly() {
        return new TypedChanges<>(source, changes.putsOnly());
    }

    /**
     * Starts after a version, as {@link Changes#after} does.
     *
     * @param version the version, such as that of a snapshot; 0 for the whole content
     * @return a cursor, which the caller closes
     * @throws ChangesLostException if changes after this version may be missing
     */
    public Cursor<K, V> after(long version) {
        return new Cursor<>(source, changes.after(version));
    }

    /**
     * Continues where an earlier cursor over the same keys stopped, as {@link Changes#resume} does.
     *
     * @param token from {@link Cursor#token()}
     * @return a cursor, which the caller closes
     * @throws ChangesLostException if changes may be missing, or the token is from another store or history
     * @throws IllegalArgumentException if the text is not a token
     */
    public Cursor<K, V> resume(String token) {
        return new Cursor<>(source, changes.resume(token));
    }

    /**
     * A position in the changes. For one thread at a time, except for {@link #close()}.
     *
     * @param <K> the type of the keys
     * @param <V> the type of the values
     * @since 0.4
     */
    public static final class Cursor<K, V> implements AutoCloseable {
        private final TypedStave<K, V> source;
        private final Changes.Cursor cursor;

        private Cursor(TypedStave<K, V> source, Changes.Cursor cursor) {
            this.source = source;
            this.cursor = cursor;
        }

        /**
         * Returns the next change, as {@link Changes.Cursor#next} does. If a codec throws, the exception propagates and
         * the following call continues with the next change.
         *
         * @param wait how long to wait for a change; zero to return at once
         * @return the change; null if the wait timed out or was interrupted
         */
        public @Nullable TypedChange<K, V> next(Duration wait) {
            Change next = cursor.next(wait);
            if (next == null) {
                return null;
            }
            K key = source.keys().decode(next.key());
            V value = source.decodeValue(next.value());
            return new TypedChange<>(key, next.version(), next.deleted(), value, next.expiry());
        }

        /** {@return the version to pass to {@link TypedChanges#after}; see {@link Changes.Cursor#version()}} */
        public long version() {
            return cursor.version();
        }

        /** {@return opaque text to {@linkplain TypedChanges#resume resume} after the last change returned} */
        public String token() {
            return cursor.token();
        }

        /** Closes the cursor, as {@link Changes.Cursor#close()} does. */
        @Override
        public void close() {
            cursor.close();
        }
    }
}
