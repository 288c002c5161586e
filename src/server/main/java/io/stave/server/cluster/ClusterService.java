package io.stave.server.cluster;

import com.alipay.sofa.jraft.entity.PeerId;
import io.micrometer.core.instrument.MeterRegistry;
import io.stave.BackupException;
import io.stave.CheckpointReport;
import io.stave.Compression;
import io.stave.Stats;
import io.stave.StoreHealth;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import io.stave.metrics.StaveMetrics;
import io.stave.server.cluster.backup.BackupParticipant;
import io.stave.server.cluster.backup.ClusterBackup;
import io.stave.server.cluster.control.Controller;
import io.stave.server.cluster.control.MembershipService;
import io.stave.server.cluster.control.Placement;
import io.stave.server.cluster.control.QuorumRecovery;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.handoff.HandOffPeers;
import io.stave.server.cluster.handoff.HandOffService;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.members.LocalMembership;
import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.cluster.members.Rejoin;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.node.StartHistory;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Router;
import io.stave.server.cluster.route.ShardFeed;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardQuery;
import io.stave.server.cluster.route.ShardService;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.NodeIdentity;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.PeerServer;
import io.stave.server.replica.Housekeeping;
import io.stave.server.replica.QuotaShares;
import io.stave.server.replica.ReplicatedUpload;
import io.stave.server.replica.feed.CurrentValueLoader;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.MemberState;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.PubSubMessage;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.io.IOException;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The clustered implementation of {@link KeyValueService}. Writes are replicated with Raft: an acknowledged write is on
 * the disks of a quorum and survives the loss of the other nodes. Any node accepts any request and forwards it if
 * necessary. Every node holds all data until the cluster is split into {@linkplain Shards shards}.
 *
 * <p>Reads are linearizable, except at {@code Consistency#ONE}, where they return this node's possibly stale data.
 */
public final class ClusterService implements KeyValueService {

    /** The maximum placement weight of a node. */
    public static final int MAX_WEIGHT = Placement.MAX_WEIGHT;

    private static final int WORKERS = 4;
    private static final long COLLECT_SECONDS = 600;

    private final Path root;
    private final PeerId self;
    private final PeerNetwork network;
    private final PeerServer listener;
    private final ControlPlane control;
    private final LocalMembership membership;
    private final ExecutorService workers = Executors.newFixedThreadPool(WORKERS, PeerNetwork.threads("stave-worker"));
    private final Housekeeping housekeeping = new Housekeeping();

    private final NodeContext node;
    private final Shards shards;
    private final LocalShard home;
    private final PeerMonitor members;
    private final Controller controller;
    private final Router router;
    private final ShardFeed feed;
    private final HandOffService handOffs;
    private final BackupParticipant backups;
    private final NodeStats stats;
    private final QuotaExchange quotaExchange;

    /** Whether data from before a rejoin is still on disk. Confined to the housekeeping thread. */
    private boolean hasOldData;

    /** Whether this node has had all its assigned replicas at some point since it started. */
    private volatile boolean hasStarted;

    /**
     * Starts a node whose directory {@link ClusterBootstrap} has prepared.
     *
     * @param data the server's data directory
     * @param quotas the maximum bytes of keys and values, for each namespace that has a limit; the leader's quotas
     *     apply
     * @throws IOException if the node's cluster state cannot be read
     * @throws ServiceException if this node was removed from the cluster, or cannot listen
     */
    public static ClusterService open(Path data, Map<Namespace, Long> quotas) throws IOException {
        return open(data, quotas, "", null);
    }

    /**
     * Starts a node in a region.
     *
     * @param region empty if not set
     * @param compression how merges store values once every node supports it; null to keep the data as it is
     */
    public static ClusterService open(
            Path data, Map<Namespace, Long> quotas, String region, @Nullable Compression compression)
            throws IOException {
        return open(data, NodeHost.of(data), quotas, region, compression);
    }

    static ClusterService open(Path data, NodeHost machine, Map<Namespace, Long> quotas, String region)
            throws IOException {
        return open(data, machine, quotas, region, null);
    }

    /** Starts a node on the given host. */
    public static ClusterService open(
            Path data, NodeHost machine, Map<Namespace, Long> quotas, String region, @Nullable Compression compression)
            throws IOException {
        UnsafeAccess.require();
        Path root = NodeDirectory.of(data);
        NodeFile file = NodeFile.read(root);
        if (file == null) {
            throw new NoSuchFileException(root.toString(), null, "not the directory of a cluster node");
        }
        if (file.state().isOut()) {
            throw new ServiceException(
                    Reason.UNAVAILABLE, data + ": " + file.state().reason());
        }
        CertificateAuthority authority = CertificateAuthority.read(root);
        StartHistory run = StartHistory.recordStart(root);
        NodeFile node = Rejoin.check(root, file, authority, run);
        if (!node.self().equals(file.self())) {
            run = StartHistory.recordStart(root);
        }
        return new ClusterService(
                root,
                node,
                run,
                authority,
                authority.issue(node.self().getIp(), node.epoch()),
                machine,
                quotas,
                region,
                compression);
    }

    private ClusterService(
            Path root,
            NodeFile file,
            StartHistory run,
            CertificateAuthority authority,
            NodeIdentity identity,
            NodeHost machine,
            Map<Namespace, Long> quotas,
            String region,
            @Nullable Compression compression)
            throws IOException {
        this.root = root;
        this.hasOldData = Rejoin.hasOldData(root);
        this.self = file.self();
        this.network = new PeerNetwork(identity);
        this.listener = new PeerServer(network, self.getEndpoint());
        this.control = new ControlPlane(network);
        this.membership = new LocalMembership(root, file, region, control, this::member, workers);
        this.node = NodeContext.of(root, workers, machine, quotas, region, compression);
        this.node.epoch().set(file.epoch());
        listener.serveRaft();
        PeerServer.announce(self.getEndpoint());
        try {
            this.shards = new Shards(root, self, node, network, membership::requireNotRemoved, listener::disconnect);
            this.home = shards.home();
            this.members = new PeerMonitor(shards, control, membership, network, run);
            this.stats = new NodeStats(
                    () -> shards.allLocal().map(LocalShard::replica).toList());
            this.router = new Router(shards);
            this.feed = new ShardFeed(shards, node);
            this.controller = new Controller(shards, members, membership, control);
            this.handOffs = new HandOffService(
                    self,
                    node,
                    shards,
                    HandOffPeers.of(members, control),
                    router,
                    () -> membership.isMember() && !home.supervisor().isStopped());
            this.backups = new BackupParticipant(root, self.getEndpoint().toString(), shards, control);
            this.quotaExchange = new QuotaExchange(node.quotaShares(), control, this::quotaReports);
            control.serve(QuotaExchange.USAGE, request -> CompletableFuture.completedFuture(quotaExchange.usage()));
            new QuorumRecovery(authority, network, membership, shards, members, control).serve();
            shards.serve(control);
            NodeDirectory.writeMarker(data(), self); // Earlier releases wrote no marker.
            new MembershipService(authority, control, this::member, membership, controller, shards).serve();
            listener.serveBytes(new ShardService(home, shards::local, shards.messenger())::reply);
            listener.registerProcessor(control);
            listen();
        } catch (RuntimeException e) {
            shutdown();
            throw e;
        }
        controller.start();
        scheduleHousekeeping();
    }

    private void scheduleHousekeeping() {
        housekeeping.repeat("maintaining the home replica", 1, home::tick);
        housekeeping.repeat("maintaining the shards", 1, shards::tick);
        housekeeping.repeat("delivering hand-offs", 1, handOffs::tick);
        housekeeping.repeat(
                "exchanging quota usage", 1, () -> quotaExchange.tick(isSharded() ? members.responding() : List.of()));
        housekeeping.repeat("deleting the data from before the rejoin", 1, this::deleteOldData);
        housekeeping.repeat("collecting unused chunks", COLLECT_SECONDS, () -> {
            home.collectChunks();
            shards.here().forEach(LocalShard::collectChunks);
        });
    }

    private List<QuotaShares.Report> quotaReports() {
        return shards.allLocal()
                .filter(LocalShard::leads)
                .flatMap(shard -> Stream.ofNullable(shard.replica().quotaReport()))
                .toList();
    }

    private void deleteOldData() {
        if (hasOldData && membership.isMember() && shards.notReadyReason() == null) {
            Rejoin.deleteOldData(root);
            hasOldData = false;
        }
    }

    /** Starts accepting peer connections. All request handlers must be registered by now. */
    private void listen() {
        try {
            boolean unused = listener.init(null);
        } catch (Exception e) { // Netty throws undeclared checked exceptions
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "cannot listen on " + self.getEndpoint() + " for the other nodes: " + e.getMessage(),
                    e);
        }
    }

    @Override
    public CompletableFuture<@Nullable Value> get(NamespacedKey key, Consistency consistency) {
        return consistency == Consistency.ONE ? handOffs.get(key) : router.get(key, consistency);
    }

    @Override
    public CompletableFuture<Outcome> execute(ServiceTransaction transaction, Consistency consistency) {
        // The common case: hand-offs are not involved.
        boolean isPlain = transaction.onlyReads() || (consistency != Consistency.ONE && handOffs.isIdle());
        return isPlain ? router.execute(transaction, consistency) : handOffs.execute(transaction, consistency);
    }

    @Override
    public CompletableFuture<Outcome> executeTogether(ServiceTransaction transaction, Consistency consistency) {
        // For Redis clients, the consistency level applies only to reads.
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
        return node.featureVersions().has(FeatureVersions.REDIS_TRANSACTIONS);
    }

    @Override
    public void locate(NamespacedKey key, Value value) {
        router.locate(key, value);
    }

    @Override
    public CompletableFuture<List<byte[]>> survey(byte[] query) {
        return shards.messenger().survey(query);
    }

    @Override
    public void setSurveyResponder(UnaryOperator<byte[]> responder) {
        shards.messenger().setSurveyResponder(responder);
    }

    @Override
    public void publish(PubSubMessage message) {
        shards.messenger().send(message);
    }

    @Override
    public void setMessageListener(Consumer<PubSubMessage> listener) {
        shards.messenger().setListener(listener);
    }

    @Override
    public int shard(NamespacedKey key) {
        return router.shardNumber(key);
    }

    @Override
    public boolean isSharded() {
        return shards.map().isSharded();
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
                : feed.ask(query).thenCompose(changed -> CurrentValueLoader.add(this, query, changed));
    }

    @Override
    public void listen(
            @Nullable BiConsumer<ServiceTransaction, Outcome> applied, @Nullable Consumer<NamespacedKey> expired) {
        node.keys().listen(applied, expired, () -> List.copyOf(shards.allLocal().toList()));
    }

    @Override
    public void endWaits() {
        feed.endWaits();
    }

    @Override
    public CompletableFuture<Long> count(Namespace namespace, Consistency consistency) {
        return router.sum(slots -> new ShardQuery.Count(slots, namespace), consistency);
    }

    @Override
    public CompletableFuture<Long> estimateCount(Namespace namespace) {
        return router.sum(slots -> new ShardQuery.Estimate(slots, namespace), Consistency.ONE);
    }

    @Override
    public CompletableFuture<List<Namespace>> namespaces() {
        return router.namespaces();
    }

    @Override
    public CompletableFuture<Boolean> clear(Namespace namespace) {
        return router.clear(namespace);
    }

    @Override
    public Download open(Value value) {
        return router.open(value);
    }

    @Override
    public Upload upload(NamespacedKey key, Consistency consistency) {
        membership.requireNotRemoved();
        RaftMember unused = home.supervisor().trusted();
        return new ReplicatedUpload(
                key, piece -> execute(piece, Consistency.QUORUM), last -> execute(last, consistency));
    }

    @Override
    public void recheck(String file) {
        home.member().replica().recheck(file);
    }

    @Override
    public CompletableFuture<CheckpointReport> checkpoint() {
        return home.read(Consistency.QUORUM, replica -> {
            CheckpointReport report = shards.map().isSharded() ? null : replica.checkpoint(root.resolve("checkpoint"));
            if (report == null || !replica.slots().equals(Slots.ALL)) { // a split may have happened meanwhile
                throw new ServiceException(
                        Reason.UNAVAILABLE,
                        "no node has all data of a cluster with several shards; use 'stave backup create TARGET'");
            }
            return report;
        });
    }

    /**
     * Backs up a {@linkplain #isSharded sharded} cluster. Each node uploads some of the shards.
     *
     * @param server the cluster's id in the repository
     * @param keep the retention period; zero to keep the backup until it is deleted
     * @throws BackupException on failure, which leaves no backup
     */
    public NewBackup backUp(Repository repository, String server, Duration keep, ProgressCallback progress) {
        return new ClusterBackup(shards, members, control, repository, server, progress).run(data(), keep);
    }

    private Path data() {
        return Objects.requireNonNull(root.toAbsolutePath().getParent(), "the cluster directory has no parent");
    }

    /** {@return the id of the home group's leader as far as this node knows, or null if there is none} */
    public @Nullable String leader() {
        PeerId known = member().leader();
        return known == null ? null : known.toString();
    }

    public RaftMember member() {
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
     * Triggers the replica comparison that otherwise runs periodically. Completes with the members' states once all
     * responding members have finished, which takes a while on large data.
     */
    public CompletableFuture<List<MemberState>> compare() {
        return members.compare();
    }

    /** Advertises this node's client addresses to its peers; null for a protocol that it does not serve. */
    public void announce(@Nullable String http, @Nullable String redis) {
        announce(http, redis, "", 1);
    }

    /**
     * Advertises this node's client addresses and placement attributes.
     *
     * @param zone the node's failure domain; empty if not set
     * @param weight its relative share of replicas and leaders, from 1 to {@link #MAX_WEIGHT}
     */
    public void announce(@Nullable String http, @Nullable String redis, String zone, int weight) {
        members.announce(http, redis, zone, weight);
    }

    public PeerNetwork network() {
        return network;
    }

    HandOffStore handOffs() {
        return node.handOffs().store();
    }

    /** Whether this node accepts hand-offs, which requires that all nodes support them. */
    boolean acceptsHandOffs() {
        return node.handOffs().isSupported();
    }

    @Override
    public StoreHealth health() {
        StoreHealth health = home.supervisor().health();
        if (home.supervisor().isStopped() && !membership.isOut()) {
            return health; // It has the reason, which matters more than whether the node was still joining.
        }
        String problem = membership.problem();
        if (problem == null && !hasStarted) {
            problem = shards.notReadyReason();
            // Only checked at startup: later the peers are no better off, and some node must serve requests.
            hasStarted = problem == null;
        }
        if (problem == null && health.writable()) { // even when disk space is low, which a probe may ignore
            problem = home.leaderProblem();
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
                        List.of(problem),
                        health.scrubAge());
    }

    @Override
    public Stats stats() {
        Stats all = stats.get();
        if (all == null) {
            throw new ServiceException(Reason.UNAVAILABLE, "the data of this node is being reopened");
        }
        return all;
    }

    @Override
    public int replicas(Consistency consistency) {
        int voting =
                shards.map().isSharded() ? Math.min(ShardMap.REPLICAS, members.voterCount()) : members.voterCount();
        if (consistency != Consistency.ALL) {
            return voting / 2 + 1;
        }
        return shards.map().isSharded() ? voting + controller.regions().secondaryCount() : members.count();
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
        home.resign(members::transferLeadership, false);
        shards.here()
                .forEach(shard -> shard.resign(
                        () -> shard.member().transferLeadership(PeerId.ANY_PEER, "it is being stopped"), false));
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
        PeerServer.withdraw(self.getEndpoint());
        housekeeping.close();
        workers.shutdown();
        network.close();
    }
}
