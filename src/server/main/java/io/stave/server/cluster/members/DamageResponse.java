package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.ReplicaDamage;
import io.stave.server.cluster.members.GroupMonitor.PeerStatus;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.MemberSupervisor;
import io.stave.server.cluster.route.ReplicaProtocol;
import io.stave.server.cluster.route.ReplicaProtocol.SnapshotRequest;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.cluster.wire.ControlPlane;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Map;

/**
 * Decides what a replica does about its {@linkplain ReplicaDamage damage}. It is rebuilt from a healthy leader, as soon
 * as its peers can commit writes without it. If a rebuild cannot help, it stops, but only while its peers are a healthy
 * majority: otherwise they may need it for records that they have lost. Confined to the polling thread.
 */
final class DamageResponse {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Peers take a moment to report, above all after a start. */
    private static final int SECONDS_BEFORE_ADVICE = 5;

    /** Lets replicas that are damaged at the same time learn of each other, so that only one pauses. */
    private static final int SECONDS_BEFORE_PAUSE = 3;

    private final LocalShard shard;
    private final ControlClient control;
    private final GroupContext context;
    private final ReplicaDamage damage;
    private int secondsDamaged;
    private int secondsBlocked;

    /** The term of a leader whose release cannot rebuild a replica; negative if none was met. */
    private volatile long oldLeaderTerm = -1;

    DamageResponse(LocalShard shard, ControlClient control) {
        this.shard = shard;
        this.control = control;
        this.context = shard.context();
        this.damage = context.damage();
    }

    /**
     * Called once per second.
     *
     * @param voters the other voters
     * @param resign transfers this node's leadership to a healthy voter, if there is one
     */
    void tick(Map<PeerId, PeerStatus> voters, Runnable resign) {
        MemberSupervisor supervisor = shard.supervisor();
        String found = supervisor.damage();
        secondsDamaged = found.isEmpty() ? 0 : secondsDamaged + 1;
        boolean isBlocked =
                !respond(found, voters, resign) && voters.values().stream().noneMatch(PeerStatus::isBeingRebuilt);
        secondsBlocked = isBlocked ? secondsBlocked + 1 : 0;
        supervisor.rebuildIsBlocked(secondsBlocked >= SECONDS_BEFORE_ADVICE);
    }

    /** Returns false if the replica needs a rebuild that cannot start yet. */
    private boolean respond(String found, Map<PeerId, PeerStatus> voters, Runnable resign) {
        if (found.isEmpty() || shard.supervisor().isStopped()) {
            damage.endRebuild();
            return true;
        }
        boolean healthyMajority =
                isMajority(voters.values().stream().filter(PeerStatus::isWell).count(), voters);
        String hopeless = whyNoRebuildHelps(found);
        if (!hopeless.isEmpty()) {
            damage.endRebuild();
            if (healthyMajority) {
                shard.supervisor().quarantine(hopeless);
            }
            return true;
        }
        PeerId leader = shard.member().leader();
        if (leader == null || !mayPause(leader, voters)) {
            damage.endRebuild();
            if (shard.leads()) {
                resign.run();
            }
            return false;
        }
        if (secondsDamaged == 1) {
            LOG.log(Level.WARNING, "do not repair the damaged store: this node rebuilds it from its peers");
        } else if (secondsDamaged >= SECONDS_BEFORE_PAUSE) {
            rebuild(leader, found, !healthyMajority);
        }
        return true;
    }

    /** Returns the reason to stop the replica; empty if it can be rebuilt. */
    private String whyNoRebuildHelps(String found) {
        if (!shard.supervisor().logDamage().isEmpty()) {
            return found;
        }
        if (oldLeaderTerm == context.leadership().term()) {
            return found + ", and the leader's release cannot rebuild it";
        }
        return damage.keepsRecurring(context.node().machine().nanos())
                ? found + ", as it did after each earlier rebuild"
                : "";
    }

    private boolean isMajority(long count, Map<PeerId, PeerStatus> voters) {
        return count > (voters.size() + (shard.member().isVoter() ? 1 : 0)) / 2;
    }

    /**
     * Damaged voters still commit writes. So that they do not all pause at once, they go in the order of their names.
     */
    private boolean mayPause(PeerId leader, Map<PeerId, PeerStatus> voters) {
        PeerStatus source = voters.get(leader);
        if (source == null || !source.isWell()) {
            return false;
        }
        String self = context.self().toString();
        boolean yields = shard.supervisor().problem().isEmpty()
                && shard.member().isVoter()
                && voters.entrySet().stream()
                        .anyMatch(other -> other.getValue().worksDespiteDamage()
                                && other.getKey().toString().compareTo(self) < 0);
        long working = voters.values().stream()
                .filter(other -> other.isWell() || other.worksDespiteDamage())
                .count();
        return !yields && isMajority(working, voters);
    }

    private void rebuild(PeerId leader, String found, boolean keepsFiles) {
        if (damage.beginRebuild(keepsFiles)) {
            LOG.log(
                    Level.WARNING,
                    "this node's replica of " + GroupContext.displayName(context.number())
                            + " is being rebuilt from the leader because " + found);
        }
        long term = context.leadership().term();
        SnapshotRequest request =
                new SnapshotRequest(context.number(), shard.member().applied());
        var unused = control.ask(leader.getEndpoint(), ReplicaProtocol.SNAPSHOT, request)
                .whenComplete((response, failure) -> {
                    if (failure == null) {
                        damage.offered(term, response.done());
                    } else if (ControlPlane.isUnsupported(failure)) {
                        oldLeaderTerm = term;
                    }
                });
    }
}
