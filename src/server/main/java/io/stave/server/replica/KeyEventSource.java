package io.stave.server.replica;

import io.stave.server.jvm.DaemonThreads;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The source of the write and expiry events of {@link KeyValueService#listen}, for the shards that this node leads.
 * While there is an expiry listener, one thread polls all local replicas. Followers track expiries without reporting
 * them, so that they can take over after an election.
 */
public final class KeyEventSource implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The memory for tracking expiries, shared by all replicas. */
    private static final long MAX_TRACKER_BYTES = HeapBudget.EXPIRING_KEYS.bytes();

    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** A replica and its log. */
    public interface Watched {

        AbstractReplica replica();

        /** {@return whether this node is the replica's leader} */
        boolean leads();

        /**
         * {@return the time up to which keys have expired} Log time stands still without writes, so if an expiry is due
         * this advances the log, which a later call reflects.
         *
         * @param next the time of the next expiry
         */
        long expiredUntil(long next);
    }

    private volatile @Nullable BiConsumer<ServiceTransaction, Outcome> applied;

    private volatile @Nullable Consumer<NamespacedKey> expired;

    // Guarded by this.
    private Supplier<List<Watched>> watched = List::of;
    private boolean runs;

    /**
     * Sets the listeners.
     *
     * @param replicas supplies the current local replicas
     */
    public synchronized void listen(
            @Nullable BiConsumer<ServiceTransaction, Outcome> ofWrites,
            @Nullable Consumer<NamespacedKey> ofExpiries,
            Supplier<List<Watched>> replicas) {
        applied = ofWrites;
        expired = ofExpiries;
        watched = replicas;
        if (ofExpiries != null) {
            // Start tracking now, since the next write may expire before the thread's first poll.
            List<Watched> all = replicas.get();
            all.forEach(one -> expiries(one, one.replica(), MAX_TRACKER_BYTES / all.size()));
            if (!runs) {
                runs = true;
                DaemonThreads.create("stave-expiries", this::run).start();
            }
        }
    }

    /** {@return whether there is a write listener} */
    public boolean hasListener() {
        return applied != null;
    }

    /** Reports a durable transaction. Never throws. */
    public void applied(ServiceTransaction transaction, Outcome outcome) {
        BiConsumer<ServiceTransaction, Outcome> listener = applied;
        if (listener != null) {
            notifySafely(() -> listener.accept(transaction, outcome));
        }
    }

    /** A failing listener must not stop the apply thread. */
    private static void notifySafely(Runnable telling) {
        try {
            telling.run();
        } catch (RuntimeException | OutOfMemoryError e) {
            LOG.log(Level.WARNING, "a key event listener failed", e);
        }
    }

    private void run() {
        while (shouldRun()) {
            List<Watched> all = replicas();
            boolean hasMore = false;
            for (Watched one : all) {
                hasMore |= poll(one, MAX_TRACKER_BYTES / all.size());
            }
            if (!hasMore) {
                LockSupport.parkNanos(TICK_NANOS);
            }
        }
    }

    private synchronized boolean shouldRun() {
        if (expired == null) {
            runs = false;
            replicas().forEach(one -> one.replica().forgetExpiries());
        }
        return runs;
    }

    private synchronized List<Watched> replicas() {
        return watched.get();
    }

    private ExpiryTracker expiries(Watched one, AbstractReplica replica, long memory) {
        return replica.watchExpiries(() -> new ExpiryTracker(memory, key -> {
            Consumer<NamespacedKey> listener = expired;
            if (listener != null && one.leads() && replica.slots().has(key)) {
                notifySafely(() -> listener.accept(key));
            }
        }));
    }

    /** Returns whether more work is pending. */
    private boolean poll(Watched one, long memory) {
        try {
            AbstractReplica replica = one.replica();
            ExpiryTracker expiries = expiries(one, replica, memory);
            boolean hasMore = expiries.scan(replica.store(), memory);
            long now = one.expiredUntil(expiries.next());
            // Not during a batch, which may extend one of the expiries.
            return (expiries.next() <= now && replica.write(() -> expiries.notifyExpired(now))) || hasMore;
        } catch (RuntimeException | OutOfMemoryError e) {
            LOG.log(Level.DEBUG, "cannot track expiries now: the store may be reopening", e);
            return false;
        }
    }

    /** Removes the listeners. */
    @Override
    public synchronized void close() {
        applied = null;
        expired = null;
    }
}
