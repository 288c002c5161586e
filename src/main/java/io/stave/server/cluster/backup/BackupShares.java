package io.stave.server.cluster.backup;

import io.stave.server.backup.BackupException;
import io.stave.server.backup.Repository;
import io.stave.server.backup.ShardUpload;
import io.stave.server.backup.ShardUpload.Stored;
import io.stave.server.backup.StoredShard;
import io.stave.server.cluster.backup.BackupProtocol.ShareRequest;
import io.stave.server.cluster.backup.BackupProtocol.ShareStatus;
import io.stave.server.cluster.backup.BackupProtocol.Step;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Network;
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
 * What this node does for backups of a cluster with several shards: copies replicas, and stores the copies, when
 * {@link ClusterBackup} on some node asks for it. That one asks again and again how far this node is. When it has not
 * for ten minutes, this node gives up.
 */
public final class BackupShares implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The node that asks has to list all that is in the target in between. */
    private static final long PATIENCE_MILLIS = 600_000;

    private static final long CLOSING_MILLIS = 10_000;

    private final Path root;
    private final String node;
    private final Shards shards;
    private final ConcurrentMap<String, Share> shares = new ConcurrentHashMap<>();

    /**
     * Creates it.
     *
     * @param root the directory of this node's part of the cluster
     * @param node by which name the others know this one
     */
    public BackupShares(Path root, String node, Shards shards, Control control) {
        this.root = root.resolve("backup");
        this.node = node;
        this.shards = shards;
        try {
            Directories.delete(this.root); // of a server that was killed
        } catch (IOException e) {
            LOG.log(Level.WARNING, "what backups have left behind cannot be deleted: " + e.getMessage());
        }
        control.serve(BackupProtocol.BACKUP, request -> CompletableFuture.completedFuture(answer(request)));
    }

    private ShareStatus answer(ShareRequest request) {
        Share share = request.step() == Step.COPIED
                ? shares.computeIfAbsent(request.run(), run -> begin(request))
                : shares.get(request.run());
        if (share == null) {
            return ShareStatus.failed("", "this node has started again meanwhile");
        }
        return share.answer(request.step(), request.target());
    }

    private Share begin(ShareRequest request) {
        Share share = new Share(request.run(), request.server(), request.shards());
        share.thread.start();
        return share;
    }

    /** What this node stores of one backup. */
    private final class Share {
        private final String run;
        private final String server;
        private final List<Integer> numbers;
        private final Thread thread = Network.threads("stave-backup-share").newThread(this::run);
        private final Map<StoredShard, Path> copies = new HashMap<>();

        // Guarded by this.
        private Step step = Step.COPYING;
        private String target = "";
        private long asked = System.nanoTime();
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

        synchronized ShareStatus answer(Step wanted, String where) {
            asked = System.nanoTime();
            requests++;
            if (wanted == Step.STORED) {
                target = where;
            }
            if (wanted == Step.ENDED) {
                ended = true;
                if (step == Step.STORING) {
                    thread.interrupt(); // at any other time it could close a file of the store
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

        private synchronized void reach(Step next) {
            requireAsked();
            step = next;
        }

        private synchronized void fail(ShareStatus why) {
            failure = why;
        }

        /** Waits for the next request. */
        private synchronized void await() throws InterruptedException {
            long before = requests;
            while (requests == before) {
                requireAsked();
                wait(PATIENCE_MILLIS);
            }
            requireAsked();
        }

        private synchronized void requireAsked() {
            if (ended || System.nanoTime() - asked > TimeUnit.MILLISECONDS.toNanos(PATIENCE_MILLIS)) {
                throw new CancellationException("nobody wants this backup any more");
            }
        }

        private synchronized String target() {
            return target;
        }

        private synchronized void progress(long now, long all) {
            requireAsked();
            done = now;
            total = all;
        }

        private void run() {
            try {
                work();
            } catch (CancellationException | InterruptedException e) {
                // That is how all of them end.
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
                    await(); // whoever asks is to hear of a failure
                }
            } catch (IOException e) {
                LOG.log(Level.WARNING, "copies for a backup cannot be deleted: " + e.getMessage());
            } catch (CancellationException | InterruptedException e) {
                // Now nobody asks any more.
            } finally {
                shares.remove(run);
            }
        }

        private void work() throws IOException, InterruptedException {
            for (int number : numbers) {
                requireAsked();
                Path copy = root.resolve(run).resolve(Integer.toString(number));
                copies.put(copy(number, copy), copy);
            }
            reach(Step.COPIED);
            while (target().isEmpty()) {
                await();
            }
            reach(Step.STORING);
            try (Repository repository = Repository.open(target(), false)) {
                ShardUpload upload = ShardUpload.store(repository, server, node, copies, this::progress);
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

    /** Copies a replica with all that was acknowledged before. */
    private StoredShard copy(int number, Path into) throws IOException {
        LocalShard shard = shards.local(number);
        if (shard == null) {
            throw new ServiceException(Reason.UNAVAILABLE, "there is no replica of shard " + number + " here any more");
        }
        Member member = shard.member();
        Replica replica = shard.read(Consistency.QUORUM, upToDate -> upToDate).join();
        while (true) {
            Slots slots = replica.slots();
            long version = replica.state().version();
            member.files().copyTo(into);
            if (member.replica() != replica) {
                throw new ServiceException(Reason.UNAVAILABLE, "shard " + number + " has started again meanwhile");
            }
            // Slots never come back: the copy has these, and not fewer. The store has a division before the state does.
            if (slots.equals(Slots.of(replica.get(Slots.KEY)))) {
                return new StoredShard(number, slots.from(), slots.to(), node, version);
            }
            Directories.delete(into);
        }
    }

    @Override
    public void close() {
        for (Share share : List.copyOf(shares.values())) {
            ShareStatus unused = share.answer(Step.ENDED, "");
            try {
                share.thread.join(CLOSING_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
