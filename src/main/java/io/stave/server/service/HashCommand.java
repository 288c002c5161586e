package io.stave.server.service;

import io.stave.server.service.Hash.Change;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException.Reason;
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

    /** What is done with the hash of a key, if the key has one or nothing. */
    Result apply(Hash hash, @Nullable Value found, State state);

    @Override
    default Result apply(State state) {
        Value found = state.get(key());
        return found != null && found.type() != Type.HASH
                ? Result.of(Status.WRONG_TYPE)
                : apply(Hash.of(found), found, state);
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

    /** Gives a key the hash that it is to have from now on; the result has a number, and maybe a value. */
    private static Result put(
            Key key, Hash hash, @Nullable Value found, State state, @Nullable Value answer, long number) {
        if (hash.isTooLong()) {
            return Result.of(Status.TOO_LONG);
        }
        Value next = found == null
                ? Value.of(Type.HASH, hash.bytes(), null, state.now(), Value.NEVER, 0)
                : found.with(hash.bytes(), state.now());
        return Result.done(answer, number, state.put(key, next));
    }

    /**
     * Sets fields; {@link Result#number()} is how many are new.
     *
     * @param onlyNew whether nothing is done if the hash has the first of them: {@link Status#NOT_DONE}
     * @param fields one or more
     */
    record SetFields(Key key, boolean onlyNew, List<Field> fields) implements HashCommand {
        @Override
        public Result apply(Hash hash, @Nullable Value found, State state) {
            if (onlyNew && hash.get(fields.get(0).name()) != null) {
                return Result.of(Status.NOT_DONE);
            }
            Change change = hash.set(fields);
            return put(key, change.hash(), found, state, null, change.count());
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
        public Result apply(Hash hash, @Nullable Value found, State state) {
            Change change = hash.remove(names);
            if (change.count() == 0) {
                return Result.of(Status.NOT_DONE);
            }
            return change.hash().isEmpty()
                    ? Result.done(null, change.count(), state.delete(key))
                    : put(key, change.hash(), found, state, null, change.count());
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
        public Result apply(Hash hash, @Nullable Value found, State state) {
            byte[] text = hash.get(name);
            Long number = text == null ? (Long) 0L : Numbers.parseLong(text);
            if (number == null) {
                return Result.of(Status.NOT_A_NUMBER);
            }
            long sum = number + by;
            if (Numbers.isOverflow(number, by, sum)) {
                return Result.of(Status.OVERFLOW);
            }
            byte[] digits = Long.toString(sum).getBytes(StandardCharsets.US_ASCII);
            return put(key, hash.set(List.of(new Field(name, digits))).hash(), found, state, null, sum);
        }

        @Override
        public long bytes() {
            return key.stored().length + name.length;
        }
    }

    /** Likewise to a decimal number; {@link Result#value()} is the sum as it is stored. */
    record AddDecimalToField(Key key, byte[] name, BigDecimal by) implements HashCommand {
        @Override
        public Result apply(Hash hash, @Nullable Value found, State state) {
            byte[] text = hash.get(name);
            BigDecimal number = text == null ? BigDecimal.ZERO : Numbers.parseDecimal(text);
            if (number == null) {
                return Result.of(Status.NOT_A_NUMBER);
            }
            byte[] sum = Numbers.format(number.add(by));
            Value answer = Value.of(sum, null, state.now(), Value.NEVER, 0);
            return put(key, hash.set(List.of(new Field(name, sum))).hash(), found, state, answer, 0);
        }

        @Override
        public long bytes() {
            return key.stored().length + name.length;
        }
    }
}
