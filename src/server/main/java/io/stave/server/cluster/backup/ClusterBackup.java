package io.stave.server.cluster.backup;

import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import io.stave.server.backup.ShardUpload;
import io.stave.server.backup.ShardUpload.Stored;
import io.stave.server.cluster.backup.BackupProtocol.ShareRequest;
import io.stave.server.cluster.backup.BackupProtocol.ShareStatus;
import io.stave.server.cluster.backup.BackupProtocol.Step;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Slots;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Coordinates the backup of a sharded cluster. First, one node per shard copies its replica, including every write
 * acknowledged before the backup started; this takes seconds. If the copies cover each slot exactly once, the nodes
 * upload them and the coordinator records them as one backup.
 *
 * <p>If a shard splits or moves, or a node fails, all shards are copied again. Files that were already uploaded are
 * reused.
 */
public final class ClusterBackup {

    private static final int ATTEMPTS = 10;
    private static final long INITIAL_BACKOFF_MILLIS = 100;
    private static final long MIN_POLL_MILLIS = 20;
    private static final long MAX_POLL_MILLIS = 1_000;

    private final Shards shards;
    private final PeerMonitor members;
    private final ControlPlane control;
    private final Endpoint self;
    private final Repository repository;
    private final String server;
    private final ProgressCallback progress;

    /** The nodes that failed in an earlier attempt. */
    private final Set<Endpoint> failed = new HashSet<>();

    /**
     * Creates a coordinator.
     *
     * @param server the cluster's id in the repository
     */
    public ClusterBackup(
            Shards shards,
            PeerMonitor members,
            ControlPlane control,
            Repository repository,
            String server,
            ProgressCallback progress) {
        this.shards = shards;
        this.members = members;
        this.control = control;
        this.self = shards.home().context().self().getEndpoint();
        this.repository = repository;
        this.server = server;
        this.progress = progress;
    }

    /**
     * Runs the backup.
     *
     * @param data this server's data directory
     * @throws BackupException on failure
     */
    public NewBackup run(Path data, Duration keep) {
        Map<Integer, String> before = lastNodes();
        long pause = INITIAL_BACKOFF_MILLIS;
        for (int attempt = 1; ; attempt++) {
            try {
                return attempt(plan(before), data, keep);
            } catch (ServiceException | IOException e) {
                if (attempt == ATTEMPTS) {
                    throw new BackupException(
                            Reason.NO_CHECKPOINT,
                            "cannot copy the cluster's shards for the backup: " + e.getMessage(),
                            e);
                }
            }
            sleep(pause);
            pause *= 2;
        }
    }

    private static void sleep(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException("the backup was interrupted");
        }
    }

    private static ServiceException unavailable(String message) {
        return new ServiceException(ServiceException.Reason.UNAVAILABLE, message);
    }

    /** The node that uploaded each shard for the last backup. The target already has that node's files. */
    private Map<Integer, String> lastNodes() {
        Map<Integer, String> nodes = new HashMap<>();
        repository
                .last(server)
                .map(Backup::shards)
                .ifPresent(all -> all.forEach(shard -> nodes.put(shard.number(), shard.node())));
        return nodes;
    }

    /** Assigns each shard to a node. */
    private Map<Endpoint, List<Integer>> plan(Map<Integer, String> before) {
        Map<Endpoint, List<ShardState>> replicas = members.replicas();
        Map<Endpoint, List<Integer>> plan = new HashMap<>();
        for (Part part : shards.refresh().shards()) {
            Endpoint node = eligibleNodes(part.number(), replicas).stream()
                    .min(Comparator.comparing((Endpoint one) -> failed.contains(one))
                            .thenComparing(one -> !one.toString().equals(before.get(part.number())))
                            .thenComparingInt(
                                    one -> plan.getOrDefault(one, List.of()).size()))
                    .orElseThrow(
                            () -> unavailable("no node is known to have a complete replica of shard " + part.number()));
            plan.computeIfAbsent(node, one -> new ArrayList<>()).add(part.number());
        }
        return plan;
    }

    /** The nodes with a working replica that is a member of the shard's group. */
    private List<Endpoint> eligibleNodes(int number, Map<Endpoint, List<ShardState>> replicas) {
        if (number == GroupContext.HOME) {
            return List.of(self);
        }
        List<ShardState> all = replicas.values().stream()
                .flatMap(List::stream)
                .filter(replica -> replica.number() == number)
                .toList();
        ShardState leader = all.stream()
                .filter(ShardState::leads)
                .max(Comparator.comparingLong(ShardState::term))
                .orElse(null);
        return leader == null
                ? List.of()
                : all.stream()
                        .filter(replica -> !replica.stopped()
                                && replica.applied() > 0
                                && leader.members().contains(replica.name()))
                        .map(replica -> replica.name().getEndpoint())
                        .toList();
    }

    private NewBackup attempt(Map<Endpoint, List<Integer>> plan, Path data, Duration keep) throws IOException {
        Instant time = Instant.ofEpochMilli(members.now());
        String run = String.format("%016x", ThreadLocalRandom.current().nextLong());
        try {
            List<Slots> copied = awaitStep(Step.COPIED, run, plan).stream()
                    .flatMap(node -> node.slots().stream())
                    .toList();
            if (!coversAllSlots(copied)) {
                throw unavailable("a shard is being split");
            }
            List<Stored> stored = awaitStep(Step.STORED, run, plan).stream()
                    .map(ShareStatus::stored)
                    .toList();
            return ShardUpload.complete(repository, time, server, self.toString(), data, keep, stored);
        } finally {
            plan.keySet().forEach(node -> {
                var unused = ask(node, Step.ENDED, run, List.of());
            });
        }
    }

    private CompletableFuture<ShareStatus> ask(Endpoint node, Step step, String run, List<Integer> numbers) {
        return control.ask(
                node, BackupProtocol.BACKUP, new ShareRequest(run, step, numbers, server, repository.address()));
    }

    /** Polls all nodes until each has reached the step, and returns their last responses. */
    private Collection<ShareStatus> awaitStep(Step wanted, String run, Map<Endpoint, List<Integer>> plan) {
        Map<Endpoint, ShareStatus> responses = new HashMap<>();
        long pause = MIN_POLL_MILLIS;
        while (true) {
            Map<Endpoint, CompletableFuture<ShareStatus>> asked = new HashMap<>();
            plan.forEach((node, numbers) -> asked.put(node, ask(node, wanted, run, numbers)));
            asked.forEach((node, response) -> {
                ShareStatus report = awaitStatus(node, response);
                if (report != null) {
                    responses.put(node, report);
                }
            });
            if (wanted == Step.STORED) {
                progress.at(sum(responses, ShareStatus::done), sum(responses, ShareStatus::total));
            }
            if (responses.size() == plan.size()
                    && responses.values().stream()
                            .allMatch(response -> response.step().compareTo(wanted) >= 0)) {
                return responses.values();
            }
            sleep(pause);
            pause = Math.min(2 * pause, MAX_POLL_MILLIS);
        }
    }

    private static long sum(Map<Endpoint, ShareStatus> responses, ToLongFunction<ShareStatus> field) {
        return responses.values().stream().mapToLong(field).sum();
    }

    /** A node's response; null after a transient failure. */
    private @Nullable ShareStatus awaitStatus(Endpoint node, CompletableFuture<ShareStatus> asked) {
        ShareStatus response;
        try {
            response = asked.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException("the backup was interrupted");
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            boolean hasResponded = cause instanceof ServiceException refusal && refusal.getCause() == null;
            if (hasResponded || !members.replicas().containsKey(node)) {
                failed.add(node);
                throw unavailable(node + ": " + cause.getMessage());
            }
            return null;
        }
        if (response.step() != Step.FAILED) {
            return response;
        }
        String problem = node + ": " + response.problem();
        String reason = response.reason();
        if (!reason.isEmpty() && !reason.equals(Reason.NO_CHECKPOINT.name())) {
            throw new BackupException(
                    Stream.of(Reason.values())
                            .filter(known -> known.name().equals(reason))
                            .findFirst()
                            .orElse(Reason.NO_CHECKPOINT), // a later release may send an unknown reason
                    problem + "; in a cluster with several shards, each node uploads its shards to the target itself");
        }
        failed.add(node);
        throw unavailable(problem);
    }

    /** Whether the copies cover every slot exactly once. */
    static boolean coversAllSlots(List<Slots> copied) {
        int next = 0;
        for (Slots range :
                copied.stream().sorted(Comparator.comparingInt(Slots::from)).toList()) {
            if (range.from() != next) {
                return false;
            }
            next = range.to();
        }
        return next == Slots.COUNT;
    }
}
