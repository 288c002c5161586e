package io.stave.server.replica.procedures;

import io.stave.server.jvm.DaemonThreads;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.replica.AbstractReplica;
import io.stave.server.replica.TransactionDraft;
import io.stave.server.replica.procedures.ProcedureLocks.Lock;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs calls of a {@link Procedure}, such as a Lua script, with optimistic concurrency control. A call runs in a
 * {@link TransactionDraft} on the latest data, which is then committed through the log. If a key that it read has
 * changed, it is rerun with a lock on that key, and after a few attempts with a lock on all keys, so that it eventually
 * succeeds.
 */
public final class ProcedureRunner implements AutoCloseable {

    /** The number of concurrent runs; lower on a small heap. */
    private static final int THREADS = (int) Math.max(4, Math.min(16, HeapBudget.heap() >> 24));

    private static final int MAX_QUEUED = 10_000;

    /** Scripts may recurse deeply. Only the used part of the stack takes memory. */
    private static final long STACK_BYTES = 16L << 20;

    private static final int IDLE_SECONDS = 30;

    /** After this many conflicts, the procedure locks all keys. */
    private static final int ATTEMPTS_BEFORE_EXCLUSIVE = 3;

    private static final int MAX_ATTEMPTS = 8;

    /** The limits of a group of calls that are committed together. */
    private static final int MAX_GROUP_CALLS = 256;

    private static final long MAX_GROUP_BYTES = 1 << 20;
    private static final long MAX_GROUP_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** A call that has waited this long is not started, since its client may have given up. */
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** A shard's data and log. */
    public interface Shard {

        /** The replica with the latest data. */
        AbstractReplica replica();

        /** The current log time. */
        long now();

        /** The shard's key locks. */
        ProcedureLocks locks();

        /**
         * Commits a transaction through the log. A {@linkplain ServiceTransaction#onlyReads read-only} one is served
         * directly.
         */
        CompletableFuture<Outcome> execute(ServiceTransaction transaction);
    }

    private final ExecutorService threads;
    private volatile @Nullable Procedure procedure;

    /** Creates the runner. Threads start on demand. */
    public ProcedureRunner() {
        ThreadPoolExecutor pool = new ThreadPoolExecutor(
                THREADS,
                THREADS,
                IDLE_SECONDS,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(MAX_QUEUED),
                DaemonThreads.numbered("stave-script", STACK_BYTES));
        pool.allowCoreThreadTimeOut(true);
        this.threads = pool;
    }

    /** Sets the procedure to run. */
    public void serve(Procedure served) {
        procedure = served;
    }

    /** Runs calls on a shard, as specified by {@link io.stave.server.service.KeyValueService#call}. */
    public CompletableFuture<CallResult> call(List<Call> calls, Shard shard) {
        Procedure served = procedure;
        if (served == null) {
            return CompletableFuture.failedFuture(
                    new ServiceException(Reason.UNAVAILABLE, "this node is starting and cannot run scripts yet"));
        }
        ClientCalls running = new ClientCalls(served, calls, shard);
        running.begin();
        return running.done;
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }

    /** One client's calls, from the first lock request to their results. */
    private final class ClientCalls implements Consumer<Lock> {
        private final Procedure served;
        private final List<Call> calls;
        private final Shard shard;
        private final CompletableFuture<CallResult> done = new CompletableFuture<>();

        /** The keys that the first call locks: initially those that it declared. */
        private final Set<NamespacedKey> keys;

        private final long begun = System.nanoTime();
        private int times;

        /** Whether the first call is committed alone, because it failed as part of a group. */
        private boolean separate;

        /** The results of the calls that have run but are not committed yet. */
        private final List<byte[]> results = new ArrayList<>();

        /** Whether the results were replayed from a receipt. */
        private boolean isReplayed;

        // The draft's counts before the first call.
        private int effectsBefore;
        private int expiriesBefore;
        private int commandsBefore;

        /** The end of the calls' commands in the draft if they set an expiry; otherwise 0. */
        private int commandsAfter;

        ClientCalls(Procedure served, List<Call> calls, Shard shard) {
            this.served = served;
            this.calls = calls;
            this.shard = shard;
            this.keys = new HashSet<>(calls.get(0).keys());
        }

        void begin() {
            results.clear();
            isReplayed = false;
            shard.locks().alone(keys, times >= ATTEMPTS_BEFORE_EXCLUSIVE, this);
        }

        @Override
        public void accept(Lock lock) {
            try {
                threads.execute(() -> new CommitGroup(shard).run(this, lock));
            } catch (RejectedExecutionException e) {
                lock.end();
                done.completeExceptionally(busy("too many scripts are queued"));
            }
        }

        /** Runs the next call and returns the length of its result. */
        int runOne(TransactionDraft draft) {
            Call call = calls.get(results.size());
            if (results.isEmpty() && call.id() != 0) {
                effectsBefore = draft.effects();
                expiriesBefore = draft.expiries();
                commandsBefore = draft.commands();
                List<byte[]> earlier = CallReceipt.find(call.id(), draft);
                if (earlier != null) {
                    isReplayed = results.addAll(earlier);
                    return earlier.stream().mapToInt(result -> result.length).sum();
                }
            }
            draft.require(call.keys());
            byte[] result = served.run(call.request(), draft);
            results.add(result);
            return result.length;
        }

        /** {@return whether there is another call that may run on the same draft} */
        boolean hasNext() {
            return !isReplayed && results.size() < calls.size();
        }

        /** Ends the run. A receipt is needed if the calls had effects, or if an earlier attempt still might. */
        void endRun(TransactionDraft draft) {
            Call first = calls.get(0);
            commandsAfter = draft.expiries() > expiriesBefore ? draft.commands() : 0;
            if (first.id() != 0 && !isReplayed && (first.isRepeated() || draft.effects() > effectsBefore)) {
                CallReceipt.keep(first.id(), results, draft.expiries() > expiriesBefore, draft);
            }
        }

        void complete(ServiceTransaction transaction, Outcome outcome) {
            done.complete(new CallResult(
                    List.copyOf(results),
                    commandsAfter == 0
                            ? null
                            : new CallResult.Commit(
                                    transaction,
                                    outcome,
                                    transaction.commands().subList(commandsBefore, commandsAfter))));
        }

        void again(@Nullable NamespacedKey changed) {
            if (++times == MAX_ATTEMPTS) {
                done.completeExceptionally(busy("the keys that the script reads keep changing"));
                return;
            }
            if (changed != null) {
                keys.add(changed);
            }
            begin();
        }
    }

    private static ServiceException busy(String why) {
        return new ServiceException(Reason.BUSY, why + "; nothing was written, try again soon");
    }

    /**
     * Calls that run in sequence on one draft and are committed together: a client's following calls, and those that
     * were waiting for the same keys.
     */
    private static final class CommitGroup {
        private final Shard shard;
        private final long began = System.nanoTime();
        private final List<ClientCalls> all = new ArrayList<>();
        private final List<Lock> locks = new ArrayList<>();
        private long resultBytes;

        CommitGroup(Shard shard) {
            this.shard = shard;
        }

        void run(ClientCalls first, Lock lock) {
            if (began - first.begun > TIMEOUT_NANOS) {
                lock.end();
                first.done.completeExceptionally(busy("timed out waiting for other requests on the same keys"));
                return;
            }
            TransactionDraft draft;
            try {
                draft = shard.replica().draft(shard.now());
                resultBytes += first.runOne(draft);
            } catch (RuntimeException | OutOfMemoryError | StackOverflowError e) {
                lock.end();
                first.done.completeExceptionally(ServiceException.refusal(e));
                return;
            }
            all.add(first);
            locks.add(lock);
            try {
                if (!first.separate) {
                    runNext(first, draft);
                }
                first.endRun(draft);
                if (!first.separate) {
                    runFollowers(draft);
                }
            } catch (RuntimeException | OutOfMemoryError e) { // No room for a receipt.
                fail(ServiceException.refusal(e));
                return;
            }
            commit(draft);
        }

        private boolean isFull(TransactionDraft draft) {
            return locks.size() == MAX_GROUP_CALLS
                    || draft.bytes() + resultBytes > MAX_GROUP_BYTES
                    || System.nanoTime() - began > MAX_GROUP_NANOS;
        }

        /** Runs a client's following calls. */
        private void runNext(ClientCalls running, TransactionDraft draft) {
            while (running.hasNext() && !isFull(draft)) {
                Lock lock = shard.locks()
                        .join(running.calls.get(running.results.size()).keys(), locks.get(locks.size() - 1));
                if (lock == null) {
                    return;
                }
                locks.add(lock);
                if (!runHurried(running, draft)) {
                    return;
                }
            }
        }

        private boolean runHurried(ClientCalls running, TransactionDraft draft) {
            draft.next();
            try {
                resultBytes += running.runOne(draft);
                return true;
            } catch (RuntimeException | OutOfMemoryError | StackOverflowError e) {
                draft.clear(); // it will be rerun as the first call of another group
                return false;
            }
        }

        private void runFollowers(TransactionDraft draft) {
            while (!isFull(draft)) {
                Lock lock = shard.locks().follower(locks.get(locks.size() - 1));
                lock = lock == null ? shard.locks().follower(locks.get(0)) : lock;
                if (lock == null) {
                    return;
                }
                ClientCalls next = (ClientCalls) lock.start();
                if (!runHurried(next, draft)) {
                    next.separate = true;
                    lock.end(); // the group still holds the keys, so it queues again
                    next.begin();
                    return;
                }
                all.add(next);
                locks.add(lock);
                runNext(next, draft);
                next.endRun(draft);
            }
        }

        private void commit(TransactionDraft draft) {
            ServiceTransaction transaction = draft.transaction();
            if (transaction.commands().isEmpty() && transaction.requirements().isEmpty()) {
                complete(draft, transaction, new Outcome(true, -1, List.of()));
                return;
            }
            if (System.nanoTime() - began > TIMEOUT_NANOS) { // The calls may have been retried long ago.
                fail(busy("this node was stalled"));
                return;
            }
            CompletableFuture<Outcome> applied;
            try {
                applied = shard.execute(transaction);
            } catch (RuntimeException | OutOfMemoryError e) {
                applied = CompletableFuture.failedFuture(ServiceException.refusal(e));
            }
            var unused = applied.whenComplete((outcome, failure) -> {
                if (failure == null && !outcome.applied()) {
                    again(transaction.requirements().get(outcome.failed()).key());
                } else if (failure != null && locks.size() > 1 && !isUnknown(failure)) {
                    all.forEach(running -> running.separate = true);
                    again(null);
                } else if (failure != null) {
                    fail(failure);
                } else {
                    complete(draft, transaction, outcome);
                }
            });
        }

        private static boolean isUnknown(Throwable failure) {
            return !(ServiceException.cause(failure) instanceof ServiceException known)
                    || known.reason() == Reason.OUTCOME_UNKNOWN;
        }

        private void again(@Nullable NamespacedKey changed) {
            locks.forEach(Lock::end);
            all.forEach(running -> running.again(changed));
        }

        private void complete(TransactionDraft draft, ServiceTransaction transaction, Outcome outcome) {
            try {
                draft.runAfterwards();
            } finally {
                locks.forEach(Lock::end);
                all.forEach(running -> running.complete(transaction, outcome));
            }
        }

        private void fail(Throwable failure) {
            locks.forEach(Lock::end);
            all.forEach(running -> running.done.completeExceptionally(ServiceException.cause(failure)));
        }
    }
}
