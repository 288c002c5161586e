package io.stave.server.replica.local;

import io.micrometer.core.instrument.MeterRegistry;
import io.stave.CheckpointReport;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreHealth;
import io.stave.metrics.StaveMetrics;
import io.stave.server.jvm.DaemonThreads;
import io.stave.server.replica.Housekeeping;
import io.stave.server.replica.KeyEventSource;
import io.stave.server.replica.KeyEventSource.Watched;
import io.stave.server.replica.LocalReplica;
import io.stave.server.replica.RepairRecovery;
import io.stave.server.replica.ReplicaState;
import io.stave.server.replica.ScanExecutor;
import io.stave.server.replica.ShardMerger;
import io.stave.server.replica.procedures.CallResult;
import io.stave.server.replica.procedures.ProcedureLocks;
import io.stave.server.replica.procedures.ProcedureRunner;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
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
 * The service of a standalone server: a single {@link LocalReplica} whose store is the log. Cached reads run on the
 * calling thread, writes on one thread at a time ({@link LocalWriteQueue}), and chunked values, listings and counts on
 * a small worker pool.
 */
public final class StandaloneService implements KeyValueService {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Marks a store as a server's, and holds its format. */
    private static final NamespacedKey MARKER =
            NamespacedKey.internal(NamespacedKey.SERVICE, new byte[] {'f', 'o', 'r', 'm'});

    private static final byte[] FORMAT = {1};

    private static final int WORKERS = 4;
    private static final long COLLECT_SECONDS = 30;
    private static final long CHECK_SECONDS = 1;
    private static final long MIN_BACKOFF_MILLIS = 1_000;
    private static final long MAX_BACKOFF_MILLIS = 60_000;

    private final Path checkpoint;
    private final ExecutorService workers;
    private final ScanExecutor scans;
    private final Housekeeping housekeeping = new Housekeeping();
    private final ProcedureLocks locks = new ProcedureLocks();
    private final ProcedureRunner procedures = new ProcedureRunner();
    private final ProcedureRunner.Shard shard = new ProcedureRunner.Shard() {
        @Override
        public LocalReplica replica() {
            return replica;
        }

        @Override
        public long now() {
            return clock.millis();
        }

        @Override
        public ProcedureLocks locks() {
            return locks;
        }

        @Override
        public CompletableFuture<Outcome> execute(ServiceTransaction transaction) {
            return transaction.onlyReads()
                    ? CompletableFuture.completedFuture(replica.get(transaction, now()))
                    : log.append(transaction);
        }
    };
    private final LocalReplica replica;
    private final KeyEventSource watch = new KeyEventSource();
    private final LocalWriteQueue log;
    private final InstantSource clock;
    private final StoreFeed feed;

    private final CountDownLatch closing = new CountDownLatch(1);

    /**
     * Opens or creates a server's store.
     *
     * @param durability {@link Durability#SYNC}, unless a machine crash may lose the last writes
     * @param quotas the byte limits of namespaces
     * @throws StaveException as {@link Stave#open(Path, Options)}
     * @throws ServiceException if the store was written through the library, or by a newer server
     */
    public static StandaloneService open(Path directory, Durability durability, Map<Namespace, Long> quotas) {
        return open(directory, Options.defaults().durability(durability), quotas, () -> null);
    }

    /**
     * Opens a store for callers on event loops, which write inline when that cannot block.
     *
     * @param eventLoop supplies the calling thread's event loop, or null
     */
    public static StandaloneService open(
            Path directory, Options options, Map<Namespace, Long> quotas, Supplier<@Nullable Executor> eventLoop) {
        boolean waits = options.durability().isSync() || !quotas.isEmpty(); // for an fsync or a quota recount
        return new StandaloneService(
                () -> openStore(directory, options),
                directory.resolveSibling("checkpoint"),
                options.clock(),
                quotas,
                waits ? () -> null : eventLoop);
    }

    /**
     * Creates the service.
     *
     * @param opener opens the store, initially and after a failure
     * @param checkpoint the directory of its checkpoint
     */
    public StandaloneService(
            Supplier<Stave> opener, Path checkpoint, InstantSource clock, Map<Namespace, Long> quotas) {
        this(opener, checkpoint, clock, quotas, () -> null);
    }

    StandaloneService(
            Supplier<Stave> opener,
            Path checkpoint,
            InstantSource clock,
            Map<Namespace, Long> quotas,
            Supplier<@Nullable Executor> eventLoop) {
        this.checkpoint = checkpoint;
        this.clock = clock;
        this.workers = Executors.newFixedThreadPool(WORKERS, DaemonThreads.numbered("stave-worker"));
        this.scans = new ScanExecutor(workers);
        this.replica = new LocalReplica(opener, this::append, workers, quotas);
        this.log = new LocalWriteQueue(replica, watch, clock::millis, this::reopen, eventLoop);
        this.feed = new StoreFeed(replica::store, replica::version, workers);
        housekeeping.repeat("collecting unused chunks", COLLECT_SECONDS, this::collect);
        housekeeping.repeat("reopening the store", CHECK_SECONDS, this::reopenIfStopped);
        housekeeping.repeat("recounting quota usage", CHECK_SECONDS, this::recount);
    }

    private CompletableFuture<Outcome> append(ServiceTransaction transaction) {
        return locks.afterScripts(transaction, () -> log.append(transaction));
    }

    /**
     * A clock that stays at the epoch, so that nothing expires, until the store's expiries are known to be wall-clock
     * times.
     */
    private static final class DeferredClock implements InstantSource {
        private final InstantSource real;
        private volatile boolean runs;

        DeferredClock(InstantSource real) {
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
        DeferredClock clock = new DeferredClock(options.clock());
        Stave store = Stave.open(directory, options.clock(clock));
        try {
            byte[] format = store.get(MARKER.stored());
            if (format == null) {
                // A restored cluster backup holds a replica's data, and a repair may have dropped the marker.
                if (store.stats().keys() > 0
                        && ReplicaState.of(store).index() == 0
                        && !RepairRecovery.hasServerData(store)) {
                    throw new ServiceException(
                            Reason.UNAVAILABLE,
                            "the store in " + directory + " was written through the embedded "
                                    + "library and cannot be served; choose another directory with --data, and "
                                    + "migrate the data with 'stave export' and the server's batch API");
                }
                RepairRecovery.runIfRepaired(store, directory);
                if (ReplicaState.of(store).behind() != 0) {
                    store.close();
                    ShardMerger.convertExpiriesToWallClock(directory);
                    return openStore(directory, options);
                }
                long unused = store.put(MARKER.stored(), FORMAT);
            } else if (format.length != 1 || format[0] != FORMAT[0]) {
                throw new ServiceException(
                        Reason.UNAVAILABLE,
                        "the store in " + directory + " was written by a newer server; use that one");
            } else {
                RepairRecovery.runIfRepaired(store, directory);
            }
            clock.runs = true;
            return store;
        } catch (RuntimeException e) {
            store.close();
            throw e;
        }
    }

    /** Frees the chunks that were already unused at the previous call. */
    void collect() {
        replica.collect();
    }

    /** Updates quota usage for expired keys. */
    void recount() {
        replica.recount();
    }

    /**
     * A merge or an upload may have hit the failure. No write would notice it, because clients that check
     * {@link #health} send none to a failed store.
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
    public CompletableFuture<@Nullable Value> get(NamespacedKey key, Consistency consistency) {
        return replica.getAsync(key);
    }

    @Override
    public CompletableFuture<Outcome> execute(ServiceTransaction transaction, Consistency consistency) {
        return replica.whenCached(transaction, this::append);
    }

    @Override
    public void serve(Procedure procedure) {
        procedures.serve(procedure);
    }

    @Override
    public CompletableFuture<List<byte[]>> call(List<Procedure.Call> calls) {
        return procedures.call(calls, shard).thenApply(CallResult::replies);
    }

    @Override
    public Download open(Value value) {
        return replica.open(value);
    }

    @Override
    public Upload upload(NamespacedKey key, Consistency consistency) {
        return replica.upload(key);
    }

    @Override
    public void requireRoom(NamespacedKey key, long length) {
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
    public void listen(
            @Nullable BiConsumer<ServiceTransaction, Outcome> applied, @Nullable Consumer<NamespacedKey> expired) {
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
    public CompletableFuture<Long> estimateCount(Namespace namespace) {
        return work(workers, () -> replica.estimateCount(Slots.ALL, namespace));
    }

    @Override
    public CompletableFuture<List<Namespace>> namespaces() {
        return work(scans, () -> replica.namespaces(Slots.ALL));
    }

    @Override
    public CompletableFuture<Boolean> clear(Namespace namespace) {
        return work(workers, () -> {
            try {
                replica.drop(namespace);
                return true;
            } catch (StoreFailedException e) {
                throw LocalWriteQueue.unknown(e);
            }
        });
    }

    private interface Work<T> {
        T get();
    }

    private static <T> CompletableFuture<T> work(Executor on, Work<T> work) {
        CompletableFuture<T> future = new CompletableFuture<>();
        on.execute(() -> {
            try {
                future.complete(work.get());
            } catch (RuntimeException | Error e) {
                future.completeExceptionally(ServiceException.refusal(ServiceException.cause(e)));
            }
        });
        return future;
    }

    /** After a failed fsync, only reopening the store reveals what is on disk. Runs on the writer thread. */
    private void reopen() {
        long pause = MIN_BACKOFF_MILLIS;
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
                // Never interrupted: the loop ends when the service is closed.
            }
            pause = Math.min(2 * pause, MAX_BACKOFF_MILLIS);
        }
    }

    @Override
    public CompletableFuture<CheckpointReport> checkpoint() {
        return work(workers, () -> replica.checkpoint(checkpoint));
    }

    @Override
    public void recheck(String file) {
        replica.recheck(file);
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
            return null; // The store is being reopened.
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
