package io.stave.server.service;

import io.stave.server.service.Hash.Field;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.State.Write;
import io.stave.server.service.Value.Type;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A change of single fields of a {@link Hash}. A key that has something else ends it with {@link Status#WRONG_TYPE}, a
 * hash that would become too long with {@link Status#TOO_LONG}; neither changes anything.
 */
public sealed interface HashCommand extends Command {

    /** Applies the command to a key that holds a hash, or nothing. */
    Result apply(@Nullable Value found, State state);

    @Override
    default Result apply(State state) {
        Value found = state.get(key());
        return found != null && found.type() != Type.HASH ? Result.of(Status.WRONG_TYPE) : apply(found, state);
    }

    @Override
    default boolean isPartialUpdate() {
        return true;
    }

    @Override
    default Command ofStrings() {
        throw refusal();
    }

    /** What is said while nodes are there that know strings alone. */
    static ServiceException refusal() {
        return new ServiceException(
                Reason.UNAVAILABLE,
                "there are hashes when all nodes of the cluster have a release that knows them; nothing was done");
    }

    private static Write put(Key key, @Nullable Value found, Revision<HashEditor> next, State state) {
        return state.put(key, Value.updated(found, Type.HASH, next, state.now()));
    }

    /** Sets one field; returns null if the hash would become too long. */
    private static @Nullable Write set(
            Key key, @Nullable Value found, Revision<HashEditor> hash, Field field, State state) {
        List<Field> fields = List.of(field);
        return hash.buffer().fits(fields) ? put(key, found, hash.then(editor -> editor.set(fields)), state) : null;
    }

    /**
     * Sets fields; {@link Result#number()} is how many are new.
     *
     * @param onlyNew whether nothing is done if the hash has the first of them: {@link Status#NOT_DONE}
     * @param fields one or more
     */
    record SetFields(Key key, boolean onlyNew, List<Field> fields) implements HashCommand {
        @Override
        public Result apply(@Nullable Value found, State state) {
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
     * Removes fields, and the key with the last one; {@link Result#number()} is how many there were,
     * {@link Status#NOT_DONE} says none.
     */
    record DeleteFields(Key key, List<byte[]> names) implements HashCommand {
        @Override
        public Result apply(@Nullable Value found, State state) {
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

    /** Adds to the whole number that a field has, 0 if there is none, as {@link Command.Add} does. */
    record AddToField(Key key, byte[] name, long by) implements HashCommand {
        @Override
        public Result apply(@Nullable Value found, State state) {
            Revision<HashEditor> hash = Value.hashRevision(found);
            byte[] text = hash.buffer().get(name);
            Long number = text == null ? (Long) 0L : Numbers.parseLong(text);
            if (number == null) {
                return Result.of(Status.NOT_A_NUMBER);
            }
            long sum = number + by;
            if (Numbers.isOverflow(number, by, sum)) {
                return Result.of(Status.OVERFLOW);
            }
            byte[] digits = Long.toString(sum).getBytes(StandardCharsets.US_ASCII);
            Write write = set(key, found, hash, new Field(name, digits), state);
            return write == null ? Result.of(Status.TOO_LONG) : Result.done(null, sum, write);
        }

        @Override
        public long bytes() {
            return key.stored().length + name.length;
        }
    }

    /** Likewise to a decimal number; {@link Result#value()} is the sum as it is stored. */
    record AddDecimalToField(Key key, byte[] name, BigDecimal by) implements HashCommand {
        @Override
        public Result apply(@Nullable Value found, State state) {
            Revision<HashEditor> hash = Value.hashRevision(found);
            byte[] text = hash.buffer().get(name);
            BigDecimal number = text == null ? BigDecimal.ZERO : Numbers.parseDecimal(text);
            if (number == null) {
                return Result.of(Status.NOT_A_NUMBER);
            }
            byte[] sum = Numbers.format(number.add(by));
            Value answer = Value.of(sum, null, state.now(), Value.NEVER, 0);
            Write write = set(key, found, hash, new Field(name, sum), state);
            return write == null ? Result.of(Status.TOO_LONG) : Result.done(answer, 0, write);
        }

        @Override
        public long bytes() {
            return key.stored().length + name.length;
        }
    }
}
