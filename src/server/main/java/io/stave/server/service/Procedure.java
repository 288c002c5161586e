package io.stave.server.service;

import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.List;

/**
 * Server-side logic, such as a Lua script, that reads and writes keys atomically. Only the leader of the keys' shard
 * runs it, and only its effects are replicated: its reads as conditions and its writes as {@link Command}s. So clocks
 * and random numbers cannot make replicas diverge.
 */
@FunctionalInterface
public interface Procedure {

    /**
     * Runs the procedure on a thread that may block. It is rerun if keys that it read have changed.
     *
     * @param request the caller's input; must not be modified
     * @return the result, which the caller receives once all writes are durable
     * @throws ServiceException to abort without writing
     */
    byte[] run(byte[] request, Data data);

    /** The procedure's view of the keys: their state at its start plus its own writes. Not thread-safe. */
    interface Data {

        /** {@return the wall-clock time in epoch milliseconds, frozen for the run} */
        long timeOfDay();

        /**
         * Executes commands atomically.
         *
         * @throws ServiceException if none was executed
         */
        Outcome execute(List<Command> commands);

        /**
         * Registers an action to run once the writes are durable. It is dropped if they never are.
         *
         * @param bytes the memory that it holds until then
         */
        void afterwards(long bytes, Runnable action);

        /** Discards all writes and registered actions. */
        void clear();

        /** {@return the memory held by the reads and writes so far} */
        long bytesHeld();

        /**
         * {@return whether other work is waiting for this run} If so, it should give up after a few milliseconds with
         * {@link ServiceException.Reason#BUSY}, and is rerun where it blocks nothing.
         */
        boolean isContended();
    }

    /**
     * A request to run the procedure.
     *
     * @param keys the keys known in advance; in a sharded cluster they must be in one slot
     * @param onlyReads whether it is read-only, and so safe to retry after an unknown outcome
     * @param id if nonzero, a batch starting with this call is applied only once, even if resent within a minute
     * @param isRepeated whether this is a retry, whose original may still be in flight
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Call(List<NamespacedKey> keys, byte[] request, boolean onlyReads, long id, boolean isRepeated) {

        /** A call that is not retried. */
        public Call(List<NamespacedKey> keys, byte[] request, boolean onlyReads) {
            this(keys, request, onlyReads, 0, false);
        }
    }
}
