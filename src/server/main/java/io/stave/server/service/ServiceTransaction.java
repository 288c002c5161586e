package io.stave.server.service;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Commands that are applied atomically and in isolation, and become durable together.
 *
 * @param commands the commands in execution order
 * @param requirements the conditions checked before the first command; if one fails, nothing is applied
 * @param allOrNothing whether a command that is not {@link Result#done} rolls back the others
 * @param idempotency identifies retries of this request; may be null
 */
public record ServiceTransaction(
        List<Command> commands,
        List<Requirement> requirements,
        boolean allOrNothing,
        @Nullable Idempotency idempotency) {

    /** A condition on a key. */
    public record Requirement(NamespacedKey key, Condition condition) {}

    /**
     * Identifies a request so that it is applied only once, however often it is sent within a day.
     *
     * @param namespace the scope of the key
     * @param key the client's name for the request, at most 255 bytes
     * @param digest the request's SHA-256; a different request with the same key is rejected
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record Idempotency(Namespace namespace, byte[] key, byte[] digest) {}

    /** Always holds, so that every release applies a transaction that carries it as a marker. */
    private static final Requirement CLEARING =
            new Requirement(NamespacedKey.clusterRecord("clearing"), Condition.NONE);

    /** {@return one batch of the deletes that clear a namespace} */
    public static ServiceTransaction clearing(List<Command> deletes) {
        return new ServiceTransaction(deletes, List.of(CLEARING), false, null);
    }

    /** Whether this is part of {@linkplain #clearing clearing a namespace}. */
    public boolean isClearing() {
        return requirements.size() == 1 && requirements.get(0).equals(CLEARING);
    }

    /** A transaction with a single command. */
    public static ServiceTransaction of(Command command) {
        return new ServiceTransaction(List.of(command), List.of(), false, null);
    }

    /** {@return whether it is read-only, so that any up-to-date replica can serve it} */
    public boolean onlyReads() {
        return idempotency == null && commands.stream().allMatch(Command.Get.class::isInstance);
    }

    /** {@return whether it is safe to retry after an unknown outcome} */
    public boolean isIdempotent() {
        return idempotency != null
                || commands.stream()
                        .allMatch(command -> command instanceof Command.Get
                                || command instanceof Command.AddChunk
                                || command instanceof Command.DropChunks
                                || command instanceof ClearCommand.ReportDeletes);
    }

    /**
     * {@return whether it is allowed on a full disk} That covers reads, deletes, expiring internal records, and the
     * membership records needed to add a node with more space.
     */
    public boolean onlyFreesSpace() {
        return commands.stream()
                .allMatch(command -> command instanceof Command.Get
                        || command instanceof Command.Delete
                        || command instanceof ClearCommand
                        || command instanceof Command.DropChunks
                        || (command instanceof Command.Put note
                                && note.key().isInternal()
                                && (note.hasTimes() || note.key().isMembershipRecord())));
    }

    /** {@return whether it has expiries, which depend on when it is applied} */
    public boolean hasTimes() {
        return commands.stream().anyMatch(Command::hasTimes);
    }

    /** {@return the transaction with its expiries converted by {@link ExpiryTimeBase}} */
    public ServiceTransaction at(ExpiryTimeBase times) {
        return hasTimes()
                ? new ServiceTransaction(
                        commands.stream().map(command -> command.at(times)).toList(),
                        requirements,
                        allOrNothing,
                        idempotency)
                : this;
    }

    /**
     * {@return the equivalent transaction for older nodes, which support only strings}
     *
     * @throws ServiceException if they do not support one of its commands
     */
    public ServiceTransaction forStringOnlyNodes() {
        return new ServiceTransaction(
                commands.stream().map(Command::forStringOnlyNodes).toList(), requirements, allOrNothing, idempotency);
    }

    /** Visits every key that the transaction touches, possibly more than once. */
    void forEachKey(Consumer<NamespacedKey> action) {
        requirements.forEach(requirement -> action.accept(requirement.key()));
        commands.forEach(command -> command.forEachKey(action));
    }

    public long bytes() {
        long bytes = 0;
        for (Command command : commands) {
            bytes += command.bytes();
        }
        return bytes;
    }

    /**
     * The outcome of a transaction.
     *
     * @param applied whether the requirements held and, if {@code allOrNothing}, every command succeeded
     * @param failed the index of the first failure, counting requirements before commands, or -1
     * @param results one for each command that was attempted
     */
    public record Outcome(boolean applied, int failed, List<Result> results) {

        /** {@return the outcome with its times shifted forward by {@code millis}} */
        public Outcome ahead(long millis, List<Command> commands) {
            if (millis == 0) {
                return this;
            }
            List<Result> moved = new ArrayList<>(results.size());
            for (Result result : results) {
                Command command = commands.get(moved.size());
                moved.add(result.ahead(millis, command instanceof Command.Put || command instanceof Command.PutNew));
            }
            return new Outcome(applied, failed, moved);
        }

        /** {@return the result of the first command} */
        public Result result() {
            return results.get(0);
        }
    }
}
