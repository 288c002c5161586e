package io.stave.server.replica;

import io.stave.server.runtime.DaemonThreads;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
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
 * Tells what is done to the keys whose writes this node orders, and when they expire: {@link KeyValueService#listen}.
 * While somebody wants to hear of expiries, one thread looks after all replicas here. Those that do not lead keep track
 * in silence, so that they can go on when they do.
 */
public final class KeyWatch implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** So much is remembered of keys that will expire, for all replicas together. */
    private static final long MOST_BYTES = HeapBudget.EXPIRING_KEYS.bytes();

    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** A replica, and the log that it applies. */
    public interface Watched {

        AbstractReplica replica();

        /** {@return whether this node orders its writes} */
        boolean leads();

        /**
         * {@return up to what time its keys have expired} A log whose time stands still while nobody writes is brought
         * on if it is due, which a later call shows.
         *
         * @param next when the next key expires
         */
        long expiredUntil(long next);
    }

    private volatile @Nullable BiConsumer<Transaction, Outcome> applied;

    private volatile @Nullable Consumer<Key> expired;

    // Guarded by this.
    private Supplier<List<Watched>> watched = List::of;
    private boolean runs;

    /**
     * Says who is told.
     *
     * @param replicas those that are here at the moment
     */
    public synchronized void listen(
            @Nullable BiConsumer<Transaction, Outcome> ofWrites,
            @Nullable Consumer<Key> ofExpiries,
            Supplier<List<Watched>> replicas) {
        applied = ofWrites;
        expired = ofExpiries;
        watched = replicas;
        if (ofExpiries != null) {
            // Now, for the next write may expire before the thread has looked.
            List<Watched> all = replicas.get();
            all.forEach(one -> expiries(one, one.replica(), MOST_BYTES / all.size()));
            if (!runs) {
                runs = true;
                DaemonThreads.create("stave-expiries", this::run).start();
            }
        }
    }

    /** {@return whether somebody wants to hear of writes} */
    public boolean isHeard() {
        return applied != null;
    }

    /** Tells of a transaction that is durable. Never throws. */
    public void applied(Transaction transaction, Outcome outcome) {
        BiConsumer<Transaction, Outcome> listener = applied;
        if (listener != null) {
            tell(() -> listener.accept(transaction, outcome));
        }
    }

    /** Whoever applies the log must go on, whatever becomes of a listener. */
    private static void tell(Runnable telling) {
        try {
            telling.run();
        } catch (RuntimeException | OutOfMemoryError e) {
            LOG.log(Level.WARNING, "those who listen were not told what was done to a key", e);
        }
    }

    private void run() {
        while (goesOn()) {
            List<Watched> all = replicas();
            boolean hasMore = false;
            for (Watched one : all) {
                hasMore |= look(one, MOST_BYTES / all.size());
            }
            if (!hasMore) {
                LockSupport.parkNanos(TICK_NANOS);
            }
        }
    }

    private synchronized boolean goesOn() {
        if (expired == null) {
            runs = false;
            replicas().forEach(one -> one.replica().forgetExpiries());
        }
        return runs;
    }

    private synchronized List<Watched> replicas() {
        return watched.get();
    }

    private Expiries expiries(Watched one, AbstractReplica replica, long memory) {
        return replica.watchExpiries(() -> new Expiries(memory, key -> {
            Consumer<Key> listener = expired;
            if (listener != null && one.leads() && replica.slots().has(key)) {
                tell(() -> listener.accept(key));
            }
        }));
    }

    /** Returns whether there is more to do at once. */
    private boolean look(Watched one, long memory) {
        try {
            AbstractReplica replica = one.replica();
            Expiries expiries = expiries(one, replica, memory);
            boolean hasMore = expiries.scan(replica.store(), memory);
            long now = one.expiredUntil(expiries.next());
            // Not while a batch is under way, which may give one of them more time.
            return expiries.next() <= now && replica.write(() -> expiries.tell(now)) || hasMore;
        } catch (RuntimeException | OutOfMemoryError e) {
            LOG.log(Level.DEBUG, "expiries are not known now: the store may be being opened again", e);
            return false;
        }
    }

    /** Tells nobody any more. */
    @Override
    public synchronized void close() {
        applied = null;
        expired = null;
    }
}
