package io.stave.server.cluster.members;

import io.stave.server.cluster.group.Comparison.Verdict;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.route.Supervisor;
import io.stave.server.cluster.wire.Network;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Participation;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What this node says of itself, to the other members and to people. */
final class OwnReport {

    private final GroupContext context;
    private final Shards shards;
    private final Supervisor supervisor;
    private final Membership membership;
    private final Network network;
    private final OwnProgress progress;

    private volatile String http = "";
    private volatile String redis = "";
    private volatile String zone = "";
    private volatile int weight = 1;
    private volatile long usedBytes;

    OwnReport(Shards shards, Membership membership, Network network, OwnProgress progress) {
        this.progress = progress;
        this.network = network;
        this.context = shards.home().context();
        this.shards = shards;
        this.supervisor = shards.home().supervisor();
        this.membership = membership;
    }

    /** As {@link Members#announce}. */
    void announce(@Nullable String forHttp, @Nullable String forRedis, String itsZone, int itsWeight) {
        http = forHttp == null ? "" : forHttp;
        redis = forRedis == null ? "" : forRedis;
        zone = itsZone;
        weight = itsWeight;
    }

    /** Looks what the stores of this node take on the disk. */
    void measure() {
        usedBytes = supervisor.member().replica().stats().space().diskBytes()
                + context.node().log().bytes()
                + shards.here().stream().mapToLong(LocalShard::measure).sum();
    }

    /** The full report, as peers receive it. */
    Report build(boolean votes) {
        return new Report(
                membership.introduce(),
                state(votes),
                supervisor.member().replica().time(),
                context.clock().millis(),
                latest(),
                context.node().clock().own(),
                context.comparison().last(),
                zone,
                weight,
                shards.states(),
                context.node().handOffs().isCalm(),
                context.node().handOffs().settled(),
                Forms.LATEST);
    }

    /** When what was written last that is here, in whichever shard. */
    private long latest() {
        return Stream.concat(
                        Stream.of(supervisor.member()), shards.here().stream().map(LocalShard::member))
                .mapToLong(member ->
                        member.replica().state().timeOfDay(member.replica().time()))
                .max()
                .orElse(0);
    }

    /**
     * How this node is.
     *
     * @param votes whether it is one of those whose majority decides
     */
    MemberState state(boolean votes) {
        Member member = supervisor.member();
        Verdict verdict = context.comparison().verdict(context.self());
        String release = OwnReport.class.getPackage().getImplementationVersion();
        return new MemberState(
                context.self().getEndpoint().toString(),
                true,
                member.leads(),
                context.leadership().term(),
                member.applied(),
                0,
                0,
                context.node().clock().ahead(context.self()),
                usedBytes,
                context.space().free(),
                context.space().isShort(),
                verdict.data(),
                verdict.time(),
                supervisor.complaint(),
                http,
                redis,
                release == null ? "" : release,
                shards.here().size(),
                (int) shards.here().stream()
                        .filter(shard -> shard.member().leads())
                        .count(),
                context.node().handOffs().store().waitingCount(),
                context.node().handOffs().store().refusedCount(),
                context.node().region(),
                votes,
                Stream.of(network.slowLinks(), progress.stall())
                        .filter(warning -> warning != null && !warning.isEmpty())
                        .collect(Collectors.joining("; ")),
                supervisor.problem().isEmpty() && !membership.isOut() ? Participation.ACTIVE : Participation.STOPPED);
    }
}
