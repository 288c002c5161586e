package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.ReplicaDamage;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.MemberSupervisor;
import io.stave.server.cluster.route.ReplicaProtocol;
import io.stave.server.cluster.route.ReplicaProtocol.SnapshotRequest;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.cluster.wire.ControlPlane;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;

/**
 * Decides what a replica does about its {@linkplain ReplicaDamage damage}. While the others are a healthy majority, it
 * is rebuilt from them, or stops if that cannot help. Otherwise it keeps running, since they may need it for a quorum,
 * or for records that they have lost. Confined to the polling thread.
 */
final class DamageResponse {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Peers take a moment to report, above all after a start. */
    private static final int SECONDS_BEFORE_ADVICE = 5;

    private final LocalShard shard;
    private final ControlClient control;
    private final GroupContext context;
    private final ReplicaDamage damage;
    private int secondsWithoutMajority;
    private volatile boolean leaderIsTooOld;

    DamageResponse(LocalShard shard, ControlClient control) {
        this.shard = shard;
        this.control = control;
        this.context = shard.context();
        this.damage = context.damage();
    }

    /**
     * Called once per second.
     *
     * @param othersAreHealthy whether the group's healthy voters, without this one, are a majority
     * @param resign transfers this node's leadership
     */
    void tick(boolean othersAreHealthy, Runnable resign) {
        MemberSupervisor supervisor = shard.supervisor();
        String found = supervisor.damage();
        boolean isDamaged = !found.isEmpty() && !supervisor.isStopped();
        secondsWithoutMajority = isDamaged && !othersAreHealthy ? secondsWithoutMajority + 1 : 0;
        supervisor.lacksMajority(secondsWithoutMajority >= SECONDS_BEFORE_ADVICE);
        if (!isDamaged || !othersAreHealthy) {
            damage.endRebuild();
        } else if (!supervisor.logDamage().isEmpty() || leaderIsTooOld) {
            damage.endRebuild();
            supervisor.quarantine(found);
        } else if (damage.keepsRecurring(context.node().machine().nanos())) {
            supervisor.quarantine(found + ", and did so again after each rebuild");
        } else if (shard.leads()) {
            damage.endRebuild();
            resign.run();
        } else {
            if (damage.beginRebuild()) {
                LOG.log(
                        Level.WARNING,
                        "this node's replica of " + GroupContext.displayName(context.number())
                                + " is being rebuilt from the leader because " + found);
            }
            requestSnapshot();
        }
    }

    private void requestSnapshot() {
        long term = context.leadership().term();
        PeerId leader = shard.member().leader();
        if (leader == null) {
            return;
        }
        SnapshotRequest request =
                new SnapshotRequest(context.number(), shard.member().applied());
        var unused = control.ask(leader.getEndpoint(), ReplicaProtocol.SNAPSHOT, request)
                .whenComplete((response, failure) -> {
                    if (failure == null) {
                        damage.offered(term, response.done());
                    } else if (ControlPlane.isUnsupported(failure)) {
                        leaderIsTooOld = true;
                    }
                });
    }
}
