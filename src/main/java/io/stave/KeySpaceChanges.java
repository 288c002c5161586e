package io.stave;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The changes of a key space, with the name of the space removed from their keys. */
record KeySpaceChanges(KeySpace space, Changes changes) implements Changes {

    @Override
    public String storeId() {
        return changes.storeId();
    }

    @Override
    public Changes keysOnly() {
        return new KeySpaceChanges(space, changes.keysOnly());
    }

    @Override
    public Changes putsOnly() {
        return new KeySpaceChanges(space, changes.putsOnly());
    }

    @Override
    public long since() {
        return changes.since();
    }

    @Override
    public Cursor after(long version) {
        return new KeySpaceCursor(space, changes.after(version));
    }

    @Override
    public Cursor resume(String token) {
        return new KeySpaceCursor(space, changes.resume(token));
    }

    private record KeySpaceCursor(KeySpace space, Cursor cursor) implements Cursor {
        @Override
        public @Nullable Change next(Duration wait) {
            Change next = cursor.next(wait);
            return next == null
                    ? null
                    : new Change(
                            space.stripPrefix(next.key()), next.version(), next.deleted(), next.value(), next.expiry());
        }

        @Override
        public long version() {
            return cursor.version();
        }

        @Override
        public String token() {
            return cursor.token();
        }

        @Override
        public void close() {
            cursor.close();
        }
    }
}
