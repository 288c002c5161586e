package io.stave.server.replica.local;

import io.micrometer.core.instrument.MeterRegistry;
import io.stave.CheckpointReport;
import io.stave.DiskRoom;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreHealth;
import io.stave.metrics.StaveMetrics;
import io.stave.server.replica.Housekeeping;
import io.stave.server.replica.KeyWatch;
import io.stave.server.replica.KeyWatch.Watched;
import io.stave.server.replica.LocalReplica;
import io.stave.server.replica.Replica;
import io.stave.server.replica.ReplicaState;
import io.stave.server.replica.Scans;
import io.stave.server.replica.ShardUnion;
import io.stave.server.replica.procedures.Procedures;
import io.stave.server.replica.procedures.Turns;
import io.stave.server.runtime.DaemonThreads;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The service of a server on its own: one {@link LocalReplica} whose store is the log. Reads take place on the calling
 * thread; writes on one thread at a time ({@link LocalLog}); long values, lists and counts on a few others.
 */
public final class LocalStore implements KeyValueService {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Says that a store is the service's, and in which form. */
    private static final Key MARKER = Key.ofService(Key.SERVICE, new byte[] {'f', 'o', 'r', 'm'});

    private static final byte[] FORM = {1};

    private static final int WORKERS = 4;
    private static final long COLLECT_SECONDS = 30;
    private static final long CHECK_SECONDS = 1;
    private static final long FREE_SECONDS = 10;
    private static final long SHORTEST_PAUSE_MILLIS = 1_000;
    private static final long LONGEST_PAUSE_MILLIS = 60_000;

    private final Path checkpoint;
    private final ExecutorService workers;
    private final Scans scans;
    private final Housekeeping housekeeping = new Housekeeping();
    private final Turns turns = new Turns();
    private final Procedures procedures = new Procedures();
    private final Procedures.Shard shard = new Procedures.Shard() {
        @Override
        public LocalReplica replica() {
            return replica;
        }

        @Override
        public long now() {
            return clock.millis();
        }

        @Override
        public Turns turns() {
            return turns;
        }

        @Override
        public CompletableFuture<Outcome> execute(Transaction transaction) {
            return transaction.onlyReads()
                    ? CompletableFuture.completedFuture(replica.get(transaction, now()))
                    : log.append(transaction);
        }
    };
    private final LocalReplica replica;
    private final KeyWatch watch = new KeyWatch();
    private final LocalLog log;
    private final InstantSource clock;
    private final StoreFeed feed;

    private final CountDownLatch closing = new CountDownLatch(1);

    // For the thread that does the housekeeping.
    private long merges;
    private long mergesBefore;

    /**
     * Opens the service's store in a directory, or makes a new one there.
     *
     * @param durability {@link Durability#SYNC} unless the last writes may be lost with the machine
     * @param quotas how many bytes of keys and values a namespace may have, where that is limited
     * @throws StaveException as {@link Stave#open(Path, Options)}
     * @throws ServiceException if the store has data of programs that use the library, which the service would not
     *     understand, or of a newer service
     */
    public static LocalStore open(Path directory, Durability durability, Map<Namespace, Long> quotas) {
        return open(directory, durability, quotas, () -> null);
    }

    /**
     * Likewise, for callers on event loops, which then write by themselves where there is nothing to wait for.
     *
     * @param eventLoop gives that of the calling thread, or null
     */
    public static LocalStore open(
            Path directory,
            Durability durability,
            Map<Namespace, Long> quotas,
            Supplier<@Nullable Executor> eventLoop) {
        Options options = Options.defaults().durability(durability);
        boolean waits = durability == Durability.SYNC || !quotas.isEmpty(); // for a force, or while keys are counted
        return new LocalStore(
                () -> openStore(directory, options),
                directory.resolveSibling("checkpoint"),
                options.clock(),
                quotas,
                waits ? () -> null : eventLoop);
    }

    /**
     * Creates the service.
     *
     * @param opener opens the store, now and after a failure
     * @param checkpoint where its checkpoint is taken
     */
    public LocalStore(Supplier<Stave> opener, Path checkpoint, InstantSource clock, Map<Namespace, Long> quotas) {
        this(opener, checkpoint, clock, quotas, () -> null);
    }

    LocalStore(
            Supplier<Stave> opener,
            Path checkpoint,
            InstantSource clock,
            Map<Namespace, Long> quotas,
            Supplier<@Nullable Executor> eventLoop) {
        this.checkpoint = checkpoint;
        this.clock = clock;
        this.workers = Executors.newFixedThreadPool(WORKERS, DaemonThreads.numbered("stave-worker"));
        this.scans = new Scans(workers);
        this.replica = new LocalReplica(opener, this::append, workers, quotas);
        this.log = new LocalLog(replica, watch, clock::millis, this::reopen, eventLoop);
        this.feed = new StoreFeed(replica::store, replica::version, workers);
        housekeeping.repeat("tidying up long values", COLLECT_SECONDS, this::collect);
        housekeeping.repeat("opening the store again", CHECK_SECONDS, this::reopenIfStopped);
        housekeeping.repeat("freeing the disk", FREE_SECONDS, this::freeDisk);
        housekeeping.repeat("counting for the quotas", CHECK_SECONDS, this::recount);
    }

    private CompletableFuture<Outcome> append(Transaction transaction) {
        return turns.afterScripts(transaction, () -> log.append(transaction));
    }

    /** The clock of a store in which nothing expires until it is known that the expiries are by the time of day. */
    private static final class LateClock implements InstantSource {
        private final InstantSource real;
        private volatile boolean runs;

        LateClock(InstantSource real) {
            this.real = real;
        }

        @Override
        public Instant instant() {
            return runs ? real.instant() : Instant.EPOCH;
        }

        @Override
        public long millis() {
            return runs ? real.millis() : 0;
        }
    }

    private static Stave openStore(Path directory, Options options) {
        LateClock clock = new LateClock(options.clock());
        Stave store = Stave.open(directory, options.clock(clock));
        try {
            Replica.awaitKeydir(store);
            byte[] form = store.get(MARKER.stored());
            if (form == null) {
                // The backup of a cluster has what a replica had.
                if (store.stats().keys() > 0 && ReplicaState.of(store).index() == 0) {
                    throw new ServiceException(
                            Reason.UNAVAILABLE,
                            "the store in " + directory + " has data of a program that uses the "
                                    + "library, which the server does not serve; choose another directory with --data, and "
                                    + "bring the data there with 'stave export' and the server's batches");
                }
                if (ReplicaState.of(store).behind() != 0) {
                    store.close();
                    ShardUnion.setToTimeOfDay(directory);
                    return openStore(directory, options);
                }
                long unused = store.put(MARKER.stored(), FORM);
            } else if (form.length != 1 || form[0] != FORM[0]) {
                throw new ServiceException(
                        Reason.UNAVAILABLE,
                        "the store in " + directory + " was written by a newer server; use that one");
            }
            clock.runs = true;
            return store;
        } catch (RuntimeException e) {
            store.close();
            throw e;
        }
    }

    /** Frees what nobody uses any more of long values: what was unused at the last call too. */
    void collect() {
        replica.collect();
    }

    /** Notices what has expired, where that is counted. */
    void recount() {
        replica.recount();
    }

    /**
     * On Java 17 to 21 a file that was read and then merged away keeps its space until the collector finds it, and
     * where little is written that may take days. A full disk cannot wait for that. Looks twice after a merge, for the
     * last readers may have left after the first time.
     */
    void freeDisk() {
        DiskRoom disk = replica.health().disk();
        if (disk != null && disk.level() != DiskRoom.Level.AMPLE) {
            long count = replica.stats().merges().count();
            if (count != mergesBefore) {
                System.gc();
            }
            mergesBefore = merges;
            merges = count;
        }
    }

    /**
     * A merge or the force of a long value may have met the failure, and no write comes to notice it: whoever asks
     * {@link #health} sends none to a store that has stopped.
     */
    void reopenIfStopped() {
        StoreHealth health = replica.health();
        if (health.live() && !health.writable()) {
            try {
                replica.store().sync();
            } catch (StoreFailedException e) {
                log.reopen();
            }
        }
    }

    @Override
    public CompletableFuture<@Nullable Value> get(Key key, Consistency consistency) {
        try {
            return CompletableFuture.completedFuture(replica.get(key));
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    @Override
    public CompletableFuture<Outcome> execute(Transaction transaction, Consistency consistency) {
        return append(transaction);
    }

    @Override
    public void serve(Procedure procedure) {
        procedures.serve(procedure);
    }

    @Override
    public CompletableFuture<List<byte[]>> call(List<Procedure.Call> calls) {
        return procedures.call(calls, shard);
    }

    @Override
    public Download open(Value value) {
        return replica.open(value);
    }

    @Override
    public Upload upload(Key key, Consistency consistency) {
        return replica.upload(key);
    }

    @Override
    public void requireRoom(Key key, long length) {
        replica.requireRoom(key, length);
    }

    @Override
    public CompletableFuture<Page> list(
            Namespace namespace,
            byte[] prefix,
            byte @Nullable [] after,
            int limit,
            boolean values,
            Consistency consistency) {
        return work(workers, () -> replica.list(Slots.ALL, namespace, prefix, after, limit, values));
    }

    @Override
    public CompletableFuture<ChangedKeys> changes(ChangedKeys.Query query) {
        return feed.ask(query);
    }

    @Override
    public void listen(@Nullable BiConsumer<Transaction, Outcome> applied, @Nullable Consumer<Key> expired) {
        List<Watched> own = List.of(new Watched() {
            @Override
            public LocalReplica replica() {
                return replica;
            }

            @Override
            public boolean leads() {
                return true;
            }

            @Override
            public long expiredUntil(long next) {
                return clock.millis();
            }
        });
        watch.listen(applied, expired, () -> own);
    }

    @Override
    public void endWaits() {
        feed.endWaits();
    }

    @Override
    public CompletableFuture<Long> count(Namespace namespace, Consistency consistency) {
        return work(scans, () -> replica.count(Slots.ALL, namespace));
    }

    @Override
    public CompletableFuture<List<Namespace>> namespaces() {
        return work(scans, () -> replica.namespaces(Slots.ALL));
    }

    @Override
    public CompletableFuture<Long> clear(Namespace namespace) {
        return work(scans, () -> replica.clear(Slots.ALL, namespace));
    }

    private interface Work<T> {
        T get();
    }

    private static <T> CompletableFuture<T> work(Executor on, Work<T> work) {
        CompletableFuture<T> answer = new CompletableFuture<>();
        on.execute(() -> {
            try {
                answer.complete(work.get());
            } catch (RuntimeException | Error e) {
                answer.completeExceptionally(ServiceException.refusal(ServiceException.cause(e)));
            }
        });
        return answer;
    }

    /** After a failed force only opening the store again tells what is on the disk. Called on the writer's thread. */
    private void reopen() {
        long pause = SHORTEST_PAUSE_MILLIS;
        LOG.log(
                Level.ERROR,
                "the store has stopped writing: " + replica.health().describe() + "; opening it again");
        while (closing.getCount() > 0) {
            try {
                replica.reopen();
                LOG.log(
                        Level.INFO,
                        "the store is open again: "
                                + replica.store().recoveryReport().describe());
                return;
            } catch (RuntimeException | OutOfMemoryError e) {
                LOG.log(
                        Level.ERROR,
                        "the store cannot be opened, trying again in " + pause / 1_000 + " s: " + e.getMessage());
            }
            try {
                boolean unused = closing.await(pause, TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                // Nobody has a reason to; the loop ends when the service is closed.
            }
            pause = Math.min(2 * pause, LONGEST_PAUSE_MILLIS);
        }
    }

    @Override
    public CompletableFuture<CheckpointReport> checkpoint() {
        return work(workers, () -> replica.checkpoint(checkpoint));
    }

    @Override
    public StoreHealth health() {
        return replica.health();
    }

    @Override
    public Stats stats() {
        return replica.stats();
    }

    @Override
    public void bindTo(MeterRegistry into) {
        new StaveMetrics(this::statsIfOpen, this::health, "server").bindTo(into);
    }

    private @Nullable Stats statsIfOpen() {
        try {
            return stats();
        } catch (ServiceException e) {
            return null; // It is being opened again.
        }
    }

    @Override
    public int replicas(Consistency consistency) {
        return 1;
    }

    @Override
    public CompletableFuture<Integer> replicas(int wanted, long millis) {
        return CompletableFuture.completedFuture(1);
    }

    @Override
    public long lag() {
        return 0;
    }

    @Override
    public void close() {
        closing.countDown();
        housekeeping.close();
        procedures.close();
        feed.close();
        watch.close();
        log.close();
        workers.shutdown();
        try {
            boolean unused = workers.awaitTermination(10, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        replica.close();
    }
}
