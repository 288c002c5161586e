package io.stave.server.replica.procedures;

import io.stave.server.jvm.HeapBudget;
import io.stave.server.service.Command;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Per-key locks between procedures and writes. A {@link Procedure} locks its keys exclusively and plain writes lock
 * theirs in shared mode, so what a procedure has read does not change and it need not be rerun. Locks are granted in
 * FIFO order, and each request names all its keys at once, so there are no deadlocks.
 *
 * <p>This is only an optimization. Writers that bypass the locks, such as a new leader on another node, are detected by
 * the transaction's conditions.
 */
public final class ProcedureLocks {

    /** Every lock holds this key in shared mode, so that locking it exclusively locks all keys. */
    private static final NamespacedKey EVERYTHING = NamespacedKey.clusterRecord("everything");

    private static final long MAX_WAITING_BYTES = HeapBudget.BLOCKED_WRITES.bytes();

    private static final int OVERHEAD = 512;

    /** A lock on some keys, held from when all are free until {@link #end}. */
    final class Lock {
        private final Set<NamespacedKey> keys;
        private final boolean alone;
        private final boolean everything;
        private final Consumer<Lock> start;

        /** The number of keys that it is waiting for. */
        private int missing;

        /** The first lock of the group that is released together. */
        private Lock first = this;

        private Lock(Collection<NamespacedKey> keys, boolean alone, boolean everything, Consumer<Lock> start) {
            this.keys = new HashSet<>(keys);
            this.keys.add(EVERYTHING);
            this.alone = alone;
            this.everything = everything;
            this.start = start;
        }

        private boolean hasAlone(NamespacedKey key) {
            return alone && (everything || !key.equals(EVERYTHING));
        }

        /** The callback that it was requested with. */
        Consumer<Lock> start() {
            return start;
        }

        /** Releases the lock. */
        void end() {
            leave(this);
        }
    }

    /** The holders and waiters of one key. */
    private static final class KeyQueue {
        private int users;

        /** The exclusive holder, or null. */
        private @Nullable Lock owner;

        private final ArrayDeque<Lock> waiting = new ArrayDeque<>(0);

        boolean isFree(boolean alone) {
            return owner == null && (!alone || users == 0);
        }

        void take(Lock lock, boolean alone) {
            users++;
            owner = alone ? lock : null;
        }
    }

    // Guarded by this.
    private final Map<NamespacedKey, KeyQueue> lines = new HashMap<>();
    private long waitingBytes;

    /** The number of procedures that hold or wait for a lock. */
    private volatile int procedures;

    /**
     * Requests an exclusive lock for a procedure.
     *
     * @param everything whether to lock all keys
     * @param start called once the lock is held, possibly immediately
     */
    void alone(Collection<NamespacedKey> keys, boolean everything, Consumer<Lock> start) {
        Lock lock = new Lock(keys, true, everything, start);
        synchronized (this) {
            procedures++;
            enter(lock);
        }
        startIfFree(lock);
    }

    /**
     * Grants the lock of the next procedure that waits only for this lock's group. It joins the group, and its callback
     * is not run.
     *
     * @return null if there is no such procedure
     */
    synchronized @Nullable Lock follower(Lock of) {
        for (NamespacedKey key : of.keys) {
            KeyQueue line = lines.get(key);
            Lock next = line == null ? null : line.waiting.peek();
            if (next != null && next.alone && !next.everything && waitsOnlyFor(of.first, next)) {
                for (NamespacedKey wanted : next.keys) {
                    KeyQueue own = line(wanted);
                    if (own.waiting.peek() == next) {
                        own.waiting.remove();
                        own.take(next, true);
                    }
                }
                next.missing = 0;
                next.first = of.first;
                return next;
            }
        }
        return null;
    }

    /**
     * Locks the keys of the same client's next procedure and adds it to an earlier lock's group, unless others hold or
     * wait for them.
     *
     * @return null if it would have to wait
     */
    synchronized @Nullable Lock join(Collection<NamespacedKey> keys, Lock earlier) {
        Lock lock = new Lock(keys, true, false, earlier.start);
        for (NamespacedKey key : lock.keys) {
            KeyQueue line = line(key);
            boolean isOwn = line.owner != null && line.owner.first == earlier.first;
            if (!line.waiting.isEmpty() || (!isOwn && !line.isFree(lock.hasAlone(key)))) {
                return null;
            }
        }
        lock.keys.forEach(key -> line(key).take(lock, lock.hasAlone(key)));
        lock.first = earlier.first;
        procedures++;
        return lock;
    }

    private boolean waitsOnlyFor(Lock first, Lock next) {
        int blocked = 0;
        for (NamespacedKey key : next.keys) {
            KeyQueue line = line(key);
            blocked += line.waiting.peek() == next && line.owner != null && line.owner.first == first ? 1 : 0;
        }
        return blocked == next.missing;
    }

    private KeyQueue line(NamespacedKey key) {
        return lines.computeIfAbsent(key, unused -> new KeyQueue());
    }

    /** Whether no procedure holds or waits for a lock. */
    public boolean isIdle() {
        return procedures == 0;
    }

    /** Runs a write once no procedure holds its keys. */
    public <T extends @Nullable Object> CompletableFuture<T> afterScripts(
            ServiceTransaction write, Supplier<CompletableFuture<T>> call) {
        if (isIdle() || write.onlyReads()) {
            return call.get();
        }
        CompletableFuture<T> done = new CompletableFuture<>();
        long bytes = write.bytes() + OVERHEAD;
        Lock lock = new Lock(keys(write), false, false, own -> runWrite(own, bytes, call, done));
        synchronized (this) {
            if (waitingBytes > 0 && waitingBytes + bytes > MAX_WAITING_BYTES) {
                return CompletableFuture.failedFuture(new ServiceException(
                        Reason.BUSY,
                        "too many writes are waiting for keys that scripts have locked; nothing was written"));
            }
            waitingBytes += bytes;
            enter(lock);
        }
        startIfFree(lock);
        return done;
    }

    private static List<NamespacedKey> keys(ServiceTransaction transaction) {
        List<NamespacedKey> keys = new ArrayList<>();
        for (Command command : transaction.commands()) {
            command.forEachKey(keys::add);
        }
        return keys;
    }

    private <T extends @Nullable Object> void runWrite(
            Lock lock, long bytes, Supplier<CompletableFuture<T>> call, CompletableFuture<T> done) {
        synchronized (this) {
            waitingBytes -= bytes;
        }
        CompletableFuture<T> called;
        try {
            called = call.get();
        } catch (RuntimeException | OutOfMemoryError e) { // otherwise the keys would stay locked
            called = CompletableFuture.failedFuture(e);
        }
        var unused = called.whenComplete((result, failure) -> {
            lock.end();
            if (failure == null) {
                done.complete(result);
            } else {
                done.completeExceptionally(ServiceException.cause(failure));
            }
        });
    }

    private void enter(Lock lock) {
        lock.missing = 1; // held back until all keys are requested
        for (NamespacedKey key : lock.keys) {
            KeyQueue line = line(key);
            boolean alone = lock.hasAlone(key);
            if (line.waiting.isEmpty() && line.isFree(alone)) {
                line.take(lock, alone);
            } else {
                line.waiting.add(lock);
                lock.missing++;
            }
        }
    }

    private void startIfFree(Lock lock) {
        boolean isFree;
        synchronized (this) {
            isFree = --lock.missing == 0;
        }
        if (isFree) {
            lock.start.accept(lock);
        }
    }

    private void leave(Lock lock) {
        List<Lock> next = new ArrayList<>();
        synchronized (this) {
            for (NamespacedKey key : lock.keys) {
                KeyQueue line = line(key);
                line.owner = --line.users == 0 ? null : line.owner;
                for (Lock first = line.waiting.peek();
                        first != null && line.isFree(first.hasAlone(key));
                        first = line.waiting.peek()) {
                    line.take(first, first.hasAlone(key));
                    line.waiting.remove();
                    if (--first.missing == 0) {
                        next.add(first);
                    }
                }
                if (line.users == 0) { // no holders implies no waiters
                    lines.remove(key);
                }
            }
            procedures -= lock.alone ? 1 : 0;
        }
        next.forEach(one -> one.start.accept(one));
    }
}
