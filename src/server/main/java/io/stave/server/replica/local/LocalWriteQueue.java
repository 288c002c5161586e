package io.stave.server.replica.local;

import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.replica.KeyEventSource;
import io.stave.server.replica.LocalReplica;
import io.stave.server.replica.TransactionLog;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The write queue of a standalone server, with group commit: requests that arrive while a batch is being synced form
 * the next batch and share one fsync. Only one thread, chosen by the {@link WriteScheduler}, writes at a time, so
 * read-modify-write commands need no lock.
 */
final class LocalWriteQueue implements TransactionLog, WriteScheduler.Queue {

    /** The batch size limit, unless one transaction is larger. The store copies larger batches once more. */
    private static final long BATCH_BYTES = 256 << 10;

    /** The memory cost of a queued transaction, excluding keys and values. */
    private static final int OVERHEAD = 256;

    private record Request(ServiceTransaction transaction, long bytes, CompletableFuture<Outcome> future) {}

    private final LocalReplica replica;
    private final KeyEventSource watch;
    private final LongSupplier clock;
    private final Runnable stopped;
    private final long limit;
    private final WriteScheduler scheduler;

    /** The requests being written; confined to the writing thread. */
    private final List<Request> batch = new ArrayList<>();

    // Guarded by this.
    private final ArrayDeque<Request> waiting = new ArrayDeque<>();
    private long waitingBytes;
    private boolean suspended;

    /**
     * Creates the queue and starts its thread.
     *
     * @param replica applies and commits the transactions
     * @param watch receives the applied transactions
     * @param clock epoch milliseconds
     * @param stopped called on the writer thread to reopen a failed store; writes are rejected until it returns
     * @param eventLoop supplies the calling thread's event loop, if it has one that may write
     */
    LocalWriteQueue(
            LocalReplica replica,
            KeyEventSource watch,
            LongSupplier clock,
            Runnable stopped,
            Supplier<@Nullable Executor> eventLoop) {
        this.replica = replica;
        this.watch = watch;
        this.clock = clock;
        this.stopped = stopped;
        this.limit = HeapBudget.WRITE_QUEUE.bytes();
        this.scheduler = new WriteScheduler(this, eventLoop);
        scheduler.start();
    }

    @Override
    public CompletableFuture<Outcome> append(ServiceTransaction transaction) {
        Request request = new Request(transaction, transaction.bytes() + OVERHEAD, new CompletableFuture<>());
        synchronized (this) {
            boolean closed = scheduler.isClosed();
            if (closed || suspended) {
                return CompletableFuture.failedFuture(
                        unavailable(closed ? "the server is stopping" : "the store is being reopened"));
            }
            if (waitingBytes > 0 && waitingBytes + request.bytes > limit) {
                return CompletableFuture.failedFuture(new ServiceException(
                        Reason.BUSY,
                        "writes arrive faster than the disk can take them; nothing was written, try again soon"));
            }
            waitingBytes += request.bytes;
            waiting.add(request);
            scheduler.requestAdded();
        }
        return request.future;
    }

    @Override
    public boolean isEmpty() {
        return waiting.isEmpty();
    }

    @Override
    public boolean fitsOneBatch() {
        return waitingBytes <= BATCH_BYTES;
    }

    @Override
    public boolean writeBatch() {
        takeBatch(batch);
        try {
            return replica.write(() -> attempt(batch));
        } finally {
            batch.clear();
        }
    }

    @Override
    public void recover() {
        suspend();
        stopped.run();
        resume();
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
        refused.forEach(request -> request.future.completeExceptionally(unavailable("the store has stopped writing")));
    }

    private synchronized void resume() {
        suspended = false;
        scheduler.recovered();
    }

    /** Requests a reopen of a failed store, even though no write has hit the failure. */
    void reopen() {
        scheduler.requestRecovery();
    }

    /** Catches everything, including OutOfMemoryError, because the only writer must survive. */
    private boolean attempt(List<Request> requests) {
        try {
            return writeAll(requests);
        } catch (RuntimeException | Error e) {
            ServiceException unknown = unknown(e);
            requests.forEach(request -> request.future.completeExceptionally(unknown));
            return true;
        }
    }

    /** Returns false if the store has failed. */
    private boolean writeAll(List<Request> requests) {
        while (!requests.isEmpty()) {
            int count = writeBatch(requests);
            if (count == 0) {
                ServiceException stopped = unavailable("the store has stopped writing");
                requests.forEach(request ->
                        request.future.completeExceptionally(stopped)); // no effect on those already completed
                return false;
            }
            requests.subList(0, count).clear(); // their results may hold large values
        }
        return true;
    }

    /**
     * Applies as many requests as fit into one batch, since a small request may write a large value. Returns their
     * number, or 0 if the store has failed.
     */
    private int writeBatch(List<Request> requests) {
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
            tried.get(0).future.completeExceptionally(ServiceException.refusal(e));
            return 1;
        } catch (RuntimeException | OutOfMemoryError e) {
            replica.giveUp();
            ServiceException unknown = unknown(e);
            tried.forEach(request -> request.future.completeExceptionally(unknown));
            return e instanceof StoreFailedException ? 0 : tried.size();
        }
        for (int i = 0; i < outcomes.size(); i++) {
            Outcome outcome = outcomes.get(i);
            if (outcome != null) {
                watch.applied(requests.get(i).transaction, outcome);
                requests.get(i).future.complete(outcome);
            }
        }
        return tried.size();
    }

    /** On a full disk deletes still work, and a small put may fit where a large one did not. */
    private boolean oneByOne(List<Request> requests) {
        for (Request request : requests) {
            if (!request.future.isDone() && writeBatch(List.of(request)) == 0) {
                return false;
            }
        }
        return true;
    }

    /** On failure, completes the request and returns null. */
    private @Nullable Outcome apply(Request request, long now) {
        try {
            return replica.apply(request.transaction, now);
        } catch (RuntimeException | OutOfMemoryError e) {
            request.future.completeExceptionally(ServiceException.refusal(e));
            return null;
        }
    }

    private static ServiceException unavailable(String why) {
        return new ServiceException(Reason.UNAVAILABLE, why + "; nothing was written");
    }

    static ServiceException unknown(Throwable failure) {
        return new ServiceException(
                Reason.OUTCOME_UNKNOWN,
                "the store has stopped during this write, which may have taken effect or not: " + failure.getMessage(),
                failure);
    }

    /** Writes the queued requests and stops. */
    void close() {
        scheduler.close();
    }
}
