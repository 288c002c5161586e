package io.stave.server.service;

import io.stave.server.service.KeyState.Write;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Value.Chunks;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One step of a transaction. Commands are deterministic: the effect depends only on their fields and the state, so it
 * is the same on every replica.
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
                Command.SplitShard,
                Command.RaiseVersions,
                ClearCommand,
                HandOff,
                HashCommand {

    /** The expiry of a put that keeps the key's current expiry. */
    long KEEP_EXPIRY = -1;

    /** {@return an expiry that encodes a TTL in milliseconds, counted from the acknowledgement} */
    static long in(long millis) {
        return millis > 0 ? KEEP_EXPIRY - millis : Value.NEVER + 1;
    }

    /** {@return whether an expiry encodes a TTL rather than a point in time} */
    static boolean isLifetime(long expiry) {
        return expiry < KEEP_EXPIRY;
    }

    /** {@return whether the command contains timestamps or expiries} */
    default boolean hasTimes() {
        return false;
    }

    /** {@return the command with its times converted by {@link ExpiryTimeBase} to the clock of the state} */
    default Command at(ExpiryTimeBase times) {
        return this;
    }

    /**
     * {@return the equivalent command for older nodes, which support only strings}
     *
     * @throws ServiceException if there is none
     */
    default Command forStringOnlyNodes() {
        return this;
    }

    /** {@return the key it reads or changes} */
    NamespacedKey key();

    /** Applies the command to the state. */
    Result apply(KeyState state);

    /** Visits every key that the command touches. */
    default void forEachKey(Consumer<NamespacedKey> action) {
        action.accept(key());
    }

    /** Whether the write depends on the key's previous state, so that a hand-off must not overwrite it. */
    default boolean isConditional() {
        return false;
    }

    /** Whether it changes part of a value. Only Redis clients send these, and they never see versions. */
    default boolean isPartialUpdate() {
        return false;
    }

    /** {@return the approximate payload size} */
    default long bytes() {
        return key().stored().length;
    }

    /** Reads a value into {@link Result#value()}, or yields {@link Status#ABSENT}. */
    record Get(NamespacedKey key) implements Command {
        @Override
        public Result apply(KeyState state) {
            return result(state.get(key));
        }

        /** {@return the result for a value, or for an absent key} */
        public static Result result(@Nullable Value value) {
            return value == null ? Result.of(Status.ABSENT) : Result.done(value, 0);
        }
    }

    /**
     * Sets a value if a condition holds. {@link Result#number()} is its expiry.
     *
     * @param value at most {@link Value#CHUNK_LENGTH} bytes; must not be modified afterwards
     * @param chunks the chunks written by a {@link KeyValueService.Upload}, or null for an inline value
     * @param contentType the content type, or null
     * @param expiry epoch milliseconds, a TTL from {@link #in}, {@link Value#NEVER} or {@link #KEEP_EXPIRY}
     * @param previous whether the result includes the previous value, even if the condition fails
     * @param type the value's type, whose encoding the bytes must use
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Put(
            NamespacedKey key,
            byte[] value,
            @Nullable Chunks chunks,
            @Nullable String contentType,
            long expiry,
            Condition condition,
            boolean previous,
            Value.Type type)
            implements Command {

        /** Sets a string unconditionally. */
        public Put(NamespacedKey key, byte[] value) {
            this(key, value, null, null, Value.NEVER, Condition.NONE, false);
        }

        /** Sets a hash unconditionally. */
        public Put(NamespacedKey key, Hash hash, long expiry) {
            this(key, hash.bytes(), null, null, expiry, Condition.NONE, false, Value.Type.HASH);
        }

        /** Sets a string. */
        public Put(
                NamespacedKey key,
                byte[] value,
                @Nullable Chunks chunks,
                @Nullable String contentType,
                long expiry,
                Condition condition,
                boolean previous) {
            this(key, value, chunks, contentType, expiry, condition, previous, Value.Type.STRING);
        }

        /** Sets a value of at most {@link Value#CHUNK_LENGTH} bytes. */
        public Put(
                NamespacedKey key,
                byte[] value,
                @Nullable String contentType,
                long expiry,
                Condition condition,
                boolean previous) {
            this(key, value, null, contentType, expiry, condition, previous);
        }

        @Override
        public Result apply(KeyState state) {
            boolean blind = condition == Condition.NONE && !previous && expiry != KEEP_EXPIRY;
            if (chunks != null && !state.has(NamespacedKey.ofUpload(chunks.id()))) {
                throw new ServiceException(
                        Reason.UNAVAILABLE, "the upload took too long and was aborted; send the value again");
            }
            Value found = blind ? null : state.get(key);
            if (previous && found != null && found.isChunked()) {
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

        /** {@return the value to store} */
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
        public Put at(ExpiryTimeBase times) {
            return new Put(key, value, chunks, contentType, times.of(expiry), condition, previous, type);
        }

        @Override
        public Put forStringOnlyNodes() {
            if (type != Value.Type.STRING) {
                throw HashCommand.unsupported();
            }
            return new Put(key, value, chunks, contentType, expiry, condition.forStringOnlyNodes(), previous);
        }

        @Override
        public boolean isConditional() {
            return condition.dependsOnPriorWrites();
        }

        @Override
        public long bytes() {
            return (long) key.stored().length + value.length;
        }
    }

    /** Sets several values if none of their keys exists, otherwise yields {@link Status#NOT_DONE}. A key may repeat. */
    record PutNew(List<Put> puts) implements Command {
        @Override
        public NamespacedKey key() {
            return puts.get(0).key();
        }

        @Override
        public Result apply(KeyState state) {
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
        public PutNew at(ExpiryTimeBase times) {
            return new PutNew(puts.stream().map(put -> put.at(times)).toList());
        }

        @Override
        public boolean isConditional() {
            return true;
        }

        @Override
        public void forEachKey(Consumer<NamespacedKey> action) {
            puts.forEach(put -> action.accept(put.key()));
        }

        @Override
        public long bytes() {
            return puts.stream().mapToLong(Put::bytes).sum();
        }
    }

    /**
     * Deletes a key if a condition holds, or yields {@link Status#ABSENT}.
     *
     * @param previous whether the result includes the previous value
     */
    record Delete(NamespacedKey key, Condition condition, boolean previous) implements Command {

        /** Deletes a key unconditionally. */
        public Delete(NamespacedKey key) {
            this(key, Condition.NONE, false);
        }

        @Override
        public Result apply(KeyState state) {
            if (condition == Condition.NONE && !previous) {
                if (state.has(key)) {
                    return Result.done(null, 0, state.delete(key));
                }
                state.onMissedDelete(key);
                return Result.of(Status.ABSENT);
            }
            Value found = state.get(key);
            if (found == null) {
                return Result.of(Status.ABSENT);
            }
            if (previous && found.isChunked()) {
                return Result.of(Status.TOO_LONG);
            }
            return condition.holds(found)
                    ? Result.done(found, 0, state.delete(key))
                    : Result.of(Status.NOT_DONE, found);
        }

        @Override
        public Delete forStringOnlyNodes() {
            return new Delete(key, condition.forStringOnlyNodes(), previous);
        }
    }

    /**
     * Changes a key's expiry. An expiry in the past deletes the key. The result includes the value only for log entries
     * written before feature version 8.
     *
     * @param expiry epoch milliseconds, a TTL created by {@link #in}, or {@link Value#NEVER}
     */
    record SetExpiry(NamespacedKey key, long expiry, When when) implements Command {

        /**
         * The condition for changing the expiry. A key without an expiry counts as living forever. Ordinals are stored
         * in the log, so add new constants at the end.
         */
        public enum When {
            ALWAYS,
            HAS_NONE,
            HAS_ONE,
            IS_LATER,
            IS_EARLIER,
            /** The key has an expiry that is later than the new one. */
            HAS_LATER,
            /** The key holds a string. */
            IS_STRING
        }

        @Override
        public Result apply(KeyState state) {
            Value found = state.get(key);
            if (found == null) {
                return Result.of(Status.ABSENT);
            }
            if (!applies(found) || (expiry == Value.NEVER && found.expiry() == Value.NEVER)) {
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
        public SetExpiry at(ExpiryTimeBase times) {
            return new SetExpiry(key, times.of(expiry), when);
        }

        @Override
        public SetExpiry forStringOnlyNodes() {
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
                case IS_STRING -> found.type() == Value.Type.STRING;
            };
        }
    }

    /** Increments a decimal integer; a missing key counts as 0. {@link Result#number()} is the sum. */
    record Add(NamespacedKey key, long by) implements Command {
        @Override
        public Result apply(KeyState state) {
            Value found = state.get(key);
            if (isNotString(found)) {
                return Result.of(Status.WRONG_TYPE);
            }
            long sum = 0;
            if (found != null) {
                Long number = NumericValues.parseLong(found.bytes());
                if (number == null || found.isChunked()) {
                    return Result.of(Status.NOT_A_NUMBER);
                }
                sum = number;
            }
            long before = sum;
            sum += by;
            if (NumericValues.isOverflow(before, by, sum)) {
                return Result.of(Status.OVERFLOW);
            }
            byte[] digits = Long.toString(sum).getBytes(StandardCharsets.US_ASCII);
            return Result.done(null, sum, state.put(key, Command.changed(found, digits, state)));
        }
    }

    /** Increments a decimal number; a missing key counts as 0. The result holds the sum as stored. */
    record AddDecimal(NamespacedKey key, BigDecimal by) implements Command {
        @Override
        public Result apply(KeyState state) {
            Value found = state.get(key);
            if (isNotString(found)) {
                return Result.of(Status.WRONG_TYPE);
            }
            BigDecimal number = found == null ? BigDecimal.ZERO : NumericValues.parseDecimal(found.bytes());
            if (number == null || (found != null && found.isChunked())) {
                return Result.of(Status.NOT_A_NUMBER);
            }
            Value sum = Command.changed(found, NumericValues.format(number.add(by)), state);
            return Result.done(sum, 0, state.put(key, sum));
        }
    }

    /** Appends to a value. {@link Result#number()} is the new length. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Append(NamespacedKey key, byte[] suffix) implements Command {
        @Override
        public Result apply(KeyState state) {
            Value found = state.get(key);
            if (isNotString(found)) {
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
            return (long) key.stored().length + suffix.length;
        }
    }

    /** Overwrites a value at an offset, padding it with zeros if needed. {@link Result#number()} is the new length. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record SetRange(NamespacedKey key, long offset, byte[] part) implements Command {
        @Override
        public Result apply(KeyState state) {
            Value found = state.get(key);
            if (isNotString(found)) {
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
            return (long) key.stored().length + part.length;
        }
    }

    /**
     * Copies a key's value and expiry to another key, or yields {@link Status#ABSENT}.
     *
     * @param replace whether to overwrite an existing destination; otherwise the result is {@link Status#NOT_DONE}
     * @param move whether to delete the source
     */
    record Copy(NamespacedKey key, NamespacedKey to, boolean replace, boolean move) implements Command {
        @Override
        public Result apply(KeyState state) {
            Value found = state.get(key);
            if (found == null) {
                return Result.of(Status.ABSENT);
            }
            if (found.isChunked()) {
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
            copy.detach(); // If two keys shared one buffer, every switch between them would rebuild it.
            return Result.done(null, 0, state.put(to, copy));
        }

        @Override
        public void forEachKey(Consumer<NamespacedKey> action) {
            action.accept(key);
            action.accept(to);
        }
    }

    /**
     * Adds a chunk to a replicated upload, or yields {@link Status#NOT_DONE} if the upload was abandoned.
     *
     * @param key the key that the value is for
     * @param number the chunk's index, consecutive from 0
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record AddChunk(NamespacedKey key, long id, int number, byte[] piece) implements Command {
        @Override
        public Result apply(KeyState state) {
            NamespacedKey upload = NamespacedKey.ofUpload(id);
            if (number == 0) {
                Write unused = state.put(upload, Value.of(key.stored(), null, state.now(), Value.NEVER, 0));
            } else if (!state.has(upload)) {
                return Result.of(Status.NOT_DONE);
            }
            Value chunk = Value.of(piece, null, state.now(), Value.NEVER, 0);
            return Result.done(null, 0, state.put(NamespacedKey.ofChunk(id, number), chunk));
        }

        @Override
        public long bytes() {
            return (long) key.stored().length + piece.length;
        }
    }

    /** Deletes the replicated chunks of a value, or yields {@link Status#NOT_DONE} if the key still refers to them. */
    record DropChunks(NamespacedKey key, long id) implements Command {
        @Override
        public Result apply(KeyState state) {
            Value found = state.get(key);
            if (found != null && found.chunks() != null && found.chunks().id() == id) {
                return Result.of(Status.NOT_DONE);
            }
            NamespacedKey upload = NamespacedKey.ofUpload(id);
            if (!state.has(upload)) {
                return Result.of(Status.ABSENT);
            }
            for (int number = 0; state.has(NamespacedKey.ofChunk(id, number)); number++) {
                Write unused = state.delete(NamespacedKey.ofChunk(id, number));
            }
            return Result.done(null, 0, state.delete(upload));
        }
    }

    /**
     * Splits a shard by moving slots to a new Raft group with an unused number. Yields {@link Status#NOT_DONE} if the
     * shard does not own the slots. {@link ChildShard} describes the result.
     *
     * @param slots a prefix or suffix of the shard's range
     * @param members the nodes of the new group
     * @param inherits whether the child inherits the epoch and clock offset, which the first release does not support
     */
    record SplitShard(int group, Slots slots, List<String> members, boolean inherits) implements Command {

        public SplitShard(int group, Slots slots, List<String> members) {
            this(group, slots, members, true);
        }

        @Override
        public NamespacedKey key() {
            return ChildShard.key(group);
        }

        @Override
        public Result apply(KeyState state) {
            if (state.has(key())) {
                return Result.done(null, 0);
            }
            if (state.has(ClearCommand.UNREPORTED)) { // The child would not report its share.
                throw new ServiceException(
                        Reason.UNAVAILABLE,
                        "the shard is still reporting the keys of a cleared namespace to its change feed");
            }
            Slots rest = Slots.of(state.get(Slots.KEY)).without(slots);
            if (rest == null) {
                return Result.of(Status.NOT_DONE);
            }
            Write unused = state.put(Slots.KEY, Value.of(rest.encode(), null, state.now(), Value.NEVER, 0));
            Value record = Value.of(ChildShard.encode(this, state), null, state.now(), Value.NEVER, 0);
            return Result.done(null, 0, state.put(key(), record));
        }
    }

    /**
     * Makes a Raft group skip ahead to higher versions, because it continues without nodes that may have assigned
     * versions unknown here. Yields {@link Status#NOT_DONE} if it is already in this epoch.
     *
     * @param epoch the number of such recoveries of the cluster
     */
    record RaiseVersions(long epoch) implements Command {

        /** The record that stores the epoch, which is 0 if it is absent. */
        public static final NamespacedKey KEY = NamespacedKey.clusterRecord("epoch");

        /** An upper bound on the versions assigned but lost: after a backup, or on lost nodes. */
        public static final long GAP = 1L << 40;

        @Override
        public NamespacedKey key() {
            return KEY;
        }

        @Override
        public Result apply(KeyState state) {
            if (Value.number(state.get(key())) >= epoch) {
                return Result.of(Status.NOT_DONE);
            }
            byte[] number = ByteBuffer.allocate(Long.BYTES).putLong(epoch).array();
            return Result.done(null, 0, state.put(key(), Value.of(number, null, state.now(), Value.NEVER, 0)));
        }
    }

    /** Whether the value exists and is not a string. */
    private static boolean isNotString(@Nullable Value found) {
        return found != null && found.type() != Value.Type.STRING;
    }

    private static Value changed(@Nullable Value found, byte[] bytes, KeyState state) {
        return found == null ? Value.of(bytes, null, state.now(), Value.NEVER, 0) : found.with(bytes, state.now());
    }

    private static Result overwrite(
            NamespacedKey key, @Nullable Value found, int offset, byte[] part, int length, KeyState state) {
        Revision<StringEditor> next = Value.stringRevision(found).then(string -> string.write(offset, part, length));
        return Result.done(null, length, state.put(key, Value.updated(found, Value.Type.STRING, next, state.now())));
    }
}
