package io.stave.server.service;

import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Result.Status;
import io.stave.server.service.State.Write;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Does what a node was asked to do while it could not reach who leads, unless that comes too late:
 * {@link Status#NOT_DONE}, and {@link Result#number()} is the place of a {@link Refusal}.
 *
 * @param write a put or delete that {@link #fits}
 * @param taken when the node took it, by the time of the log: that of the day may be set, and a node that is cut off
 *     goes on with the log's
 * @param since up to when the node knew what was written in the key's shard, by the time of that one's log
 * @param known the highest version that it knew there: the time of a log may stand still, and what comes next has the
 *     same. With {@link #NO_VERSION} the write is judged by its times alone
 * @param sure whether {@code taken} can be compared with the times of the log; if not, all counts as later that the
 *     node did not know of
 */
public record HandOff(Command write, long taken, long since, long known, boolean sure) implements Command {

    /** For so long the cluster remembers when keys were deleted. */
    public static final long REMEMBERED_MILLIS = TimeUnit.DAYS.toMillis(1);

    /** In the place of {@link #known}: all nodes can read and judge such a write, those of the first release too. */
    public static final long NO_VERSION = -1;

    /** Why it is not done. The order is that of the numbers in stored answers: new ones go to the end. */
    public enum Refusal {
        OLDER("the key was written or deleted later"),
        CONDITIONAL("the key was put under a condition meanwhile"),
        LATE("it reached the cluster after more than a day");

        private final String text;

        Refusal(String text) {
            this.text = text;
        }

        /** {@return what a {@link Result#number()} says, which may be that of a later release} */
        public static String reason(long number) {
            return number < values().length ? values()[(int) number].text : "reason " + number + " of a newer release";
        }

        @Override
        public String toString() {
            return text;
        }
    }

    public HandOff(Command write, long taken, long since, long known) {
        this(write, taken, since, known, true);
    }

    /**
     * {@return the same with {@link #NO_VERSION}} What came at the very time of {@link #since} counts as unknown then.
     */
    public HandOff byTimesAlone() {
        return new HandOff(write, taken, since - 1, NO_VERSION);
    }

    /**
     * {@return the same as if the node had taken it at another time}
     *
     * @param isSure whether that time can be compared with those of the log
     */
    public HandOff at(long time, boolean isSure) {
        // Without a version it was taken while the log kept up with the time of day, and never stood still.
        return new HandOff(write, time, since, known, isSure || known == NO_VERSION);
    }

    /** {@return whether a transaction is one write that depends on nothing, and can be done later} */
    public static boolean fits(Transaction transaction) {
        if (transaction.idempotency() != null
                || !transaction.requirements().isEmpty()
                || transaction.commands().size() != 1) {
            return false;
        }
        Command command = transaction.commands().get(0);
        return !command.key().isOfService()
                && (command instanceof Put put
                                && put.condition() == Condition.NONE
                                && !put.previous()
                                && put.chunks() == null
                                && put.expiry() != Command.KEEP_EXPIRY
                        || command instanceof Delete delete
                                && delete.condition() == Condition.NONE
                                && !delete.previous());
    }

    /** {@return what the key has if this is its last write, at a time in milliseconds since 1970} */
    public @Nullable Value value(long now) {
        Value value = write instanceof Put put ? put.value(taken, put.expiry()) : null;
        return value == null || value.hasExpired(now) ? null : value;
    }

    @Override
    public boolean hasTimes() {
        return true;
    }

    @Override
    public HandOff at(Times times) {
        return new HandOff(write.at(times), taken, since, known, sure);
    }

    @Override
    public HandOff ofStrings() {
        return new HandOff(write.ofStrings(), taken, since, known, sure);
    }

    @Override
    public Key key() {
        return write.key();
    }

    @Override
    public Result apply(State state) {
        // A clock that was ahead must not keep out what is written from now on.
        long time = Math.min(taken, state.now());
        Refusal refusal = refusal(time, state);
        if (refusal != null) {
            return Result.notDone(refusal.ordinal());
        }
        if (write instanceof Put put) { // and if that has expired by now, nobody sees it
            Write unused = state.put(key(), put.value(time, put.expiry()));
        } else if (state.has(key())) {
            Write unused = state.delete(key());
        }
        return Result.done(null, 0, state.noteWrite(key(), time));
    }

    private @Nullable Refusal refusal(long time, State state) {
        if ((sure ? time : since) <= state.now() - REMEMBERED_MILLIS) {
            return Refusal.LATE;
        }
        long last = state.lastWrite(key(), known);
        if (last > 0 && (!sure || time <= last)) {
            return Refusal.OLDER;
        }
        Value found = state.get(key());
        return found != null && found.isConditional() && !isKnown(found) ? Refusal.CONDITIONAL : null;
    }

    private boolean isKnown(Value value) {
        return known == NO_VERSION ? value.written() <= since : value.version() <= known;
    }

    @Override
    public long bytes() {
        return write.bytes();
    }
}
