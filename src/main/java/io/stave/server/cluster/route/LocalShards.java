package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.StaveException;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.RaftLog;
import io.stave.server.cluster.group.ReplicaMachine;
import io.stave.server.cluster.node.ShardDirectories;
import io.stave.server.cluster.route.ReplicaProtocol.ReplicaChange;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.ControlMessage.Done;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.Network;
import io.stave.server.replica.ReplicaState;
import io.stave.server.service.Offspring;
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
 * The replicas of groups that are on this node: starts them, makes new ones when a group gives slots away or the node
 * that leads the cluster wants one here, and deletes them. One that cannot be opened is tried again at longer and
 * longer pauses.
 *
 * <p>A replica has a directory of its own, which is there whole or not at all. It says by what name the others in the
 * group know this node: each replica has another one, so that none votes for what an earlier one has agreed to.
 */
public final class LocalShards implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** While the data that a shard has given away is deleted, so many milliseconds pass after each thousand keys. */
    private static final int PAUSE_MILLIS = 20;

    private static final int SECONDS_BETWEEN_CLEANINGS = 10;

    /** A replica that is made so much later than its group may lack expired keys: parents drop them in the end. */
    private static final long LATE_MILLIS = TimeUnit.MINUTES.toMillis(1);

    /** For so many seconds such a replica waits to hear who leads the group. */
    private static final int LOOKS_FOR_LEADER = 10;

    /** What was given away stays for so long, for those who are reading a long value. */
    private static final long KEPT_NANOS = TimeUnit.MINUTES.toNanos(2);

    /**
     * If a replica cannot be opened for so long, the cluster makes another one, provided that the others are enough.
     */
    private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(10);

    /**
     * A replica that has data here and is not open.
     *
     * @param since when it was found or made, as {@link System#nanoTime} has it
     * @param problem why it cannot be opened; empty if nobody has tried yet
     * @param isDamaged whether it never can be
     * @param pause how many milliseconds after that the next try comes
     */
    private record Waiting(PeerId name, long since, String problem, boolean isDamaged, long pause) {

        Waiting(PeerId name) {
            this(name, System.nanoTime(), "", false, 0);
        }

        ShardState state(int number) {
            boolean isLost = isDamaged || !problem.isEmpty() && System.nanoTime() - since > PATIENCE_NANOS;
            return ShardState.unopened(number, name, problem, isLost);
        }
    }

    private final ShardDirectories directories;
    private final NodeContext node;
    private final Network network;
    private final Runnable check;
    private final Runnable disconnect;
    private final IntPredicate isLed;
    private final LocalShard home;
    private final ConcurrentMap<Integer, LocalShard> open = new ConcurrentHashMap<>();
    private final ConcurrentMap<Integer, Waiting> waiting = new ConcurrentHashMap<>();
    private final ConcurrentMap<Integer, Long> dividedAt = new ConcurrentHashMap<>();

    // For the thread that makes replicas.

    /** How often it was looked who leads a group. */
    private final Map<Integer, Integer> looks = new HashMap<>();

    /** The groups whose offspring is to be made in a second. */
    private final Set<Integer> waitingParents = new HashSet<>();

    /** Starts and ends replicas, one after the other. */
    private final ExecutorService thread = Executors.newSingleThreadExecutor(Network.threads("stave-shards"));

    private int watches;
    private volatile boolean cleaning;
    private volatile boolean closed;

    /**
     * Starts the group of all nodes.
     *
     * @param root the directory of this node's part of the cluster
     * @param check throws where this node must not answer anybody
     * @param disconnect ends the connections from other nodes
     * @param isLed whether other nodes have said that somebody leads a group
     */
    LocalShards(
            Path root,
            PeerId self,
            NodeContext node,
            Network network,
            Runnable check,
            Runnable disconnect,
            IntPredicate isLed) {
        this.directories = new ShardDirectories(root);
        this.node = node;
        this.network = network;
        this.check = check;
        this.disconnect = disconnect;
        this.isLed = isLed;
        this.home = open(GroupContext.of(GroupContext.HOME, root, self, node, () -> divided(GroupContext.HOME)));
        directories.find().forEach((number, name) -> waiting.put(number, new Waiting(name)));
    }

    private LocalShard open(GroupContext context) {
        return new LocalShard(
                context,
                ShardClient.over(network, context.number()),
                (group, log, listener, takesPart) -> Member.start(group, network, log, listener, takesPart),
                check,
                disconnect);
    }

    /** Starts the others in the background. */
    void startAll() {
        thread.execute(() -> {
            divided(GroupContext.HOME);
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

    /** All that are open, but for that of the group of all nodes. */
    Collection<LocalShard> all() {
        return open.values();
    }

    /** Why one of them cannot be opened; null if all are, or nobody has tried yet. */
    @Nullable
    String problem() {
        return waiting.values().stream()
                .map(Waiting::problem)
                .filter(problem -> !problem.isEmpty())
                .findFirst()
                .orElse(null);
    }

    private @Nullable LocalShard start(int number, Waiting replica) {
        if (closed || !replica.equals(waiting.get(number))) {
            return null; // It was given up.
        }
        try {
            LocalShard started = open(context(number, directories.of(number), replica.name));
            open.put(number, started);
            waiting.remove(number);
            if (!replica.problem.isEmpty()) {
                LOG.log(Level.INFO, "this node's replica of shard " + number + " is open by now");
            }
            divided(number);
            return started;
        } catch (RuntimeException | OutOfMemoryError e) {
            boolean isDamaged = e instanceof ServiceException known && known.reason() == Reason.DAMAGED;
            long pause = Math.max(
                    Supervisor.SHORTEST_PAUSE_MILLIS, Math.min(2 * replica.pause, Supervisor.LONGEST_PAUSE_MILLIS));
            String problem = "this node's replica of shard " + number + " cannot be opened"
                    + (isDamaged ? ": " : ", and is tried again by itself: ") + e.getMessage();
            if (replica.problem.isEmpty()) {
                LOG.log(Level.ERROR, problem);
            }
            Waiting next = new Waiting(replica.name, replica.since, problem, isDamaged, pause);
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
        return GroupContext.of(number, root, name, node, () -> divided(number));
    }

    /** Makes the replicas of groups that have got slots of one that is here. */
    private void divided(int parent) {
        dividedAt.put(parent, System.nanoTime());
        if (!closed) {
            thread.execute(() -> makeOffspring(parent));
        }
    }

    private void makeOffspring(int parent) {
        LocalShard from = parent == GroupContext.HOME ? home : open.get(parent);
        if (from != null) {
            try {
                from.member().replica().offspring().forEach(offspring -> make(from, offspring));
            } catch (ServiceException | OutOfMemoryError e) {
                again(from); // Its store is being opened again, or there is no memory now.
            }
        }
    }

    private void make(LocalShard parent, Offspring offspring) {
        int number = offspring.group();
        PeerId own = parent.context().self();
        Configuration members = new Configuration();
        boolean isKnown = members.parse(String.join(",", offspring.members()));
        if (!isKnown
                || !members.contains(own) && !members.getLearners().contains(own)
                || !directories.isUnknown(number)) {
            return;
        }
        boolean late = parent.member().replica().time() - offspring.time() > LATE_MILLIS;
        boolean led = isLed.test(number);
        if (late && !led && looks.merge(number, 1, Integer::sum) < LOOKS_FOR_LEADER) {
            again(parent);
            return;
        }
        try {
            Path next = directories.begin(number, own);
            if (late && led) {
                new RaftLog(node.log().open(), number).forget(); // The leader sends all data to who has none.
            } else {
                parent.member().files().copyTo(ReplicaMachine.data(next));
                ReplicaState.inherit(ReplicaMachine.data(next), offspring);
                Member.found(context(number, next, own), members, offspring.index());
            }
            LocalShard made = begin(number, own, next);
            if (made != null && parent.member().leads()) {
                made.member().lead();
            }
        } catch (IOException | ServiceException | StaveException e) {
            LOG.log(Level.ERROR, "shard " + number + " cannot be made yet: " + e.getMessage());
            again(parent);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Once for all offspring of a parent, each of which asks for it. */
    private void again(LocalShard parent) {
        int number = parent.context().number();
        if (waitingParents.add(number)) {
            after(TimeUnit.SECONDS.toMillis(1), () -> {
                waitingParents.remove(number);
                makeOffspring(number);
            });
        }
    }

    /** Puts a new replica in its place and starts it. */
    private @Nullable LocalShard begin(int number, PeerId name, Path made) throws IOException {
        directories.end(number, made);
        Waiting replica = new Waiting(name);
        waiting.put(number, replica);
        return start(number, replica);
    }

    /** To be called once a second. */
    void watch(boolean isDivided) {
        open.values().forEach(LocalShard::watch);
        if (isDivided && watches++ % SECONDS_BETWEEN_CLEANINGS == 0 && !cleaning) {
            cleaning = true;
            Thread cleaner = Network.threads("stave-clean").newThread(this::clean);
            cleaner.start();
        }
    }

    /** Deletes what groups have given away, when nobody may need it any more. */
    private void clean() {
        try {
            open.values().forEach(this::clean);
            clean(home);
        } finally {
            cleaning = false;
        }
    }

    private void clean(LocalShard shard) {
        long since = dividedAt.getOrDefault(shard.context().number(), 0L);
        if (System.nanoTime() - since > KEPT_NANOS) {
            try {
                shard.deleteForeign(LocalShards::pause);
            } catch (ServiceException | StaveException e) {
                // The store is being opened again, or the server is stopping.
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
    void serve(Control control) {
        control.serve(ReplicaProtocol.HOST, request -> later(() -> host(request.shard(), request.replica())));
        control.serve(ReplicaProtocol.DROP, request -> later(() -> drop(request.shard(), request.replica())));
        control.serve(ReplicaProtocol.ADD, request -> atMember(request, member -> add(member, request)));
        control.serve(ReplicaProtocol.REMOVE, request -> atMember(request, member -> member.remove(request.replica())));
        control.serve(ReplicaProtocol.LEAD, request -> later(() -> handOver(request)));
    }

    /** Connects first: without a connection, JRaft would only retry after several seconds. */
    private CompletableFuture<@Nullable Void> add(Member leader, ReplicaChange request) {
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
            shard.resign(() -> shard.member().handOver(request.replica(), "the leads are spread over the nodes"), true);
        }
    }

    private interface Change {
        void make() throws IOException;
    }

    private CompletableFuture<Empty> later(Change change) {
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

    private CompletableFuture<Done> atMember(
            ReplicaChange request, Function<Member, CompletableFuture<@Nullable Void>> change) {
        LocalShard shard = open.get(request.shard());
        return shard == null || !shard.member().leads()
                ? CompletableFuture.completedFuture(new Done(false))
                : change.apply(shard.member())
                        .thenApply(done -> new Done(true))
                        // The controller checks again later: a new replica has to receive all data first.
                        .completeOnTimeout(new Done(false), 1, TimeUnit.SECONDS);
    }

    /** Begins an empty replica, which is to be added to its group. */
    private void host(int number, PeerId name) throws IOException {
        if (!open.containsKey(number)) {
            giveUp(number); // What is there could not be opened.
            LocalShard unused = begin(number, name, directories.begin(number, name));
        }
    }

    /** Deletes a replica, which is in its group no more. */
    private void drop(int number, PeerId name) throws IOException {
        LocalShard shard = open.get(number);
        Waiting closed = waiting.get(number);
        if (shard != null && shard.context().self().equals(name) && !isNeeded(shard)) {
            open.remove(number);
            shard.close();
            giveUp(number);
        } else if (closed != null && closed.name.equals(name)) {
            giveUp(number);
        }
    }

    /** Whether a leader counts on a replica. Whoever says otherwise has old news. */
    private static boolean isNeeded(LocalShard shard) {
        return shard.isMember() && shard.member().isLed() && !shard.supervisor().isStopped();
    }

    private void giveUp(int number) throws IOException {
        waiting.remove(number);
        directories.giveUp(number);
        new RaftLog(node.log().open(), number).forget();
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
