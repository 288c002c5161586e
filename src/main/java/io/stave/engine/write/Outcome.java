package io.stave.engine.write;

import io.stave.BatchResult;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Whether a {@link WriteRequest} is applied, and with which sequences. Each attempt decides anew, under the lock. */
final class Outcome {

    private final RequestContent content;

    /** What the request's transaction or update has read, or null if there is none. */
    private final @Nullable ReadSet reads;

    /** Whether those reads must still be current. Otherwise they only must not have been rolled back. */
    private final boolean validates;

    private long firstSequence;
    private boolean absent;
    private @Nullable WriteGroup dependsOn;
    private int failedCondition = BatchResult.NONE;

    Outcome(RequestContent content, @Nullable ReadSet reads, boolean validates) {
        this.content = content;
        this.reads = reads;
        this.validates = validates;
    }

    /**
     * Evaluates the conditions against a single state and, if they hold, assigns sequences starting at {@code first}.
     * Returns false if a key has changed since it was read, in which case the request must be prepared again.
     *
     * <p>A failure reports the first condition that does not hold, so it also depends on the earlier ones. Depending on
     * the newest of several groups covers them all, because a failed group fails every later one.
     */
    boolean decide(Conditions decisions, GroupQueue groups, long first) {
        List<Write> conditions = content.conditions;
        boolean again = false;
        firstSequence = 0;
        absent = false;
        dependsOn = null;
        failedCondition = BatchResult.NONE;
        decisions.begin();
        if (reads != null) {
            if (reads.lostPending(groups) || (validates && !reads.rangesHold(decisions))) {
                failedCondition = conditions.size();
            } else if (content.count == 0) { // a write joins the same group or a later one
                dependsOn = reads.dependsOn(groups);
            }
        }
        for (int i = 0; i < conditions.size() && failedCondition == BatchResult.NONE; i++) {
            Conditions.Decision decision = decisions.evaluate(conditions.get(i), groups);
            dependsOn = newer(dependsOn, decision.dependsOn());
            absent |= decision.absent();
            if (decision.again()) {
                again = true;
            } else if (!decision.apply() && !again) {
                failedCondition = i;
            }
        }
        again = again || (applied() && !content.confirmExpiries(decisions, groups));
        if (reads != null && !applied()) {
            dependsOn = null;
        }
        firstSequence = !again && failedCondition == BatchResult.NONE && content.count > 0 ? first : 0;
        return !again;
    }

    private static @Nullable WriteGroup newer(@Nullable WriteGroup one, @Nullable WriteGroup other) {
        if (one == null || other == null) {
            return one == null ? other : one;
        }
        return one.records.lastSequence() < other.records.lastSequence() ? other : one;
    }

    /** The number of sequences consumed: one per record, or none if the request is not applied. */
    int sequences() {
        return firstSequence == 0 ? 0 : content.count;
    }

    /** The version returned to the caller: the first sequence, or 0 if nothing is written or the key was absent. */
    long version() {
        return absent ? 0 : firstSequence;
    }

    /** The newest group with a pending record that the outcome depends on, or null. */
    @Nullable
    WriteGroup dependsOn() {
        return dependsOn;
    }

    /** The first sequence, or 0 if nothing is written. */
    long firstSequence() {
        return firstSequence;
    }

    /** Whether all conditions held. */
    boolean applied() {
        return failedCondition == BatchResult.NONE;
    }

    BatchResult result() {
        return new BatchResult(applied(), failedCondition, version(), applied() ? content.count : 0);
    }

    boolean isOf(ReadSet transaction) {
        return transaction.equals(reads);
    }
}
