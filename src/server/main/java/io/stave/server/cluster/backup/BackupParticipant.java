package io.stave.server.cluster.backup;

import io.stave.BackupException;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoredShard;
import io.stave.server.backup.Repositories;
import io.stave.server.backup.ShardUpload;
import io.stave.server.backup.ShardUpload.Stored;
import io.stave.server.cluster.backup.BackupProtocol.ShareRequest;
import io.stave.server.cluster.backup.BackupProtocol.ShareStatus;
import io.stave.server.cluster.backup.BackupProtocol.Step;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.replica.Replica;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A node's side of a sharded backup: copies its assigned replicas and uploads the copies. The coordinator,
 * {@link ClusterBackup} on any node, polls for progress. After ten minutes without a poll, this node abandons the
 * backup.
 */
public final class BackupParticipant implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Long, because the coordinator must list the whole target between two polls. */
    private static final long COORDINATOR_TIMEOUT_MILLIS = 600_000;

    private static final long CLOSE_TIMEOUT_MILLIS = 10_000;

    private final Path root;
    private final String node;
    private final Shards shards;
    private final ConcurrentMap<String, Share> shares = new ConcurrentHashMap<>();

    /**
     * Starts serving backup requests.
     *
     * @param root the node's cluster directory
     * @param node this node's peer address
     */
    public BackupParticipant(Path root, String node, Shards shards, ControlPlane control) {
        this.root = root.resolve("backup");
        this.node = node;
        this.shards = shards;
        try {
            Directories.delete(this.root); // left by a server that was killed
        } catch (IOException e) {
            LOG.log(Level.WARNING, "cannot delete the leftovers of earlier backups: " + e.getMessage());
        }
        control.serve(BackupProtocol.BACKUP, request -> CompletableFuture.completedFuture(handle(request)));
    }

    private ShareStatus handle(ShareRequest request) {
        Share share = request.step() == Step.COPIED
                ? shares.computeIfAbsent(request.run(), run -> begin(request))
                : shares.get(request.run());
        if (share == null) {
            return ShareStatus.failed("", "this node restarted during the backup");
        }
        return share.handle(request.step(), request.target());
    }

    private Share begin(ShareRequest request) {
        Share share = new Share(request.run(), request.server(), request.shards());
        share.thread.start();
        return share;
    }

    /** This node's part of one backup. */
    private final class Share {
        private final String run;
        private final String server;
        private final List<Integer> numbers;
        private final Thread thread = PeerNetwork.threads("stave-backup-share").newThread(this::run);
        private final Map<StoredShard, Path> copies = new HashMap<>();

        // Guarded by this.
        private Step step = Step.COPYING;
        private String target = "";
        private long lastRequest = System.nanoTime();
        private long requests;
        private boolean ended;
        private long done;
        private long total;
        private Stored stored = new Stored("", 0, 0);
        private @Nullable ShareStatus failure;

        Share(String run, String server, List<Integer> numbers) {
            this.run = run;
            this.server = server;
            this.numbers = numbers;
        }

        synchronized ShareStatus handle(Step wanted, String where) {
            lastRequest = System.nanoTime();
            requests++;
            if (wanted == Step.STORED) {
                target = where;
            }
            if (wanted == Step.ENDED) {
                ended = true;
                if (step == Step.STORING) {
                    thread.interrupt(); // at any other step, an interrupt could close a file of the store
                }
            }
            notifyAll();
            List<Slots> slots = step == Step.COPYING
                    ? List.of()
                    : copies.keySet().stream()
                            .map(shard -> new Slots(shard.from(), shard.to()))
                            .toList();
            return failure != null ? failure : new ShareStatus(step, done, total, stored, slots, "", "");
        }

        private synchronized void advanceTo(Step next) {
            checkNotAbandoned();
            step = next;
        }

        private synchronized void fail(ShareStatus why) {
            failure = why;
        }

        /** Waits for the next poll. */
        private synchronized void await() throws InterruptedException {
            long before = requests;
            while (requests == before) {
                checkNotAbandoned();
                wait(COORDINATOR_TIMEOUT_MILLIS);
            }
            checkNotAbandoned();
        }

        private synchronized void checkNotAbandoned() {
            if (ended || System.nanoTime() - lastRequest > TimeUnit.MILLISECONDS.toNanos(COORDINATOR_TIMEOUT_MILLIS)) {
                throw new CancellationException("the backup was ended or abandoned");
            }
        }

        private synchronized String target() {
            return target;
        }

        private synchronized void progress(long now, long all) {
            checkNotAbandoned();
            done = now;
            total = all;
        }

        private void run() {
            try {
                work();
            } catch (CancellationException | InterruptedException e) {
                // The normal way for a share to end.
            } catch (BackupException e) {
                fail(ShareStatus.failed(e.reason().name(), String.valueOf(e.getMessage())));
            } catch (IOException | RuntimeException e) {
                Throwable cause = ServiceException.cause(e);
                fail(ShareStatus.failed("", String.valueOf(cause.getMessage())));
            }
            boolean unused = Thread.interrupted();
            try {
                Directories.delete(root.resolve(run));
                while (true) {
                    await(); // stay around to report any failure to the coordinator
                }
            } catch (IOException e) {
                LOG.log(Level.WARNING, "cannot delete the temporary shard copies of a backup: " + e.getMessage());
            } catch (CancellationException | InterruptedException e) {
                // The coordinator has stopped polling.
            } finally {
                shares.remove(run);
            }
        }

        private void work() throws IOException, InterruptedException {
            for (int number : numbers) {
                checkNotAbandoned();
                Path copy = root.resolve(run).resolve(Integer.toString(number));
                copies.put(copy(number, copy), copy);
            }
            advanceTo(Step.COPIED);
            while (target().isEmpty()) {
                await();
            }
            advanceTo(Step.STORING);
            try (Repository repository = Repositories.open(target(), false)) {
                ShardUpload upload = ShardUpload.store(
                        repository, server, node, copies, BackupParticipant.this::recheck, this::progress);
                try {
                    synchronized (this) {
                        stored = upload.stored();
                        step = Step.STORED;
                    }
                    while (true) {
                        await();
                        upload.keep();
                    }
                } finally {
                    boolean unused = Thread.interrupted();
                    upload.end();
                }
            }
        }
    }

    private void recheck(StoredShard copied, String file) {
        LocalShard shard = shards.local(copied.number());
        if (shard != null) {
            shard.member().replica().recheck(file);
        }
    }

    /** Copies a replica, including every write acknowledged before the call. */
    private StoredShard copy(int number, Path into) throws IOException {
        LocalShard shard = shards.local(number);
        if (shard == null) {
            throw new ServiceException(Reason.UNAVAILABLE, "this node no longer has a replica of shard " + number);
        }
        RaftMember member = shard.member();
        Replica replica = shard.read(Consistency.QUORUM, upToDate -> upToDate).join();
        while (true) {
            Slots slots = replica.slots();
            long version = replica.state().version();
            member.files().copyTo(into);
            if (member.replica() != replica) {
                throw new ServiceException(Reason.UNAVAILABLE, "shard " + number + " restarted during the backup");
            }
            // Slots only shrink, so the copy has exactly these. Check the store, which sees a split before the cached
            // state does.
            if (slots.equals(Slots.of(replica.get(Slots.KEY)))) {
                return new StoredShard(number, slots.from(), slots.to(), node, version);
            }
            Directories.delete(into);
        }
    }

    @Override
    public void close() {
        for (Share share : List.copyOf(shares.values())) {
            ShareStatus unused = share.handle(Step.ENDED, "");
            try {
                share.thread.join(CLOSE_TIMEOUT_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
