package io.stave.server.cluster;

import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.entity.PeerId;
import io.micrometer.core.instrument.MeterRegistry;
import io.stave.CheckpointReport;
import io.stave.Stats;
import io.stave.StoreHealth;
import io.stave.metrics.StaveMetrics;
import io.stave.server.backup.BackupException;
import io.stave.server.backup.Progress;
import io.stave.server.backup.Repository;
import io.stave.server.cluster.backup.BackupShares;
import io.stave.server.cluster.backup.ClusterBackup;
import io.stave.server.cluster.control.Admission;
import io.stave.server.cluster.control.Controller;
import io.stave.server.cluster.control.Placement;
import io.stave.server.cluster.control.Recovery;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.handoff.HandOffs;
import io.stave.server.cluster.handoff.Others;
import io.stave.server.cluster.machine.Machine;
import io.stave.server.cluster.members.Members;
import io.stave.server.cluster.members.Membership;
import io.stave.server.cluster.members.Rejoining;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.node.Run;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Question;
import io.stave.server.cluster.route.Router;
import io.stave.server.cluster.route.ShardFeed;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardService;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Identity;
import io.stave.server.cluster.wire.Listener;
import io.stave.server.cluster.wire.Network;
import io.stave.server.replica.Housekeeping;
import io.stave.server.replica.LoggedUpload;
import io.stave.server.replica.feed.PresentValues;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.MemberState;
import io.stave.server.service.Message;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.io.IOException;
import java.lang.System.Logger;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The service on several nodes that agree on each write: what was acknowledged is on the disks of a majority, and
 * survives the loss of the others. Any node takes any request, and passes on what others have to answer. All nodes hold
 * all data, until that is spread over {@linkplain Shards shards}.
 *
 * <p>Reads see every write that was acknowledged before, on any node; with {@link Consistency#ONE} they see what this
 * node has.
 */
public final class ReplicatedStore implements KeyValueService {

    /** The most that a node may have compared with others. */
    public static final int MOST_WEIGHT = Placement.MOST_WEIGHT;

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int WORKERS = 4;
    private static final long COLLECT_SECONDS = 600;

    private final Path root;
    private final PeerId self;
    private final Network network;
    private final Listener listener;
    private final Control control;
    private final Membership membership;
    private final ExecutorService workers = Executors.newFixedThreadPool(WORKERS, Network.threads("stave-worker"));
    private final Housekeeping housekeeping = new Housekeeping();

    private final NodeContext node;
    private final Shards shards;
    private final LocalShard home;
    private final Members members;
    private final Controller controller;
    private final Router router;
    private final ShardFeed feed;
    private final HandOffs handOffs;
    private final BackupShares backups;
    private final NodeStats stats;

    /** Whether there is data from before this node had to join again; for the thread that does the housekeeping. */
    private boolean hasOldData;

    /** Whether all was there that is to be here, at any time since the start. */
    private volatile boolean hasStarted;

    /**
     * Opens this node's part of a cluster, which {@link Founding} has prepared.
     *
     * @param data the server's data directory
     * @param quotas how many bytes of keys and values a namespace may have, where that is limited; those of the node
     *     that leads hold
     * @throws IOException if what it knows of its cluster cannot be read
     * @throws ServiceException if this node was removed from the cluster, or cannot listen
     */
    public static ReplicatedStore open(Path data, Map<Namespace, Long> quotas) throws IOException {
        return open(data, quotas, "");
    }

    /**
     * Likewise.
     *
     * @param region where the node is; empty if nobody has said
     */
    public static ReplicatedStore open(Path data, Map<Namespace, Long> quotas, String region) throws IOException {
        return open(data, Machine.of(data), quotas, region);
    }

    static ReplicatedStore open(Path data, Machine machine, Map<Namespace, Long> quotas, String region)
            throws IOException {
        Path root = NodeDirectory.of(data);
        NodeFile file = NodeFile.read(root);
        if (file == null) {
            throw new NoSuchFileException(root.toString(), null, "it belongs to no node of a cluster");
        }
        if (file.state().isOut()) {
            throw new ServiceException(
                    Reason.UNAVAILABLE, data + ": " + file.state().reason());
        }
        Authority authority = Authority.read(root);
        Run run = Run.begin(root);
        NodeFile node = Rejoining.check(root, file, authority, run);
        if (!node.self().equals(file.self())) {
            run = Run.begin(root);
        }
        return new ReplicatedStore(
                root,
                node,
                run,
                authority,
                authority.issue(node.self().getIp(), node.epoch()),
                machine,
                quotas,
                region);
    }

    private ReplicatedStore(
            Path root,
            NodeFile file,
            Run run,
            Authority authority,
            Identity identity,
            Machine machine,
            Map<Namespace, Long> quotas,
            String region)
            throws IOException {
        this.root = root;
        this.hasOldData = Rejoining.hasOldData(root);
        this.self = file.self();
        this.network = new Network(identity);
        this.listener = new Listener(network, self.getEndpoint());
        this.control = new Control(network);
        this.membership = new Membership(root, file, region, control, this::member, workers);
        this.node = NodeContext.of(root, workers, machine, quotas, region);
        this.node.epoch().set(file.epoch());
        listener.serveEngine();
        NodeManager.getInstance().addAddress(self.getEndpoint());
        try {
            this.shards = new Shards(root, self, node, network, membership::requireNotRemoved, listener::disconnect);
            this.home = shards.home();
            this.members = new Members(shards, control, membership, network, run);
            this.stats = new NodeStats(
                    () -> shards.allHere().map(LocalShard::replica).toList());
            this.router = new Router(shards);
            this.feed = new ShardFeed(shards, node);
            this.controller = new Controller(shards, members, membership, control);
            this.handOffs = new HandOffs(
                    self,
                    node,
                    shards,
                    Others.of(members, control),
                    router,
                    () -> membership.isMember() && !home.supervisor().isStopped());
            this.backups = new BackupShares(root, self.getEndpoint().toString(), shards, control);
            new Recovery(authority, network, membership, shards, members, control).serve();
            shards.serve(control);
            NodeDirectory.note(data(), self); // An earlier release has left none.
            new Admission(authority, control, this::member, membership, controller, shards).serve();
            listener.registerProcessor(new ShardService(home, shards::local, shards.messenger()));
            listener.registerProcessor(control);
            listen();
        } catch (RuntimeException e) {
            shutdown();
            throw e;
        }
        controller.start();
        lookAfterAll();
    }

    private void lookAfterAll() {
        housekeeping.repeat("looking after the replica of all nodes", 1, home::watch);
        housekeeping.repeat("looking after the shards", 1, shards::watch);
        housekeeping.repeat("sending writes that waited for a leader", 1, handOffs::watch);
        housekeeping.repeat("deleting the data of an earlier node here", 1, this::deleteOldData);
        housekeeping.repeat("tidying up long values", COLLECT_SECONDS, () -> {
            home.collect();
            shards.here().forEach(LocalShard::collect);
        });
    }

    private void deleteOldData() {
        if (hasOldData && membership.isMember() && shards.missing() == null) {
            Rejoining.end(root);
            hasOldData = false;
        }
    }

    /** Lets other nodes in, who may ask for all that is there by now. */
    private void listen() {
        try {
            boolean unused = listener.init(null);
        } catch (Exception e) { // Netty throws what the compiler does not know of
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "cannot listen on " + self.getEndpoint() + " for the other nodes: " + e.getMessage(),
                    e);
        }
    }

    @Override
    public CompletableFuture<@Nullable Value> get(Key key, Consistency consistency) {
        return consistency == Consistency.ONE ? handOffs.get(key) : router.get(key, consistency);
    }

    @Override
    public CompletableFuture<Outcome> execute(Transaction transaction, Consistency consistency) {
        // Nearly all go straight to the shards.
        boolean isPlain = transaction.onlyReads() || consistency != Consistency.ONE && handOffs.isIdle();
        return isPlain ? router.execute(transaction, consistency) : handOffs.execute(transaction, consistency);
    }

    @Override
    public CompletableFuture<Outcome> executeTogether(Transaction transaction, Consistency consistency) {
        // Redis clients choose a level for reads alone.
        boolean writes = consistency == Consistency.ONE && !transaction.onlyReads();
        return router.executeTogether(transaction, writes ? Consistency.QUORUM : consistency);
    }

    @Override
    public void serve(Procedure procedure) {
        node.procedures().serve(procedure);
    }

    @Override
    public CompletableFuture<List<byte[]>> call(List<Procedure.Call> calls) {
        return router.call(calls);
    }

    @Override
    public boolean runsScriptsInTransactions() {
        return node.forms().has(Forms.REDIS_TRANSACTIONS);
    }

    @Override
    public void locate(Key key, Value value) {
        router.locate(key, value);
    }

    @Override
    public CompletableFuture<List<byte[]>> survey(byte[] query) {
        return shards.messenger().survey(query);
    }

    @Override
    public void answerSurveys(UnaryOperator<byte[]> responder) {
        shards.messenger().answerSurveys(responder);
    }

    @Override
    public void publish(Message message) {
        shards.messenger().send(message);
    }

    @Override
    public void hear(Consumer<Message> listener) {
        shards.messenger().hear(listener);
    }

    @Override
    public int shard(Key key) {
        return router.number(key);
    }

    @Override
    public boolean isDivided() {
        return shards.map().isDivided();
    }

    @Override
    public List<ShardInfo> shardList() {
        return shards.list();
    }

    @Override
    public CompletableFuture<Page> list(
            Namespace namespace,
            byte[] prefix,
            byte @Nullable [] after,
            int limit,
            boolean values,
            Consistency consistency) {
        return router.list(namespace, prefix, after, limit, values, consistency);
    }

    @Override
    public CompletableFuture<ChangedKeys> changes(ChangedKeys.Query query) {
        return query.valueBytes() == 0
                ? feed.ask(query)
                : feed.ask(query).thenCompose(changed -> PresentValues.add(this, query, changed));
    }

    @Override
    public void listen(@Nullable BiConsumer<Transaction, Outcome> applied, @Nullable Consumer<Key> expired) {
        node.keys().listen(applied, expired, () -> List.copyOf(shards.allHere().toList()));
    }

    @Override
    public void endWaits() {
        feed.endWaits();
    }

    @Override
    public CompletableFuture<Long> count(Namespace namespace, Consistency consistency) {
        return router.sum(slots -> new Question.Count(slots, namespace), consistency);
    }

    @Override
    public CompletableFuture<List<Namespace>> namespaces() {
        return router.namespaces();
    }

    @Override
    public CompletableFuture<Long> clear(Namespace namespace) {
        return router.clear(namespace);
    }

    @Override
    public Download open(Value value) {
        return router.open(value);
    }

    @Override
    public Upload upload(Key key, Consistency consistency) {
        membership.requireNotRemoved();
        Member unused = home.supervisor().trusted();
        return new LoggedUpload(key, piece -> execute(piece, Consistency.QUORUM), last -> execute(last, consistency));
    }

    @Override
    public CompletableFuture<CheckpointReport> checkpoint() {
        return home.read(Consistency.QUORUM, replica -> {
            CheckpointReport report = shards.map().isDivided() ? null : replica.checkpoint(root.resolve("checkpoint"));
            if (report == null || !replica.slots().equals(Slots.ALL)) { // which may have changed meanwhile
                throw new ServiceException(
                        Reason.UNAVAILABLE,
                        "no node has all data of a cluster with several shards; 'stave backup create TARGET' stores it all");
            }
            return report;
        });
    }

    /**
     * Makes a backup of a cluster {@linkplain #isDivided with several shards}, of which the nodes store some each.
     *
     * @param server by what name backups know the cluster
     * @param keep how long it is kept; zero until somebody deletes it
     * @throws BackupException if that does not succeed; then there is none
     */
    public io.stave.server.backup.Upload.Result backUp(
            Repository repository, String server, Duration keep, Progress progress) {
        return new ClusterBackup(shards, members, control, repository, server, progress).run(data(), keep);
    }

    private Path data() {
        return Objects.requireNonNull(root.toAbsolutePath().getParent(), "it lies in the server's directory");
    }

    /** {@return where the node is that leads, as far as this one knows; null if none does} */
    public @Nullable String leader() {
        PeerId known = member().leader();
        return known == null ? null : known.toString();
    }

    public Member member() {
        return home.member();
    }

    public Shards shards() {
        return shards;
    }

    @Override
    public long now() {
        return members.now();
    }

    @Override
    public List<MemberState> members() {
        return members.list();
    }

    /**
     * Has all members compare what their disks return, as they do by themselves now and then; completes with how they
     * are when all that answer have done so, which takes a while with much data.
     */
    public CompletableFuture<List<MemberState>> compare() {
        return members.compare();
    }

    /** Says where this node serves clients, for the others to know; null where it does not. */
    public void announce(@Nullable String http, @Nullable String redis) {
        announce(http, redis, "", 1);
    }

    /**
     * Likewise.
     *
     * @param zone what may fail together with this node; empty if nobody has said
     * @param weight how much data it is to have and lead compared with others, 1 to {@link #MOST_WEIGHT}
     */
    public void announce(@Nullable String http, @Nullable String redis, String zone, int weight) {
        members.announce(http, redis, zone, weight);
    }

    public Network network() {
        return network;
    }

    /** What this node has taken that is not in the log. */
    HandOffStore handOffs() {
        return node.handOffs().store();
    }

    /** Whether it takes writes without a leader, for all nodes know what that means. */
    boolean takesHandOffs() {
        return node.handOffs().isKnown();
    }

    @Override
    public StoreHealth health() {
        StoreHealth health = home.supervisor().health();
        if (home.supervisor().isStopped() && !membership.isOut()) {
            return health; // It says why, and whether the node was still joining does not matter.
        }
        String problem = membership.problem();
        if (problem == null && !hasStarted) {
            problem = shards.missing();
            // Later on the others are no better, and somebody has to take requests.
            hasStarted = problem == null;
        }
        if (problem == null && health.writable()) { // also with a low disk, which a probe may ignore
            problem = home.trouble();
        }
        if (problem == null) {
            problem = members.stall();
        }
        return problem == null
                ? health
                : new StoreHealth(
                        health.live(),
                        health.recovered(),
                        false,
                        health.lastForceSucceeded(),
                        health.disk(),
                        List.of(problem));
    }

    @Override
    public Stats stats() {
        Stats all = stats.get();
        if (all == null) {
            throw new ServiceException(Reason.UNAVAILABLE, "the data of this node is being opened again");
        }
        return all;
    }

    @Override
    public int replicas(Consistency consistency) {
        int voting =
                shards.map().isDivided() ? Math.min(ShardMap.REPLICAS, members.voterCount()) : members.voterCount();
        if (consistency != Consistency.ALL) {
            return voting / 2 + 1;
        }
        return shards.map().isDivided() ? voting + controller.regions().others() : members.count();
    }

    @Override
    public CompletableFuture<Integer> replicas(int wanted, long millis) {
        return router.confirmed(wanted, millis);
    }

    @Override
    public long lag() {
        return shards.lag();
    }

    @Override
    public void bindTo(MeterRegistry into) {
        new StaveMetrics(stats::get, stats::health, "server").bindTo(into);
        new ClusterMetrics(shards, members).bindTo(into);
    }

    @Override
    public void close() {
        endWaits();
        home.resign(members::handOver, false);
        shards.here()
                .forEach(shard ->
                        shard.resign(() -> shard.member().handOver(PeerId.ANY_PEER, "it is being stopped"), false));
        node.procedures().close();
        node.keys().close();
        controller.close();
        members.close();
        housekeeping.close();
        try {
            housekeeping.awaitEnd();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        backups.close();
        handOffs.close();
        listener.shutdown();
        shards.close();
        shutdown();
    }

    private void shutdown() {
        boolean unused = NodeManager.getInstance().removeAddress(self.getEndpoint());
        housekeeping.close();
        workers.shutdown();
        network.close();
    }
}
