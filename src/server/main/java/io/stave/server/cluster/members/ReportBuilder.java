package io.stave.server.cluster.members;

import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.group.ReplicaDigestCheck.Verdict;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.MemberSupervisor;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Participation;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Builds this node's report for its peers and for operators. */
final class ReportBuilder {

    private final GroupContext context;
    private final Shards shards;
    private final MemberSupervisor supervisor;
    private final LocalMembership membership;
    private final PeerNetwork network;
    private final LocalStallDetector progress;

    private volatile String http = "";
    private volatile String redis = "";
    private volatile String zone = "";
    private volatile int weight = 1;
    private volatile long usedBytes;

    ReportBuilder(Shards shards, LocalMembership membership, PeerNetwork network, LocalStallDetector progress) {
        this.progress = progress;
        this.network = network;
        this.context = shards.home().context();
        this.shards = shards;
        this.supervisor = shards.home().supervisor();
        this.membership = membership;
    }

    /** See {@link PeerMonitor#announce}. */
    void announce(@Nullable String forHttp, @Nullable String forRedis, String itsZone, int itsWeight) {
        http = forHttp == null ? "" : forHttp;
        redis = forRedis == null ? "" : forRedis;
        zone = itsZone;
        weight = itsWeight;
    }

    /** Measures the disk usage of this node's stores. */
    void measure() {
        usedBytes = supervisor.member().replica().stats().space().diskBytes()
                + context.node().log().bytes()
                + shards.here().stream().mapToLong(LocalShard::measure).sum();
    }

    /** The full report, as peers receive it. */
    NodeReport build(boolean votes) {
        return new NodeReport(
                membership.introduce(),
                state(votes),
                supervisor.member().replica().time(),
                context.clock().millis(),
                latest(),
                context.node().clock().localMillis(),
                context.comparison().last(),
                zone,
                weight,
                shards.states(),
                context.node().handOffs().isQuiet(),
                context.node().handOffs().settled(),
                FeatureVersions.LATEST,
                supervisor.rebuild());
    }

    /** The wall-clock time of the most recent write in any local replica. */
    private long latest() {
        return Stream.concat(
                        Stream.of(supervisor.member()), shards.here().stream().map(LocalShard::member))
                .mapToLong(member ->
                        member.replica().state().timeOfDay(member.replica().time()))
                .max()
                .orElse(0);
    }

    /**
     * This node's state as shown to operators.
     *
     * @param votes whether it is a voter
     */
    MemberState state(boolean votes) {
        RaftMember member = supervisor.member();
        Verdict verdict = context.comparison().verdict(context.self());
        String release = ReportBuilder.class.getPackage().getImplementationVersion();
        return new MemberState(
                context.self().getEndpoint().toString(),
                true,
                member.isLeader(),
                context.leadership().term(),
                member.applied(),
                0,
                0,
                context.node().clock().ahead(context.self()),
                usedBytes,
                context.space().free(),
                context.space().isLow(),
                verdict.data(),
                verdict.time(),
                supervisor.reportedProblem(),
                http,
                redis,
                release == null ? "" : release,
                shards.here().size(),
                (int) shards.here().stream()
                        .filter(shard -> shard.member().isLeader())
                        .count(),
                context.node().handOffs().store().waitingCount(),
                context.node().handOffs().store().refusedCount(),
                context.node().region(),
                votes,
                Stream.of(network.slowLinks(), progress.stall())
                        .filter(warning -> warning != null && !warning.isEmpty())
                        .collect(Collectors.joining("; ")),
                participation());
    }

    private Participation participation() {
        if (supervisor.rebuild() == Rebuild.RUNNING) {
            return Participation.REBUILDING;
        }
        return supervisor.problem().isEmpty() && !membership.isOut() ? Participation.ACTIVE : Participation.STOPPED;
    }
}
