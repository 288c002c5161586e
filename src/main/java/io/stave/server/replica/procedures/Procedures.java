package io.stave.server.replica.procedures;

import io.stave.server.replica.AbstractReplica;
import io.stave.server.replica.Draft;
import io.stave.server.replica.procedures.Turns.Turn;
import io.stave.server.runtime.DaemonThreads;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Key;
import io.stave.server.service.Procedure;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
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
 * Runs the {@link Procedure} of a node, each time on a {@link Draft} of the newest data, and then has the log apply
 * what came of it. If something that was read has changed by then, it is run again, with that key to itself; after a
 * few times with all keys, so that it ends.
 */
public final class Procedures implements AutoCloseable {

    /** So many run at a time; fewer where there is no memory for what each of them holds. */
    private static final int THREADS = (int) Math.max(4, Math.min(16, HeapBudget.heap() >> 24));

    private static final int MOST_WAITING = 10_000;

    /** Scripts may call functions inside functions. Only what is used of it takes memory. */
    private static final long STACK_BYTES = 16L << 20;

    private static final int IDLE_SECONDS = 30;

    /** From this time on nobody else changes any key while it runs. */
    private static final int LAST_WITH_OTHERS = 3;

    private static final int MOST_TIMES = 8;

    /** So many go to the log together, with so many bytes, if they take no longer. */
    private static final int MOST_TOGETHER = 256;

    private static final long MOST_BYTES_TOGETHER = 1 << 20;
    private static final long NANOS_TOGETHER = TimeUnit.MILLISECONDS.toNanos(5);

    /** After so long nobody may wait for the answer any more, and it does not begin. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** The data of a shard, and the way to its log. */
    public interface Shard {

        /** The replica that has the newest data. */
        AbstractReplica replica();

        /** What time it is in the log. */
        long now();

        /** Whose turn it is. */
        Turns turns();

        /** Has the log apply a transaction; one that {@linkplain Transaction#onlyReads only reads} is just answered. */
        CompletableFuture<Outcome> execute(Transaction transaction);
    }

    private final ExecutorService threads;
    private volatile @Nullable Procedure procedure;

    /** Creates it; threads begin when they are needed. */
    public Procedures() {
        ThreadPoolExecutor pool = new ThreadPoolExecutor(
                THREADS,
                THREADS,
                IDLE_SECONDS,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(MOST_WAITING),
                DaemonThreads.numbered("stave-script", STACK_BYTES));
        pool.allowCoreThreadTimeOut(true);
        this.threads = pool;
    }

    /** Says what is run. */
    public void serve(Procedure served) {
        procedure = served;
    }

    /** Has it run on the data of a shard; as {@link io.stave.server.service.KeyValueService#call}. */
    public CompletableFuture<List<byte[]>> call(List<Call> calls, Shard shard) {
        Procedure served = procedure;
        if (served == null) {
            return CompletableFuture.failedFuture(
                    new ServiceException(Reason.UNAVAILABLE, "this node is starting, and runs no scripts yet"));
        }
        Running running = new Running(served, calls, shard);
        running.begin();
        return running.done;
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }

    /** The calls of a client, from their first turn to their answers. */
    private final class Running implements Consumer<Turn> {
        private final Procedure served;
        private final List<Call> calls;
        private final Shard shard;
        private final CompletableFuture<List<byte[]>> done = new CompletableFuture<>();

        /** Those that the first call has to itself: at first the ones that were named. */
        private final Set<Key> keys;

        private final long begun = System.nanoTime();
        private int times;

        /** Whether the first call goes to the log alone, for together with others it did not get there. */
        private boolean separate;

        /** What the calls have answered that have run, and not gone to the log yet. */
        private final List<byte[]> answers = new ArrayList<>();

        /** Whether the answers are those of an earlier time. */
        private boolean isAnswered;

        // What the draft had before the first call.
        private int effectsBefore;
        private int expiriesBefore;

        Running(Procedure served, List<Call> calls, Shard shard) {
            this.served = served;
            this.calls = calls;
            this.shard = shard;
            this.keys = new HashSet<>(calls.get(0).keys());
        }

        void begin() {
            answers.clear();
            isAnswered = false;
            shard.turns().alone(keys, times >= LAST_WITH_OTHERS, this);
        }

        @Override
        public void accept(Turn turn) {
            try {
                threads.execute(() -> new Together(shard).run(this, turn));
            } catch (RejectedExecutionException e) {
                turn.end();
                done.completeExceptionally(busy("too many scripts wait for their turn"));
            }
        }

        /** Runs the next call; returns the length of its answer. */
        int runOne(Draft draft) {
            Call call = calls.get(answers.size());
            if (answers.isEmpty() && call.id() != 0) {
                effectsBefore = draft.effects();
                expiriesBefore = draft.expiries();
                List<byte[]> earlier = Receipt.find(call.id(), draft);
                if (earlier != null) {
                    isAnswered = answers.addAll(earlier);
                    return earlier.stream().mapToInt(answer -> answer.length).sum();
                }
            }
            draft.require(call.keys());
            byte[] answer = served.run(call.request(), draft);
            answers.add(answer);
            return answer.length;
        }

        /** {@return whether there is another call that may run on the same draft} */
        boolean hasNext() {
            return !isAnswered && answers.size() < calls.size();
        }

        /** No more of its calls run. A receipt is needed if they did anything, or an earlier time still might. */
        void endRun(Draft draft) {
            Call first = calls.get(0);
            if (first.id() != 0 && !isAnswered && (first.isRepeated() || draft.effects() > effectsBefore)) {
                Receipt.keep(first.id(), answers, draft.expiries() > expiriesBefore, draft);
            }
        }

        void again(@Nullable Key changed) {
            if (++times == MOST_TIMES) {
                done.completeExceptionally(busy("others change what the script reads all the time"));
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
     * Calls that run one after the other on one draft, and go to the log together: the next ones of the same client,
     * and those that have waited for them.
     */
    private static final class Together {
        private final Shard shard;
        private final long began = System.nanoTime();
        private final List<Running> all = new ArrayList<>();
        private final List<Turn> turns = new ArrayList<>();
        private long answered;

        Together(Shard shard) {
            this.shard = shard;
        }

        void run(Running first, Turn turn) {
            if (began - first.begun > PATIENCE_NANOS) {
                turn.end();
                first.done.completeExceptionally(busy("others with the same keys took too long"));
                return;
            }
            Draft draft;
            try {
                draft = shard.replica().draft(shard.now());
                answered += first.runOne(draft);
            } catch (RuntimeException | OutOfMemoryError | StackOverflowError e) {
                turn.end();
                first.done.completeExceptionally(ServiceException.refusal(e));
                return;
            }
            all.add(first);
            turns.add(turn);
            try {
                if (!first.separate) {
                    runNext(first, draft);
                }
                first.endRun(draft);
                if (!first.separate) {
                    runFollowers(draft);
                }
            } catch (RuntimeException | OutOfMemoryError e) { // There is no space for a receipt.
                answer(ServiceException.refusal(e));
                return;
            }
            commit(draft);
        }

        private boolean isFull(Draft draft) {
            return turns.size() == MOST_TOGETHER
                    || draft.bytes() + answered > MOST_BYTES_TOGETHER
                    || System.nanoTime() - began > NANOS_TOGETHER;
        }

        /** The next calls of a client whose first one has run. */
        private void runNext(Running running, Draft draft) {
            while (running.hasNext() && !isFull(draft)) {
                Turn turn = shard.turns()
                        .join(running.calls.get(running.answers.size()).keys(), turns.get(turns.size() - 1));
                if (turn == null) {
                    return;
                }
                turns.add(turn);
                if (!runHurried(running, draft)) {
                    return;
                }
            }
        }

        private boolean runHurried(Running running, Draft draft) {
            draft.next();
            try {
                answered += running.runOne(draft);
                return true;
            } catch (RuntimeException | OutOfMemoryError | StackOverflowError e) {
                draft.clear(); // and it will be the first of others
                return false;
            }
        }

        private void runFollowers(Draft draft) {
            while (!isFull(draft)) {
                Turn turn = shard.turns().follower(turns.get(turns.size() - 1));
                turn = turn == null ? shard.turns().follower(turns.get(0)) : turn;
                if (turn == null) {
                    return;
                }
                Running next = (Running) turn.start();
                if (!runHurried(next, draft)) {
                    next.separate = true;
                    turn.end(); // while the others have the keys, for which it waits again
                    next.begin();
                    return;
                }
                all.add(next);
                turns.add(turn);
                runNext(next, draft);
                next.endRun(draft);
            }
        }

        private void commit(Draft draft) {
            Transaction transaction = draft.transaction();
            if (transaction.commands().isEmpty() && transaction.requirements().isEmpty()) {
                end(draft, null);
                return;
            }
            if (System.nanoTime() - began > PATIENCE_NANOS) { // They may have been sent again, long ago.
                answer(busy("this node has stood still"));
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
                } else if (failure != null && turns.size() > 1 && !isUnknown(failure)) {
                    all.forEach(running -> running.separate = true);
                    again(null);
                } else {
                    end(draft, failure);
                }
            });
        }

        private static boolean isUnknown(Throwable failure) {
            return !(ServiceException.cause(failure) instanceof ServiceException known)
                    || known.reason() == Reason.OUTCOME_UNKNOWN;
        }

        private void again(@Nullable Key changed) {
            turns.forEach(Turn::end);
            all.forEach(running -> running.again(changed));
        }

        private void end(Draft draft, @Nullable Throwable failure) {
            try {
                if (failure == null) {
                    draft.runAfterwards();
                }
            } finally {
                answer(failure);
            }
        }

        private void answer(@Nullable Throwable failure) {
            turns.forEach(Turn::end);
            for (Running running : all) {
                if (failure == null) {
                    running.done.complete(List.copyOf(running.answers));
                } else {
                    running.done.completeExceptionally(ServiceException.cause(failure));
                }
            }
        }
    }
}
