package io.stave.server.cluster.group;

import io.stave.server.replica.Replica;
import io.stave.server.replica.WallClockExpiry;
import io.stave.server.service.Command;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the expiry times in one Raft group consistent with the wall clock. Replicas expire keys by a monotonic clock of
 * their own, the <i>log time</i>, whereas clients use wall-clock times:
 *
 * <pre>
 * wall-clock time = log time + offset
 * </pre>
 *
 * <ol>
 *   <li>Keys expire by log time ({@link LogClock}), which is monotonic and the same on all replicas. A TTL therefore
 *       does not depend on any wall clock.
 *   <li>Clients give and receive wall-clock times, by the median of the nodes' clocks ({@link ClusterClock}). The
 *       leader replicates the offset ({@link #updateOffset}). {@link ExpiryTimeBase} converts the expiries of a write
 *       before it is appended, and replicas add the offset to what they return.
 *   <li>An absolute expiry must move when the offset does. The leader records such keys ({@link #track},
 *       {@link WallClockExpiry}) and rewrites their expiries after a change ({@link #correctNextBatch}).
 * </ol>
 */
public final class ExpirySync {

    /** Smaller errors of the offset are ignored; the nodes' clocks agree no better. */
    private static final long TOLERANCE_MILLIS = 250;

    private final GroupContext context;
    private final Function<ServiceTransaction, CompletableFuture<?>> log;

    /** The offset for which corrections last started; null if this node has lost the lead since. */
    private volatile @Nullable Long correctedOffset;

    /** The record after which corrections continue; null if they are complete. */
    private volatile byte @Nullable [] cursor;

    /** {@code log} appends a transaction to the group's log. */
    public ExpirySync(GroupContext context, Function<ServiceTransaction, CompletableFuture<?>> log) {
        this.context = context;
        this.log = log;
    }

    /**
     * Advances the log time to the wall clock while nodes of the first release may be present, and returns whether that
     * is the case. They know no offset, so keys of a log that is behind would expire early under such a leader.
     */
    boolean pinToWallClock(Replica replica) {
        // An offset proves that the upgrade is complete, even if this node missed it.
        boolean pinned = context.node().featureVersions().mayHaveFirstRelease()
                && replica.state().behind() == 0;
        ClusterClock wall = context.node().clock();
        if (pinned && wall.isKnown()) {
            context.clock().advanceTo(wall.millis());
        }
        return pinned;
    }

    /** Replicates a new offset if this node leads and the stored one has drifted. Call once per second. */
    public void updateOffset(RaftMember member) {
        Replica replica = member.replica();
        if (pinToWallClock(replica)
                || !member.isLeader()
                || !context.node().clock().isKnown()) {
            return;
        }
        long offset = context.node().clock().millis() - context.clock().millis();
        if (Math.abs(offset - replica.state().behind()) > TOLERANCE_MILLIS) {
            byte[] record = ByteBuffer.allocate(Long.BYTES).putLong(offset).array();
            var unused = log.apply(ServiceTransaction.of(new Command.Put(ExpiryTimeBase.BEHIND, record)));
        }
    }

    /**
     * Records the keys to which an applied transaction gave an absolute expiry. If that fails, they expire by log time.
     *
     * @param times the conversion that was used for the transaction
     */
    void track(Replica replica, ServiceTransaction transaction, Outcome outcome, ExpiryTimeBase times) {
        ServiceTransaction records = WallClockExpiry.remember(transaction, outcome, times);
        if (records == null) {
            return;
        }
        var unused = log.apply(records).thenRun(() -> {
            // The pass that follows a change of the offset may have missed these records.
            if (replica.state().behind() != times.behind()) {
                var unusedCorrection = CompletableFuture.runAsync(
                        () -> appendAll(replica.correct(context.clock().millis(), records)),
                        context.node().workers());
            }
        });
    }

    /** Continues the pass over absolute expiries that follows a change of the offset or leader. Reads the store. */
    public void correctNextBatch(RaftMember member) {
        long offset = member.replica().state().behind();
        if (!member.isLeader()) {
            correctedOffset = null;
            return;
        }
        if (correctedOffset == null || correctedOffset != offset) {
            correctedOffset = offset;
            cursor = WallClockExpiry.beginning();
        }
        byte[] after = cursor;
        if (after != null) {
            WallClockExpiry.Corrections next =
                    member.replica().correct(context.clock().millis(), after);
            appendAll(next.changes());
            cursor = next.last();
        }
    }

    private void appendAll(List<ServiceTransaction> corrections) {
        for (ServiceTransaction correction : corrections) {
            var unused = log.apply(correction);
        }
    }
}
