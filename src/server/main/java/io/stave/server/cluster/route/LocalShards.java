package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.StaveException;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.GroupMembers;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.RaftLog;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.group.ReplicaStateMachine;
import io.stave.server.cluster.node.ShardDirectories;
import io.stave.server.cluster.route.ReplicaProtocol.ReplicaChange;
import io.stave.server.cluster.route.ReplicaProtocol.SnapshotRequest;
import io.stave.server.cluster.wire.ControlMessage.Done;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.replica.ReplicaState;
import io.stave.server.service.ChildShard;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Manages the replicas on this node: starts them, creates new ones after a split or at the controller's request, and
 * deletes them. A replica that fails to open is retried with exponential backoff.
 *
 * <p>Each replica has its own directory, which is created atomically and records its peer id. A new replica gets a new
 * id, so that it never votes in the name of an earlier one.
 */
public final class LocalShards implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The pause after every thousand keys while deleting data that was split off. */
    private static final int PAUSE_MILLIS = 20;

    private static final int SECONDS_BETWEEN_CLEANINGS = 10;

    /** A child replica created this long after the split may lack expired keys, which the parent eventually drops. */
    private static final long LATE_MILLIS = TimeUnit.MINUTES.toMillis(1);

    /** How many seconds such a replica waits to learn whether its group has a leader. */
    private static final int MAX_LEADER_CHECKS = 10;

    /** How long split-off data is kept for readers of chunked values. */
    private static final long SPLIT_RETENTION_NANOS = TimeUnit.MINUTES.toNanos(2);

    /** A replica that cannot be opened for this long is replaced, provided that enough others remain. */
    private static final long OPEN_TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(10);

    /**
     * A replica that is on disk but not open.
     *
     * @param since when it was found or created, in {@link System#nanoTime}
     * @param problem why it cannot be opened; empty before the first attempt
     * @param isDamaged whether the failure is permanent
     * @param pause the delay before the next attempt, in milliseconds
     */
    private record Unopened(PeerId name, long since, String problem, boolean isDamaged, long pause) {

        Unopened(PeerId name) {
            this(name, System.nanoTime(), "", false, 0);
        }

        ShardState state(int number) {
            boolean isLost = isDamaged || (!problem.isEmpty() && System.nanoTime() - since > OPEN_TIMEOUT_NANOS);
            return ShardState.unopened(number, name, problem, isLost);
        }
    }

    private final ShardDirectories directories;
    private final NodeContext node;
    private final PeerNetwork network;
    private final Runnable check;
    private final Runnable disconnect;
    private final IntPredicate isLed;
    private final LocalShard home;
    private final ConcurrentMap<Integer, LocalShard> open = new ConcurrentHashMap<>();
    private final ConcurrentMap<Integer, Unopened> waiting = new ConcurrentHashMap<>();
    private final ConcurrentMap<Integer, Long> splitAt = new ConcurrentHashMap<>();

    // Confined to the lifecycle thread.

    /** How often each child group has been checked for a leader. */
    private final Map<Integer, Integer> leaderChecks = new HashMap<>();

    /** The parents for which a retry of child creation is scheduled. */
    private final Set<Integer> waitingParents = new HashSet<>();

    /** The lifecycle thread, which serializes the starting and stopping of replicas. */
    private final ExecutorService thread = Executors.newSingleThreadExecutor(PeerNetwork.threads("stave-shards"));

    private int ticks;
    private volatile boolean cleaning;
    private volatile boolean closed;

    /**
     * Starts the home group.
     *
     * @param root the node's cluster directory
     * @param check throws if this node must not serve requests
     * @param disconnect closes the inbound peer connections
     * @param isLed whether peers have reported a leader for a group
     */
    LocalShards(
            Path root,
            PeerId self,
            NodeContext node,
            PeerNetwork network,
            Runnable check,
            Runnable disconnect,
            IntPredicate isLed) {
        this.directories = new ShardDirectories(root);
        this.node = node;
        this.network = network;
        this.check = check;
        this.disconnect = disconnect;
        this.isLed = isLed;
        this.home = open(GroupContext.of(GroupContext.HOME, root, self, node, () -> onSplit(GroupContext.HOME)));
        directories.find().forEach((number, name) -> waiting.put(number, new Unopened(name)));
    }

    private LocalShard open(GroupContext context) {
        return new LocalShard(
                context,
                ShardClient.over(network, context.number()),
                (group, log, listener, takesPart) -> RaftMember.start(group, network, log, listener, takesPart),
                check,
                disconnect);
    }

    /** Starts the shard replicas in the background. */
    void startAll() {
        thread.execute(() -> {
            onSplit(GroupContext.HOME);
            waiting.forEach(this::start);
        });
    }

    LocalShard home() {
        return home;
    }

    /** The open replica of a shard; null if there is none. */
    @Nullable
    LocalShard get(int number) {
        return open.get(number);
    }

    /** The open replicas, excluding the home group's. */
    Collection<LocalShard> all() {
        return open.values();
    }

    /** Why some replica cannot be opened; null if none has failed to. */
    @Nullable
    String problem() {
        return waiting.values().stream()
                .map(Unopened::problem)
                .filter(problem -> !problem.isEmpty())
                .findFirst()
                .orElse(null);
    }

    private @Nullable LocalShard start(int number, Unopened replica) {
        if (closed || !replica.equals(waiting.get(number))) {
            return null; // It has been deleted.
        }
        try {
            LocalShard started = open(context(number, directories.of(number), replica.name));
            open.put(number, started);
            waiting.remove(number);
            if (!replica.problem.isEmpty()) {
                LOG.log(Level.INFO, "this node's replica of shard " + number + " is now open");
            }
            onSplit(number);
            return started;
        } catch (RuntimeException | OutOfMemoryError e) {
            boolean isDamaged = e instanceof ServiceException known && known.reason() == Reason.DAMAGED;
            long pause = Math.max(
                    MemberSupervisor.MIN_BACKOFF_MILLIS,
                    Math.min(2 * replica.pause, MemberSupervisor.MAX_BACKOFF_MILLIS));
            String problem = "this node's replica of shard " + number + " cannot be opened"
                    + (isDamaged ? ": " : " and will be retried: ") + e.getMessage();
            if (replica.problem.isEmpty()) {
                LOG.log(Level.ERROR, problem);
            }
            Unopened next = new Unopened(replica.name, replica.since, problem, isDamaged, pause);
            waiting.put(number, next);
            if (!isDamaged) {
                after(pause, () -> start(number, next));
            }
            return null;
        }
    }

    private void after(long millis, Runnable task) {
        CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS, Runnable::run)
                .execute(() -> {
                    if (!closed) {
                        thread.execute(task);
                    }
                });
    }

    private GroupContext context(int number, Path root, PeerId name) {
        return GroupContext.of(number, root, name, node, () -> onSplit(number));
    }

    /** Schedules the creation of the replicas for a local shard's children. */
    private void onSplit(int parent) {
        splitAt.put(parent, System.nanoTime());
        if (!closed) {
            thread.execute(() -> createChildren(parent));
        }
    }

    private void createChildren(int parent) {
        LocalShard from = parent == GroupContext.HOME ? home : open.get(parent);
        if (from != null) {
            try {
                from.member().replica().children().forEach(child -> createChild(from, child));
            } catch (ServiceException | OutOfMemoryError e) {
                retryLater(from); // Its store is being reopened, or memory is short.
            }
        }
    }

    private void createChild(LocalShard parent, ChildShard child) {
        int number = child.group();
        PeerId own = parent.context().self();
        GroupMembers members = GroupMembers.parse(child.members());
        if (members == null || !members.contains(own) || !directories.neverExisted(number)) {
            return;
        }
        boolean late = parent.member().replica().time() - child.time() > LATE_MILLIS;
        boolean led = isLed.test(number);
        if (late && !led && leaderChecks.merge(number, 1, Integer::sum) < MAX_LEADER_CHECKS) {
            retryLater(parent);
            return;
        }
        try {
            Path next = directories.stage(number, own);
            if (late && led) {
                new RaftLog(node.log().open(), number).deleteAll(); // Start empty; the leader sends a snapshot.
            } else {
                // Clients wait for these steps, so none may read the data.
                parent.member().files().linkTo(ReplicaStateMachine.data(next));
                ReplicaState.inherit(ReplicaStateMachine.data(next), child);
                RaftMember.bootstrapChild(context(number, next, own), members, child.index(), parent.context());
            }
            LocalShard made = commitAndStart(number, own, next);
            if (made != null && parent.member().isLeader()) {
                made.member().campaign();
            }
        } catch (IOException | ServiceException | StaveException e) {
            LOG.log(Level.ERROR, "shard " + number + " cannot be created yet: " + e.getMessage());
            retryLater(parent);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Schedules a single retry for all children of a parent. */
    private void retryLater(LocalShard parent) {
        int number = parent.context().number();
        if (waitingParents.add(number)) {
            after(TimeUnit.SECONDS.toMillis(1), () -> {
                waitingParents.remove(number);
                createChildren(number);
            });
        }
    }

    /** Moves a staged replica into place and starts it. */
    private @Nullable LocalShard commitAndStart(int number, PeerId name, Path made) throws IOException {
        directories.commit(number, made);
        Unopened replica = new Unopened(name);
        waiting.put(number, replica);
        return start(number, replica);
    }

    /** Called once per second. */
    void tick(boolean isSplit) {
        open.values().forEach(LocalShard::tick);
        if (isSplit && ticks++ % SECONDS_BETWEEN_CLEANINGS == 0 && !cleaning) {
            cleaning = true;
            Thread cleaner = PeerNetwork.threads("stave-clean").newThread(this::clean);
            cleaner.start();
        }
    }

    /** Deletes split-off data once it is no longer needed. */
    private void clean() {
        try {
            open.values().forEach(this::clean);
            clean(home);
        } finally {
            cleaning = false;
        }
    }

    private void clean(LocalShard shard) {
        long since = splitAt.getOrDefault(shard.context().number(), 0L);
        if (System.nanoTime() - since > SPLIT_RETENTION_NANOS) {
            try {
                shard.deleteForeign(LocalShards::pause);
                shard.member().files().saveCleanup();
            } catch (IOException e) {
                // The replica was deleted, or the disk is full. The next round tries again.
            } catch (ServiceException | StaveException e) {
                // The store is being reopened, or the server is stopping.
            }
        }
    }

    private static void pause() {
        try {
            Thread.sleep(PAUSE_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** The state of every replica here, for this node's report. */
    List<ShardState> states() {
        List<ShardState> states = new ArrayList<>();
        waiting.forEach((number, replica) -> states.add(replica.state(number)));
        open.values().forEach(shard -> states.add(ShardState.of(shard)));
        return states;
    }

    /** Registers the handlers of {@link ReplicaProtocol}. */
    void serve(ControlPlane control) {
        control.serve(ReplicaProtocol.HOST, request -> submit(() -> host(request.shard(), request.replica())));
        control.serve(ReplicaProtocol.DROP, request -> submit(() -> drop(request.shard(), request.replica())));
        control.serve(ReplicaProtocol.ADD, request -> onLeader(request, member -> add(member, request)));
        control.serve(ReplicaProtocol.REMOVE, request -> onLeader(request, member -> member.remove(request.replica())));
        control.serve(ReplicaProtocol.LEAD, request -> submit(() -> handOver(request)));
        control.serve(
                ReplicaProtocol.PREPARE_SPLIT,
                request -> CompletableFuture.supplyAsync(() -> prepareSplit(request.shard()), node.workers()));
        control.serve(
                ReplicaProtocol.SNAPSHOT,
                request -> CompletableFuture.supplyAsync(() -> offerSnapshot(request), node.workers()));
    }

    private Done offerSnapshot(SnapshotRequest request) {
        LocalShard shard = request.group() == GroupContext.HOME ? home : open.get(request.group());
        return new Done(shard != null && shard.offerSnapshotAfter(request.after()));
    }

    private Done prepareSplit(int number) {
        LocalShard shard = number == GroupContext.HOME ? home : open.get(number);
        return new Done(shard == null || shard.member().replica().prepareCheckpoint());
    }

    /** Connects first: without a connection, JRaft would only retry after several seconds. */
    private CompletableFuture<@Nullable Void> add(RaftMember leader, ReplicaChange request) {
        PeerId replica = request.replica();
        return network.link(replica.getEndpoint())
                .ready()
                .thenComposeAsync(
                        connected -> request.learner() ? leader.addLearner(replica) : leader.add(replica),
                        node.workers());
    }

    private void handOver(ReplicaChange request) {
        LocalShard shard = open.get(request.shard());
        if (shard != null) {
            shard.resign(
                    () -> shard.member().transferLeadership(request.replica(), "leaders are being rebalanced"), true);
        }
    }

    private interface Change {
        void make() throws IOException;
    }

    private CompletableFuture<Empty> submit(Change change) {
        CompletableFuture<Empty> done = new CompletableFuture<>();
        thread.execute(() -> {
            try {
                change.make();
                done.complete(new Empty());
            } catch (IOException e) {
                done.completeExceptionally(new UncheckedIOException(e));
            } catch (RuntimeException e) {
                done.completeExceptionally(e);
            }
        });
        return done;
    }

    private CompletableFuture<Done> onLeader(
            ReplicaChange request, Function<RaftMember, CompletableFuture<@Nullable Void>> change) {
        LocalShard shard = open.get(request.shard());
        return shard == null || !shard.member().isLeader()
                ? CompletableFuture.completedFuture(new Done(false))
                : change.apply(shard.member())
                        .thenApply(done -> new Done(true))
                        // The controller checks again later: a new replica has to receive all data first.
                        .completeOnTimeout(new Done(false), 1, TimeUnit.SECONDS);
    }

    /** Creates an empty replica, which is then added to its group. */
    private void host(int number, PeerId name) throws IOException {
        if (!open.containsKey(number)) {
            delete(number); // Any existing replica has failed to open.
            LocalShard unused = commitAndStart(number, name, directories.stage(number, name));
        }
    }

    /** Deletes a replica that has been removed from its group. */
    private void drop(int number, PeerId name) throws IOException {
        LocalShard shard = open.get(number);
        Unopened closed = waiting.get(number);
        if (shard != null && shard.context().self().equals(name) && !isNeeded(shard)) {
            open.remove(number);
            shard.close();
            delete(number);
        } else if (closed != null && closed.name.equals(name)) {
            delete(number);
        }
    }

    /** Whether a leader still relies on this replica, in which case a request to drop it is stale. */
    private static boolean isNeeded(LocalShard shard) {
        return shard.isMember()
                && shard.member().hasLeader()
                && !shard.supervisor().isStopped();
    }

    private void delete(int number) throws IOException {
        waiting.remove(number);
        directories.delete(number);
        new RaftLog(node.log().open(), number).deleteAll();
    }

    @Override
    public void close() {
        closed = true;
        thread.shutdown();
        try {
            boolean unused = thread.awaitTermination(10, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        open.values().forEach(LocalShard::close);
        home.close();
        node.log().close();
    }
}
