package io.stave.server.service;

import org.jspecify.annotations.Nullable;

/** The state that commands are applied to: all keys as of the command's position in the log. */
public abstract class KeyState {

    /** The size and expiry of a key with its value, before and after a write. */
    public record Charge(long oldBytes, long oldExpiry, long newBytes, long newExpiry) {
        public Charge reversed() {
            return new Charge(newBytes, newExpiry, oldBytes, oldExpiry);
        }
    }

    /** A single write, whose version is assigned when it reaches the store. */
    public static class Write {
        public final NamespacedKey key;

        /** Null for a delete, and cleared once stored, since results keep this object only for its version. */
        public @Nullable Value value;

        /** Null unless the namespace has a quota. */
        public @Nullable Charge charge;

        /**
         * Whether its version is never reported. If so, a later write of the key in the same batch may supersede it.
         */
        public boolean replaceable;

        /** The previous write of the same key in the batch, if any; a rollback makes it the latest again. */
        public @Nullable Write previous;

        /** Its index among the writes of the batch. */
        public int position;

        /** The time of the write, by the expiry clock. */
        public long time;

        private long version;

        public Write(NamespacedKey key, @Nullable Value value) {
            this.key = key;
            this.value = value;
        }

        public void setVersion(long given) {
            version = given;
            if (value != null) {
                value.setVersion(given);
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

    /** The time used for expiry, constant within a transaction. */
    public abstract long now();

    /** The value of a key, including writes of earlier commands that are not yet in the store. */
    public abstract @Nullable Value get(NamespacedKey key);

    public abstract boolean has(NamespacedKey key);

    public abstract Write put(NamespacedKey key, Value value);

    public abstract Write delete(NamespacedKey key);

    /** Applies a command that needs a scan of the store. */
    public abstract Result execute(ClearCommand command);

    /** Called when a delete finds no key. */
    public abstract void onMissedDelete(NamespacedKey key);

    /**
     * The time of the key's last write or delete after a version, as recorded for hand-offs; 0 if there is none or it
     * is unknown.
     */
    public abstract long lastWrite(NamespacedKey key, long behind);

    /** Records the time of a write for later hand-offs. */
    public abstract Write noteWrite(NamespacedKey key, long time);
}
