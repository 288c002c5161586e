package io.stave.server.service;

import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.Result.Status;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A write that a node accepted while it could not reach the leader, and delivers later (hinted handoff). Conflicts are
 * resolved by last-write-wins. If the write loses or is too old, the result is {@link Status#NOT_DONE} and
 * {@code Result#number()} is the ordinal of a {@code Refusal}.
 *
 * @param write an {@linkplain #isEligible eligible} put or delete
 * @param taken when the node accepted it, in log time, the monotonic clock that timestamps log entries
 * @param since the time in the shard's log up to which the node had seen its writes
 * @param known the highest version that the node had seen in the shard, needed because log time may stand still across
 *     entries. With {@link #NO_VERSION} only times are compared
 * @param sure whether {@code taken} is comparable with log times; if not, every write that the node had not seen counts
 *     as later
 */
public record HandOff(Command write, long taken, long since, long known, boolean sure) implements Command {

    /** How long the cluster remembers when keys were deleted. */
    public static final long DELETE_RETENTION_MILLIS = TimeUnit.DAYS.toMillis(1);

    /** The value of {@link #known} that all releases, including the first, can decode and evaluate. */
    public static final long NO_VERSION = -1;

    /** Why a hand-off was not applied. Ordinals are stored in results, so add new constants at the end. */
    public enum Refusal {
        OLDER("the key was written or deleted later"),
        CONDITIONAL("the key was put under a condition meanwhile"),
        LATE("it reached the cluster after more than a day");

        private final String text;

        Refusal(String text) {
            this.text = text;
        }

        /** {@return the description of a {@link Result#number()}, which may come from a newer release} */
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

    /** {@return a copy with {@link #NO_VERSION}} Writes at exactly {@link #since} then count as unseen. */
    public HandOff withoutVersion() {
        return new HandOff(write, taken, since - 1, NO_VERSION);
    }

    /**
     * {@return a copy with a different acceptance time}
     *
     * @param isSure whether that time is comparable with log times
     */
    public HandOff at(long time, boolean isSure) {
        // A hand-off without a version dates from when log time tracked the wall clock and never stood still.
        return new HandOff(write, time, since, known, isSure || known == NO_VERSION);
    }

    /** {@return whether a transaction is a single unconditional write, which can be deferred} */
    public static boolean isEligible(ServiceTransaction transaction) {
        if (transaction.idempotency() != null
                || !transaction.requirements().isEmpty()
                || transaction.commands().size() != 1) {
            return false;
        }
        Command command = transaction.commands().get(0);
        return !command.key().isInternal()
                && ((command instanceof Put put
                                && put.condition() == Condition.NONE
                                && !put.previous()
                                && put.chunks() == null
                                && put.expiry() != Command.KEEP_EXPIRY)
                        || (command instanceof Delete delete
                                && delete.condition() == Condition.NONE
                                && !delete.previous()));
    }

    /** {@return the key's value at a time in epoch milliseconds, if this is its last write} */
    public @Nullable Value value(long now) {
        Value value = write instanceof Put put ? put.value(taken, put.expiry()) : null;
        return value == null || value.hasExpired(now) ? null : value;
    }

    @Override
    public boolean hasTimes() {
        return true;
    }

    @Override
    public HandOff at(ExpiryTimeBase times) {
        return new HandOff(write.at(times), taken, since, known, sure);
    }

    @Override
    public HandOff forStringOnlyNodes() {
        return new HandOff(write.forStringOnlyNodes(), taken, since, known, sure);
    }

    @Override
    public NamespacedKey key() {
        return write.key();
    }

    @Override
    @SuppressWarnings("EnumOrdinal") // the ordinal is the encoding
    public Result apply(KeyState state) {
        // A fast clock must not make this write win over future ones.
        long time = Math.min(taken, state.now());
        Refusal refusal = refusal(time, state);
        if (refusal != null) {
            return Result.notDone(refusal.ordinal());
        }
        if (write instanceof Put put) { // even if it has expired by now, in which case it is invisible
            Write unused = state.put(key(), put.value(time, put.expiry()));
        } else if (state.has(key())) {
            Write unused = state.delete(key());
        }
        return Result.done(null, 0, state.noteWrite(key(), time));
    }

    private @Nullable Refusal refusal(long time, KeyState state) {
        if ((sure ? time : since) <= state.now() - DELETE_RETENTION_MILLIS) {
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
