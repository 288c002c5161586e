package io.stave.simulation;

import io.stave.WriteOptions;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One part of a write. It changes the keys from {@link #first} to before {@link #end}. */
sealed interface Effect {

    int first();

    default int end() {
        return first() + 1;
    }

    /** Returns what a key holds afterwards. */
    @Nullable
    Value apply(@Nullable Value before, long minVersion, long maxVersion);

    /** Returns a copy of a state with the changes. */
    static Value[] applyAll(List<Effect> effects, Value[] before, long minVersion, long maxVersion) {
        Value[] state = before.clone();
        for (Effect effect : effects) {
            for (int key = effect.first(); key < effect.end(); key++) {
                state[key] = effect.apply(state[key], minVersion, maxVersion);
            }
        }
        return state;
    }

    record Put(int first, byte[] bytes, long expiry) implements Effect {
        @Override
        public Value apply(@Nullable Value before, long minVersion, long maxVersion) {
            return new Value(bytes, expiry, minVersion, maxVersion);
        }

        WriteOptions with(WriteOptions options) {
            return expiry == Value.NO_EXPIRY ? options : options.expiry(Instant.ofEpochMilli(expiry));
        }

        @Override
        public String toString() {
            return "put " + first + " = " + Value.describe(bytes, 0, expiry);
        }
    }

    record SetExpiry(int first, long expiry) implements Effect {
        @Override
        public @Nullable Value apply(@Nullable Value before, long minVersion, long maxVersion) {
            return before == null ? null : new Value(before.bytes, expiry, minVersion, maxVersion);
        }

        @Override
        public String toString() {
            return "keep " + first + " " + Value.describe(null, 0, expiry);
        }
    }

    record Delete(int first) implements Effect {
        @Override
        public @Nullable Value apply(@Nullable Value before, long minVersion, long maxVersion) {
            return null;
        }

        @Override
        public String toString() {
            return "delete " + first;
        }
    }

    record Drop(KeyUniverse.Span span) implements Effect {
        @Override
        public int first() {
            return span.first();
        }

        @Override
        public int end() {
            return span.end();
        }

        @Override
        public @Nullable Value apply(@Nullable Value before, long minVersion, long maxVersion) {
            return null;
        }

        @Override
        public String toString() {
            return "drop " + span;
        }
    }
}
