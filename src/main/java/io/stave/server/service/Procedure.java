package io.stave.server.service;

import io.stave.server.service.Transaction.Outcome;
import java.util.List;

/**
 * What a server does with keys at one point in time beyond single {@link Command}s, such as a script. The node that
 * leads the shard of the keys runs it, and replicas never do: what it has read goes to the log as conditions, and what
 * it has written as commands. So neither a clock nor a random number can make replicas differ.
 */
@FunctionalInterface
public interface Procedure {

    /**
     * Does it, on a thread that may take a while. It is done again if others have changed what it has read.
     *
     * @param request what the caller has given; not to be changed
     * @return the answer, which the caller gets once all that was written is durable
     * @throws ServiceException if nothing is to be written
     */
    byte[] run(byte[] request, Data data);

    /** The keys as they were when it began, and as it has changed them. For one thread. */
    interface Data {

        /** {@return the time of day in milliseconds since 1970, which stands still meanwhile} */
        long timeOfDay();

        /**
         * Carries out commands at one point in time.
         *
         * @throws ServiceException if none of them is carried out
         */
        Outcome execute(List<Command> commands);

        /**
         * Has something done once all that was written is durable; not at all if that does not come to be.
         *
         * @param bytes how much memory it takes until then
         */
        void afterwards(long bytes, Runnable action);

        /** Gives up all that was written, and was to be done afterwards. */
        void clear();

        /** {@return how many bytes of memory it takes what was read and written} */
        long bytesHeld();

        /**
         * {@return whether others wait for its end} Then it gives up after a few milliseconds, with
         * {@link ServiceException.Reason#BUSY}, and is run again when nobody does.
         */
        boolean isHurried();
    }

    /**
     * A request to run it.
     *
     * @param keys it uses, as far as they are known; with several shards they lie in one slot
     * @param onlyReads whether it writes nothing, so that it may be run again if nobody knows what became of it
     * @param id if not 0, calls that begin with this one take effect once, however often they are sent in a minute
     * @param isRepeated whether it was sent before, and may still be on its way
     */
    record Call(List<Key> keys, byte[] request, boolean onlyReads, long id, boolean isRepeated) {

        /** One that is sent once. */
        public Call(List<Key> keys, byte[] request, boolean onlyReads) {
            this(keys, request, onlyReads, 0, false);
        }
    }
}
