package io.stave.server.service;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Commands that are applied at one point in time, with nothing else in between, and are durable together.
 *
 * @param commands in the order in which they take effect
 * @param requirements what must hold before the first of them; if it does not, nothing is done
 * @param allOrNothing whether the end of one command without {@link Result#done} undoes the others
 * @param idempotency what makes a repetition of this request recognised, or null
 */
public record Transaction(
        List<Command> commands,
        List<Requirement> requirements,
        boolean allOrNothing,
        @Nullable Idempotency idempotency) {

    /** A key and what must hold of it. */
    public record Requirement(Key key, Condition condition) {}

    /**
     * Marks a request so that it is carried out once, however often it is sent within a day.
     *
     * @param namespace whose requests share these keys
     * @param key what the client has named the request, at most 255 bytes
     * @param digest SHA-256 of what is asked for: another request under the same key is refused
     */
    public record Idempotency(Namespace namespace, byte[] key, byte[] digest) {}

    /** Always holds, so that every release applies a transaction that carries it as a marker. */
    private static final Requirement CLEARING = new Requirement(Key.ofServers("clearing"), Condition.NONE);

    /** {@return one batch of the deletes that clear a namespace} */
    public static Transaction clearing(List<Command> deletes) {
        return new Transaction(deletes, List.of(CLEARING), false, null);
    }

    /** Whether this is part of {@linkplain #clearing clearing a namespace}. */
    public boolean isClearing() {
        return requirements.size() == 1 && requirements.get(0).equals(CLEARING);
    }

    /** One command. */
    public static Transaction of(Command command) {
        return new Transaction(List.of(command), List.of(), false, null);
    }

    /** {@return whether it changes nothing, so that whoever has all that was acknowledged can answer it} */
    public boolean onlyReads() {
        return idempotency == null && commands.stream().allMatch(Command.Get.class::isInstance);
    }

    /**
     * {@return whether it may be sent again though nobody knows whether it has taken effect, for that changes no more}
     */
    public boolean mayBeRepeated() {
        return idempotency != null
                || commands.stream()
                        .allMatch(command -> command instanceof Command.Get
                                || command instanceof Command.AddChunk
                                || command instanceof Command.DropChunks);
    }

    /**
     * {@return whether it only reads and deletes, which is what a full disk needs} The service may note that for a
     * while, and servers may note what it takes to add a node with more space.
     */
    public boolean onlyFreesSpace() {
        return commands.stream()
                .allMatch(command -> command instanceof Command.Get
                        || command instanceof Command.Delete
                        || command instanceof Command.DropChunks
                        || command instanceof Command.Put note
                                && note.key().isOfService()
                                && (note.hasTimes() || note.key().isAboutMembers()));
    }

    /** {@return whether it has expiries, which depend on when it takes effect} */
    public boolean hasTimes() {
        return commands.stream().anyMatch(Command::hasTimes);
    }

    /** {@return the same with its expiries as {@link Times} has them} */
    public Transaction at(Times times) {
        return hasTimes()
                ? new Transaction(
                        commands.stream().map(command -> command.at(times)).toList(),
                        requirements,
                        allOrNothing,
                        idempotency)
                : this;
    }

    /**
     * {@return the same for nodes that know strings alone}
     *
     * @throws ServiceException if it has a command that they do not know
     */
    public Transaction ofStrings() {
        return new Transaction(
                commands.stream().map(Command::ofStrings).toList(), requirements, allOrNothing, idempotency);
    }

    /** Names all keys that it is about, some of them maybe twice. */
    void forEachKey(Consumer<Key> action) {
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
     * What became of a transaction.
     *
     * @param applied whether the requirements held and, where that is asked for, all commands were done
     * @param failed the place of the first requirement or command that did not, from 0, requirements first; else -1
     * @param results one for each command that was tried
     */
    public record Outcome(boolean applied, int failed, List<Result> results) {

        /** {@return the same with its times by another clock, which is ahead by so many milliseconds} */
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
