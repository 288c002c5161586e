package io.stave.server.cluster.members;

import io.stave.server.cluster.group.Comparison.Result;
import io.stave.server.cluster.members.GroupWatch.Other;
import io.stave.server.cluster.route.ShardState;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** What another member has said last, and whether it answers. For {@link Members}. */
final class Peer {

    private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long FIRST_ANSWER_NANOS = TimeUnit.SECONDS.toNanos(15);

    private final long known = System.nanoTime();
    volatile @Nullable Report said;

    /** Its last report if that showed too old a release; else null. */
    volatile @Nullable Report refused;

    volatile long heard;

    /** When it was asked for that. */
    volatile long asked;

    volatile boolean underWay;

    /** Whether it was not there when it was asked last. */
    volatile boolean refuses;

    /** By how much it was ahead of this node at that time. */
    volatile long entriesAhead;

    volatile long millisAhead;

    // For the thread that asks.
    boolean isMissed;

    boolean hasAnswered() {
        return heard != 0;
    }

    boolean answers() {
        return silentNanos() < SILENT_NANOS;
    }

    /** How long ago it has answered, or since when it should. */
    long silentNanos() {
        return System.nanoTime() - (hasAnswered() ? heard : known);
    }

    /** Whether it should have answered. All may be starting. */
    boolean isMissing() {
        return !answers() && (hasAnswered() || System.nanoTime() - known > FIRST_ANSWER_NANOS);
    }

    /** What it has said of its replicas of shards. */
    List<ShardState> replicas() {
        Report last = said;
        return last == null ? List.of() : last.replicas();
    }

    /** Where it is; empty if it has not said. */
    String region() {
        Report last = said;
        return last == null ? "" : last.state().region();
    }

    int forms() {
        Report last = said;
        return last == null ? 0 : last.forms();
    }

    boolean isWell() {
        Report last = said;
        return answers() && last != null && last.state().problem().isEmpty();
    }

    /** How long ago it said that it takes no hand-offs, at least; the most there is if it has said otherwise since. */
    long calmNanos() {
        Report last = said;
        return last != null && last.calm() ? System.nanoTime() - asked : Long.MAX_VALUE;
    }

    /** What a {@link GroupWatch} wants to know of it as a member of the group of all nodes. */
    Other asMember() {
        Report last = said;
        if (last == null) {
            return new Other(answers(), refuses || isMissing(), false, false, false, 0, 0, new Result(0, ""));
        }
        return new Other(
                answers(),
                refuses || isMissing(),
                isWell(),
                last.state().leads(),
                last.state().shortOfSpace(),
                last.state().applied(),
                entriesAhead,
                last.compared());
    }

    /** The same of its replica of a shard. */
    Other asMember(ShardState replica, long applied) {
        Report last = said;
        return new Other(
                answers(),
                refuses || isMissing(),
                answers() && !replica.stopped() && replica.problem().isEmpty(),
                replica.leads(),
                last != null && last.state().shortOfSpace(),
                replica.applied(),
                replica.applied() - applied,
                replica.compared());
    }
}
