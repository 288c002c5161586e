package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.RecoveryProtocol.BeginEpoch;
import io.stave.server.cluster.control.RecoveryProtocol.LeadAlone;
import io.stave.server.cluster.control.RecoveryProtocol.Loss;
import io.stave.server.cluster.control.RecoveryProtocol.RecoverRequest;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.Members;
import io.stave.server.cluster.members.Membership;
import io.stave.server.cluster.members.Report;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.members.StateProtocol.StateRequest;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ReplicaProtocol.LastEntry;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlRpc;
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

    /** Registers the handlers of {@link RecoveryProtocol}. */
    public void serve() {
        membership.follow(other -> {
            LastEntry unused = begin(new BeginEpoch(other.members(), other.epoch()));
        });
        control.serve(RecoveryProtocol.RECOVER, this::recover);
        control.serve(RecoveryProtocol.BEGIN_EPOCH, request -> CompletableFuture.completedFuture(begin(request)));
        control.serve(RecoveryProtocol.LEAD_ALONE, request -> CompletableFuture.completedFuture(leadAlone(request)));
    }

    private static ServiceException refusal(String message) {
        return new ServiceException(Reason.UNAVAILABLE, message);
    }

    private CompletableFuture<Loss> recover(RecoverRequest request) {
        membership.requireNotRemoved();
        boolean isLed = !home.contact().isSilent();
        if (isLed && !hasLostShard()) {
            throw refusal("a node leads the cluster, or did some seconds ago: it needs no recovery");
        }
        List<PeerId> all = all();
        Set<PeerId> asked = new HashSet<>(all);
        asked.addAll(members.askers());
        return reports(asked).thenCompose(answers -> {
            Map<PeerId, Report> found = new HashMap<>(answers);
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
                    && found.values().stream().allMatch(said -> epoch(said) == membership.epoch())) {
                throw refusal("most of the nodes that vote answer: one of them will lead in a few seconds. If none "
                        + "does for half a minute, call this again");
            }
            Loss loss = loss(found, lost);
            return request.confirmed()
                    ? goOn(found, lost, isLed).thenApply(done -> loss)
                    : CompletableFuture.completedFuture(loss);
        });
    }

    /** The reports of the nodes that respond under their own name and are still members. */
    private CompletableFuture<Map<PeerId, Report>> reports(Set<PeerId> nodes) {
        return ask(nodes, StateProtocol.STATE, StateRequest.from(membership.introduce()))
                .thenApply(responses -> {
                    Map<PeerId, Report> reports = new HashMap<>();
                    responses.forEach((node, response) -> {
                        Report report = response.report();
                        if (report.isOf(node) && !report.node().out()) {
                            reports.put(node, report);
                        }
                    });
                    return reports;
                });
    }

    /** Refuses to go on without a node that has more than the known ones: it has joined while this one was away. */
    private void requireNewest(Map<PeerId, Report> known, Map<PeerId, Report> all) {
        long newest = most(known.values(), Recovery::applied);
        all.forEach((node, said) -> {
            if (epoch(said) == membership.epoch() && applied(said) > newest) {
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

    /** Sends a request to several nodes, and collects the responses that arrive. */
    private <Q extends ControlMessage, R extends ControlMessage> CompletableFuture<Map<PeerId, R>> ask(
            Collection<PeerId> nodes, ControlRpc<Q, R> rpc, Q request) {
        Map<PeerId, CompletableFuture<R>> asked = new HashMap<>();
        nodes.forEach(node -> asked.put(node, control.ask(node.getEndpoint(), rpc, request)));
        return CompletableFuture.allOf(asked.values().toArray(CompletableFuture<?>[]::new))
                .handle((all, failure) -> {
                    Map<PeerId, R> responses = new HashMap<>();
                    asked.forEach((node, response) -> {
                        if (!response.isCompletedExceptionally()) {
                            responses.put(node, response.join());
                        }
                    });
                    return responses;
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

    private static long epoch(Report said) {
        return said.node().epoch().number();
    }

    private static long applied(Report said) {
        return said.state().applied();
    }

    private Loss loss(Map<PeerId, Report> found, List<PeerId> lost) {
        Collection<Report> reports = found.values();
        List<Integer> left = reports.stream()
                .flatMap(said -> said.replicas().stream())
                .filter(replica -> replica.applied() > 0 && !replica.stopped())
                .map(ShardState::number)
                .toList();
        Map<PeerId, Report> known = members.reports();
        List<Report> others =
                lost.stream().map(known::get).filter(Objects::nonNull).toList();
        return new Loss(
                addresses(found.keySet()),
                addresses(lost),
                most(reports, Report::latest),
                Math.max(0, most(others, Recovery::applied) - most(reports, Recovery::applied)),
                Math.max(home.contact().silentMillis(), members.silentMillis(lost)),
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
    private CompletableFuture<?> goOn(Map<PeerId, Report> found, List<PeerId> lost, boolean areMost) {
        Epochs own = membership.epochs();
        Epochs next = Epochs.latest(Stream.concat(
                        Stream.of(own),
                        found.values().stream()
                                .map(said -> own.heard(said.node().epoch()))))
                .with(1 + Math.max(own.number(), most(found.values(), Recovery::epoch)), NodeFile.names(lost));
        BeginEpoch begin = new BeginEpoch(NodeFile.names(List.copyOf(found.keySet())), next.info());
        return ask(found.keySet(), RecoveryProtocol.BEGIN_EPOCH, begin).thenCompose(begun -> {
            if (begun.size() < found.size()) {
                throw refusal("a node has failed just now; call this again");
            }
            if (areMost) {
                return CompletableFuture.completedFuture(new Empty());
            }
            PeerId furthest = begun.entrySet().stream()
                    .max(Comparator.comparing(node ->
                            Objects.requireNonNullElseGet(node.getValue().id(), LogId::new)))
                    .orElseThrow()
                    .getKey();
            List<PeerId> others = found.keySet().stream()
                    .filter(node -> !node.equals(furthest))
                    .toList();
            ShardStep.GoOn step = new ShardStep.GoOn(GroupContext.HOME, furthest, others);
            LOG.log(Level.WARNING, step.message());
            return step.take(new RunningCluster(shards, control)).thenApply(done -> new Empty());
        });
    }

    /** Moves this node to the next epoch, and returns the end of the home group's log. */
    private LastEntry begin(BeginEpoch request) {
        Epochs next = membership.epochs().heard(request.epoch());
        long epoch = next.number();
        membership.requireNotRemoved();
        if (epoch <= membership.epoch()) {
            throw refusal("this node has gone on by now; call this again");
        }
        try {
            membership.begin(next, NodeFile.peers(request.members()));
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
        return new LastEntry(last);
    }

    private Empty leadAlone(LeadAlone request) {
        LocalShard shard = Objects.requireNonNull(shards.local(request.group()));
        shard.member().epoch().leadAlone(NodeFile.peers(request.learners()));
        if (shard == home) {
            members.forget(); // A look since the epoch has begun may have noted the former voters again.
        }
        shard.member().lead();
        return new Empty();
    }
}
