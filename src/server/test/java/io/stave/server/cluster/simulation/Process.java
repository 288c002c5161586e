package io.stave.server.cluster.simulation;

import static io.stave.engine.support.TestSettings.INLINE;

import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.InvokeTimeoutException;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import com.google.protobuf.Struct;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.LeaderTracker;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.group.ReplicaStateMachine;
import io.stave.server.cluster.group.SimulatedMember;
import io.stave.server.cluster.handoff.HandOffPeers;
import io.stave.server.cluster.handoff.HandOffService;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.RemoteShard;
import io.stave.server.cluster.route.Router;
import io.stave.server.cluster.route.ShardClient;
import io.stave.server.cluster.route.ShardService;
import io.stave.server.cluster.route.SimulatedShards;
import io.stave.server.cluster.simulation.RaftStorage.Entry;
import io.stave.server.cluster.simulation.RaftStorage.Snapshot;
import io.stave.server.cluster.simulation.SimulatedHost.Files;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.cluster.wire.PeerLink;
import io.stave.server.cluster.wire.SimulatedLink;
import io.stave.server.replica.Replica;
import io.stave.server.replica.ReplicaState;
import io.stave.server.replica.TransactionLog;
import io.stave.server.service.ChildShard;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** One run of a node, from start to exit: production code on top of simulated Raft and a simulated network. */
final class Process {

    /** Stays empty, because {@link SimulatedRaft} keeps the entries. */
    private static final Stave NO_LOG = Engine.open(new SimulatedDirectory(), Options.defaults(), INLINE);

    private static final Path NOWHERE = Path.of("simulated");
    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final int REQUEST_TIMEOUT_MILLIS = 5_000;

    /** How long a peer's report stays valid. */
    private static final long REPORT_TTL_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** The status that a node reports once per second. */
    private record Report(PeerId name, long clock, boolean isCalm, long settled, List<Lead> leads) {}

    private record Lead(int group, long term, long logTime, long applied) {}

    /** A peer's latest report and when it was requested. */
    private record PeerReport(Report report, long requestedAt) {}

    /** A replica. Its Raft node is restarted after a disk failure. */
    private final class Part {
        private final LocalShard shard;
        private @Nullable SimulatedRaft raft;
        private @Nullable Replica replica;

        Part(int number) {
            Files files = simulatedHost.files.get(number);
            GroupContext context = GroupContext.of(number, NOWHERE, self, node, () -> onSplit(number));
            RaftMember.Starter starter = (unused, log, listener, participates) -> {
                SimulatedRaft starting = new SimulatedRaft(
                        number == GroupContext.HOME ? "data" : "shard-" + number,
                        place,
                        files.members,
                        files.log,
                        new Host(number, files));
                if (replica != null) {
                    files.data = files.data.crash(CrashState.everything()); // Its disk has failed.
                }
                simulatedHost.failsToCopy = false; // Starts never fail in the simulation.
                Replica opened = new Replica(options -> store(files.data, options), log, Runnable::run, Map.of());
                ReplicaStateMachine applying = SimulatedMember.machine(context, opened, starting);
                RaftMember member = SimulatedMember.of(context, opened, applying, starting, NO_LOG);
                replica = opened;
                raft = starting;
                starting.start(applying);
                return member;
            };
            this.shard =
                    new LocalShard(context, new ShardClient(Process.this::call, number), starter, () -> {}, () -> {});
        }
    }

    /** This node's member id, which changes when it rejoins without its data. */
    final PeerId self;

    /** This node's id in the simulated Raft groups. */
    final PeerId place;

    /** In true time. */
    final long started;

    final Router router;
    final HandOffService handOffs;
    private final Cluster cluster;
    private final SimulatedHost simulatedHost;
    private final NodeContext node;
    private final SimulatedShards shards;
    private final TreeMap<Integer, Part> parts = new TreeMap<>();
    private final Map<Integer, RemoteShard> elsewhere = new HashMap<>();
    private final Map<Integer, LeaderTracker> leaderships = new HashMap<>();

    private final Map<Process, SimulatedLink> links = new HashMap<>();

    /** The callers waiting for a response from this node. They are notified if it dies. */
    private final Set<Consumer<Throwable>> callers = new LinkedHashSet<>();

    private final Map<PeerId, PeerReport> heard = new HashMap<>();

    /** This node's RPC handlers, by name. */
    private final Map<String, Function<Struct, CompletableFuture<Struct>>> services = new HashMap<>();

    Process(Cluster cluster, SimulatedHost simulatedHost, PeerId place) {
        this.cluster = cluster;
        this.simulatedHost = simulatedHost;
        this.place = place;
        this.self = cluster.name(place);
        this.started = cluster.world.now();
        simulatedHost.run(this);
        NodeHost machine = simulatedHost.machine(this);
        this.node = SimulatedMember.node(NOWHERE, machine);
        this.shards = new SimulatedShards(this::shard, this::remote);
        this.router = new Router(shards);
        simulatedHost.files.keySet().forEach(this::open);
        shards.refresh();
        parts.keySet().forEach(this::onSplit);
        this.handOffs = new HandOffService(self, node, shards, new Peers(), router, () -> true);
        after(cluster.world.delay(0, 1_000_000), this::poll);
    }

    private @Nullable LocalShard shard(int number) {
        Part part = parts.get(number);
        return part == null ? null : part.shard;
    }

    private RemoteShard remote(int number) {
        return elsewhere.computeIfAbsent(
                number,
                unused -> SimulatedShards.remote(
                        new ShardClient(this::call, number),
                        node,
                        leadership(number)::leader,
                        () -> cluster.members(number)));
    }

    /** Tracks the leader of a group without a local replica, from peer reports. */
    private LeaderTracker leadership(int number) {
        return leaderships.computeIfAbsent(number, unused -> new LeaderTracker(self, number));
    }

    void after(long nanos, Runnable action) {
        simulatedHost.after(this, nanos, action);
    }

    // ---- replicas

    /** Starts a replica from its files on disk. */
    void open(int number) {
        parts.put(number, new Part(number));
    }

    private void onSplit(int parent) {
        after(cluster.world.delay(100, 3_000_000), () -> {
            if (!attempt(() -> createChildReplicas(parent))) {
                onSplit(parent);
            }
        });
    }

    /** Runs a periodic job, which is skipped this time if a store is being reopened. */
    private static boolean attempt(Runnable job) {
        try {
            job.run();
            return true;
        } catch (ServiceException | StaveException e) {
            return false;
        }
    }

    /** Creates this node's replicas of a local parent's child shards. */
    private void createChildReplicas(int parent) {
        for (ChildShard made : replica(parent).children()) {
            int number = made.group();
            if (!made.members().contains(place.toString()) || simulatedHost.files.containsKey(number)) {
                continue;
            }
            SimulatedDirectory copy = simulatedHost.files.get(parent).data.afterCrash(CrashState.everything());
            InstantSource then = InstantSource.fixed(Instant.ofEpochMilli(made.time()));
            try (Stave store = store(copy, Options.defaults().clock(then))) {
                ReplicaState.inherit(store, made);
            }
            Snapshot begin = new Snapshot(new LogId(made.index(), 1), copy);
            GroupLog log = cluster.createGroup(number, parent, begin);
            simulatedHost.files.put(number, new Files(cluster.members(number), begin));
            open(number);
            log.compare(replica(number).digest());
            if (raft(parent).isLeader()) {
                raft(number).startElection(false);
            }
        }
    }

    static Replica replica(SimulatedDirectory data, TransactionLog log) {
        return new Replica(options -> store(data, options), log, Runnable::run, Map.of());
    }

    static Stave store(SimulatedDirectory data, Options options) {
        return Engine.open(data, options.segmentLength(1 << 16).mergePolicy(MergePolicy.manual()), INLINE);
    }

    /** The peers that keep copies of this node's hand-offs. */
    private final class Peers implements HandOffPeers {
        private @Nullable Report latestReport(PeerId node) {
            PeerReport last = heard.get(node);
            return last == null || simulatedHost.nanos() - last.requestedAt > REPORT_TTL_NANOS ? null : last.report;
        }

        @Override
        public List<Endpoint> responding() {
            return heard.keySet().stream()
                    .filter(node -> latestReport(node) != null)
                    .map(PeerId::getEndpoint)
                    .sorted(Comparator.comparing(Endpoint::toString))
                    .toList();
        }

        @Override
        public @Nullable Long settled(PeerId node) {
            Report reported = latestReport(node);
            return reported == null ? null : reported.settled;
        }

        @Override
        public CompletableFuture<Struct> ask(Endpoint to, String what, Struct fields) {
            CompletableFuture<Struct> response = new CompletableFuture<>();
            Struct request =
                    fields.toBuilder().putFields("request", Fields.value(what)).build();
            call(to, request, REQUEST_TIMEOUT_MILLIS, (reply, failure) -> {
                if (reply instanceof Struct reported) {
                    response.complete(reported);
                } else {
                    response.completeExceptionally(new ServiceException(Reason.UNAVAILABLE, "no response: " + failure));
                }
            });
            return response;
        }

        @Override
        public void serve(String what, Function<Struct, CompletableFuture<Struct>> service) {
            services.put(what, service);
        }
    }

    /** This node's applied index in a key's shard, or 0 if it has no replica. */
    long applied(NamespacedKey key) {
        Part part = parts.get(router.shardNumber(key));
        return part == null ? 0 : replica(part.shard.context().number()).applied();
    }

    /** The replication lag that this node reports, in milliseconds. */
    long lag() {
        return parts.values().stream()
                .mapToLong(part -> part.shard.freshness().lag())
                .max()
                .orElse(0);
    }

    CompletableFuture<Outcome> execute(int group, ServiceTransaction transaction) {
        return shards.shard(group).execute(transaction, Consistency.QUORUM);
    }

    private LocalShard home() {
        return parts.get(GroupContext.HOME).shard;
    }

    /** Deletes the keys that groups have handed over in a split. */
    void clean() {
        parts.values().forEach(part -> attempt(() -> part.shard.deleteForeign(() -> {})));
    }

    boolean has(int number) {
        return parts.containsKey(number);
    }

    SimulatedRaft raft(int number) {
        return Objects.requireNonNull(parts.get(number).raft);
    }

    Replica replica(int number) {
        return Objects.requireNonNull(parts.get(number).replica);
    }

    void snapshot(int number) {
        raft(number).snapshot(replica(number)::skipTo);
    }

    /** The environment of one replica's Raft node. */
    private final class Host implements RaftHost {
        private final int group;
        private final Files files;

        Host(int group, Files files) {
            this.group = group;
            this.files = files;
        }

        @Override
        public long nanos() {
            return simulatedHost.nanos();
        }

        @Override
        public long trueTime() {
            return cluster.world.now();
        }

        @Override
        public void after(long nanos, Runnable action) {
            Process.this.after(nanos, action);
        }

        @Override
        public void send(PeerId to, Consumer<SimulatedRaft> message) {
            cluster.send(Process.this, to, other -> {
                if (other.parts.containsKey(group)) {
                    message.accept(other.raft(group));
                }
            });
        }

        @Override
        public long delay() {
            return cluster.world.delay(10, cluster.slowness(place));
        }

        @Override
        public PeerId name(PeerId member) {
            return cluster.name(member);
        }

        @Override
        public boolean hasFailed() {
            return files.data.failures() > 0;
        }

        @Override
        public long electionJitter() {
            return (long) (SECOND * cluster.world.random.nextDouble());
        }

        @Override
        public SimulatedDirectory copy() {
            return files.data.afterCrash(CrashState.everything());
        }

        @Override
        public void exchange(SimulatedDirectory copy) {
            if (simulatedHost.failsToCopy) {
                simulatedHost.failsToCopy = false;
                throw new UncheckedIOException(new IOException("Input/output error"));
            }
            files.data = copy.afterCrash(CrashState.everything());
        }

        @Override
        public void committed(long index, Entry entry) {
            cluster.log(group).committed(index, entry, cluster.world.now());
        }

        @Override
        public void applied(long index) {
            if (cluster.world.chance(60) && parts.containsKey(group)) {
                boolean unused =
                        attempt(() -> cluster.log(group).compare(replica(group).digest()));
            }
        }
    }

    // ---- peers

    /** Calls a peer, like {@link io.stave.server.cluster.wire.PeerNetwork#call}. */
    private void call(Endpoint to, Message request, long millis, PeerLink.Callback callback) {
        Process other = cluster.process(to);
        if (other == null) {
            after(cluster.world.delay(50, 1_000), () -> callback.accept(null, SimulatedLink.undone("refused")));
            return;
        }
        SimulatedLink link = link(other);
        long requestedAt = simulatedHost.nanos();
        long until = link.until(request, millis, requestedAt);
        boolean[] isOver = new boolean[1];
        PeerLink.Callback once = (response, failure) -> {
            if (!isOver[0]) {
                isOver[0] = true;
                callback.accept(response, failure);
            }
        };
        after(
                TimeUnit.MILLISECONDS.toNanos(millis),
                () -> once.accept(null, new InvokeTimeoutException("no response")));
        Consumer<Throwable> ended = failure -> after(0, () -> once.accept(null, failure));
        other.callers.add(ended);
        cluster.deliver(this, other, () -> {
            if (until != 0 && other.simulatedHost.nanos() >= until) {
                cluster.deliver(
                        other,
                        this,
                        () -> once.accept(null, SimulatedLink.undone("the request arrived after its deadline")));
                return;
            }
            var unused = other.handle(request).thenAccept(reply -> {
                long there = other.simulatedHost.nanos();
                other.callers.remove(ended);
                cluster.deliver(other, this, () -> {
                    if (!isOver[0]) {
                        link.answered(reply, requestedAt, there, simulatedHost.nanos(), once);
                    }
                });
            });
        });
    }

    private SimulatedLink link(Process other) {
        return links.computeIfAbsent(
                other, unused -> new SimulatedLink(simulatedHost.nanos(), other.simulatedHost.nanos()));
    }

    private CompletableFuture<Message> handle(Message request) {
        CompletableFuture<Message> reply;
        try {
            reply = request instanceof Struct wanted
                    ? services.get(Fields.text(wanted, "request")).apply(wanted).thenApply(reported -> reported)
                    : new ShardService(home(), this::shard, null)
                            .reply(((BytesValue) request).getValue())
                            .thenApply(BytesValue::of);
        } catch (RuntimeException e) {
            reply = CompletableFuture.failedFuture(e);
        }
        return reply.exceptionally(failure -> BytesValue.of(ByteString.EMPTY));
    }

    /** The periodic work that every node does once per second. */
    private void poll() {
        long now = simulatedHost.nanos();
        List<PeerId> members = cluster.members.stream().map(cluster::name).toList();
        heard.keySet().retainAll(members);
        for (PeerId peer : cluster.members) {
            if (!peer.equals(place)) {
                cluster.send(this, peer, other -> {
                    Report reported = other.report();
                    long there = other.simulatedHost.nanos();
                    cluster.send(other, place, unused -> {
                        link(other).heard(there, simulatedHost.nanos());
                        heard(reported, now);
                    });
                });
            }
        }
        node.clock().update(self, members);
        node.handOffs()
                .onPeerReports(members.stream()
                        .filter(peer -> !peer.equals(self))
                        .map(heard::get)
                        .mapToLong(
                                last -> last == null || !last.report.isCalm ? Long.MAX_VALUE : now - last.requestedAt)
                        .max()
                        .orElse(0));
        shards.refresh();
        List<Runnable> jobs = new ArrayList<>(List.of(handOffs::tick));
        parts.values().forEach(part -> jobs.add(part.shard::tick));
        elsewhere.values().forEach(shard -> jobs.add(() -> SimulatedShards.watch(shard)));
        jobs.forEach(Process::attempt);
        after(SECOND, this::poll);
    }

    private Report report() {
        List<Lead> leads = new ArrayList<>();
        parts.forEach((number, part) -> {
            if (part.shard.member().isLeader()) {
                GroupContext context = part.shard.context();
                leads.add(new Lead(
                        number,
                        context.leadership().term(),
                        context.clock().millis(),
                        part.shard.member().applied()));
            }
        });
        return new Report(
                self,
                node.clock().localMillis(),
                node.handOffs().isQuiet(),
                node.handOffs().settled(),
                leads);
    }

    private void heard(Report reported, long requestedAt) {
        node.clock()
                .recordSample(
                        reported.name,
                        reported.clock,
                        TimeUnit.NANOSECONDS.toMillis(simulatedHost.nanos() - requestedAt));
        heard.put(reported.name, new PeerReport(reported, requestedAt));
        for (Lead lead : reported.leads) {
            Part part = parts.get(lead.group);
            if (part == null) {
                leadership(lead.group).onLeaderElected(reported.name, lead.term);
                shards.heard(lead.group, lead.logTime, lead.applied);
            } else {
                part.shard.context().leadership().onLeaderElected(reported.name, lead.term);
                part.shard.context().onLeaderTime(reported.name, lead.logTime);
            }
        }
    }

    /** Ends the process, keeping its files. */
    void end() {
        simulatedHost.run(null);
        callers.forEach(asker -> asker.accept(new IOException("the connection was closed")));
    }
}
