package io.stave.crashtest;

import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.crashtest.CallSite.Call;
import io.stave.crashtest.WorkloadJournal.Event;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Follows the workload in a child JVM, called by the rules of {@code trace.btm} and {@code sites.btm}. It journals the
 * call sites of writes and checkpoints, and recognizes the call that a {@link SiteFault} is aimed at. For other faults
 * it merges between writes, so that a small workload reaches the rules in rolls, seals and merges.
 */
final class WriteTracer {

    /** The {@code hit}th call from the site with the given id. No call is the 0th. */
    record Target(int site, int hit) {}

    /** A write that has joined a group. */
    private record Write(CallSite site, long sequence, Thread thread) {}

    /** A checkpoint, which is known by the {@link System#nanoTime} of its call on whichever thread finishes it. */
    private record Checkpoint(long started, Thread thread) {}

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** The workload is waiting for a held write or checkpoint if it has not run during this many polls. */
    private static final int IDLE_POLLS = 25;

    /** Ends a hold if the workload spins, or blocks in native code. */
    private static final int MAX_POLLS = 300;

    private static final ThreadLocal<Boolean> MERGING = ThreadLocal.withInitial(() -> false);
    private static final ThreadLocal<@Nullable Write> CURRENT_WRITE = new ThreadLocal<>();

    private static volatile @Nullable WriteTracer installed;

    private final Stave store;
    private final WorkloadJournal journal;
    private final Target target;
    private final Thread workload = Thread.currentThread();

    private final AtomicInteger writes = new AtomicInteger();

    private volatile @Nullable Write targetWrite;
    private volatile @Nullable Checkpoint targetCheckpoint;

    /** Futures complete in order, so no asynchronous write is pending once this one is done. */
    private volatile CompletableFuture<?> lastAsync = CompletableFuture.completedFuture(0L);

    // Guarded by this.
    private int targetHits;
    private long nextMerge;

    private WriteTracer(Stave store, WorkloadJournal journal, Target target, boolean merges) {
        this.store = store;
        this.journal = journal;
        this.target = target;
        this.nextMerge = merges ? 1 : Long.MAX_VALUE;
    }

    /** Starts to trace. Call it on the thread that runs the workload. */
    static WriteTracer install(Stave store, WorkloadJournal journal, Target target, boolean merges) {
        WriteTracer tracer = new WriteTracer(store, journal, target, merges);
        installed = tracer;
        return tracer;
    }

    /** Receives the operations that the workload reports. */
    void done(CallSite site, String operation) {
        journal.add(Event.DONE, operation);
        journal.add(Event.REPORTED, site.frames());
        if (isTarget(site)) {
            afterTarget();
        }
    }

    static void writingBlob() {
        WriteTracer tracer = installed;
        if (tracer != null) {
            tracer.journal.add(Event.WRITING, CallSite.current(Call.WRITE).frames());
        }
    }

    /** Called under the write queue's lock, so before any thread can commit the write. */
    static void joined(long sequence) {
        WriteTracer tracer = installed;
        if (tracer != null) {
            Write write = new Write(CallSite.current(Call.WRITE), sequence, Thread.currentThread());
            tracer.journal.add(Event.WRITING, write.site.frames());
            CURRENT_WRITE.set(write);
            if (tracer.isTarget(write.site)) {
                tracer.targetWrite = write;
            }
        }
    }

    static void wrote() {
        returned();
        WriteTracer tracer = installed;
        if (tracer != null) {
            tracer.mergeIfDue();
        }
    }

    private static void returned() {
        WriteTracer tracer = installed;
        Write write = tracer == null ? null : CURRENT_WRITE.get();
        if (tracer == null || write == null) {
            return;
        }
        tracer.journal.add(Event.WROTE, write.site.frames());
        tracer.writes.incrementAndGet();
        Write targeted = tracer.targetWrite;
        if (targeted != null && targeted.sequence == write.sequence) {
            tracer.afterTarget();
        }
    }

    static void wroteAsync(CompletableFuture<?> future) {
        WriteTracer tracer = installed;
        Write write = tracer == null ? null : CURRENT_WRITE.get();
        if (tracer != null && write != null) {
            tracer.lastAsync = future;
            CompletableFuture<?> unused = future.whenComplete((result, failure) -> {
                if (isFault(failure)) {
                    tracer.journal.add(Event.FAILED, write.site.frames());
                }
            });
        }
        returned();
    }

    static void failed(Throwable failure) {
        WriteTracer tracer = installed;
        if (tracer != null && !isMerging() && isFault(failure)) {
            tracer.journal.add(Event.FAILED, CallSite.current(Call.WRITE).frames());
        }
    }

    /** Excludes what a healthy store throws too, such as a rejection for lack of room in its queue. */
    private static boolean isFault(@Nullable Throwable failure) {
        return failure instanceof StoreIOException
                || failure instanceof StoreFullException
                || failure instanceof StoreFailedException;
    }

    static void synced(String segment, long length) {
        WriteTracer tracer = installed;
        if (tracer != null) {
            tracer.journal.add(Event.SYNCED, PowerCut.entry(segment, length));
        }
    }

    static boolean isMerging() {
        return MERGING.get();
    }

    /** Whether a group that ends with the given sequence contains the target, or follows it. */
    static boolean hasReachedTarget(long lastSequence) {
        WriteTracer tracer = installed;
        Write write = tracer == null ? null : tracer.targetWrite;
        return write != null && write.sequence <= lastSequence;
    }

    /**
     * Stalls the commit of the target until the workload stops running. By then it has reported every operation that it
     * would report without waiting for the write. The states of threads do not depend on how busy the machine is.
     */
    static void holdBack() {
        WriteTracer tracer = installed;
        Write write = tracer == null ? null : tracer.targetWrite;
        if (tracer != null && write != null) {
            tracer.awaitIdle(write.thread, thread -> thread.getState() == Thread.State.RUNNABLE);
        }
    }

    /** Called by the application's thread, before any thread can finish the checkpoint. */
    static void checkpointing(long started) {
        WriteTracer tracer = installed;
        if (tracer != null) {
            CallSite site = CallSite.current(Call.CHECKPOINT);
            tracer.journal.add(Event.CHECKPOINTING, site.frames());
            if (tracer.isTarget(site)) {
                tracer.targetCheckpoint = new Checkpoint(started, Thread.currentThread());
            }
        }
    }

    static boolean isTargetCheckpoint(long started) {
        WriteTracer tracer = installed;
        Checkpoint checkpoint = tracer == null ? null : tracer.targetCheckpoint;
        return checkpoint != null && checkpoint.started == started;
    }

    /** Like {@link #holdBack}. It also outlasts a sleep, since applications expect a checkpoint to take a while. */
    static void holdBackCheckpoint() {
        WriteTracer tracer = installed;
        Checkpoint checkpoint = tracer == null ? null : tracer.targetCheckpoint;
        if (tracer != null && checkpoint != null) {
            tracer.awaitIdle(checkpoint.thread, Recorder::isRunning);
        }
    }

    private void awaitIdle(Thread caller, Predicate<Thread> isRunning) {
        Predicate<Thread> runsOn = isRunning.and(thread -> !thread.equals(Thread.currentThread()));
        boolean unused = Thread.interrupted(); // parking would not wait, and the JVM is about to be killed
        for (int polls = 0, idle = 0; polls < MAX_POLLS && idle < IDLE_POLLS; polls++) {
            LockSupport.parkNanos(POLL_NANOS);
            idle = runsOn.test(workload) || runsOn.test(caller) ? 0 : idle + 1;
        }
    }

    private synchronized boolean isTarget(CallSite site) {
        boolean matches = site.id() == target.site || site.fromAnyCaller().id() == target.site;
        return matches && ++targetHits == target.hit;
    }

    /** The injection point of the faults that follow the target. */
    void afterTarget() {}

    /** Due after writes 1, 4, 13, 40 and so on, which keeps the total cost linear. */
    private synchronized boolean isMergeDue() {
        if (writes.get() < nextMerge) {
            return false;
        }
        nextMerge = 3L * writes.get() + 1;
        return true;
    }

    /** A merge waits for pending writes, so with one it would hide that the workload does not. */
    void mergeIfDue() {
        if (!lastAsync.isDone() || !isMergeDue()) {
            return;
        }
        MERGING.set(true);
        try {
            store.merge();
        } catch (StaveException e) {
            // As with a background merge, the workload notices only if the store has stopped.
            System.out.println("the merge failed: " + e);
        } finally {
            MERGING.remove();
        }
    }
}
