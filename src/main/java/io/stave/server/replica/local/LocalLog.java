package io.stave.server.replica.local;

import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.server.replica.KeyWatch;
import io.stave.server.replica.Log;
import io.stave.server.replica.Replica;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import java.lang.System.Logger;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The log of a server on its own: its store. One thread writes. What arrives while a batch is being forced becomes the
 * next batch, so that one force serves all who wait; and since nobody else writes, a command that reads and then writes
 * needs no lock.
 *
 * <p>Where nothing is forced, a batch takes less time than it takes to wake that thread. So it is written by the event
 * loop that brings its first request, when that has read all others. A disk may hold up such a write, too: after a slow
 * one the loops are spared for a while.
 */
final class LocalLog implements Log {

    private static final Logger LOG = System.getLogger("io.stave");

    /**
     * So many bytes go into a batch, unless one transaction alone has more: beyond that the store copies them again.
     */
    private static final long BATCH_BYTES = 256 << 10;

    /** What a waiting transaction takes beside its keys and values. */
    private static final int OVERHEAD = 256;

    private static final long LEAST_WAITING_BYTES = 4L << 20;
    private static final long MOST_WAITING_BYTES = 64L << 20;
    private static final int PART_OF_HEAP = 8;

    /** A batch is slow that takes longer. */
    private static final long QUICK_NANOS = 1_000_000;

    /** Event loops are spared for so many times as long as it took. */
    private static final int SPARED_TIMES = 10;

    private record Request(Transaction transaction, long bytes, CompletableFuture<Outcome> answer) {}

    private final Replica replica;
    private final KeyWatch watch;
    private final LongSupplier clock;
    private final Runnable stopped;
    private final Supplier<@Nullable Executor> eventLoop;
    private final long limit;
    private final Thread thread;

    // Guarded by this.
    private final ArrayDeque<Request> waiting = new ArrayDeque<>();
    private long waitingBytes;

    /** Whether nobody writes, and nobody is about to. */
    private boolean idle;

    /** Whether an event loop writes in the place of the thread. */
    private boolean isLent;

    /** For how long it has, batch after batch. */
    private long lentNanos;

    private long sparedUntil = System.nanoTime();
    private boolean closed;
    private boolean suspended;
    private boolean stoppedByOthers;

    /**
     * Creates the thread and starts it.
     *
     * @param replica applies what is written, and has it taken by its store
     * @param watch is told what was applied
     * @param clock milliseconds since 1970
     * @param stopped called on this thread after the store has stopped writing, to open it again; nothing is taken
     *     until it returns
     * @param eventLoop gives that of the calling thread, if it has one that may write
     */
    LocalLog(
            Replica replica,
            KeyWatch watch,
            LongSupplier clock,
            Runnable stopped,
            Supplier<@Nullable Executor> eventLoop) {
        this.eventLoop = eventLoop;
        this.replica = replica;
        this.watch = watch;
        this.clock = clock;
        this.stopped = stopped;
        long share = Runtime.getRuntime().maxMemory() / PART_OF_HEAP;
        this.limit = Math.max(LEAST_WAITING_BYTES, Math.min(MOST_WAITING_BYTES, share));
        this.thread = new Thread(this::run, "stave-writer");
        this.thread.setDaemon(true);
        this.thread.start();
    }

    @Override
    public CompletableFuture<Outcome> append(Transaction transaction) {
        Request request = new Request(transaction, transaction.bytes() + OVERHEAD, new CompletableFuture<>());
        synchronized (this) {
            if (closed || suspended) {
                return CompletableFuture.failedFuture(
                        unavailable(closed ? "the server is stopping" : "the store is being opened again"));
            }
            if (waitingBytes > 0 && waitingBytes + request.bytes > limit) {
                return CompletableFuture.failedFuture(new ServiceException(
                        Reason.BUSY, "more writes arrive than the disk takes; nothing was written, try again soon"));
            }
            waitingBytes += request.bytes;
            waiting.add(request);
            if (idle) {
                lentNanos = 0;
                startWriting();
            }
        }
        return request.answer;
    }

    /** Has somebody write what waits; under the lock. */
    private void startWriting() {
        idle = false;
        Executor loop = System.nanoTime() - sparedUntil < 0 || waitingBytes > BATCH_BYTES ? null : eventLoop.get();
        if (loop != null) {
            try {
                loop.execute(this::writeOnLoop);
                isLent = true;
                return;
            } catch (RejectedExecutionException | OutOfMemoryError e) {
                // The thread is still there.
            }
        }
        notifyAll();
    }

    private void writeOnLoop() {
        long begun = System.nanoTime();
        boolean working = true;
        try {
            List<Request> requests = new ArrayList<>();
            takeBatch(requests);
            working = replica.write(() -> attempt(requests));
        } finally {
            giveBack(working, System.nanoTime() - begun);
        }
    }

    private synchronized void giveBack(boolean working, long nanos) {
        isLent = false;
        lentNanos += nanos;
        stoppedByOthers |= !working;
        took(nanos);
        if (stoppedByOthers || closed) {
            notifyAll();
        } else if (waiting.isEmpty()) {
            idle = true;
        } else if (lentNanos > QUICK_NANOS) {
            // A loop does the tasks of a whole second before it reads again, and other loops may keep it busy so long.
            notifyAll();
        } else {
            startWriting();
        }
    }

    /** The thread's batches count too, so that no loop has to find out whether the store still holds up writers. */
    private void took(long nanos) {
        if (nanos > QUICK_NANOS) {
            synchronized (this) {
                sparedUntil = Math.max(sparedUntil, System.nanoTime() + SPARED_TIMES * nanos);
            }
        }
    }

    private void run() {
        List<Request> requests = new ArrayList<>();
        while (take(requests)) {
            long begun = System.nanoTime();
            boolean working = !requests.isEmpty() && replica.write(() -> attempt(requests));
            took(System.nanoTime() - begun);
            requests.clear();
            if (!working) {
                suspend();
                stopped.run();
                resume();
            }
        }
    }

    /**
     * Takes what fits into a batch, and waits for it if need be; nothing if the store has stopped. Returns false at the
     * end.
     */
    private synchronized boolean take(List<Request> into) {
        while (isLent || waiting.isEmpty() && !stoppedByOthers) {
            if (closed && !isLent) {
                return false;
            }
            idle = !isLent;
            try {
                wait();
            } catch (InterruptedException e) {
                // Nobody has a reason to: this thread ends when it is closed.
            }
        }
        idle = false;
        if (!stoppedByOthers) {
            takeBatch(into);
        }
        return true;
    }

    private synchronized void takeBatch(List<Request> into) {
        long bytes = 0;
        for (Request next = waiting.peek(); next != null; next = waiting.peek()) {
            if (bytes > 0 && bytes + next.bytes > BATCH_BYTES) {
                break;
            }
            bytes += next.bytes;
            into.add(waiting.remove());
        }
        waitingBytes -= bytes;
    }

    private void suspend() {
        List<Request> refused;
        synchronized (this) {
            suspended = true;
            refused = List.copyOf(waiting);
            waiting.clear();
            waitingBytes = 0;
        }
        refused.forEach(request -> request.answer.completeExceptionally(unavailable("the store has stopped writing")));
    }

    private synchronized void resume() {
        suspended = false;
        stoppedByOthers = false;
    }

    /** Has the store opened again after it has stopped, though no write has met that. */
    synchronized void reopen() {
        stoppedByOthers = true;
        notifyAll();
    }

    /** Whatever goes wrong, for want of memory for example, this thread has to go on: nobody else writes. */
    private boolean attempt(List<Request> requests) {
        try {
            return carryOut(requests);
        } catch (RuntimeException | Error e) {
            ServiceException unknown = unknown(e);
            requests.forEach(request -> request.answer.completeExceptionally(unknown));
            return true;
        }
    }

    /** Returns false if the store has stopped writing. */
    private boolean carryOut(List<Request> requests) {
        while (!requests.isEmpty()) {
            int count = carryOutFirst(requests);
            if (count == 0) {
                ServiceException stopped = unavailable("the store has stopped writing");
                requests.forEach(
                        request -> request.answer.completeExceptionally(stopped)); // but for those that know more
                return false;
            }
            requests.subList(0, count).clear(); // their answers may have long values
        }
        return true;
    }

    /**
     * Carries out as many as fit into a batch: a short request may write a long value. Returns how many; 0 if the store
     * has stopped writing.
     */
    private int carryOutFirst(List<Request> requests) {
        long now = clock.getAsLong();
        List<@Nullable Outcome> outcomes = new ArrayList<>(requests.size());
        for (int i = 0; i < requests.size() && !replica.isFull(); i++) {
            outcomes.add(apply(requests.get(i), now));
        }
        List<Request> tried = requests.subList(0, outcomes.size());
        try {
            replica.commit();
        } catch (StoreFullException | StoreIOException e) {
            replica.giveUp();
            if (tried.size() > 1) {
                return oneByOne(tried) ? tried.size() : 0;
            }
            tried.get(0).answer.completeExceptionally(ServiceException.refusal(e));
            return 1;
        } catch (RuntimeException | OutOfMemoryError e) {
            replica.giveUp();
            ServiceException unknown = unknown(e);
            tried.forEach(request -> request.answer.completeExceptionally(unknown));
            return e instanceof StoreFailedException ? 0 : tried.size();
        }
        for (int i = 0; i < outcomes.size(); i++) {
            Outcome outcome = outcomes.get(i);
            if (outcome != null) {
                watch.applied(requests.get(i).transaction, outcome);
                requests.get(i).answer.complete(outcome);
            }
        }
        return tried.size();
    }

    /** On a full disk deletes still work, and a short put may fit where a long one did not. */
    private boolean oneByOne(List<Request> requests) {
        for (Request request : requests) {
            if (!request.answer.isDone() && carryOutFirst(List.of(request)) == 0) {
                return false;
            }
        }
        return true;
    }

    /** Returns null if it failed, and has answered then. */
    private @Nullable Outcome apply(Request request, long now) {
        try {
            return replica.apply(request.transaction, now);
        } catch (RuntimeException | OutOfMemoryError e) {
            request.answer.completeExceptionally(ServiceException.refusal(e));
            return null;
        }
    }

    private static ServiceException unavailable(String why) {
        return new ServiceException(Reason.UNAVAILABLE, why + "; nothing was written");
    }

    private static ServiceException unknown(Throwable failure) {
        return new ServiceException(
                Reason.OUTCOME_UNKNOWN,
                "the store has stopped during this write, which may have taken effect or not: " + failure.getMessage(),
                failure);
    }

    /** Carries out what was submitted, and ends. */
    void close() {
        synchronized (this) {
            closed = true;
            notifyAll();
        }
        boolean interrupted = false;
        while (thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
