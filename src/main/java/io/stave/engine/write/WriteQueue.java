package io.stave.engine.write;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.Durability;
import io.stave.Overflow;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Futures;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.Worker;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Leadership;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.storage.Storage;
import io.stave.internal.NoInline;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The group commit queue. Assigns sequence numbers, evaluates conditions, gathers records into groups, and has one
 * writer commit each group on behalf of the rest, like RocksDB's write thread.
 *
 * <pre>
 *   writers ──join──▶ gathering ──taken by the leader──▶ committing ──append, fsync, publish──▶ keydir
 *                     under the lock                     by the leader alone, without the lock
 * </pre>
 *
 * <p><b>Leadership.</b> A writer that joins while there is no leader ({@link #hasLeader} is false) becomes the leader.
 * It takes the oldest waiting group and commits it ({@link GroupCommit}) while the next one gathers. It then wakes the
 * group's writers and hands leadership to the first writer of the next group. A group of only asynchronous writes has
 * no waiting thread, so the {@code stave-commit} worker leads it.
 *
 * <p><b>Locking.</b> The lock guards the annotated fields, the {@link GroupQueue} and its groups. It is held to
 * evaluate conditions and to copy records in or out ({@link PendingWrites}), never for I/O. Once a group is taken its
 * records are immutable, so the leader reads them without the lock while other threads evaluate conditions against
 * them. Leader-only state in {@link GroupCommit}, {@link ActiveLog} and {@link KeydirUpdater} needs no lock of its own:
 * leadership changes hands under this lock, so each leader sees its predecessor's writes.
 *
 * <p><b>Guarantees.</b> Groups are appended, synced and published one at a time, in sequence order (I1, I2). A writer
 * returns only when its group has finished. If a group fails, all queued groups fail too, because their conditions may
 * depend on its writes. So {@link SpaceAdmission} keeps out requests that do not fit on the disk. If the leader fails
 * unexpectedly, the store stops and every waiter receives the failure ({@link #failAll}, I8).
 *
 * <p><b>Errors.</b> A request joins completely or not at all. From then on other threads depend on it, so taking and
 * handing over leadership, ending a group and waking its writers must work on a full heap (I22).
 */
public final class WriteQueue {

    /** The maximum number of groups that a leader commits after its own. */
    private static final int MAX_EXTRA_GROUPS = 16;

    /** How often a request is repeated because its group, or an earlier one, ran out of disk space. */
    private static final int MAX_SPACE_RETRIES = 3;

    /** Spinning pays off only while there is a processor for each waiter and one for the leader. */
    private static final int PROCESSORS = Runtime.getRuntime().availableProcessors();

    private final GroupCommit groupCommit;
    private final StoreDirectory directory;

    /** A larger request is copied off-heap, since its caller already holds it on the heap. */
    private final int maxHeapBytes;

    private final Conditions conditions;
    private final SpaceAdmission space;
    private final BackgroundErrorHandler errorHandler;
    private final Worker committer;
    private final Worker completer;

    private final Leadership leadership;
    private final PendingWrites pending;

    private final Mutex lock = new Mutex(LockRank.WRITE_QUEUE);

    @GuardedBy("lock")
    private final GroupQueue groups;

    @GuardedBy("lock")
    private final AsyncWriteLimiter async;

    // Yields while waiting, because the woken writers may need the leader's processor.
    private final CommitDelay commitDelay = new CommitDelay(NanoClock.SYSTEM, Platform::yieldProcessor);

    private final Runnable asLeader = this::lead;
    private final Worker.Task backgroundLead = Worker.Task.of(asLeader);
    private final Consumer<AsyncWrite<?>> completeGroup = this::complete;

    @GuardedBy("lock")
    private boolean hasLeader;

    @GuardedBy("lock")
    private boolean closed;

    @GuardedBy("lock")
    private long nextSequence;

    /**
     * Creates an empty queue.
     *
     * @param groupLimit the maximum size in bytes of a group with more than one request
     * @param asyncLimit the maximum bytes of asynchronous writes in flight
     */
    public WriteQueue(Storage store, GroupCommit groupCommit, int groupLimit, long asyncLimit, long nextSequence) {
        this.directory = store.directory;
        this.maxHeapBytes = store.settings.largeBytes() / 8 * 9;
        this.groupCommit = groupCommit;
        this.conditions = new Conditions(store.reads, store.clock, lock);
        this.space = new SpaceAdmission(store, lock, this::awaitPending);
        this.leadership = store.leadership;
        this.errorHandler = store.errorHandler;
        this.committer = store.worker("stave-commit", () -> Worker.UNTIL_WOKEN);
        this.completer = store.worker("stave-complete", () -> Worker.UNTIL_WOKEN);
        this.groups = new GroupQueue(groupLimit);
        this.pending = new PendingWrites(lock, groups);
        this.async = new AsyncWriteLimiter(asyncLimit, lock, completer, this::ensureStillOpen);
        this.nextSequence = nextSequence;
    }

    /** Applies a write; see {@link #write(WriteRequest)}. */
    public long write(Write write) {
        return write(WriteRequest.of(write));
    }

    /**
     * Applies a request and waits for its requested durability. Returns its first sequence, or 0 if a condition failed
     * or there was nothing to write.
     */
    public long write(WriteRequest request) {
        try {
            return commit(request);
        } catch (StoreFailedException e) {
            throw errorHandler.reported(e);
        } finally {
            request.content.freeCopy();
        }
    }

    private long commit(WriteRequest request) {
        StackGuard.ensureRoom();
        int retries = 0;
        while (true) {
            prepare(request);
            boolean lead;
            boolean spin;
            lock.lock();
            try {
                ensureOpen();
                if (!admit(request)) {
                    continue;
                }
                WriteGroup joined = join(request);
                WriteGroup group = joined == null ? request.outcome.dependsOn() : joined;
                if (group == null) {
                    return 0;
                }
                request.awaits(group);
                commitDelay.joined();
                lead = claimLead();
                spin = !group.force() && group.waiting() < PROCESSORS;
            } finally {
                lock.unlock();
            }
            RuntimeException failure;
            try {
                request.admitted();
            } finally {
                // Even after an Error, since leadership may be handed to this thread.
                if (lead) {
                    leadWithoutInlining();
                }
                failure = request.await(asLeader, spin);
            }
            if (failure == null) {
                return request.outcome.version();
            }
            // Retry a request that wrote nothing (a failed condition or a barrier), since only other writes failed.
            // Also retry if the disk was unexpectedly full: the space is measured now, other writes may have been the
            // cause, and deletes may use the reserve.
            boolean applied = request.outcome.sequences() > 0;
            // The leader's own refusal comes before any I/O, and does not ask what the request frees.
            boolean unwritten = failure instanceof StoreFullException refusal
                    && refusal.needed().isPresent();
            request.lackedSpace |= failure instanceof StoreFullException;
            boolean mayFree = unwritten || request.waitsForRoom() || request.content.hasDeletes();
            int maxRetries = !request.failedAlone ? MAX_SPACE_RETRIES : mayFree ? 1 : 0;
            boolean retry = failure instanceof StoreFullException && retries < maxRetries;
            if (failure instanceof StoreFailedException || (applied && !retry)) {
                throw failure;
            }
            retries += applied ? 1 : 0;
        }
    }

    /**
     * Copies a write into a group and returns a future of its version; see {@link #writeAsync(WriteRequest, Overflow,
     * Supplier)}.
     */
    public CompletableFuture<Long> writeAsync(Write write, Overflow overflow) {
        WriteRequest request = WriteRequest.of(write);
        return writeAsync(request, overflow, request.outcome::version);
    }

    /**
     * Copies a request into a group and returns a future of the result that {@code result} supplies once the conditions
     * are evaluated. The {@code stave-complete} worker completes futures in request order, including those with failed
     * conditions.
     */
    public <R> CompletableFuture<R> writeAsync(WriteRequest request, Overflow overflow, Supplier<R> result) {
        boolean wasFull = space.isFull();
        try {
            return enqueue(request, overflow, result);
        } catch (StoreFullException e) {
            if (wasFull && !request.content.onlyDeletes()) {
                throw e; // stops a producer that does not look at its futures
            }
            CompletableFuture<R> refused = new CompletableFuture<>();
            var unused = enqueue(WriteRequest.check(List.of()), overflow, () -> e)
                    .whenComplete((inOrder, failure) -> Futures.fail(refused, e));
            return refused;
        } finally {
            request.content.freeCopy();
        }
    }

    private <R> CompletableFuture<R> enqueue(WriteRequest request, Overflow overflow, Supplier<R> result) {
        StackGuard.ensureRoom();
        completer.ensureProgress(); // before the write joins a group
        if (request.content.isLarge()) {
            // Block or reject before allocating memory for the copy.
            lock.lock();
            try {
                awaitAsyncRoom(request, overflow);
            } finally {
                lock.unlock();
            }
        }
        CompletableFuture<R> future = new CompletableFuture<>();
        while (true) {
            prepare(request);
            boolean lead;
            lock.lock();
            try {
                awaitAsyncRoom(request, overflow);
                if (!admit(request)) {
                    continue;
                }
                AsyncWrite<R> write = new AsyncWrite<>(future, result.get(), request.content.bytes, completeGroup);
                WriteGroup joined = join(request);
                WriteGroup group =
                        joined == null ? groups.groupFor(0) : joined; // failed conditions complete in order too
                group.addAsync(write);
                async.acquire(request.content.bytes);
                lead = claimLead();
            } finally {
                lock.unlock();
            }
            if (lead) {
                committer.executeOrRun(backgroundLead);
            }
            return future;
        }
    }

    /** Returns once everything appended before the call is fsynced. */
    public void force() {
        forceThen(() -> {});
    }

    /** Like {@link #force}, on behalf of the application. */
    public void sync() {
        write(WriteRequest.barrier(Durability.SYNC, () -> {}));
    }

    /** Fsyncs the log, then runs {@code task} like {@link #atBarrier}. */
    public void forceThen(Runnable task) {
        commit(WriteRequest.barrier(Durability.SYNC, task));
    }

    /**
     * Runs {@code task} on the leader between two groups, when every earlier write is published and none is in
     * progress. Writers are blocked meanwhile, so it must be brief. Returns after it has run.
     */
    public void atBarrier(Runnable task) {
        commit(WriteRequest.barrier(Durability.OS, task));
    }

    PendingWrites pending() {
        return pending;
    }

    /** Returns once all writes that were admitted before the call are published or have failed. */
    public void awaitPending() {
        write(WriteRequest.barrier(Durability.OS, () -> {}));
    }

    /** Whether the caller is the thread that completes futures, and is therefore inside a future's callback. */
    public boolean inCallback() {
        return completer.isCurrentThread();
    }

    /**
     * Rejects new writes, and waits until pending ones have finished and their futures are complete. Returns false if
     * it stopped waiting for a future's callback that is stuck.
     */
    public boolean close() {
        lock.lock();
        try {
            closed = true;
            async.wakeAll();
            while (hasLeader) {
                lock.await();
            }
        } finally {
            lock.unlock();
        }
        committer.close();
        return completer.closeUnlessStuck();
    }

    /** The highest sequence assigned so far. */
    public long lastSequence() {
        lock.lock();
        try {
            return nextSequence - 1;
        } finally {
            lock.unlock();
        }
    }

    /** Bytes of asynchronous writes in flight. */
    public long asyncBytes() {
        lock.lock();
        try {
            return async.pending();
        } finally {
            lock.unlock();
        }
    }

    /** Does the work that can be done outside the lock, before each attempt to join. */
    private void prepare(WriteRequest request) {
        request.content.discardIfOutdated();
        space.prepare(request);
        if (request.content.lacksCopy() && request.content.bytes > maxHeapBytes) {
            request.content.copyTo(GroupRecords.offHeap(directory, request.content.bytes));
        } else if (request.content.lacksCopy() && request.content.isLarge()) {
            GroupRecords spare;
            lock.lock();
            try {
                spare = groups.spare();
            } finally {
                lock.unlock();
            }
            request.content.copyTo(spare == null ? new GroupRecords() : spare);
        }
        request.content.prepare(conditions);
        request.directWrites = DirectWriteGuard.examine(this, request);
    }

    // ---- under the lock ----

    /** Evaluates the conditions and assigns sequences. Returns false if the request must be prepared again. */
    @GuardedBy("lock")
    private boolean admit(WriteRequest request) {
        boolean decided = request.decide(conditions, groups, nextSequence);
        if (request.outcome.sequences() > 0 && !space.admits(request, groups)) {
            return false;
        }
        if (request.outcome.version() != 0 && !request.directWrites.isEmpty()) {
            DirectWriteGuard.check(request.directWrites);
        }
        if (request.outcome.sequences() > 0) {
            pending.admitted(request);
        }
        return decided;
    }

    /** A request that fails to join consumes no sequences. */
    @GuardedBy("lock")
    private @Nullable WriteGroup join(WriteRequest request) {
        WriteGroup group = request.join(groups);
        nextSequence += request.outcome.sequences();
        if (group != null && request.outcome.sequences() > 0) {
            space.joined(request, group);
        }
        return group;
    }

    @GuardedBy("lock")
    private boolean claimLead() {
        boolean claimed = !hasLeader;
        hasLeader = true;
        return claimed;
    }

    @GuardedBy("lock")
    private void awaitAsyncRoom(WriteRequest request, Overflow overflow) {
        try {
            ensureOpen();
            async.await(request.content.bytes, overflow);
        } catch (StoreFailedException e) {
            throw errorHandler.reported(e);
        }
    }

    @GuardedBy("lock")
    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
        errorHandler.check();
    }

    /** Called by the limiter, after it has waited on a condition of the lock. */
    @SuppressWarnings("GuardedBy")
    private void ensureStillOpen() {
        assert lock.isHeldByCurrentThread();
        ensureOpen();
    }

    // ---- the leader ----

    private void leadWithoutInlining() {
        try {
            NoInline.run(asLeader);
        } catch (Error e) {
            lead(); // it has not run: the JVM allocates when it links or specializes a method handle
        }
    }

    /**
     * Commits the next group, and possibly several more. The caller must be the leader and has given up leadership on
     * return. All waiters are woken, even on failure. Never throws.
     *
     * <p>A handoff costs more than committing a short group, because the leader's data is in its CPU cache and the
     * successor may be parked. The leader therefore continues while groups are short. After an fsync it stops, so that
     * the woken writers can return and share the next fsync.
     */
    private void lead() {
        try {
            assert leadership.begin();
            int others = 0;
            while (commitNext(others < MAX_EXTRA_GROUPS)) {
                others++;
            }
        } catch (Throwable e) {
            failAll(e);
        }
    }

    /** Stops the store and fails all groups, because the outcome of the one being committed is unknown. */
    private void failAll(Throwable cause) {
        RuntimeException failure = errorHandler.stop(cause);
        WriteRequest ended = null;
        lock.lock();
        try {
            WriteGroup group = groups.committing();
            if (group != null) {
                ended = end(group, failure, ended);
            }
            ended = endWaiting(failure, ended);
            assert leadership.end();
            hasLeader = false;
            lock.signalAll();
            async.wakeAll();
        } finally {
            lock.unlock();
        }
        if (ended != null) {
            ended.endAll(failure);
        }
    }

    /** Commits one group. Returns whether the caller is still the leader, which requires {@code mayKeepLead}. */
    private boolean commitNext(boolean mayKeepLead) {
        commitDelay.await();
        WriteGroup group = take();
        RuntimeException failure = groupCommit.commit(group);
        commitDelay.forced(group.forceNanos);
        boolean quick = mayKeepLead && group.quick;
        WriteRequest ended;
        WriteRequest successor = null;
        boolean keepsLead = false;
        boolean leadInBackground = false;
        lock.lock();
        try {
            if (failure != null) {
                group.blameSoleWriter();
            }
            ended = end(group, failure, null);
            if (failure != null) {
                ended = endWaiting(failure, ended);
            }
            WriteGroup next = groups.isEmpty() ? null : groups.next();
            if (next == null) {
                hasLeader = false;
                pending.drained();
                lock.signalAll();
            } else if (next.firstWaiting() == null) {
                leadInBackground = true;
            } else if (quick && next.isShort()) {
                keepsLead = true;
            } else {
                successor = next.firstWaiting();
            }
            assert keepsLead || leadership.end();
        } finally {
            lock.unlock();
        }
        if (successor != null) {
            successor.makeLeader();
        }
        if (ended != null) {
            ended.endAll(failure);
        }
        if (leadInBackground) {
            committer.executeOrRun(backgroundLead);
        }
        return keepsLead;
    }

    /**
     * Finishes a group under the lock. Returns the requests to wake after unlocking: the group's, then {@code others}.
     */
    @GuardedBy("lock")
    private @Nullable WriteRequest end(
            WriteGroup group, @Nullable RuntimeException failure, @Nullable WriteRequest others) {
        commitDelay.left(group.waiting());
        AsyncWrite<?> first = group.firstAsync();
        if (first != null) {
            first.groupFailure = failure;
            completer.execute(first);
        }
        WriteRequest ended = group.waitingBefore(others);
        space.ended(group, failure);
        groups.ended(group, failure != null);
        return ended;
    }

    /** Fails all queued groups, like {@link #end}. */
    @GuardedBy("lock")
    private @Nullable WriteRequest endWaiting(RuntimeException failure, @Nullable WriteRequest others) {
        WriteRequest ended = others;
        while (!groups.isEmpty()) {
            ended = end(groups.take(), failure, ended);
        }
        return ended;
    }

    private WriteGroup take() {
        lock.lock();
        try {
            return groups.take();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Completes the futures of one group. Their bytes are released first, so that a caller never sees a completed write
     * still counted as in flight.
     */
    private void complete(AsyncWrite<?> first) {
        RuntimeException failure = first.groupFailure;
        lock.lock();
        try {
            async.release(first);
        } finally {
            lock.unlock();
        }
        if (failure != null) {
            errorHandler.reported(failure);
        }
        for (AsyncWrite<?> write = first; write != null; write = write.nextInGroup) {
            write.complete(failure);
            completer.progressed();
        }
    }
}
