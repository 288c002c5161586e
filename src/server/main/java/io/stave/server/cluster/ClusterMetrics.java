package io.stave.server.cluster;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.TimeGauge;
import io.micrometer.core.instrument.binder.BaseUnits;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.stave.StaveException;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.LeaderTracker;
import io.stave.server.cluster.group.ReplicaDigestCheck;
import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.MemberSupervisor;
import io.stave.server.cluster.route.Shards;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Data;
import io.stave.server.service.ShardInfo;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** This node's view of the cluster, as Micrometer meters named {@code stave.cluster.*}. */
final class ClusterMetrics implements MeterBinder {

    private final GroupContext context;
    private final MemberSupervisor supervisor;
    private final PeerMonitor members;
    private final Shards shards;

    ClusterMetrics(Shards shards, PeerMonitor members) {
        this.shards = shards;
        this.context = shards.home().context();
        this.supervisor = shards.home().supervisor();
        this.members = members;
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        gauge(
                registry,
                "members",
                "members",
                "Members of the cluster",
                () -> members.list().size());
        gauge(registry, "answering.members", "members", "Members that respond", () -> count(MemberState::answers));
        gauge(
                registry,
                "different.members",
                "members",
                "Members whose data differs from their peers'; alert if not 0",
                () -> count(member -> member.data() == Data.DIFFERENT));
        gauge(
                registry,
                "shards",
                "shards",
                "Shards that hold data",
                () -> shards.list().size());
        gauge(
                registry,
                "unled.shards",
                "shards",
                "Shards without a known leader, whose keys are unavailable",
                () -> shards.list().stream().filter(shard -> !shard.isLed()).count());
        gauge(
                registry,
                "underreplicated.shards",
                "shards",
                "Shards with fewer working replicas than they should have",
                () -> ShardInfo.underReplicated(members.list(), shards.list()).size());
        gauge(
                registry,
                "handoffs",
                "handoffs",
                "Hand-offs on this node that are waiting for a leader",
                () -> self().handOffs());
        gauge(
                registry,
                "refused.handoffs",
                "handoffs",
                "Hand-offs on this node that were rejected as too late; 'stave cluster handoffs' lists them",
                () -> self().refusedHandOffs());
        gauge(
                registry,
                "leads",
                "",
                "Whether this node is the leader, 0 or 1",
                () -> supervisor.member().isLeader() ? 1 : 0);
        gauge(registry, "votes", "", "Whether this node is a voter, 0 or 1", () -> self().votes() ? 1 : 0);
        gauge(
                registry,
                "takes.part",
                "",
                "Whether this node participates without problems, 0 or 1",
                () -> supervisor.problem().isEmpty() ? 1 : 0);
        gauge(
                registry,
                "damaged.replicas",
                "replicas",
                "Replicas on this node whose damage has not been mended yet",
                () -> Stream.concat(Stream.of(shards.home()), shards.here().stream())
                        .map(LocalShard::supervisor)
                        .filter(replica -> !replica.damage().isEmpty())
                        .count());
        FunctionCounter.builder("stave.cluster.rebuilds", context.node().rebuilds(), AtomicLong::get)
                .description("Damaged replicas that this node has rebuilt; check its disk")
                .register(registry);
        gauge(registry, "behind", "entries", "Entries that this node has not applied yet", () -> self().behind());
        TimeGauge.builder("stave.cluster.behind.time", () -> self().behindMillis(), TimeUnit.MILLISECONDS)
                .description("Replication lag of this node, in log time")
                .register(registry);
        TimeGauge.builder("stave.cluster.clock.ahead", () -> self().clockMillis(), TimeUnit.MILLISECONDS)
                .description("How far this node's clock is ahead of the cluster's time")
                .register(registry);
        TimeGauge.builder(
                        "stave.cluster.compared",
                        context.comparison(),
                        TimeUnit.MILLISECONDS,
                        ReplicaDigestCheck::equalSince)
                .description("When the data of all members was last found equal, as Unix time; 0 if never")
                .register(registry);
        gauge(
                registry,
                "log",
                "entries",
                "Entries in the log",
                () -> supervisor.member().logEntries());
        gauge(
                registry,
                "log.size",
                BaseUnits.BYTES,
                "Size of the Raft log on disk",
                () -> context.node().log().bytes());
        FunctionCounter.builder("stave.cluster.elections", context.leadership(), LeaderTracker::elections)
                .description("Elections that this node has seen")
                .register(registry);
        FunctionCounter.builder("stave.cluster.snapshots", context.snapshots(), AtomicLong::get)
                .description("Snapshots taken to compact the log")
                .register(registry);
    }

    private MemberState self() {
        return members.list().get(0);
    }

    private long count(Predicate<MemberState> which) {
        return members.list().stream().filter(which).count();
    }

    private static void gauge(
            MeterRegistry registry, String name, String unit, String description, Supplier<Number> value) {
        Gauge.builder("stave.cluster." + name, () -> {
                    try {
                        return value.get();
                    } catch (StaveException e) {
                        // The stores are being reopened.
                        return Double.NaN;
                    }
                })
                .description(description)
                .baseUnit(unit.isEmpty() ? null : unit)
                .register(registry);
    }
}
