package io.stave.server.service;

import io.stave.server.service.Hash.Field;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException.Reason;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A command that changes individual fields of a {@link Hash}. It yields {@link Status#WRONG_TYPE} if the key holds
 * another type and {@link Status#TOO_LONG} if the hash would become too large, in both cases without effect.
 */
public sealed interface HashCommand extends Command {

    /** Applies the command to a key that holds a hash, or nothing. */
    Result apply(@Nullable Value found, KeyState state);

    @Override
    default Result apply(KeyState state) {
        Value found = state.get(key());
        return found != null && found.type() != Value.Type.HASH ? Result.of(Status.WRONG_TYPE) : apply(found, state);
    }

    @Override
    default boolean isPartialUpdate() {
        return true;
    }

    @Override
    default Command forStringOnlyNodes() {
        throw unsupported();
    }

    /** The error while the cluster has nodes that support only strings. */
    static ServiceException unsupported() {
        return new ServiceException(
                Reason.UNAVAILABLE,
                "hashes require every node of the cluster to run a release that supports them; nothing was done");
    }

    /** {@return whether an error is {@link #unsupported}} */
    static boolean isUnsupported(ServiceException error) {
        return Objects.equals(error.getMessage(), unsupported().getMessage());
    }

    private static Write put(NamespacedKey key, @Nullable Value found, Revision<HashEditor> next, KeyState state) {
        return state.put(key, Value.updated(found, Value.Type.HASH, next, state.now()));
    }

    /** Sets one field; returns null if the hash would become too long. */
    private static @Nullable Write set(
            NamespacedKey key, @Nullable Value found, Revision<HashEditor> hash, Field field, KeyState state) {
        List<Field> fields = List.of(field);
        return hash.buffer().fits(fields) ? put(key, found, hash.then(editor -> editor.set(fields)), state) : null;
    }

    /**
     * Sets fields. {@link Result#number()} is the number of new ones.
     *
     * @param onlyNew whether to yield {@link Status#NOT_DONE} if the first field exists
     * @param fields at least one
     */
    record SetFields(NamespacedKey key, boolean onlyNew, List<Field> fields) implements HashCommand {
        @Override
        public Result apply(@Nullable Value found, KeyState state) {
            Revision<HashEditor> hash = Value.hashRevision(found);
            if (onlyNew && hash.buffer().lengthOf(fields.get(0).name()) > 0) {
                return Result.of(Status.NOT_DONE);
            }
            if (!hash.buffer().fits(fields)) {
                return Result.of(Status.TOO_LONG);
            }
            int before = hash.buffer().sizeChange();
            Revision<HashEditor> next = hash.then(editor -> editor.set(fields));
            return Result.done(null, next.buffer().sizeChange() - before, put(key, found, next, state));
        }

        @Override
        public boolean isConditional() {
            return onlyNew;
        }

        @Override
        public long bytes() {
            return key.stored().length + fields.stream().mapToLong(Field::bytes).sum();
        }
    }

    /**
     * Removes fields, and the key with its last field. {@link Result#number()} is the number removed;
     * {@link Status#NOT_DONE} means none.
     */
    record DeleteFields(NamespacedKey key, List<byte[]> names) implements HashCommand {
        @Override
        public Result apply(@Nullable Value found, KeyState state) {
            Revision<HashEditor> hash = Value.hashRevision(found);
            HashEditor present = hash.buffer();
            if (names.stream().allMatch(name -> present.lengthOf(name) == 0)) {
                return Result.of(Status.NOT_DONE);
            }
            int before = present.sizeChange();
            Revision<HashEditor> next = hash.then(editor -> editor.remove(names));
            int removed = before - next.buffer().sizeChange();
            return Result.done(null, removed, next.length() == 0 ? state.delete(key) : put(key, found, next, state));
        }

        @Override
        public long bytes() {
            return key.stored().length
                    + names.stream().mapToLong(name -> name.length).sum();
        }
    }

    /** Increments an integer field, like {@link Command.Add}. A missing field counts as 0. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record AddToField(NamespacedKey key, byte[] name, long by) implements HashCommand {
        @Override
        public Result apply(@Nullable Value found, KeyState state) {
            Revision<HashEditor> hash = Value.hashRevision(found);
            byte[] text = hash.buffer().get(name);
            Long number = text == null ? (Long) 0L : NumericValues.parseLong(text);
            if (number == null) {
                return Result.of(Status.NOT_A_NUMBER);
            }
            long sum = number + by;
            if (NumericValues.isOverflow(number, by, sum)) {
                return Result.of(Status.OVERFLOW);
            }
            byte[] digits = Long.toString(sum).getBytes(StandardCharsets.US_ASCII);
            Write write = set(key, found, hash, new Field(name, digits), state);
            return write == null ? Result.of(Status.TOO_LONG) : Result.done(null, sum, write);
        }

        @Override
        public long bytes() {
            return (long) key.stored().length + name.length;
        }
    }

    /** Increments a decimal field. {@link Result#value()} is the sum as stored. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record AddDecimalToField(NamespacedKey key, byte[] name, BigDecimal by) implements HashCommand {
        @Override
        public Result apply(@Nullable Value found, KeyState state) {
            Revision<HashEditor> hash = Value.hashRevision(found);
            byte[] text = hash.buffer().get(name);
            BigDecimal number = text == null ? BigDecimal.ZERO : NumericValues.parseDecimal(text);
            if (number == null) {
                return Result.of(Status.NOT_A_NUMBER);
            }
            byte[] sum = NumericValues.format(number.add(by));
            Value result = Value.of(sum, null, state.now(), Value.NEVER, 0);
            Write write = set(key, found, hash, new Field(name, sum), state);
            return write == null ? Result.of(Status.TOO_LONG) : Result.done(result, 0, write);
        }

        @Override
        public long bytes() {
            return (long) key.stored().length + name.length;
        }
    }
}
