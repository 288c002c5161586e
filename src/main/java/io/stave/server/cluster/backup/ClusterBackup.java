package io.stave.server.cluster.backup;

import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.backup.Backup;
import io.stave.server.backup.BackupException;
import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.Progress;
import io.stave.server.backup.Repository;
import io.stave.server.backup.ShardUpload;
import io.stave.server.backup.ShardUpload.Stored;
import io.stave.server.backup.Upload;
import io.stave.server.cluster.backup.BackupProtocol.ShareRequest;
import io.stave.server.cluster.backup.BackupProtocol.ShareStatus;
import io.stave.server.cluster.backup.BackupProtocol.Step;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.Members;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.Control;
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
 * Makes a backup of a cluster with several shards. First each shard is copied by a node that has a replica of it, with
 * all that was acknowledged before the backup began; that takes seconds. If together the copies have each slot once,
 * each node stores its own, and this one lists them all as one backup.
 *
 * <p>A shard that is divided or moves in between, and a node that fails, lead to new copies of all: what was stored by
 * then need not be stored again.
 */
public final class ClusterBackup {

    private static final int ATTEMPTS = 10;
    private static final long FIRST_PAUSE_MILLIS = 100;
    private static final long SHORTEST_LOOK_MILLIS = 20;
    private static final long LONGEST_LOOK_MILLIS = 1_000;

    private final Shards shards;
    private final Members members;
    private final Control control;
    private final Endpoint self;
    private final Repository repository;
    private final String server;
    private final Progress progress;

    /** Who did not do their share. */
    private final Set<Endpoint> failed = new HashSet<>();

    /**
     * Creates it.
     *
     * @param server which cluster this is, for backups
     */
    public ClusterBackup(
            Shards shards, Members members, Control control, Repository repository, String server, Progress progress) {
        this.shards = shards;
        this.members = members;
        this.control = control;
        this.self = shards.home().context().self().getEndpoint();
        this.repository = repository;
        this.server = server;
        this.progress = progress;
    }

    /**
     * Makes it.
     *
     * @param data the directory of this server
     * @throws BackupException if that does not succeed
     */
    public Upload.Result run(Path data, Duration keep) {
        Map<Integer, String> before = lastNodes();
        long pause = FIRST_PAUSE_MILLIS;
        for (int attempt = 1; ; attempt++) {
            try {
                return attempt(plan(before), data, keep);
            } catch (ServiceException | IOException e) {
                if (attempt == ATTEMPTS) {
                    throw new BackupException(
                            Reason.NO_CHECKPOINT, "the shards of the cluster cannot be copied: " + e.getMessage(), e);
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
            throw new CancellationException("the backup was broken off");
        }
    }

    private static ServiceException unavailable(String message) {
        return new ServiceException(ServiceException.Reason.UNAVAILABLE, message);
    }

    /** Who has stored which shard for the last backup: the target has its files already. */
    private Map<Integer, String> lastNodes() {
        Map<Integer, String> nodes = new HashMap<>();
        repository
                .last(server)
                .map(Backup::shards)
                .ifPresent(all -> all.forEach(shard -> nodes.put(shard.number(), shard.node())));
        return nodes;
    }

    /** Finds a node for each shard. */
    private Map<Endpoint, List<Integer>> plan(Map<Integer, String> before) {
        Map<Endpoint, List<ShardState>> replicas = members.replicas();
        Map<Endpoint, List<Integer>> plan = new HashMap<>();
        for (Part part : shards.refresh().shards()) {
            Endpoint node = able(part.number(), replicas).stream()
                    .min(Comparator.comparing((Endpoint one) -> failed.contains(one))
                            .thenComparing(one -> !one.toString().equals(before.get(part.number())))
                            .thenComparing(
                                    one -> plan.getOrDefault(one, List.of()).size()))
                    .orElseThrow(() -> unavailable("no node is known to have all of shard " + part.number()));
            plan.computeIfAbsent(node, one -> new ArrayList<>()).add(part.number());
        }
        return plan;
    }

    /** The nodes that have a replica to rely on. */
    private List<Endpoint> able(int number, Map<Endpoint, List<ShardState>> replicas) {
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

    private Upload.Result attempt(Map<Endpoint, List<Integer>> plan, Path data, Duration keep) throws IOException {
        Instant time = Instant.ofEpochMilli(members.now());
        String run = String.format("%016x", ThreadLocalRandom.current().nextLong());
        try {
            List<Slots> copied = reach(Step.COPIED, run, plan).stream()
                    .flatMap(node -> node.slots().stream())
                    .toList();
            if (!isWhole(copied)) {
                throw unavailable("a shard is being divided");
            }
            List<Stored> stored = reach(Step.STORED, run, plan).stream()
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

    /** Asks all nodes until each has come so far; returns their last answers. */
    private Collection<ShareStatus> reach(Step wanted, String run, Map<Endpoint, List<Integer>> plan) {
        Map<Endpoint, ShareStatus> answers = new HashMap<>();
        long pause = SHORTEST_LOOK_MILLIS;
        while (true) {
            Map<Endpoint, CompletableFuture<ShareStatus>> asked = new HashMap<>();
            plan.forEach((node, numbers) -> asked.put(node, ask(node, wanted, run, numbers)));
            asked.forEach((node, answer) -> {
                ShareStatus said = answer(node, answer);
                if (said != null) {
                    answers.put(node, said);
                }
            });
            if (wanted == Step.STORED) {
                progress.at(sum(answers, ShareStatus::done), sum(answers, ShareStatus::total));
            }
            if (answers.size() == plan.size()
                    && answers.values().stream()
                            .allMatch(answer -> answer.step().compareTo(wanted) >= 0)) {
                return answers.values();
            }
            sleep(pause);
            pause = Math.min(2 * pause, LONGEST_LOOK_MILLIS);
        }
    }

    private static long sum(Map<Endpoint, ShareStatus> answers, ToLongFunction<ShareStatus> field) {
        return answers.values().stream().mapToLong(field).sum();
    }

    /** What a node has said; null if it may still answer the next time. */
    private @Nullable ShareStatus answer(Endpoint node, CompletableFuture<ShareStatus> asked) {
        ShareStatus answer;
        try {
            answer = asked.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException("the backup was broken off");
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            boolean hasAnswered = cause instanceof ServiceException refusal && refusal.getCause() == null;
            if (hasAnswered || !members.replicas().containsKey(node)) {
                failed.add(node);
                throw unavailable(node + ": " + cause.getMessage());
            }
            return null;
        }
        if (answer.step() != Step.FAILED) {
            return answer;
        }
        String problem = node + ": " + answer.problem();
        String reason = answer.reason();
        if (!reason.isEmpty() && !reason.equals(Reason.NO_CHECKPOINT.name())) {
            throw new BackupException(
                    Stream.of(Reason.values())
                            .filter(known -> known.name().equals(reason))
                            .findFirst()
                            .orElse(Reason.NO_CHECKPOINT), // which a later release may say otherwise
                    problem + "; in a cluster with several shards, each node stores some of them there itself");
        }
        failed.add(node);
        throw unavailable(problem);
    }

    /** Whether the copies cover every slot exactly once. */
    static boolean isWhole(List<Slots> copied) {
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
