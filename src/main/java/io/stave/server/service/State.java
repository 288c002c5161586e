package io.stave.server.service;

import org.jspecify.annotations.Nullable;

/** What commands are applied to: all keys as they are when it is a command's turn. */
public abstract class State {

    /** One change, whose version is known once it is in the store. */
    public static class Write {
        public final Key key;

        /** Null if the key is deleted, or the store has it: results refer to this, and need the version alone. */
        public @Nullable Value value;

        /** By how many bytes the namespace becomes larger, where that is counted. */
        public long change;

        /**
         * Whether nobody is told its version. Then a later write of the key may take its place, if both reach the store
         * together.
         */
        public boolean replaceable;

        /** The previous write of the same key in the batch, if any; a rollback makes it the latest again. */
        public @Nullable Write previous;

        /** Its index among the writes of the batch. */
        public int position;

        /** When it was made, by the clock by which keys expire. */
        public long time;

        private long version;

        public Write(Key key, @Nullable Value value) {
            this.key = key;
            this.value = value;
        }

        public void numbered(long given) {
            version = given;
            if (value != null) {
                value.numbered(given);
            }
        }

        /** Takes the version of the write that replaced this one. */
        public void replacedBy(Write newest) {
            version = newest.version();
        }

        public long version() {
            return version;
        }
    }

    /** What time it is for expiries, the same for all commands of a transaction. */
    public abstract long now();

    /** The value of a key, also if it was put by an earlier command that is not in the store yet. */
    public abstract @Nullable Value get(Key key);

    public abstract boolean has(Key key);

    public abstract Write put(Key key, Value value);

    public abstract Write delete(Key key);

    /** A delete has not found its key. */
    public abstract void missed(Key key);

    /**
     * When a key was written or deleted last behind a version, by what hand-offs have had noted; 0 if that is not
     * known, or it was not.
     */
    public abstract long lastWrite(Key key, long behind);

    /** Notes that for those that come later. */
    public abstract Write noteWrite(Key key, long time);
}
