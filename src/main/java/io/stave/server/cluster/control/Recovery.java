package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.Members;
import io.stave.server.cluster.members.Membership;
import io.stave.server.cluster.members.Report;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.cluster.wire.Network;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Has the cluster go on without nodes that are lost, when somebody asks for it, and keeps those out that come back.
 *
 * <p>Each time begins another epoch, with the nodes that answer. Each of them notes its number, shows it in its
 * certificate, and takes no entries any more from nodes of another one, so that its log stays as it is. Then the one
 * with the most leads alone, and the others get its data. {@link VotePlanner} has them vote, and {@link LossPlanner}
 * has shards follow. If a node fails in between, all begins again, in one more epoch.
 *
 * <p>If only shards have lost most of their replicas, the nodes that are left elect a leader as ever. It removes the
 * others.
 */
public final class Recovery {

    private static final Logger LOG = System.getLogger("io.stave");

    public static final String RECOVER = "recover";
    public static final String BEGIN = "begin-epoch";
    static final String ALONE = "lead-alone";

    /**
     * If most of those that vote answer and nobody leads for so long, they never will: one of them may have lost what
     * it needs to vote. The log of one that is left has all that was acknowledged.
     */
    private static final int PATIENCE_MILLIS = 30_000;

    private final Authority authority;
    private final Network network;
    private final Membership membership;
    private final Shards shards;
    private final LocalShard home;
    private final Members members;
    private final Control control;

    public Recovery(
            Authority authority,
            Network network,
            Membership membership,
            Shards shards,
            Members members,
            Control control) {
        this.authority = authority;
        this.network = network;
        this.membership = membership;
        this.shards = shards;
        this.home = shards.home();
        this.members = members;
        this.control = control;
    }

    /** Has requests answered that are about lost nodes. */
    public void serve() {
        membership.follow(other -> {
            Struct unused = begin(other);
        });
        control.serve(RECOVER, this::recover);
        control.serve(BEGIN, request -> CompletableFuture.completedFuture(begin(request)));
        control.serve(ALONE, request -> CompletableFuture.completedFuture(leadAlone(request)));
    }

    private static ServiceException refusal(String message) {
        return new ServiceException(Reason.UNAVAILABLE, message);
    }

    private CompletableFuture<Struct> recover(Struct request) {
        membership.requireNotRemoved();
        boolean isLed = !home.contact().isSilent();
        if (isLed && !hasLostShard()) {
            throw refusal("a node leads the cluster, or did some seconds ago: it needs no recovery");
        }
        List<PeerId> all = all();
        Set<PeerId> asked = new HashSet<>(all);
        asked.addAll(members.askers());
        return ask(asked, Members.STATE, membership.introduce()).thenCompose(answers -> {
            answers.entrySet()
                    .removeIf(node -> Fields.isTrue(node.getValue(), "out")
                            || !Fields.text(node.getValue(), "name")
                                    .equals(node.getKey().toString()));
            Map<PeerId, Struct> found = new HashMap<>(answers);
            found.keySet().retainAll(all);
            requireNewest(found, answers);
            List<PeerId> lost =
                    all.stream().filter(node -> !found.containsKey(node)).toList();
            long voters =
                    home.member().voters().stream().filter(found::containsKey).count();
            boolean areMost = voters > home.member().voters().size() / 2;
            if (isLed && !areMost) {
                throw refusal("more nodes have failed just now; call this again in some seconds");
            }
            if (!isLed
                    && areMost
                    && home.contact().silentMillis() < PATIENCE_MILLIS
                    && found.values().stream().allMatch(said -> Fields.number(said, "epoch") == membership.epoch())) {
                throw refusal("most of the nodes that vote answer: one of them will lead in a few seconds. If none "
                        + "does for half a minute, call this again");
            }
            Struct loss = loss(found, lost);
            return Fields.isTrue(request, "confirmed")
                    ? goOn(found, lost, isLed).thenApply(done -> loss)
                    : CompletableFuture.completedFuture(loss);
        });
    }

    /** Refuses to go on without a node that has more than the known ones: it has joined while this one was away. */
    private void requireNewest(Map<PeerId, Struct> known, Map<PeerId, Struct> all) {
        long newest = most(known.values(), said -> applied(Report.decode(said)));
        all.forEach((node, said) -> {
            if (Fields.number(said, "epoch") == membership.epoch() && applied(Report.decode(said)) > newest) {
                throw refusal(node.getEndpoint()
                        + " has joined while this node was away, and has newer data; call this there");
            }
        });
    }

    /** Whether a shard has data here that nobody can write, for most who vote about it do not answer. */
    private boolean hasLostShard() {
        ShardView view = ShardView.of(home.member(), members.replicas());
        return shards.map().shards().stream().anyMatch(part -> {
            List<ShardState> left = view.left(part.number());
            return !left.isEmpty() && view.isLost(part, left.get(0), Set.of());
        });
    }

    /** All members, and the one that is out of the group for the moment in which {@link NodeStep.Change} changes it. */
    private List<PeerId> all() {
        List<PeerId> all = new ArrayList<>(home.member().members());
        PeerId changing = PeerId.parsePeer(Regions.read(home.member().replica()).changing());
        if (changing != null && !all.contains(changing)) {
            all.add(changing);
        }
        return all;
    }

    /** Asks nodes, and completes with what those have said that answer. */
    private CompletableFuture<Map<PeerId, Struct>> ask(Collection<PeerId> nodes, String what, Struct fields) {
        Map<PeerId, CompletableFuture<@Nullable Struct>> asked = new HashMap<>();
        nodes.forEach(node ->
                asked.put(node, control.ask(node.getEndpoint(), what, fields).handle((answer, failure) -> answer)));
        return CompletableFuture.allOf(asked.values().toArray(CompletableFuture<?>[]::new))
                .thenApply(all -> {
                    Map<PeerId, Struct> answers = new HashMap<>();
                    asked.forEach((node, answer) -> {
                        Struct said = answer.join();
                        if (said != null) {
                            answers.put(node, said);
                        }
                    });
                    return answers;
                });
    }

    private static List<String> addresses(Collection<PeerId> nodes) {
        return nodes.stream()
                .map(node -> node.getEndpoint().toString())
                .sorted()
                .toList();
    }

    private static <T> long most(Collection<T> said, ToLongFunction<T> number) {
        return said.stream().mapToLong(number).max().orElse(0);
    }

    private static long applied(Report said) {
        return said.state().applied();
    }

    private Struct loss(Map<PeerId, Struct> found, List<PeerId> lost) {
        List<Report> reports = found.values().stream().map(Report::decode).toList();
        List<Integer> left = reports.stream()
                .flatMap(said -> said.replicas().stream())
                .filter(replica -> replica.applied() > 0 && !replica.stopped())
                .map(ShardState::number)
                .toList();
        Map<PeerId, Report> known = members.reports();
        List<Report> others =
                lost.stream().map(known::get).filter(Objects::nonNull).toList();
        return Fields.of(
                "nodes",
                addresses(found.keySet()),
                "lost",
                addresses(lost),
                "last",
                most(reports, Report::latest),
                "missing",
                Math.max(0, most(others, Recovery::applied) - most(reports, Recovery::applied)),
                "silent",
                Math.max(home.contact().silentMillis(), members.silentMillis(lost)),
                "shards",
                shards.map().shards().stream()
                        .map(Part::number)
                        .filter(number -> number != GroupContext.HOME && !left.contains(number))
                        .map(String::valueOf)
                        .toList());
    }

    /**
     * Begins another epoch.
     *
     * @param areMost whether those that are left elect a leader of all nodes by themselves
     */
    private CompletableFuture<Struct> goOn(Map<PeerId, Struct> found, List<PeerId> lost, boolean areMost) {
        Epochs own = membership.epochs();
        Epochs next = Epochs.latest(
                        Stream.concat(Stream.of(own), found.values().stream().map(own::heard)))
                .with(
                        1 + Math.max(own.number(), most(found.values(), said -> Fields.number(said, "epoch"))),
                        NodeFile.names(lost));
        Struct begin = next.addTo(Fields.of("members", NodeFile.names(List.copyOf(found.keySet()))));
        return ask(found.keySet(), BEGIN, begin).thenCompose(begun -> {
            if (begun.size() < found.size()) {
                throw refusal("a node has failed just now; call this again");
            }
            if (areMost) {
                return CompletableFuture.completedFuture(Fields.of());
            }
            PeerId furthest = begun.entrySet().stream()
                    .max(Comparator.comparing(node -> ShardState.last(node.getValue())))
                    .orElseThrow()
                    .getKey();
            List<PeerId> others = found.keySet().stream()
                    .filter(node -> !node.equals(furthest))
                    .toList();
            ShardStep.GoOn step = new ShardStep.GoOn(GroupContext.HOME, furthest, others);
            LOG.log(Level.WARNING, step.message());
            return step.take(new RunningCluster(shards, control)).thenApply(done -> Fields.of());
        });
    }

    /** Has this node go on without others; answers how far its log is. */
    private Struct begin(Struct request) {
        Epochs next = membership.epochs().heard(request);
        long epoch = next.number();
        membership.requireNotRemoved();
        if (epoch <= membership.epoch()) {
            throw refusal("this node has gone on by now; call this again");
        }
        try {
            membership.begin(next, NodeFile.peers(Fields.texts(request, "members")));
            network.renew(authority.issue(home.context().self().getIp(), epoch));
        } catch (IOException e) {
            throw refusal("this node cannot go on: " + e.getMessage());
        }
        home.context().node().epoch().set(epoch);
        home.context().node().handOffs().expectLeaders();
        members.forget();
        shards.begin();
        LogId last = home.supervisor().isStopped()
                ? new LogId()
                : home.member().epoch().last();
        return Fields.of("last", ShardState.encode(last));
    }

    private Struct leadAlone(Struct request) {
        LocalShard shard = Objects.requireNonNull(shards.local((int) Fields.number(request, "group")));
        shard.member().epoch().leadAlone(NodeFile.peers(Fields.texts(request, "learners")));
        if (shard == home) {
            members.forget(); // A look since the epoch has begun may have noted the former voters again.
        }
        shard.member().lead();
        return Fields.of();
    }
}
