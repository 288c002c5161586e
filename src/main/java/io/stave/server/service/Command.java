package io.stave.server.service;

import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.State.Write;
import io.stave.server.service.Value.Chunks;
import io.stave.server.service.Value.Type;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One step of a transaction. What it does depends on nothing but its fields and the state, so that it ends equally
 * wherever it is applied.
 */
public sealed interface Command
        permits Command.Get,
                Command.Put,
                Command.PutNew,
                Command.Delete,
                Command.SetExpiry,
                Command.Add,
                Command.AddDecimal,
                Command.Append,
                Command.SetRange,
                Command.Copy,
                Command.AddChunk,
                Command.DropChunks,
                Command.Divide,
                Command.RaiseVersions,
                HandOff,
                HashCommand {

    /** An expiry to give to a put that keeps the one that the key has. */
    long KEEP_EXPIRY = -1;

    /** {@return an expiry for what is to live so many milliseconds from when it is acknowledged} */
    static long in(long millis) {
        return millis > 0 ? KEEP_EXPIRY - millis : Value.NEVER + 1;
    }

    /** {@return whether an expiry is a lifetime, and not a point in time} */
    static boolean isLifetime(long expiry) {
        return expiry < KEEP_EXPIRY;
    }

    /** {@return whether it says when something happened or expires} */
    default boolean hasTimes() {
        return false;
    }

    /** {@return the same with its times as {@link Times} has them; the state that it is applied to knows no others} */
    default Command at(Times times) {
        return this;
    }

    /**
     * {@return the same for nodes that know strings alone, and so have nothing else}
     *
     * @throws ServiceException if there is no such command
     */
    default Command ofStrings() {
        return this;
    }

    /** {@return the key it reads or changes} */
    Key key();

    /** Does it. */
    Result apply(State state);

    /** Names all keys that it is about. */
    default void forEachKey(Consumer<Key> action) {
        action.accept(key());
    }

    /** Whether it is about what the key had before, so that no hand-off may take the place of what it puts. */
    default boolean isConditional() {
        return false;
    }

    /** Whether it changes part of a value. Only Redis clients send these, and they never see versions. */
    default boolean isPartialUpdate() {
        return false;
    }

    /** {@return about how many bytes it brings} */
    default long bytes() {
        return key().stored().length;
    }

    /** Reads a value: {@link Result#value()}; {@link Status#ABSENT} if there is none. */
    record Get(Key key) implements Command {
        @Override
        public Result apply(State state) {
            Value value = state.get(key);
            return value == null ? Result.of(Status.ABSENT) : Result.done(value, 0);
        }
    }

    /**
     * Sets a value if a condition holds; {@link Result#number()} is when it expires.
     *
     * @param value the bytes, at most {@link Value#CHUNK_LENGTH}; not to be changed afterwards
     * @param chunks where the bytes of a long value are, which {@link KeyValueService.Upload} knows; null otherwise
     * @param contentType what the value is, or null
     * @param expiry in milliseconds since 1970, {@link #in} some time, {@link Value#NEVER} or {@link #KEEP_EXPIRY}
     * @param previous whether the result has the value that was there, also if the condition did not hold
     * @param type of the value, whose bytes have to be in the form of that
     */
    record Put(
            Key key,
            byte[] value,
            @Nullable Chunks chunks,
            @Nullable String contentType,
            long expiry,
            Condition condition,
            boolean previous,
            Type type)
            implements Command {

        /** Sets a value, whatever was there. */
        public Put(Key key, byte[] value) {
            this(key, value, null, null, Value.NEVER, Condition.NONE, false);
        }

        /** Sets a hash, whatever was there. */
        public Put(Key key, Hash hash, long expiry) {
            this(key, hash.bytes(), null, null, expiry, Condition.NONE, false, Type.HASH);
        }

        /** Sets a string. */
        public Put(
                Key key,
                byte[] value,
                @Nullable Chunks chunks,
                @Nullable String contentType,
                long expiry,
                Condition condition,
                boolean previous) {
            this(key, value, chunks, contentType, expiry, condition, previous, Type.STRING);
        }

        /** Sets a value of at most {@link Value#CHUNK_LENGTH} bytes. */
        public Put(
                Key key,
                byte[] value,
                @Nullable String contentType,
                long expiry,
                Condition condition,
                boolean previous) {
            this(key, value, null, contentType, expiry, condition, previous);
        }

        @Override
        public Result apply(State state) {
            boolean blind = condition == Condition.NONE && !previous && expiry != KEEP_EXPIRY;
            if (chunks != null && !state.has(Key.ofUpload(chunks.id()))) {
                throw new ServiceException(
                        Reason.UNAVAILABLE, "the upload took too long and was given up; send the value again");
            }
            Value found = blind ? null : state.get(key);
            if (previous && found != null && found.isLong()) {
                return Result.of(Status.TOO_LONG);
            }
            if (!condition.holds(found)) {
                return Result.of(Status.NOT_DONE, found);
            }
            long until = expiry != KEEP_EXPIRY ? expiry : found == null ? Value.NEVER : found.expiry();
            if (until != Value.NEVER && until <= state.now()) {
                return Result.done(previous ? found : null, until, state.delete(key));
            }
            return Result.done(previous ? found : null, until, state.put(key, value(state.now(), until)));
        }

        /** {@return the value that is set} */
        Value value(long written, long until) {
            return chunks == null
                    ? Value.of(type, value, contentType, written, until, 0)
                    : Value.of(chunks, contentType, written, until, 0);
        }

        @Override
        public boolean hasTimes() {
            return expiry != Value.NEVER && expiry != KEEP_EXPIRY;
        }

        @Override
        public Put at(Times times) {
            return new Put(key, value, chunks, contentType, times.of(expiry), condition, previous, type);
        }

        @Override
        public Put ofStrings() {
            if (type != Type.STRING) {
                throw HashCommand.refusal();
            }
            return new Put(key, value, chunks, contentType, expiry, condition.ofStrings(), previous);
        }

        @Override
        public boolean isConditional() {
            return condition.isAboutWrites();
        }

        @Override
        public long bytes() {
            return key.stored().length + value.length;
        }
    }

    /** Sets several values, each of another key or not, if none of the keys exists; else {@link Status#NOT_DONE}. */
    record PutNew(List<Put> puts) implements Command {
        @Override
        public Key key() {
            return puts.get(0).key();
        }

        @Override
        public Result apply(State state) {
            for (Put put : puts) {
                if (state.has(put.key())) {
                    return Result.of(Status.NOT_DONE);
                }
            }
            Result last = Result.of(Status.NOT_DONE);
            for (Put put : puts) {
                last = put.apply(state);
            }
            return last;
        }

        @Override
        public boolean hasTimes() {
            return puts.stream().anyMatch(Put::hasTimes);
        }

        @Override
        public PutNew at(Times times) {
            return new PutNew(puts.stream().map(put -> put.at(times)).toList());
        }

        @Override
        public boolean isConditional() {
            return true;
        }

        @Override
        public void forEachKey(Consumer<Key> action) {
            puts.forEach(put -> action.accept(put.key()));
        }

        @Override
        public long bytes() {
            return puts.stream().mapToLong(Put::bytes).sum();
        }
    }

    /**
     * Removes a key if a condition holds; {@link Status#ABSENT} if there is none.
     *
     * @param previous whether the result has the value that was there
     */
    record Delete(Key key, Condition condition, boolean previous) implements Command {

        /** Removes a key. */
        public Delete(Key key) {
            this(key, Condition.NONE, false);
        }

        @Override
        public Result apply(State state) {
            if (condition == Condition.NONE && !previous) {
                if (state.has(key)) {
                    return Result.done(null, 0, state.delete(key));
                }
                state.missed(key);
                return Result.of(Status.ABSENT);
            }
            Value found = state.get(key);
            if (found == null) {
                return Result.of(Status.ABSENT);
            }
            if (previous && found.isLong()) {
                return Result.of(Status.TOO_LONG);
            }
            return condition.holds(found)
                    ? Result.done(found, 0, state.delete(key))
                    : Result.of(Status.NOT_DONE, found);
        }

        @Override
        public Delete ofStrings() {
            return new Delete(key, condition.ofStrings(), previous);
        }
    }

    /**
     * Changes when a key expires. An expiry that is past deletes the key. The result includes the value only for log
     * entries written before feature version 8.
     *
     * @param expiry in milliseconds since 1970, {@link #in} some time, or {@link Value#NEVER}
     */
    record SetExpiry(Key key, long expiry, When when) implements Command {

        /** On what it depends whether the expiry is changed. A key without one counts as living for ever. */
        public enum When {
            ALWAYS,
            HAS_NONE,
            HAS_ONE,
            IS_LATER,
            IS_EARLIER,
            /** It has one, which is later than the new one. */
            HAS_LATER,
            /** The key has a string. */
            IS_STRING
        }

        @Override
        public Result apply(State state) {
            Value found = state.get(key);
            if (found == null) {
                return Result.of(Status.ABSENT);
            }
            if (!applies(found) || expiry == Value.NEVER && found.expiry() == Value.NEVER) {
                return Result.of(Status.NOT_DONE, found);
            }
            Write write = expiry != Value.NEVER && expiry <= state.now()
                    ? state.delete(key)
                    : state.put(key, found.withExpiry(expiry));
            return Result.done(found, 0, write);
        }

        @Override
        public boolean hasTimes() {
            return expiry != Value.NEVER;
        }

        @Override
        public SetExpiry at(Times times) {
            return new SetExpiry(key, times.of(expiry), when);
        }

        @Override
        public SetExpiry ofStrings() {
            return when == When.IS_STRING ? new SetExpiry(key, expiry, When.ALWAYS) : this;
        }

        private boolean applies(Value found) {
            long current = found.expiry();
            return switch (when) {
                case ALWAYS -> true;
                case HAS_NONE -> current == Value.NEVER;
                case HAS_ONE -> current != Value.NEVER;
                case IS_LATER -> current != Value.NEVER && expiry > current;
                case IS_EARLIER -> current == Value.NEVER || expiry < current;
                case HAS_LATER -> current != Value.NEVER && expiry < current;
                case IS_STRING -> found.type() == Type.STRING;
            };
        }
    }

    /** Adds to a whole number in decimal digits, 0 if there is none; {@link Result#number()} is the sum. */
    record Add(Key key, long by) implements Command {
        @Override
        public Result apply(State state) {
            Value found = state.get(key);
            if (isOther(found)) {
                return Result.of(Status.WRONG_TYPE);
            }
            long sum = 0;
            if (found != null) {
                Long number = Numbers.parseLong(found.bytes());
                if (number == null || found.isLong()) {
                    return Result.of(Status.NOT_A_NUMBER);
                }
                sum = number;
            }
            long before = sum;
            sum += by;
            if (Numbers.isOverflow(before, by, sum)) {
                return Result.of(Status.OVERFLOW);
            }
            byte[] digits = Long.toString(sum).getBytes(StandardCharsets.US_ASCII);
            return Result.done(null, sum, state.put(key, Command.changed(found, digits, state)));
        }
    }

    /** Adds to a decimal number, 0 if there is none; the result has the sum as it is stored. */
    record AddDecimal(Key key, BigDecimal by) implements Command {
        @Override
        public Result apply(State state) {
            Value found = state.get(key);
            if (isOther(found)) {
                return Result.of(Status.WRONG_TYPE);
            }
            BigDecimal number = found == null ? BigDecimal.ZERO : Numbers.parseDecimal(found.bytes());
            if (number == null || found != null && found.isLong()) {
                return Result.of(Status.NOT_A_NUMBER);
            }
            Value sum = Command.changed(found, Numbers.format(number.add(by)), state);
            return Result.done(sum, 0, state.put(key, sum));
        }
    }

    /** Adds bytes to the end of a value; {@link Result#number()} is the new length. */
    record Append(Key key, byte[] suffix) implements Command {
        @Override
        public Result apply(State state) {
            Value found = state.get(key);
            if (isOther(found)) {
                return Result.of(Status.WRONG_TYPE);
            }
            long length = (found == null ? 0 : found.length()) + suffix.length;
            if (length > Value.CHUNK_LENGTH) {
                return Result.of(Status.TOO_LONG);
            }
            return overwrite(key, found, (int) length - suffix.length, suffix, (int) length, state);
        }

        @Override
        public boolean isPartialUpdate() {
            return true;
        }

        @Override
        public long bytes() {
            return key.stored().length + suffix.length;
        }
    }

    /** Overwrites a value from an offset on, with zeros before it if it was shorter; likewise. */
    record SetRange(Key key, long offset, byte[] part) implements Command {
        @Override
        public Result apply(State state) {
            Value found = state.get(key);
            if (isOther(found)) {
                return Result.of(Status.WRONG_TYPE);
            }
            long before = found == null ? 0 : found.length();
            if (part.length == 0) {
                return Result.done(null, before);
            }
            long length = Math.max(before, offset + part.length);
            if (length > Value.CHUNK_LENGTH || offset > Value.CHUNK_LENGTH) {
                return Result.of(Status.TOO_LONG);
            }
            return overwrite(key, found, (int) offset, part, (int) length, state);
        }

        @Override
        public boolean isPartialUpdate() {
            return true;
        }

        @Override
        public long bytes() {
            return key.stored().length + part.length;
        }
    }

    /**
     * Gives another key the value and expiry of this one; {@link Status#ABSENT} if there is none.
     *
     * @param replace whether the other key may exist; if not, and it does, the result is {@link Status#NOT_DONE}
     * @param move whether this key is deleted
     */
    record Copy(Key key, Key to, boolean replace, boolean move) implements Command {
        @Override
        public Result apply(State state) {
            Value found = state.get(key);
            if (found == null) {
                return Result.of(Status.ABSENT);
            }
            if (found.isLong()) {
                return Result.of(Status.TOO_LONG);
            }
            if (!replace && state.has(to)) {
                return Result.of(Status.NOT_DONE);
            }
            if (key.equals(to)) {
                return Result.done(null, 0);
            }
            if (move) {
                state.delete(key);
            }
            Value copy = found.withExpiry(found.expiry());
            copy.detach(); // Two keys that share one buffer would rebuild it at every turn.
            return Result.done(null, 0, state.put(to, copy));
        }

        @Override
        public void forEachKey(Consumer<Key> action) {
            action.accept(key);
            action.accept(to);
        }
    }

    /**
     * Adds a chunk to a long value that is being uploaded to replicas; {@link Status#NOT_DONE} if that was given up.
     *
     * @param key that the value is for
     * @param number from 0, one after the other
     */
    record AddChunk(Key key, long id, int number, byte[] piece) implements Command {
        @Override
        public Result apply(State state) {
            Key upload = Key.ofUpload(id);
            if (number == 0) {
                Write unused = state.put(upload, Value.of(key.stored(), null, state.now(), Value.NEVER, 0));
            } else if (!state.has(upload)) {
                return Result.of(Status.NOT_DONE);
            }
            Value chunk = Value.of(piece, null, state.now(), Value.NEVER, 0);
            return Result.done(null, 0, state.put(Key.ofChunk(id, number), chunk));
        }

        @Override
        public long bytes() {
            return key.stored().length + piece.length;
        }
    }

    /** Deletes the chunks of a long value on replicas; {@link Status#NOT_DONE} if the key has this value. */
    record DropChunks(Key key, long id) implements Command {
        @Override
        public Result apply(State state) {
            Value found = state.get(key);
            if (found != null && found.chunks() != null && found.chunks().id() == id) {
                return Result.of(Status.NOT_DONE);
            }
            Key upload = Key.ofUpload(id);
            if (!state.has(upload)) {
                return Result.of(Status.ABSENT);
            }
            for (int number = 0; state.has(Key.ofChunk(id, number)); number++) {
                Write unused = state.delete(Key.ofChunk(id, number));
            }
            return Result.done(null, 0, state.delete(upload));
        }
    }

    /**
     * Has a group of replicas give slots away to a new group, whose number nobody has used before;
     * {@link Status#NOT_DONE} if it does not have them. {@link Offspring} tells what follows.
     *
     * @param slots at the beginning or the end of what it has
     * @param members who is in the new group, as the cluster names them
     * @param inherits whether it begins with this one's epoch and time of day, which the first release cannot do
     */
    record Divide(int group, Slots slots, List<String> members, boolean inherits) implements Command {

        public Divide(int group, Slots slots, List<String> members) {
            this(group, slots, members, true);
        }

        @Override
        public Key key() {
            return Offspring.key(group);
        }

        @Override
        public Result apply(State state) {
            if (state.has(key())) {
                return Result.done(null, 0);
            }
            Slots rest = Slots.of(state.get(Slots.KEY)).without(slots);
            if (rest == null) {
                return Result.of(Status.NOT_DONE);
            }
            Write unused = state.put(Slots.KEY, Value.of(rest.encode(), null, state.now(), Value.NEVER, 0));
            Value record = Value.of(Offspring.encode(this, state), null, state.now(), Value.NEVER, 0);
            return Result.done(null, 0, state.put(key(), record));
        }
    }

    /**
     * Has a group of replicas give higher versions from now on, for it goes on without nodes that may have given some
     * which nobody here knows; {@link Status#NOT_DONE} if it does so already.
     *
     * @param epoch how often the cluster has gone on like this
     */
    record RaiseVersions(long epoch) implements Command {

        /** Where the epoch is kept; 0 if there is no such record. */
        public static final Key KEY = Key.ofServers("epoch");

        /** So many versions a cluster may have given that are not here: since a backup, or on nodes that were lost. */
        public static final long GAP = 1L << 40;

        @Override
        public Key key() {
            return KEY;
        }

        @Override
        public Result apply(State state) {
            if (Value.number(state.get(key())) >= epoch) {
                return Result.of(Status.NOT_DONE);
            }
            byte[] number = ByteBuffer.allocate(Long.BYTES).putLong(epoch).array();
            return Result.done(null, 0, state.put(key(), Value.of(number, null, state.now(), Value.NEVER, 0)));
        }
    }

    /** Whether a key has something that is no string. */
    private static boolean isOther(@Nullable Value found) {
        return found != null && found.type() != Type.STRING;
    }

    private static Value changed(@Nullable Value found, byte[] bytes, State state) {
        return found == null ? Value.of(bytes, null, state.now(), Value.NEVER, 0) : found.with(bytes, state.now());
    }

    private static Result overwrite(Key key, @Nullable Value found, int offset, byte[] part, int length, State state) {
        Revision<StringEditor> next = Value.stringRevision(found).then(string -> string.write(offset, part, length));
        return Result.done(null, length, state.put(key, Value.updated(found, Type.STRING, next, state.now())));
    }
}
